"""The archive subscriber, with fakes of its storage."""

import json
from contextlib import suppress
from pathlib import PurePosixPath

import pytest
import structlog
from prometheus_client import generate_latest

from photo_pipeline.domain.messages.bodies import deletion_event
from photo_pipeline.domain.photo import PhotoError, Report, StageError, utc_now
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.changes import photo_deleted, photo_failed
from photo_pipeline.domain.rules.review_changes import photo_reported
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.status import EventType, PhotoStatus
from photo_pipeline.errors import (
    ArchiveCorruptError,
    BlobUnavailableError,
    MissingBlobError,
    UnknownPhotoError,
)
from photo_pipeline.pipeline.subscribers import load
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.storage.blobs import rendition_key
from support.archived import ORIGINAL, RENDITIONS, Service, folder
from support.fakes.blobs import FakeBlobs, FakeUpload
from support.fakes.faults import FaultInjector, ProcessKilled
from support.pipeline import outcome_event
from support.subscribers import make_tools


@pytest.fixture
def archive() -> FakeBlobs:
    return FakeBlobs()


@pytest.fixture
def blobs() -> FakeBlobs:
    return FakeBlobs()


@pytest.fixture
def service(archive: FakeBlobs, blobs: FakeBlobs) -> Service:
    return Service(archive=archive, blobs=blobs)


async def test_an_outcome_is_archived_with_all_files(service: Service, archive: FakeBlobs) -> None:
    photo, event = await service.finish()
    await service.subscriber()(event)
    document = archive.data.pop(f"{folder(photo)}/outcome-0002/status.json")
    assert json.loads(document) == json.loads(event.photo.model_dump_json())
    assert archive.data == {
        f"{folder(photo)}/original/photo.jpg": ORIGINAL,
        f"{folder(photo)}/outcome-0002/renditions/640.jpg": RENDITIONS["640"],
        f"{folder(photo)}/outcome-0002/renditions/320.jpg": RENDITIONS["320"],
    }


async def test_reasons_of_reports_are_not_archived(service: Service, archive: FakeBlobs) -> None:
    photo, _ = await service.finish()
    report = photo_reported(photo, Report(reference="ticket-7"), reason="quokka", at=utc_now())
    reported = (await service.photos.apply(photo.id, photo.run, report)).photo
    _, event = await service.finish(reported)
    assert event.photo.model_dump_json().count("quokka") == 2  # in the reports and the timeline

    await service.subscriber()(event)

    document = archive.data[f"{folder(photo)}/outcome-0004/status.json"]
    assert b"quokka" not in document
    assert json.loads(document)["reports"][0]["reference"] == "ticket-7"


async def test_decision_during_a_run_is_not_archived(service: Service, archive: FakeBlobs) -> None:
    _, event = await service.finish(status=PhotoStatus.PROCESSING)
    await service.subscriber()(event.model_copy(update={"type": EventType.PHOTO_REJECTED}))
    assert archive.data == {}


async def test_metrics_count_each_archived_file_once(service: Service) -> None:
    _, event = await service.finish()
    await service.subscriber()(event)
    await service.subscriber()(event)
    metrics = generate_latest(service.metrics.registry).decode()
    assert 'photo_archived_files_total{kind="original"} 1.0' in metrics
    assert 'photo_archived_files_total{kind="rendition"} 2.0' in metrics
    assert 'photo_archived_files_total{kind="status"} 1.0' in metrics
    assert f'photo_archived_bytes_total{{kind="original"}} {len(ORIGINAL)}.0' in metrics


async def test_a_failed_photo_is_archived_with_its_existing_renditions(
    service: Service, archive: FakeBlobs
) -> None:
    failure = photo_failed(
        StageError(code="unreadable_image", message="no", retryable=False), "first", at=utc_now()
    )
    photo, _ = await service.finish(renditions={"640": b"medium"})
    failed = photo.model_copy(
        update={
            "status": PhotoStatus.FAILED,
            "error": PhotoError(**failure.sets["error"]),
            "timeline": (*photo.timeline[:-1], failure.entry),
        }
    )
    await service.photos.become(failed)
    await service.subscriber()(outcome_event(failed))
    entry = f"{folder(photo)}/outcome-0002"
    assert set(archive.data) == {
        f"{folder(photo)}/original/photo.jpg",
        f"{entry}/renditions/640.jpg",
        f"{entry}/status.json",
    }
    document = json.loads(archive.data[f"{entry}/status.json"])
    assert (document["status"], document["error"]["code"]) == ("failed", "unreadable_image")


