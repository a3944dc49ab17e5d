"""The client and the SDK read the responses and events of a newer service."""

import json
import pickle
import time
from collections.abc import Iterator
from functools import cache
from typing import Any

import pytest
from pydantic import BaseModel, ValidationError

from photo_pipeline import client, sdk
from photo_pipeline.api.contract.openapi.document import openapi_document
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.client import OutcomeEvent, Page, PhotoSummary, StatusDocument, verify_webhook
from photo_pipeline.client.errors import UnexpectedAnswerError
from photo_pipeline.client.responses import parse
from photo_pipeline.domain.messages.bodies import StatusEvent, StatusHint
from photo_pipeline.domain.values.moderation import Moderation
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.status import EventType, PhotoStatus
from photo_pipeline.errors import MalformedMessageError
from photo_pipeline.runtime.webhook_signing import signed_headers, signing_keys
from support.pipeline import make_outcome

Json = dict[str, Any]
Location = tuple[str | int, ...]

EXPORTED = {getattr(module, name) for module in (client, sdk) for name in module.__all__}
MODELS = sorted(
    {each for each in EXPORTED if isinstance(each, type) and issubclass(each, BaseModel)}
    - {sdk.Parameters, sdk.Encoding, sdk.Note, sdk.Receipt}  # a stage's own input and output
    - {Page}
    | {Page[PhotoSummary], StatusEvent},
    key=lambda model: model.__name__,
)
NAMES_IN_OPENAPI = {
    "ReportedPhoto": "Reported",
    "Decided": "Reviewed",
    "Deletion": "Deleted",
    "LabelCount": "Label",
    "LabelCounts": "Labels",
    "DownloadLink": "DownloadDocument",
    "Job": "JobDocument",
    "NewShare": "ShareDocument",
    "Owner": "OwnerDocument",
    "Page[PhotoSummary]": "PhotoPage",
    "Token": "TokenDocument",
    "UploadUrl": "UploadAddressDocument",
}
TIME = "2026-01-02T03:04:05Z"
WHSEC = "whsec_bmV3"
SCALARS = {"string": "text", "integer": 1, "number": 0.25, "boolean": True}


@cache
def schemas() -> Json:
    return json.loads(openapi_document(all_endpoints()))["components"]["schemas"]


def example(schema: Json, at: Location, enumerations: list[Location]) -> Any:
    """Return a value with every field of *schema*, and add the places of its *enumerations*."""
    if "$ref" in schema:
        return example(schemas()[schema["$ref"].rpartition("/")[2]], at, enumerations)
    if "anyOf" in schema:
        return example(schema["anyOf"][0], at, enumerations)
    if "enum" in schema:
        if len(schema["enum"]) > 1:  # a single value is a constant, such as the format's version
            enumerations.append(at)
        return schema["enum"][-1]
    if schema.get("type") == "array":
        items = schema.get("prefixItems") or [schema["items"]]
        return [example(item, (*at, index), enumerations) for index, item in enumerate(items)]
    if schema.get("type") == "object":
        fields = schema.get("properties", {})
        if isinstance(schema.get("additionalProperties"), dict):
            fields = {**fields, "key": schema["additionalProperties"]}
        return {name: example(field, (*at, name), enumerations) for name, field in fields.items()}
    is_time = schema.get("format") == "date-time"
    return TIME if is_time else SCALARS[schema.get("type", "string")]


def value_at(content: Any, location: Location) -> Any:
    for step in location:
        content = getattr(content, str(step)) if isinstance(content, BaseModel) else content[step]
    return content


