"""A photo that a backup lacks returns with its owner, and no more public than it was."""

import json
from dataclasses import dataclass, replace
from datetime import timedelta
from random import Random
from unittest.mock import AsyncMock

import aiohttp
import pytest

from photo_pipeline.backup.recovery.owners import repeat_transfers
from photo_pipeline.backup.recovery.records import RecordRecovery
from photo_pipeline.backup.recovery.repeating import becomes_public
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.changes import stage_done
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.rules.removal.blocklist import BlocklistEntry
from photo_pipeline.domain.rules.removal.erasure import NO_FILE
from photo_pipeline.domain.rules.removal.recovery_records import (
    RecoveryRecord,
    RecoveryRecordDetails,
    RecoveryRecordKind,
    recovery_records_of,
)
from photo_pipeline.domain.rules.runs.new_photo import new_photo
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.pictures.decoding import DecoderVersion
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.storage import inventory
from photo_pipeline.storage.blobs import replacement_key
from photo_pipeline.storage.operations.file_removal import needed_keys
from photo_pipeline.storage.operations.recovery_records import write_recovery_records
from photo_pipeline.storage.upload_records import (
    UploadRecord,
    read_upload_record,
    update_upload_record,
    upload_record_key,
    write_upload_record,
)
from released.pictures import turned_files
from support.fakes.site import FakeSite, fake_site  # noqa: F401
from support.pipeline import STAGES, make_photo
from support.recovery import record_recovery, recreate_documents
from support.stored_photos import small_photo

pytestmark = pytest.mark.mongodb


PLANS = Plans(make_presets({"signed": {"serve": "signed"}}, STAGES), STAGES)
CHANGED = make_presets({"signed": {"serve": "signed", "on_demand": False}}, STAGES).named("signed")
REMOVED = make_presets({"removed": {}}, STAGES).named("removed")
PICTURE = small_photo(Random(1))  # noqa: S311
LEFT, RIGHT = PhotoEdit(crop=(0, 0, 0.5, 1)), PhotoEdit(crop=(0.5, 0, 0.5, 1))
IN_FILE = {"creator": "Real Name", "caption": "At home", "title": "Cat", "taken_at": "2020-01-01"}


@dataclass
class Backup:
    """The storage of a site, and a database that lacks its latest changes."""

    site: FakeSite
    recovery: RecordRecovery
    seconds: int = 0

    async def later_upload(self, preset, *, recorded: bool = True, private: bool = False) -> Photo:
        photo = make_photo(owner="ada", preset=preset, private=private)
        await self.recovery.blobs.write(photo.original, PICTURE)
        if recorded:
            await write_upload_record(photo, self.recovery.blobs)
        return photo

    async def recreate(self, photo: Photo, preset=None, *, from_backup=False) -> Photo | None:
        await recreate_documents(self.recovery, preset, from_backup=from_backup)
        found = await self.recovery.stores.photos.get_all([photo.id])
        return found[0] if found else None

    async def record(self, kind: RecoveryRecordKind, **details) -> None:
        """Record a change of the site's photo, later than all earlier ones and before now."""
        self.seconds += 1
        at = utc_now() - timedelta(seconds=100 - self.seconds)
        details = RecoveryRecordDetails(**details)
        record = RecoveryRecord(subject=self.site.photo.id, kind=kind, at=at, details=details)
        await write_recovery_records([record], self.recovery.blobs)

    async def replace(self, *, lost: bool) -> str:
        key = replacement_key(self.site.photo.id, "new.jpg", "jpeg")
        if not lost:
            await self.recovery.blobs.write(key, PICTURE)
        await self.record(RecoveryRecordKind.REPLACED, subfolder=key.split("/")[-2])
        return key

    async def repeat(self) -> Photo:
        """Return the site's photo after a recovery, which must leave nothing to repeat."""
        missing = self.recovery.missing
        await self.recovery.repeat(await missing.of_photos())
        assert await missing.of_photos() == []
        return await self.recovery.stores.photos.get(self.site.photo.id)


@pytest.fixture
def backup(site: FakeSite, monkeypatch: pytest.MonkeyPatch) -> Backup:
    monkeypatch.setattr(inventory, "MIN_AGE", -timedelta(minutes=1))
    erasures = site.services.all_stores.erasures
    monkeypatch.setattr(erasures, "remembered_owner", AsyncMock(return_value=None), raising=False)
    return Backup(site, replace(record_recovery(site.services), plans=lambda: PLANS))


