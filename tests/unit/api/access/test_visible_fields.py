"""What end users see, and that somebody has decided it for every field."""

import json
from collections.abc import Iterator
from typing import Any, get_args

import pytest
from aiohttp import web
from aiohttp.test_utils import make_mocked_request
from pydantic import BaseModel, field_serializer

from photo_pipeline import errors
from photo_pipeline.api.access.control import call_for
from photo_pipeline.api.access.end_users.permissions import EndUser
from photo_pipeline.api.access.end_users.visible_fields import (
    FACTS,
    FIELDS,
    visible,
    visible_message,
)
from photo_pipeline.api.contract.parts import EXAMPLES
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.api.endpoints.photos.listing import PhotoPage
from photo_pipeline.api.streaming.frames import Snapshot, SnapshotOfAll
from photo_pipeline.domain.messages.bodies import StatusEvent, StatusHint
from photo_pipeline.domain.photo import StageSlot
from photo_pipeline.domain.views.detection import Detection
from photo_pipeline.domain.views.document import StatusDocument, status_document
from photo_pipeline.runtime.http.problems import json_response
from support.call_count import at_most_calls
from support.pipeline import make_photo

OWNER, UPLOADER = EndUser("ada"), EndUser(None, {"preset": "web"})

HIDDEN = {
    "StatusDocument": "uploaded_by reports report_count preserve_until next_step",
    "VisitorPhoto": "owner",
    "StageDocument": "worker",
    "TimelineDocument": "worker by key_id by_owner job reason statement is_undo",
    "StatusEvent": "worker by key_id by_owner job reason statement",
    "StatusHint": "worker by key_id by_owner job reason statement earlier",
    "Moderation": "score band reason by flags blocklist_label held_by_report version incomplete",
    "PhotoError": "message",
    "StageError": "message",
    "Replacement": "run",
    "PhotoEdit": "cover",
    "BatchDocument": "by",
    "Counts": "review dead_letters needs_operator many_damaged",
    "CallerDocument": "notice view",
}
"""Add a new field here, or to ``FIELDS`` if end users may see it."""
HIDDEN_FACTS = {
    "detect": "unsafe rules flags flagged_lines detectors extra_tags_missing",
    "detect.tags": "point",  # rules share the model of tags, labels and groups
    **dict.fromkeys(("detect.labels", "detect.groups"), "detail point"),
    "detect.views": "unsafe",
    "detect.text": "score flags",
    "watermark": "user_texts",
}


def _models_in(annotation: Any) -> Iterator[type[BaseModel]]:
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        yield annotation
    for argument in get_args(annotation):
        yield from _models_in(argument)


def _models_for_end_users() -> set[type[BaseModel]]:
    pending: list[Any] = [Snapshot, SnapshotOfAll, StatusEvent, StatusHint]
    for endpoint in all_endpoints():
        if endpoint.access.for_owners or endpoint.path in ("/session", "/uploads/{id}"):
            pending += [m for r in endpoint.responses.values() for m in _models_in(r.content)]
    found = set()
    while pending:
        found.add(model := pending.pop())
        for name in FIELDS.get(model.__name__, "").split():
            pending += _models_in(model.model_fields[name].annotation)
    return found


def test_every_field_is_visible_or_hidden() -> None:
    models = _models_for_end_users()
    assert sorted(model.__name__ for model in models) == sorted(FIELDS)
    for model in models:
        classified = f"{FIELDS[model.__name__]} {HIDDEN.get(model.__name__, '')}".split()
        assert sorted(classified) == sorted(model.model_fields), model.__name__


def test_every_fact_of_detection_is_visible_or_hidden() -> None:
    pending: list[tuple[str, type[BaseModel]]] = [("detect", Detection)]
    for path, model in pending:
        listed = FACTS[path].split()
        assert model.model_fields.keys() <= {*listed, *HIDDEN_FACTS.get(path, "").split()}, path
        for name in model.model_fields.keys() & listed:
            nested = _models_in(model.model_fields[name].annotation)
            pending += [(f"{path}.{name}", each) for each in nested]


def test_owner_sees_all_other_facts_of_a_real_photo() -> None:
    document = StatusDocument.model_validate(EXAMPLES["getStatus 200"])
    seen = visible(document, OWNER)
    hidden = HIDDEN_FACTS["detect"].split()
    assert document.detection
    assert seen.detection == {k: v for k, v in document.detection.items() if k not in hidden}
    watermark = dict(document.facts["watermark"])
    del watermark[HIDDEN_FACTS["watermark"]]
    assert seen.facts == {**document.facts, "watermark": watermark}
    assert seen.renditions == document.renditions


