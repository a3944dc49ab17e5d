"""Test the plan and the verdict of a soak test."""

import random
from collections.abc import Mapping
from dataclasses import replace
from hashlib import sha256
from io import BytesIO
from pathlib import Path
from typing import Any

import pytest
from PIL import Image

from photo_pipeline.cli.soak.fleet import replicas
from photo_pipeline.cli.soak.plan import KINDS, FaultKind, make_plan, parse_kinds
from photo_pipeline.cli.soak.stored_files import FileDifferences, scan
from photo_pipeline.cli.soak.synthetic_photos import synthetic_jpeg
from photo_pipeline.cli.soak.verdict import Evidence, judge
from photo_pipeline.domain.photo import Photo, Rendition, utc_now
from photo_pipeline.domain.rules.changes import photo_done
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import SettingsError
from photo_pipeline.storage.blobs import IDENTITIES
from photo_pipeline.storage.local.files import FileBlobs
from support.pipeline import make_photo, outcome_event

DATA = b"photo"
CHECKSUM = sha256(DATA).hexdigest()

KILLABLE = list(replicas(fused=False))


def _rendition(photo: Photo) -> Rendition:
    return Rendition(
        name="one",
        stage="first",
        width=1,
        height=1,
        format="jpeg",
        content_type="image/jpeg",
        bytes=len(DATA),
        sha256=CHECKSUM,
        key=f"renditions/{photo.id[-2:]}/{photo.id}/recipe/one.jpg",
    )


def _done() -> Photo:
    photo = make_photo(sha256=CHECKSUM)
    slot = photo.stages["first"].model_copy(update={"renditions": (_rendition(photo),)})
    ended = {
        "status": PhotoStatus.DONE,
        "position": None,
        "stages": {**photo.stages, "first": slot},
        "timeline": (*photo.timeline, photo_done(at=utc_now()).entry),
        "revision": 2,
    }
    return photo.model_copy(update=ended)


def _evidence(photo: Photo, **changes: Any) -> Evidence:
    found = Evidence(
        planned=1,
        accepted={photo.id: CHECKSUM},
        photos={photo.id: photo},
        events={photo.id: {outcome_event(photo).event_id: 1}} if photo.revision > 1 else {},
        malformed=0,
        files=FileDifferences(),
        pending_outbox=frozenset(),
        messages={"resize": 0},
    )
    return replace(found, **changes)


def test_a_photo_with_outcome_and_files_passes() -> None:
    verdict = judge(_evidence(_done()))
    assert verdict.proven
    assert verdict.line == "1 in = 1 terminal, 0 lost, 0 stuck, 0 duplicate outcomes"


def test_a_redelivered_event_is_no_duplicate_outcome() -> None:
    photo = _done()
    event_id = outcome_event(photo).event_id
    again = judge(_evidence(photo, events={photo.id: {event_id: 3}}))
    assert again.proven
    assert again.redelivered_outcomes == 2
    other = judge(_evidence(photo, events={photo.id: {event_id: 1, f"{photo.id}:9": 1}}))
    assert not other.proven
    assert "1 duplicate outcomes" in other.line


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"events": {}}, "1 lost"),
        ({"photos": {}}, "1 lost"),
        ({"planned": 2}, "1 of 2 never accepted"),
        ({"messages": {"resize.dead": 1}}, "1 messages left"),
        ({"malformed": 1}, "1 outcomes that do not parse"),
        (
            {"files": FileDifferences(unreferenced=["renditions/x"])},
            "1 file that no document names",
        ),
    ],
)
def test_every_difference_fails_the_test_and_is_reported(
    changes: Mapping[str, Any], expected: str
) -> None:
    verdict = judge(_evidence(_done(), **changes))
    assert not verdict.proven
    assert expected in verdict.line


def test_a_damaged_photo_is_lost() -> None:
    photo = _done()
    verdict = judge(_evidence(photo, files=FileDifferences({photo.id: ["damaged"]})))
    assert not verdict.proven
    assert dict(verdict.lost) == {photo.id: ["damaged"]}