@pytest.mark.parametrize(
    ("recorded", "requested", "preset", "private"),
    [
        (PLANS.presets.named("default"), None, "default", False),
        (PLANS.presets.named("signed"), None, "signed", False),
        (PLANS.presets.named("default"), "signed", "signed", False),
        (PLANS.presets.named("signed"), "default", "default", True),
        (REMOVED, None, "default", True),
        (CHANGED, None, "signed", True),
        (CHANGED, "default", "default", True),
        (CHANGED, "signed", "signed", True),
    ],
)
async def test_upload_keeps_its_owner_and_restrictions(
    backup: Backup, recorded, requested, preset, private, capsys
) -> None:
    photo = await backup.recreate(await backup.later_upload(recorded), requested)

    assert (photo.owner, photo.preset.name, photo.private) == ("ada", preset, private)
    assert not photo.private_by_owner
    assert (f"{photo.id}: made private" in capsys.readouterr().out) is private


BY_DECODER_VERSION = pytest.mark.parametrize(
    ("version", "size"), [(DecoderVersion.FIRST, (108, 72)), (DecoderVersion.CURRENT, (72, 108))]
)


@BY_DECODER_VERSION
async def test_upload_keeps_its_decoder_version(backup: Backup, version, size) -> None:
    blobs = backup.recovery.blobs
    upload = make_photo(preset=PLANS.presets.named("default"), decoder_version=version)
    await blobs.write(upload.original, turned_files()["damaged_exif.jpg"])
    await write_upload_record(upload, blobs)
    if version is DecoderVersion.FIRST:  # an old record lacks the field
        record = await read_upload_record(upload.id, blobs)
        old_record = record.model_dump_json(exclude={"decoder_version"})
        await blobs.write(upload_record_key(upload.id), old_record.encode())

    photo = await backup.recreate(upload)

    assert (photo.decoded_as, photo.original_size) == (version, size)


@BY_DECODER_VERSION
async def test_replacement_keeps_its_decoder_version(backup: Backup, version, size) -> None:
    photo = backup.site.photo
    key = replacement_key(photo.id, "new.jpg", "jpeg")
    await backup.recovery.blobs.write(key, turned_files()["damaged_exif.jpg"])
    new_file = {"original": key, "decoder_version": version, "replaced_at": utc_now()}
    records = recovery_records_of(photo.model_copy(update=new_file))
    (replaced,) = (each for each in records if each.kind is RecoveryRecordKind.REPLACED)
    await backup.record(RecoveryRecordKind.REPLACED, **vars(replaced.details))

    photo = await backup.repeat()

    assert (photo.decoded_as, photo.original_size) == (version, size)


async def test_upload_without_a_record_is_published_only_on_request(backup: Backup) -> None:
    first = await backup.later_upload(CHANGED, recorded=False)
    assert await backup.recreate(first) is None
    assert (await backup.recreate(first, from_backup=True)).private

    second = await backup.later_upload(CHANGED, recorded=False)
    assert becomes_public(await backup.recreate(second, "default"))


async def test_private_upload_stays_private_without_its_recovery_record(
    backup: Backup, capsys
) -> None:
    upload = await backup.later_upload(PLANS.presets.named("default"), private=True)

    assert (await backup.recreate(upload)).private
    assert f"{upload.id}: made private" in capsys.readouterr().out


async def test_private_upload_that_was_published_stays_public(backup: Backup) -> None:
    preset = PLANS.presets.named("default")
    upload = await backup.later_upload(preset, private=True)
    details = RecoveryRecordDetails(
        private=False, preset=preset.name, preset_version=preset.version
    )
    at = utc_now() + timedelta(seconds=1)
    record = RecoveryRecord(
        subject=upload.id, kind=RecoveryRecordKind.RESTRICTED, at=at, details=details
    )
    await write_recovery_records([record], backup.recovery.blobs)

    assert becomes_public(await backup.recreate(upload))


async def test_erased_owner_does_not_return(backup: Backup) -> None:
    upload = await backup.later_upload(PLANS.presets.named("default"))
    backup.recovery.stores.erasures.remembered_owner.return_value = utc_now() + timedelta(1)

    assert (await backup.recreate(upload)).owner is None
    assert (await read_upload_record(upload.id, backup.recovery.blobs)).owner is None


async def test_blocked_upload_stays_blocked(backup: Backup) -> None:
    first = await backup.recreate(await backup.later_upload(PLANS.presets.named("default")))
    entry = BlocklistEntry(id="entry", label="spam", sha256=first.sha256, at=utc_now())
    await backup.recovery.stores.blocklist.put([entry])

    second = await backup.recreate(await backup.later_upload(PLANS.presets.named("default")))

    assert second.moderation.verdict is Verdict.BLOCKED


