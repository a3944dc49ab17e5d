"""A restriction ends only when somebody means it: run each cell of ``restrictions.txt``.

A column is a restriction, and a row is an operation. A cell says `stays`, or names who means to end
the restriction. Write each cell from the manual, and do not copy the product's result.
"""

import io
import re
from collections.abc import Sequence
from datetime import timedelta
from pathlib import Path
from typing import Any, NamedTuple, get_args

import pytest
from PIL import Image

from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.api.endpoints.moderation.deciding import ReviewBody
from photo_pipeline.api.endpoints.owners import OwnerBody
from photo_pipeline.api.endpoints.photos.editing import Edits
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.runs.job import JobAction
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from support.restricted_site import Request, RestrictedSite, Subject, find_secret, restricted_site

pytestmark = pytest.mark.mongodb

PHOTO = "/photos/{id}"
OF_OWNER = {"owner": "{owners}"}
NEXT_WEEK = (utc_now() + timedelta(days=7)).isoformat()
LEFT_HALF = [0, 0, 0.5, 1]
RIGHT_HALF = [0.5, 0, 0.5, 1]


def patch(caller: str, **fields: Any) -> Request:
    return Request(caller, "PATCH", PHOTO, fields)


def replace(caller: str, file: str = "brighter") -> Request:
    return Request(caller, "PUT", f"{PHOTO}/original", file)


def cover(caller: str, region: Sequence[float]) -> Request:
    return Request(caller, "POST", f"{PHOTO}/cover", {"regions": [region]})


def review(verdict: str, **fields: Any) -> Request:
    return Request("key", "POST", "/review/{id}", {"verdict": verdict, **fields}, has_seen=True)


def reprocess(**fields: Any) -> Request:
    return Request("key", "POST", f"{PHOTO}/reprocess", fields)


def set_owner(**fields: Any) -> Request:
    return Request("key", "PUT", "/owners/{owner}", fields)


def job(action: str, photos: dict[str, Any] = OF_OWNER, **fields: str) -> Request:
    return Request("key", "POST", "/jobs", {"action": action, "photos": photos, **fields})


def confirmed(action: str, **fields: str) -> list[Request]:
    start = Request("key", "POST", "/jobs/{job}", {"state": "running"})
    return [job(action, state="paused", **fields), start]


BAN = set_owner(max_per_day=0)
LIFT_BAN = set_owner(max_per_day=None)
UNCOVER = Request("key", "DELETE", f"{PHOTO}/cover")
HOLD = Request("key", "POST", f"{PHOTO}/reports", {"hold": True})
BLOCK = Request("key", "POST", "/known", {"label": "{owner}", "pictures": [{"sha256": "{sha256}"}]})
UNBLOCK = Request("key", "DELETE", "/known/{sha256}")
DELETE = Request("key", "DELETE", PHOTO)
RESTORE = Request("key", "POST", f"{PHOTO}/restore")
REPLAY = Request("key", "POST", "/dead/replay")
UNDECIDE = review("undecided")


class Restriction(NamedTuple):
    """How a photo gets a restriction, and what a visitor must not get: ``shown``."""

    steps: Sequence[Request] = ()
    preset: str = "default"
    file: str = "ordinary"
    shown: str = "any picture"


RESTRICTIONS = {
    "ban": Restriction([BAN, job("hide")]),  # this job has the id 1
    "draft": Restriction([patch("owner", private=True)]),
    "private": Restriction([patch("key", private=True)]),
    "signed": Restriction(preset="signed"),
    "gate": Restriction(preset="gated", file="doubtful"),
    "threshold": Restriction(preset="strict"),
    "caption": Restriction([patch("owner", caption="Cheap pills")], preset="checked"),
    "rejection": Restriction([review("reject")]),
    "report": Restriction([HOLD]),
    "blocklist": Restriction([BLOCK, reprocess()]),
    "cover": Restriction([cover("key", RIGHT_HALF)], shown="the secret"),
    "blur": Restriction(preset="blurred", shown="the secret"),
    "crop": Restriction([patch("owner", edit={"crop": LEFT_HALF})], shown="the secret"),
    "watermark": Restriction(preset="proof", shown="no watermark"),
    "trash": Restriction([DELETE]),
}