def newer_contents(model: type[BaseModel]) -> Iterator[tuple[Json, Location, object]]:
    """Yield what the service sends for *model*, each time with another unknown value."""
    schema = schemas()[NAMES_IN_OPENAPI.get(model.__name__, model.__name__)]
    enumerations: list[Location] = []
    known = json.dumps(example(schema, (), enumerations))
    for location in enumerations:
        content = json.loads(known)
        unknown = "brand.new" if isinstance(value_at(content, location), str) else 45
        value_at(content, location[:-1])[location[-1]] = unknown
        yield content, location, unknown


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("model", MODELS, ids=lambda model: model.__name__)
def test_unknown_value_of_each_enumeration_is_kept(model: Any) -> None:
    for content, location, unknown in newer_contents(model):
        for parsed in (parse(model, content), model.model_validate_json(json.dumps(content))):
            if location[0] in model.model_fields:  # the client leaves out some fields
                assert value_at(parsed, location) == unknown
                assert value_at(json.loads(parsed.model_dump_json()), location) == unknown


def test_contract_lists_the_enumerations_that_the_test_changes() -> None:
    changed = {location for model in MODELS for _, location, _ in newer_contents(model)}
    assert changed >= {
        ("type",),
        ("action",),
        ("causes", 0),
        ("photo", "timeline", 0, "type"),
        ("photo", "moderation", "flags", 0, "kind"),
        ("items", 0, "moderation", "verdict"),
        ("edit", "rotate"),
        ("detectors", "key", "status"),
    }


def test_other_values_are_parsed_as_without_the_unknown_one() -> None:
    known = example(schemas()["OutcomeEvent"], (), [])
    expected = OutcomeEvent.model_validate(known)
    event = OutcomeEvent.decode(json.dumps({**known, "type": "photo.new", "more": 1}).encode())
    assert event.photo.status is PhotoStatus.DELETED
    assert event.photo.timeline[0].type is expected.photo.timeline[0].type
    assert event.model_copy(update={"type": expected.type}) == expected
    assert (event.type.value, event.type.name) == ("photo.new", "PHOTO_NEW")
    assert pickle.loads(pickle.dumps(event)) == event  # noqa: S301


@pytest.mark.parametrize("model", MODELS, ids=lambda model: model.__name__)
def test_result_survives_pickle(model: Any) -> None:
    known = example(schemas()[NAMES_IN_OPENAPI.get(model.__name__, model.__name__)], (), [])
    for content in (known, *(newer for newer, _, _ in newer_contents(model))):
        result = parse(model, content)
        assert pickle.loads(pickle.dumps(result)) == result  # noqa: S301


def test_unknown_field_of_an_edit_is_ignored() -> None:
    content = make_outcome().photo.model_dump() | {"edit": {"flip": True, "straighten": 2}}
    assert parse(StatusDocument, content).edit == PhotoEdit(flip=True)


def test_unknown_verdict_is_not_released() -> None:
    moderation = {"gate": "hold", "verdict": "cleared"}
    photo = parse(StatusDocument, make_outcome().photo.model_dump() | {"moderation": moderation})
    assert photo.moderation is not None
    assert not photo.moderation.released


@pytest.mark.parametrize("fault", [{"revision": "many"}, {"status": None}, {"status": 5}])
def test_unknown_value_excuses_no_other_fault(fault: Json) -> None:
    content = make_outcome().photo.model_dump() | {"moderation": {"gate": "new"}} | fault
    with pytest.raises(UnexpectedAnswerError, match=f"StatusDocument, {next(iter(fault))}: "):
        parse(StatusDocument, content)


def test_webhook_of_an_unknown_type_is_genuine() -> None:
    body = make_outcome().encode().replace(EventType.PHOTO_DONE.encode(), b"photo.new")
    keys = signing_keys(WHSEC)
    headers = signed_headers(*keys, webhook_id="a:1", timestamp=int(time.time()), body=body)
    event = verify_webhook(body, headers, WHSEC)
    assert event.type == "photo.new"
    assert event.encode() == body


def test_service_refuses_unknown_values_in_its_own_input() -> None:
    with pytest.raises(ValidationError, match="rotate"):
        PhotoEdit.model_validate({"rotate": 45})
    with pytest.raises(ValidationError, match="verdict"):
        Moderation.model_validate({"gate": "hold", "verdict": "cleared"})
    hint = {"type": "photo.new", "photo_id": "a", "revision": 2, "at": TIME}
    with pytest.raises(MalformedMessageError, match="type: "):
        StatusHint.decode(json.dumps(hint).encode())