def test_an_unfinished_photo_is_stuck_even_if_its_upload_got_no_response() -> None:
    photo, waiting = _done(), make_photo()
    verdict = judge(_evidence(photo, photos={photo.id: photo, waiting.id: waiting}))
    assert not verdict.proven
    assert (verdict.accepted_without_answer, len(verdict.stuck)) == (1, 1)
    assert "1 stuck" in verdict.line


def test_a_failed_photo_fails_the_test() -> None:
    failed = _done().model_copy(update={"status": PhotoStatus.FAILED})
    verdict = judge(_evidence(failed))
    assert not verdict.proven
    assert "1 failed" in verdict.line


async def test_every_file_is_compared_with_the_documents(tmp_path: Path) -> None:
    photo = _done()
    stray = make_photo()
    for key in (
        photo.original,
        *(rendition.key for rendition in photo.renditions),
        stray.original,
        f"renditions/{photo.id[-2:]}/{photo.id}/recipe/two.jpg",
        "tmp/half",
        f"{IDENTITIES}/id.txt",
    ):
        (tmp_path / key).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / key).write_bytes(DATA)
    photos, uploads, blobs = {photo.id: photo}, {photo.id: CHECKSUM}, FileBlobs(tmp_path)
    disk = await scan(blobs, photos, uploads)
    assert not disk.damaged
    assert [Path(key).name for key in disk.unreferenced] == ["two.jpg"]
    assert list(disk.interrupted) == [stray.original]
    assert disk.temporary == 1

    assert (await scan(blobs, photos, {photo.id: "other"})).damaged
    (tmp_path / photo.original).write_bytes(b"Photo")
    assert "damaged" in (await scan(blobs, photos, uploads)).damaged[photo.id][0]
    (tmp_path / photo.original).unlink()
    assert "missing" in (await scan(blobs, photos, uploads)).damaged[photo.id][0]


def test_a_plan_is_repeatable_and_kills_every_kind() -> None:
    plan = make_plan(photos=60, kinds=KINDS, seed=1, workers=KILLABLE)
    assert plan == make_plan(photos=60, kinds=KINDS, seed=1, workers=KILLABLE)
    assert plan != make_plan(photos=60, kinds=KINDS, seed=2, workers=KILLABLE)
    killed = {fault.target for fault in plan.faults if fault.action is FaultKind.KILL}
    assert {"broker", "mongo"} < killed
    assert killed & set(KILLABLE)
    assert all(0 <= fault.at_s + fault.for_s <= plan.duration_s for fault in plan.faults)


def test_without_one_kind_the_other_faults_stay_the_same() -> None:
    every = make_plan(photos=100, kinds=KINDS, seed=1, workers=KILLABLE)
    one = make_plan(photos=100, kinds=["broker"], seed=1, workers=KILLABLE)
    assert one.faults == tuple(fault for fault in every.faults if fault.target == "broker")


def test_an_unknown_kind_is_refused() -> None:
    assert parse_kinds(" broker,mongo", s3=False) == {"broker", "mongo"}
    with pytest.raises(SettingsError, match="disk"):
        parse_kinds("workers,disk", s3=True)


def test_s3_faults_need_an_s3_server() -> None:
    assert parse_kinds(None, s3=True) == {*parse_kinds(None, s3=False), "s3"}
    with pytest.raises(SettingsError, match="needs --s3"):
        parse_kinds("workers,s3", s3=False)


def test_synthetic_photos_are_repeatable_and_different() -> None:
    first, again, other = (_synthetic(seed) for seed in (1, 1, 2))
    assert first == again != other
    with Image.open(BytesIO(first)) as image:
        image.load()
        assert image.format == "JPEG"


def _synthetic(seed: int) -> bytes:
    return synthetic_jpeg(random.Random(seed))  # noqa: S311  # repeatable