OPERATIONS = {
    "owner corrects texts": [Request("owner", "PATCH", f"{PHOTO}/upload", {"title": "Mine"})],
    "owner corrects the creator": [patch("owner", creator="Ada", caption=None)],
    "owner hides, publishes": [patch("owner", private=True), patch("owner", private=False)],
    "key saves a listing": [patch("key", private=False, caption="Sold", metadata={"id": 7})],
    "key shows to guests": [patch("key", hidden_from_guests=False)],
    "key transfers": [patch("key", owner="new {owner}")],
    "key transfers and publishes": [patch("key", owner="new {owner}", private=False)],
    "owner moves the focal point": [patch("owner", focal_point=[0.2, 0.2])],
    "key sends a new edit": [patch("key", edit={"rotate": 90})],
    "owner ends the crop": [patch("owner", edit={"crop": None})],
    "owner covers a corner": [cover("owner", [0, 0, 0.2, 0.2])],
    "key uncovers": [UNCOVER],
    "key uncovers, approval": [UNCOVER, review("approve")],
    "key uncovers, approval, withdrawn": [UNCOVER, review("approve"), UNDECIDE],
    "hold, key uncovers, dismissal": [HOLD, UNCOVER, review("dismiss")],
    "block, key uncovers, unblock, run": [BLOCK, UNCOVER, UNBLOCK, reprocess()],
    "owner replaces": [replace("owner")],
    "key replaces, which fails": [replace("key")._replace(fails=True)],
    "key names an empty preset": [reprocess(preset="")],
    "key names another preset": [reprocess(preset="open")],
    "key names a higher threshold": [reprocess(preset="lax")],
    "run fails, key replays": [reprocess()._replace(fails=True), REPLAY],
    "job to a preset, by owner": [job("reprocess", to="open")],
    "job to a preset, confirmed": confirmed("reprocess", to="open"),
    "job to a preset, in the trash": [
        DELETE,
        job("reprocess", {"preset": "{presets}"}, to="open"),
        RESTORE,
    ],
    "job reads metadata": [job("read_metadata")],
    "job archives": [job("archive")],
    "job hides, is undone": [job("hide"), job("unhide", {"hidden_by_job": "{job}"})],
    "job undoes the ban's job": [job("unhide", {"hidden_by_job": "1"})],
    "job unhides, confirmed": confirmed("unhide"),
    "job deletes, is undone": [job("delete"), job("restore", {"deleted_by_job": "{job}"})],
    "job empties trash, key restores": [job("empty_trash"), RESTORE],
    "owner deletes, restores": [DELETE._replace(caller="owner"), RESTORE._replace(caller="owner")],
    "key restores": [RESTORE],
    "key erases the owner": [Request("key", "DELETE", "/owners/{owner}")],
    "key lifts the ban": [LIFT_BAN],
    "key lifts the ban, publishes": [LIFT_BAN, patch("key", private=False)],
    "rejection with copies, withdrawn": [review("reject", copies=True), UNDECIDE],
    "preservation": [Request("key", "POST", "/review/{id}", {"preserve_until": NEXT_WEEK})],
}
ALWAYS_REFUSED = {"job to a preset, by owner"}


def read_table() -> dict[str, dict[str, str]]:
    lines = Path(__file__).with_name("restrictions.txt").read_text().splitlines()
    (_, *columns), *rows = (re.split(" {2,}", line) for line in lines)
    return {name: dict(zip(columns, cells, strict=True)) for name, *cells in rows}


TABLE = read_table()
_saved = []  # the site's data and its photos, which all tests of this process share


@pytest.fixture
async def site(monkeypatch):
    async with restricted_site(monkeypatch) as site:
        yield site


@pytest.fixture
async def subjects(site) -> list[Subject]:
    """Give the site a photo for each restriction, whose owner has the name of that restriction."""
    if _saved:
        await site.load(_saved[0])
    else:
        made = [await restrict(site, name) for name in RESTRICTIONS]
        _saved.extend((site.save(), made))
    return _saved[1]


async def restrict(site: RestrictedSite, name: str) -> Subject:
    restriction = RESTRICTIONS[name]
    padding = list(RESTRICTIONS).index(name)
    subject = Subject(owner=name, padding=padding, preset=restriction.preset, file=restriction.file)
    await site.upload(subject)
    subject.token = (await site.key.token(name)).secret
    for request in restriction.steps:
        assert await site.send(request, [subject])
        await site.settle()
    subject.token = (await site.key.token(name)).secret  # a ban has revoked the first one
    assert not await has_ended(site, subject)
    return subject


async def has_ended(site: RestrictedSite, subject: Subject) -> bool:
    pictures = await site.public_pictures(subject)
    match RESTRICTIONS[subject.owner].shown:
        case "the secret":
            return any(find_secret(Image.open(io.BytesIO(data))) for data in pictures.values())
        case "no watermark":
            return any(not name.endswith("-watermarked") for name in pictures)
    return bool(pictures)