async def test_each_outcome_has_its_own_entry(service: Service, archive: FakeBlobs) -> None:
    photo, first = await service.finish()
    await service.subscriber()(first)
    earlier = dict(archive.data)
    _, second = await service.finish(photo, renditions={"640": b"made anew"})
    await service.subscriber()(second)
    assert earlier.items() <= archive.data.items()
    assert set(archive.data) - set(earlier) == {
        f"{folder(photo)}/outcome-0003/renditions/640.jpg",
        f"{folder(photo)}/outcome-0003/status.json",
    }


async def test_a_late_event_of_an_earlier_run_changes_nothing(
    service: Service, archive: FakeBlobs
) -> None:
    photo, first = await service.finish()
    _, second = await service.finish(photo, renditions={"640": b"made anew"})
    await service.subscriber()(second)
    before = dict(archive.data)
    with structlog.testing.capture_logs() as lines:
        await service.subscriber()(first)
    assert archive.data == before
    assert [(line["event"], line.get("reason")) for line in lines] == [
        ("archive.skipped", "reprocessed")
    ]


async def test_a_late_event_is_archived_while_its_renditions_exist(
    service: Service, archive: FakeBlobs
) -> None:
    photo, first = await service.finish()
    await service.finish(photo, renditions={**RENDITIONS, "160": b"tiny"})
    await service.subscriber()(first)
    assert f"{folder(photo)}/outcome-0002/status.json" in archive.data
    assert f"{folder(photo)}/outcome-0002/renditions/160.jpg" not in archive.data


async def test_withheld_renditions_are_archived(service: Service, archive: FakeBlobs) -> None:
    preset = Preset(name="proof", stages={"first": {}}, withheld=("original", "640"))
    photo, event = await service.finish(preset=preset)
    assert [rendition.name for rendition in event.photo.renditions] == ["320"]
    await service.subscriber()(event)
    entry = f"{folder(photo)}/outcome-0002"
    document = json.loads(archive.data.pop(f"{entry}/status.json"))
    assert [rendition["name"] for rendition in document["renditions"]] == ["320"]
    assert archive.data == {
        f"{folder(photo)}/original/photo.jpg": ORIGINAL,
        f"{entry}/renditions/640.jpg": RENDITIONS["640"],
        f"{entry}/renditions/320.jpg": RENDITIONS["320"],
    }


@pytest.mark.parametrize(
    ("verdict", "status", "kept"),
    [
        (Verdict.PASSED, PhotoStatus.DONE, True),
        (Verdict.APPROVED, PhotoStatus.DONE, True),
        (Verdict.REVIEW, PhotoStatus.DONE, False),
        (Verdict.REJECTED, PhotoStatus.DONE, False),
        (Verdict.PENDING, PhotoStatus.FAILED, True),  # no later event follows
    ],
)
async def test_a_held_photo_is_archived_after_its_release(
    service: Service, archive: FakeBlobs, verdict: Verdict, status: PhotoStatus, *, kept: bool
) -> None:
    photo, _ = await service.finish()
    moderation = Moderation(gate=Gate.HOLD, verdict=verdict)
    photo = photo.model_copy(update={"moderation": moderation, "status": status})
    await service.photos.become(photo)
    await service.subscriber()(outcome_event(photo))
    assert bool(archive.data) is kept
    assert (f"{folder(photo)}/outcome-0002/renditions/640.jpg" in archive.data) is kept


async def test_reprocessing_does_not_release_a_held_photo(
    service: Service, archive: FakeBlobs
) -> None:
    photo, _ = await service.finish()
    held = Moderation(gate=Gate.HOLD, verdict=Verdict.REVIEW)
    photo = photo.model_copy(update={"moderation": held})
    again = {"moderation": Moderation(gate=Gate.HOLD), "status": PhotoStatus.QUEUED, "run": 2}
    await service.photos.become(photo.model_copy(update=again))
    await service.subscriber()(outcome_event(photo))
    assert archive.data == {}


