"""``recover`` and ``verify`` with photos in the trash, and with preserved photos."""

from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest

from photo_pipeline.backup.recovery.run import recover
from photo_pipeline.backup.verify.run import verify
from photo_pipeline.domain.photo import Photo, Preservation, Removal, Report, Trash, utc_now
from photo_pipeline.domain.rules.changes import Change
from photo_pipeline.domain.rules.privacy import privacy_changes
from photo_pipeline.domain.rules.removal.recovery_records import decision_time
from photo_pipeline.domain.rules.removal.trash import new_trash
from photo_pipeline.domain.rules.review_changes import photo_judged, reports_dismissed
from photo_pipeline.domain.rules.runs.reprocessing import PlannedPreset, rerun_in_trash
from photo_pipeline.domain.rules.verdicts import on_decision
from photo_pipeline.domain.values.actor import NOBODY
from photo_pipeline.domain.values.claims import Claim, only
from photo_pipeline.domain.values.moderation import Verdict
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.roles.storages import storage_identity
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.storage.blobs import archived_original_key
from photo_pipeline.storage.identity.purpose import ARCHIVE
from photo_pipeline.storage.operations.reporting import add_report
from photo_pipeline.storage.photos import mark_deleted, update_even_in_trash
from support.backups import PRESETS, SIGNING_SECRET
from support.restorable_library import Library, stored_library  # noqa: F401
from support.servers.processes import Space

pytestmark = pytest.mark.usefixtures("no_detectors")

HOUR_S = 3600


@pytest.fixture(name="site")
async def with_presets_and_archive(library: Library, space: Space, tmp_path: Path) -> Library:
    (tmp_path / "presets.toml").write_text(PRESETS)
    (tmp_path / "archive").mkdir(exist_ok=True)
    archive_url = (tmp_path / "archive").as_uri()
    await storage_identity(archive_url, ARCHIVE, library.database).refresh()
    settings = {
        "PHOTO_PRESETS_FILE": str(tmp_path / "presets.toml"),
        "PHOTO_SIGNING_SECRETS": SIGNING_SECRET,
        "PHOTO_ARCHIVE_URL": archive_url,
    }
    return replace(library, settings=read_settings({**space.environment, **settings}))


async def reject(site: Library, photo_id: str) -> None:
    async def decide(photo: Photo) -> list[Change]:
        at = decision_time(photo)
        rejection = on_decision(photo.moderation, approve=False, by="ada", reason=None, at=at)
        return [photo_judged(photo, rejection, at=at)]

    await update_even_in_trash(site.stores.photos, photo_id, decide)


async def hold(site: Library, photo_id: str) -> None:
    await add_report(site.stores.photos, photo_id, Report(hold=True), reason=None, actor=NOBODY)


async def dismiss(site: Library, photo_id: str) -> None:
    async def decide(photo: Photo) -> list[Change]:
        return [reports_dismissed(photo, by="ada", reason=None, at=decision_time(photo))]

    await update_even_in_trash(site.stores.photos, photo_id, decide)


async def hide(site: Library, photo_id: str) -> None:
    async def decide(photo: Photo) -> list[Change]:
        at = decision_time(photo)
        return privacy_changes(photo, only(Claim(at=at), at), at=at)

    await update_even_in_trash(site.stores.photos, photo_id, decide)


async def require_signatures(site: Library, photo_id: str) -> None:
    await give_preset(site, photo_id, "private")


async def give_preset(site: Library, photo_id: str, name: str = "default") -> None:
    plans = read_plans(site.settings)
    preset = plans.presets.named(name)
    planned = PlannedPreset(preset=preset, pipeline=plans.stages_of(preset))

    async def decide(photo: Photo) -> list[Change]:
        return rerun_in_trash(photo, planned, None, at=decision_time(photo))

    await update_even_in_trash(site.stores.photos, photo_id, decide)


RESTRICTIONS = {
    "none": ([], (None, False, "small")),
    "rejection": ([reject], (Verdict.REJECTED, False, "small")),
    "hold": ([hold], (Verdict.REVIEW, False, "small")),
    "dismissed hold": ([hold, dismiss], (None, False, "small")),
    "private": ([hide], (None, True, "small")),
    "preset": ([require_signatures], (None, False, "private")),
    "preset that stays signed": ([require_signatures, give_preset], (None, False, "default")),
    "held and all": ([hold, hide, require_signatures], (Verdict.REVIEW, True, "private")),
    "rejected last": ([require_signatures, hide, reject], (Verdict.REJECTED, True, "private")),
    "rejected first": ([reject, require_signatures, hide], (Verdict.REJECTED, True, "private")),
}
"""The changes in the trash, and the verdict, ``private`` and preset that they lead to."""