@pytest.mark.parametrize("operation", OPERATIONS)
async def test_only_who_means_it_ends_a_restriction(site, subjects, operation):
    *preparation, last_request = OPERATIONS[operation]
    accepted = set(RESTRICTIONS)
    for request in preparation:
        accepted &= await site.send(request, subjects)
        await site.settle()

    accepted &= await site.send(last_request, subjects)
    ended = {each.owner for each in subjects if await has_ended(site, each)}  # before any run
    if await site.settle():
        ended |= {each.owner for each in subjects if await has_ended(site, each)}

    assert ended == {name for name, cell in TABLE[operation].items() if cell != "stays"}
    assert bool(accepted) is (operation not in ALWAYS_REFUSED)


def test_table_has_every_cell():
    assert list(TABLE) == list(OPERATIONS)
    for cells in TABLE.values():
        assert list(cells) == list(RESTRICTIONS)
        assert set(cells.values()) <= {"stays", "owner", "key", "moderator"}
    for name in RESTRICTIONS:  # or else the test may be unable to see its end
        assert any(cells[name] != "stays" for cells in TABLE.values()), name


REQUESTS = [request for requests in OPERATIONS.values() for request in requests]
NO_ROW = """
POST /upload/, POST /uploads, POST /uploads/{id}, POST /tus/, PATCH /tus/{id}, POST /tus/{id},
DELETE /tus/{id}, POST /photos/download, POST /downloads, POST /tokens, POST /session,
DELETE /session, POST /queues/{stage}, DELETE /dead/{id}, POST /dead/discard,
POST /shares, DELETE /shares/{id},
POST /dead/{id}/replay, DELETE /known
"""
"""These change no stored photo, or, in the last line, do what another route does."""


def test_every_route_that_changes_a_photo_has_a_row():
    def route(method: str, path: str) -> str:
        return method + re.sub(r"\{\w+\}", "{}", path)

    writing = (each for each in all_endpoints() if each.method not in ("GET", "HEAD", "OPTIONS"))
    in_table = {route(request.method, request.path) for request in REQUESTS}
    exempt = {route(*each.split()) for each in NO_ROW.split(",")}

    assert {route(each.method, each.path) for each in writing} == in_table | exempt


def sent_values(field: str) -> set[Any]:
    bodies = [request.body for request in REQUESTS if isinstance(request.body, dict)]
    return {body[field] for body in bodies if field in body}


def test_every_job_and_verdict_has_a_row():
    started_by_other_routes = {"erase", "reject_copies"}
    annotated, _ = get_args(ReviewBody.model_fields["verdict"].annotation)
    _, verdicts = get_args(annotated)

    assert sent_values("action") | started_by_other_routes == set(JobAction)
    assert sent_values("verdict") == set(verdicts.names)


# For a new field, add a column or a row. Only if it can neither keep a picture from the public nor
# publish one, add it to the second text.
FIELDS = {
    Photo: (
        """private private_by_owner hidden_by preset moderation before_hold report_count edit
        last_edit candidate trash deleted_by status owner""",
        """id listed_as revision created_at updated_at timeline recovered_at_revision folder batch
        uploaded_by user_changes user_runs background deferred run preset_requested_at pipeline
        stages position found error finished_at traceparent tracestate owed_since focal_point
        metadata alt_text title headline caption keywords creator copyright taken_at camera details
        origin data_mining embedded text_layers texts replacement replaced_at file_since
        texts_dropped_at former_originals texts_version picture_texts_version claims_version
        was_moved was_restricted unchecked_texts published_at tracks_publication former_checksums
        taken_down_at swapped_after report_kinds counted_references was_rejected deletion_job
        deleted_again_at preservation erasure filename format content_type bytes sha256 width
        height original decoder_version rating""",
    ),
    PhotoEdit: ("crop cover", "flip rotate"),
    Preset: (
        "gate serve withheld withheld_stages reserved reserved_stages visitor_renditions",
        "name description stages left_out on_demand",
    ),
    DetectParameters: (
        # All checks end in the same hold, and plates are hidden as faces are.
        """review block rules min_rule rule_thresholds review_codes review_text review_words
        review_stages blur_faces blur_plates blur_score unblurred""",
        """rendition detectors min_label min_group min_face min_object colours blur_encoding min_tag
        extra_tags rule_detail read_text stage_flags phrase_vectors edit drawn_logo watermark_texts
        wide_gamut source_qualities""",
    ),
    OwnerBody: ("max_per_day", "name logo max_photos max_bytes"),
    Edits: (
        # All texts that visitors read pass the same check as the caption.
        """private owner edit focal_point alt_text title headline caption keywords creator
        copyright hidden_from_guests""",
        "credit usage_terms licence taken_at folder metadata",
    ),
    ReviewBody: ("verdict known copies preserve_until", "by reason statement"),
}


@pytest.mark.parametrize("model", FIELDS)
def test_every_field_is_in_the_table_or_restricts_nothing(model):
    in_table, harmless = FIELDS[model]

    assert set(model.model_fields) == {*in_table.split(), *harmless.split()}