async def test_a_deleted_photo_is_not_archived(service: Service, archive: FakeBlobs) -> None:
    photo, event = await service.finish()
    await service.photos.become(photo.model_copy(update={"status": PhotoStatus.DELETED}))
    with structlog.testing.capture_logs() as lines:
        await service.subscriber()(event)
    assert archive.data == {}
    assert [(line["event"], line["reason"]) for line in lines] == [("archive.skipped", "deleted")]


@pytest.mark.parametrize("erases", [False, True])
async def test_a_deletion_reaches_the_archive_only_on_request(
    service: Service, archive: FakeBlobs, *, erases: bool
) -> None:
    """By default, the archive keeps everything."""
    photo, event = await service.finish()
    other, other_event = await service.finish()
    subscriber = service.subscriber(erases=erases)
    await subscriber(event)
    await subscriber(other_event)
    before = dict(archive.data)
    entry = photo_deleted(photo, at=utc_now()).entry
    tombstone = {
        "status": PhotoStatus.DELETED,
        "revision": photo.revision + 1,
        "timeline": (*photo.timeline, entry),
    }
    photo = photo.model_copy(update=tombstone)
    await service.photos.become(photo)
    await subscriber(deletion_event(photo))
    kept = {key: data for key, data in before.items() if key.startswith(folder(other))}
    assert archive.data == (kept if erases else before)
    await subscriber(event)  # RabbitMQ may repeat it
    assert archive.data == (kept if erases else before)


async def test_a_photo_deleted_while_it_is_archived_leaves_nothing(
    service: Service, archive: FakeBlobs, monkeypatch: pytest.MonkeyPatch
) -> None:
    photo, event = await service.finish()
    kept = FakeUpload.commit

    async def commit_and_delete(self: FakeUpload, key: str) -> None:
        await kept(self, key)
        await service.photos.become(photo.model_copy(update={"status": PhotoStatus.DELETED}))

    monkeypatch.setattr(FakeUpload, "commit", commit_and_delete)
    await service.subscriber(erases=True)(event)
    assert archive.data == {}


async def test_deletion_during_archiving_is_not_an_error(
    service: Service, archive: FakeBlobs, blobs: FakeBlobs, monkeypatch: pytest.MonkeyPatch
) -> None:
    photo, event = await service.finish()
    kept = FakeUpload.commit

    async def commit_and_delete(self: FakeUpload, key: str) -> None:
        await kept(self, key)
        blobs.data.clear()
        await service.photos.become(photo.model_copy(update={"status": PhotoStatus.DELETED}))

    monkeypatch.setattr(FakeUpload, "commit", commit_and_delete)
    await service.subscriber()(event)
    assert [key for key in archive.data if key.endswith("status.json")] == []