async def test_queued_upload_and_transfer_are_recorded(site: FakeSite) -> None:
    owner = await site.operator.token("ada", preset="signed")
    status, accepted = await owner.upload(PICTURE)
    assert status == 202
    record = await read_upload_record(accepted["id"], site.world.blobs)
    assert (record.owner, record.preset) == ("ada", "signed")

    await write_upload_record(site.photo.model_copy(update={"preset": CHANGED}), site.world.blobs)
    await site.json("PATCH", "/photos/{}", json={"owner": "bob"})

    record = await read_upload_record(site.photo.id, site.world.blobs)
    assert (record.owner, record.preset_version) == ("bob", CHANGED.version)
    assert upload_record_key(site.photo.id) in needed_keys(site.photo)


@pytest.mark.parametrize(("age_s", "owner"), [(-1, "bob"), (60, "ada")])
async def test_later_of_record_and_document_names_the_owner(backup: Backup, age_s, owner) -> None:
    photo_id, blobs = backup.site.photo.id, backup.recovery.blobs
    at = utc_now() - timedelta(seconds=age_s)
    record = UploadRecord(owner="bob", preset="default", preset_version="1", at=at)
    await blobs.write(upload_record_key(photo_id), record.model_dump_json().encode())

    await repeat_transfers(backup.recovery, AsyncMock())

    assert (await backup.recovery.stores.photos.get(photo_id)).owner == owner
    assert (await read_upload_record(photo_id, blobs)).owner == owner


async def test_photo_with_a_lost_replacement_keeps_its_file_in_private(backup: Backup) -> None:
    earlier = backup.site.photo
    await backup.record(RecoveryRecordKind.EDITED, edit=LEFT)
    await backup.replace(lost=True)
    await backup.record(RecoveryRecordKind.EDITED, edit=RIGHT)
    version = earlier.preset.version
    await backup.record(RecoveryRecordKind.RESTRICTED, preset_version=version, private=False)

    photo = await backup.repeat()

    assert (photo.original, photo.edit, photo.private) == (earlier.original, LEFT, True)
    assert backup.recovery.made_private == {photo.id}


async def test_photo_keeps_its_latest_stored_file(backup: Backup) -> None:
    stored = await backup.replace(lost=False)
    await backup.replace(lost=True)

    photo = await backup.repeat()

    assert (photo.original, photo.private) == (stored, True)


async def test_approval_of_a_lost_file_does_not_release_the_rejected_one(backup: Backup) -> None:
    await backup.record(RecoveryRecordKind.REJECTED)
    await backup.replace(lost=True)
    await backup.record(RecoveryRecordKind.APPROVED)

    assert (await backup.repeat()).moderation.verdict is Verdict.REJECTED


async def test_lost_replacement_is_private_when_it_leaves_the_trash(backup: Backup) -> None:
    await backup.replace(lost=True)
    await backup.record(RecoveryRecordKind.DELETED, restorable_until=utc_now() + timedelta(hours=1))

    assert (await backup.repeat()).status is PhotoStatus.DELETED
    assert await backup.site.restore(backup.site.operator) == 202
    assert (await backup.site.json("GET", "/status/{}"))["private"]


def texts_after_run(photo: Photo) -> dict[str, str]:
    return photo.model_copy(update={"embedded": IN_FILE}).layers.resolved


async def lose_document(backup: Backup, photo_id: str) -> Photo:
    """Return the photo that ``recover`` makes from its files."""
    await backup.site.services.background.drain(60)
    photos = backup.recovery.stores.photos
    photo = await photos.get(photo_id)
    await photos.remove(photo_id)
    return await backup.recreate(photo)


@pytest.mark.parametrize("fixed", ["user17", ""])
async def test_creator_that_a_token_has_replaced_stays_hidden(backup: Backup, fixed: str) -> None:
    user = await backup.site.operator.token("ada", creator=fixed)
    _, accepted = await user.upload(PICTURE)

    photo = await lose_document(backup, accepted["id"])

    assert texts_after_run(photo).keys() == IN_FILE.keys() - {"creator"}
    assert b"user17" not in await backup.recovery.blobs.read(upload_record_key(photo.id))


@pytest.mark.parametrize(
    ("path", "body", "hidden"),
    [
        ("", {"caption": None}, "caption"),
        ("", {"taken_at": None, "owner": "bob"}, "taken_at"),
        ("/upload", {"creator": "Pen Name"}, "creator"),
        ("/upload", {"sidecar": {"creator": "Pen Name"}}, "creator"),
    ],
)
async def test_text_that_was_changed_later_stays_hidden(backup: Backup, path, body, hidden) -> None:
    site = backup.site
    _, accepted = await site.owner.upload(PICTURE)
    await site.json("PATCH", f"/photos/{accepted['id']}{path}", json=body)

    photo = await lose_document(backup, accepted["id"])
    await site.json("PATCH", f"/photos/{photo.id}/upload", json={"sidecar": {}})

    photo = await site.world.photos.get(photo.id)
    assert texts_after_run(photo).keys() == IN_FILE.keys() - {hidden}