@pytest.mark.parametrize("user", [OWNER, UPLOADER])
def test_scores_and_unlisted_facts_are_hidden_at_any_depth(user: EndUser) -> None:
    facts: dict[str, Any] = {
        "resize": {"width": 1, "new": "secret", "notes": [{"code": "c", "new": "secret"}]},
        "watermark": {"text": "Ada", "marks": {"320": {"text": "Ada", "new": "secret"}}},
        "detect": {
            "views": [{"name": "unedited", "unsafe": "secret"}],
            "faces": [{"box": [0, 0, 1, 1], "score": {"new": "secret"}}],
            "blurred": {"320": 1},
        },
        "of_a_package": {"side": {"long": 2}},
    }
    stages = {name: StageSlot(facts=each) for name, each in facts.items()}
    photo = make_photo().model_copy(update={"pipeline": tuple(stages), "stages": stages})
    text = visible(status_document(photo), user).model_dump_json()
    seen = json.loads(text)
    assert "secret" not in text
    assert ("Ada" in text) is (user is OWNER)
    assert seen["detection"]["views"] == [{"name": "unedited"}]
    assert seen["detection"]["blurred"] == {"320": 1}
    assert seen["facts"]["of_a_package"] == facts["of_a_package"]


def test_unlisted_model_shows_nothing() -> None:
    class Invoice(BaseModel):
        lines: list[str]
        note: str | None = None

    assert visible(Invoice(lines=["a"], note="b"), OWNER) == Invoice(lines=[])


def test_unlisted_field_is_hidden_below_fully_listed_models(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    class Line(BaseModel):
        text: str
        new: str | None = None

    class Sheet(BaseModel):
        lines: list[Line] | None

    class Binder(BaseModel):
        sheet: Sheet
        anything: Any

    for name, listed in {"Line": "text", "Sheet": "lines", "Binder": "sheet anything"}.items():
        monkeypatch.setitem(FIELDS, name, listed)

    def binder(new: str | None) -> Binder:
        line = Line(text="a", new=new)
        return Binder(sheet=Sheet(lines=[line]), anything=[line])

    assert visible(binder("secret"), OWNER) == binder(None)


def test_filter_of_a_list_does_not_examine_every_field() -> None:
    document = {**EXAMPLES["listPhotos 200"]["items"][0], "moderation": None}
    page = PhotoPage(items=[document] * 50, next_cursor=None)
    assert page.items[0].renditions
    visible(page, OWNER)  # the first call reads the models
    with at_most_calls(50 * 30):
        seen = visible(page, OWNER)
    assert seen == page


async def test_response_is_serialized_once_and_only_filtered() -> None:
    serialized = []

    class Secret(BaseModel):
        text: str | None

        @field_serializer("text")
        def record(self, text: str | None) -> str | None:
            serialized.append(text)
            return text

    async def handler(_: web.Request) -> web.Response:
        return json_response(Secret(text="secret"))

    request = make_mocked_request("GET", "/")
    response = await call_for(OWNER, request, handler)
    assert (response.text, serialized) == ('{"text":null}\n', [None])
    assert "secret" in (await handler(request)).text  # the filter ends with the request


@pytest.mark.parametrize(
    ("error", "seen_by"),
    [
        (errors.QuotaExceededError("detail"), [OWNER, UPLOADER]),
        (errors.OverloadedError("detail"), [OWNER, UPLOADER]),
        (errors.UnknownPresetError("detail"), [OWNER]),
        (errors.DetectionUnavailableError("detail"), []),
        (errors.BlobUnavailableError("detail"), []),
        (errors.MissingBlobError("detail"), []),
    ],
)
def test_messages_about_the_installation_are_hidden(
    error: errors.PhotoPipelineError, seen_by: list[EndUser]
) -> None:
    users = (None, OWNER, UPLOADER)
    assert [user for user in users if visible_message(error, user) == "detail"] == [None, *seen_by]


def test_full_disk_has_a_plain_message_for_end_users() -> None:
    error = errors.StorageReserveError(1, 2)
    plain = "There is no room for new photos at the moment; try again later."
    assert visible_message(error, OWNER) == visible_message(error, UPLOADER) == plain
    assert "PHOTO_STORAGE_RESERVE_BYTES" in visible_message(error, None)