@pytest.mark.parametrize("backup_has_it", ["alive", "in the trash"])
async def test_changes_in_the_trash_are_repeated(
    site: Library, backup_has_it: str, capsys: pytest.CaptureFixture[str]
) -> None:
    ids = {name: await site.add() for name in RESTRICTIONS}
    backups = {"alive": await site.snapshot()}
    for photo_id in ids.values():
        await mark_deleted(site.stores.photos, photo_id, new_trash(HOUR_S))
    backups["in the trash"] = await site.snapshot()
    for name, (changes, _) in RESTRICTIONS.items():
        for change in changes:
            await change(site, ids[name])
            await site.reconcile()
    await site.restore(backups[backup_has_it])
    assert await site.verify() == 1

    assert await recover(site.settings, preset=None) == 0

    assert await site.verify() == 0
    await site.reconcile()
    capsys.readouterr()
    assert await recover(site.settings, preset=None) == 0
    assert capsys.readouterr().out == "nothing to recover\n"
    for name, (_, expected) in RESTRICTIONS.items():
        photo = await site.take_out_of_trash(ids[name])
        verdict = photo.moderation and photo.moderation.verdict
        assert (verdict, photo.private, photo.preset.name) == expected, name
        assert photo.public == (expected == (None, False, "small")), name


async def archived(site: Library) -> Photo:
    photo = await site.get(await site.add())
    archive = open_blobs(site.settings.archive.archive_url)
    await archive.write(archived_original_key(photo), await site.blobs.read(photo.original))
    return photo


async def preserve_and_delete(site: Library, photo: Photo) -> None:
    preservation = Preservation(until=utc_now() + timedelta(days=1), at=utc_now())
    await site.stores.photos.retention.preserve(photo.id, preservation)
    await mark_deleted(site.stores.photos, photo.id)


async def lose_files(site: Library, photo: Photo, *, original: bool = True) -> None:
    for rendition in photo.renditions:
        await site.blobs.delete(rendition.key)
    if original:
        await site.blobs.delete(photo.original)


async def test_files_of_the_trash_and_of_evidence_are_repaired(
    site: Library, capsys: pytest.CaptureFixture[str]
) -> None:
    trashed, preserved, without_renditions = [await archived(site) for _ in range(3)]
    for photo in (trashed, without_renditions):
        await mark_deleted(site.stores.photos, photo.id, new_trash(HOUR_S))
    await preserve_and_delete(site, preserved)
    assert await site.verify() == 0
    await lose_files(site, trashed)
    await lose_files(site, preserved)
    await lose_files(site, without_renditions, original=False)

    assert await site.verify() == 1
    report = capsys.readouterr().out
    assert f"{trashed.id} original: missing_blob" in report
    assert f"{preserved.id} original: missing_blob" in report
    assert f"{without_renditions.id} 160: missing_blob" in report

    assert await recover(site.settings, preset=None) == 0
    assert "originals copied from the archive: 2" in capsys.readouterr().out
    assert await site.verify() == 0
    assert await site.blobs.size(preserved.original) == preserved.bytes
    assert (await site.get(preserved.id)).removal is Removal.RETAINED
    for photo in (trashed, without_renditions):
        assert (await site.take_out_of_trash(photo.id)).status is PhotoStatus.QUEUED


async def test_full_check_reads_the_files_of_deleted_photos(
    site: Library, capsys: pytest.CaptureFixture[str]
) -> None:
    trashed, preserved = await archived(site), await archived(site)
    await mark_deleted(site.stores.photos, trashed.id, new_trash(HOUR_S))
    await preserve_and_delete(site, preserved)
    await site.blobs.delete(preserved.original)
    await site.blobs.write(preserved.original, bytes(preserved.bytes))

    assert await verify(site.settings, photo_id=None, jobs=1, as_json=False) == 1

    violation, summary = capsys.readouterr().out.splitlines()
    assert violation.startswith(f"{preserved.id} original: sha256")
    assert summary.startswith("2 photos with 3 renditions checked")


async def test_lost_original_in_the_trash_is_reported(
    site: Library, capsys: pytest.CaptureFixture[str]
) -> None:
    photo = await site.get(await site.add())
    await mark_deleted(site.stores.photos, photo.id, new_trash(HOUR_S))
    await lose_files(site, photo)

    assert await recover(site.settings, preset=None) == 1
    assert "in the archive; the photo is in the trash" in capsys.readouterr().err


async def test_files_after_the_time_in_the_trash_do_not_come_back(site: Library) -> None:
    await site.add()
    photo = await archived(site)
    await mark_deleted(site.stores.photos, photo.id, Trash(until=utc_now()))
    await lose_files(site, photo)

    assert await site.verify() == 0
    assert await recover(site.settings, preset=None) == 0
    assert await site.blobs.size(photo.original) is None