async def test_renditions_that_move_during_archiving_are_found(
    service: Service, archive: FakeBlobs, blobs: FakeBlobs, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Another run made the same renditions under another recipe hash, and deleted the old files."""
    photo, event = await service.finish()
    slot = photo.stages["first"]
    moved = tuple(
        made.model_copy(update={"key": rendition_key(photo.id, "another", made.name, "jpg")})
        for made in slot.renditions
    )
    stages = {"first": slot.model_copy(update={"renditions": moved})}
    kept = FakeUpload.commit

    async def commit_and_reprocess(self: FakeUpload, key: str) -> None:
        await kept(self, key)
        for before, after in zip(slot.renditions, moved, strict=True):
            if before.key in blobs.data:
                blobs.data[after.key] = blobs.data.pop(before.key)
        again = {"run": 2, "revision": photo.revision + 3, "stages": stages}
        await service.photos.become(photo.model_copy(update=again))

    monkeypatch.setattr(FakeUpload, "commit", commit_and_reprocess)
    await service.subscriber()(event)
    assert f"{folder(photo)}/outcome-0002/status.json" in archive.data


async def test_an_unknown_photo_is_an_error(service: Service) -> None:
    _, event = await Service().finish()
    with pytest.raises(UnknownPhotoError):
        await service.subscriber()(event)


async def test_a_missing_file_is_an_error(
    service: Service, archive: FakeBlobs, blobs: FakeBlobs
) -> None:
    photo, event = await service.finish()
    await blobs.delete(photo.original)
    with pytest.raises(MissingBlobError):
        await service.subscriber()(event)
    assert archive.data == {}


def _is(which: str, key: str) -> bool:
    """Return whether *key* is the original or the rendition *which*; photo ids have digits too."""
    path = PurePosixPath(key)
    return which in (path.stem, *(part.removesuffix("s") for part in path.parts[:-1]))


@pytest.mark.parametrize("spoil", [lambda b: b[:-1], lambda b: b + b"!", lambda b: b[::-1]])
@pytest.mark.parametrize("which", ["original", "320"])
async def test_corrupt_files_are_never_archived(
    service: Service, archive: FakeBlobs, blobs: FakeBlobs, which: str, spoil: object
) -> None:
    assert callable(spoil)
    _, event = await service.finish()
    (key,) = (k for k in blobs.data if _is(which, k))
    blobs.data[key] = spoil(blobs.data[key])
    with pytest.raises(ArchiveCorruptError):
        await service.subscriber()(event)
    assert not [k for k in archive.data if _is(which, k) or k.endswith("status.json")]


async def test_an_event_with_an_unknown_checksum_is_refused(
    service: Service, archive: FakeBlobs
) -> None:
    photo, _ = await service.finish()
    _, other = await Service().finish(photo, renditions={"640": b"of nobody"})
    event = other.model_copy(update={"revision": photo.revision})
    with pytest.raises(ArchiveCorruptError):
        await service.subscriber()(event)
    assert not [k for k in archive.data if k.endswith("status.json")]


async def test_a_write_that_cannot_be_read_back_is_retried(
    service: Service, archive: FakeBlobs, monkeypatch: pytest.MonkeyPatch
) -> None:
    _, event = await service.finish()
    kept = FakeUpload.commit

    async def spoil(self: FakeUpload, key: str) -> None:
        await kept(self, key)
        archive.data[key] = b"something else"

    with monkeypatch.context() as patch:
        patch.setattr(FakeUpload, "commit", spoil)
        with pytest.raises(BlobUnavailableError, match=r"archiving .*photo\.jpg"):
            await service.subscriber()(event)
        assert archive.data == {}
    await service.subscriber()(event)
    assert len(archive.data) == 4


async def test_a_repeated_event_repairs_corrupt_archive_files(
    service: Service, archive: FakeBlobs
) -> None:
    _, event = await service.finish()
    await service.subscriber()(event)
    good = dict(archive.data)
    for key in good:
        archive.data[key] = b"rotten"
    await service.subscriber()(event)
    assert archive.data == good


@pytest.mark.parametrize("after", [False, True])
async def test_a_crash_leaves_no_complete_entry_and_a_repeat_completes_it(*, after: bool) -> None:
    undisturbed = FaultInjector()
    await _archived_under(undisturbed)
    assert undisturbed.count > 10
    for at in range(1, undisturbed.count + 1):
        await _archived_under(FaultInjector(at, after=after))


async def _archived_under(faults: FaultInjector) -> None:
    archive = FakeBlobs(faults)
    service = Service(archive=archive)
    _, event = await service.finish()
    with suppress(ProcessKilled):
        await service.subscriber()(event)
    complete = any(key.endswith("status.json") for key in archive.data)
    assert not complete or len(archive.data) == 4
    service.archive = again = FakeBlobs()
    again.data = archive.data
    await service.subscriber()(event)
    assert {ORIGINAL, *RENDITIONS.values()} < set(archive.data.values())
    assert len(archive.data) == 4


async def test_without_a_url_it_logs_once_that_it_is_off() -> None:
    _, event = await Service().finish()
    tools = make_tools(read_settings({}))
    with structlog.testing.capture_logs() as lines:
        async with load("archive").open(tools) as handle:
            await handle(event)
            await handle(event)
    shown = [line for line in lines if line["log_level"] != "debug"]
    assert [line["event"] for line in shown] == ["archive.off"]
    assert "PHOTO_ARCHIVE_URL" in shown[0]["reason"]