async def test_lost_sidecar_removes_no_ai_label(backup: Backup) -> None:
    sidecar = {"ai_system": "Painter", "title": "Dog"}
    _, accepted = await backup.site.operator.upload(PICTURE, sidecar=json.dumps(sidecar))

    assert (await lose_document(backup, accepted["id"])).layers.sidecar == {"title": ""}


@pytest.mark.parametrize("owner", ["ada", None])
async def test_record_without_names_hides_the_creator_of_an_owner(backup: Backup, owner) -> None:
    upload = await backup.later_upload(CHANGED)
    record = {"owner": owner, "preset": "default", "preset_version": "1", "at": str(utc_now())}
    await backup.recovery.blobs.write(upload_record_key(upload.id), json.dumps(record).encode())

    assert ("creator" in texts_after_run(await backup.recreate(upload))) is (owner is None)


async def test_token_that_replaces_a_file_records_its_fixed_texts(site: FakeSite) -> None:
    await write_upload_record(site.photo, site.world.blobs)
    user = await site.operator.token("ada", creator="user17")
    form = aiohttp.FormData()
    form.add_field("file", PICTURE, filename="new.jpg")

    assert await site.send(user, "PUT", "/photos/{}/original", data=form) == 202

    assert (await read_upload_record(site.photo.id, site.world.blobs)).texts == ("creator",)


@pytest.mark.parametrize("change", ["replacement", "publication"])
async def test_repeated_change_reveals_no_overridden_text(backup: Backup, change: str) -> None:
    site = backup.site
    await site.json("PATCH", "/photos/{}", json={"title": "Saved", "private": True})
    later = site.photo.layers.adding(edits={"creator": "", "title": "Later"})
    await write_upload_record(
        site.photo.model_copy(update={"text_layers": later}), site.world.blobs
    )
    if change == "replacement":
        await backup.replace(lost=False)
    else:
        backup.seconds = 101  # after the hiding
        version = site.photo.preset.version
        await backup.record(RecoveryRecordKind.RESTRICTED, preset_version=version, private=False)

    texts = texts_after_run(await backup.repeat())

    assert (texts.get("creator"), texts["title"]) == (None, "Saved")


async def test_late_write_of_text_names_undoes_no_transfer(site: FakeSite, monkeypatch) -> None:
    blobs = site.world.blobs
    await site.json("PATCH", "/photos/{}", json={"caption": None})
    await write_upload_record(site.photo, blobs)
    write = blobs.write

    async def write_after_transfer(key: str, data: bytes) -> None:
        monkeypatch.setattr(blobs, "write", write)
        await site.json("PATCH", "/photos/{}", json={"owner": "bob"})
        await write(key, data)

    monkeypatch.setattr(blobs, "write", write_after_transfer)
    await update_upload_record(site.photo.id, site.world.photos, blobs)

    record = await read_upload_record(site.photo.id, blobs)
    assert (record.owner, record.texts) == ("bob", ("caption",))


@pytest.mark.parametrize(("band", "is_held"), [("review", True), ("ok", False)])
async def test_hold_of_a_first_run_is_repeated(backup: Backup, band, is_held, capsys) -> None:
    upload = await backup.later_upload(PLANS.presets.named("default"))
    detected = stage_done(
        "detect",
        recipe="1",
        renditions=(),
        facts={"detectors": {"unsafe": {"status": "run"}}, "unsafe": {"score": 0.5, "band": band}},
        next_stage=None,
        moderation=Moderation(gate=Gate.HOLD),
        first_run=True,
        attempt=1,
        worker="test",
        at=utc_now(),
    )
    judged = Photo(**vars(upload) | detected.all_sets(upload))
    await write_recovery_records(recovery_records_of(judged), backup.recovery.blobs)

    assert (await backup.recreate(upload)).held is is_held
    assert capsys.readouterr().out.count(f"{upload.id}: held, because") == is_held


async def test_blocked_upload_stays_held_without_its_blocklist_entry(backup: Backup) -> None:
    upload = await backup.later_upload(PLANS.presets.named("default"))
    plan = {"preset": upload.preset, "pipeline": upload.pipeline, "trace": upload.trace}
    blocked = new_photo(id=upload.id, **NO_FILE, **plan, blocklist_label="imported")
    await write_recovery_records(recovery_records_of(blocked), backup.recovery.blobs)

    assert (await backup.recreate(upload)).moderation.verdict is Verdict.BLOCKED
