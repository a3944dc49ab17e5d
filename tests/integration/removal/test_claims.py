"""Claims in a real database: their queries, their jobs, and their recovery from a backup."""

from collections.abc import AsyncIterator
from functools import partial

import pytest

from photo_pipeline.backup.recovery.run import recover
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.privacy import Privacy, hiding_claims, is_hidden_from_guests
from photo_pipeline.domain.rules.removal.deletion_claims import deletion_claims
from photo_pipeline.domain.rules.removal.trash import new_trash
from photo_pipeline.domain.rules.runs.job import ActivePhoto, JobAction, JobState, StoredJob
from photo_pipeline.domain.rules.runs.reprocessing import RerunPlan
from photo_pipeline.domain.values.actor import Actor
from photo_pipeline.domain.values.claims import KEY, OWNER
from photo_pipeline.domain.values.status import NOT_DELETED, PhotoStatus
from photo_pipeline.pipeline.outbox import Outbox
from photo_pipeline.reconcile.jobs.claims import delete_photos, restore_photos, set_private
from photo_pipeline.storage.operations.recovery_records import write_recovery_records_of
from photo_pipeline.storage.photos import Selection, mark_deleted
from support.pipeline import World
from support.restorable_library import Library, stored_library  # noqa: F401

pytestmark = pytest.mark.usefixtures("no_detectors")

HOUR_S = 3600
DRAFT = Privacy(private=True, private_by_owner=True)
PUBLIC = Privacy(private=False, private_by_owner=False)


@pytest.fixture(autouse=True)
def record_at_once(library: Library) -> None:
    library.stores.photos.on_takedown(partial(write_recovery_records_of, blobs=library.blobs))


async def add_job(library: Library, action: str, photo_id: str, **fields: object) -> StoredJob:
    async def batches() -> AsyncIterator[list[str]]:
        yield [photo_id]

    now = utc_now()
    fields = {"photos": {}, "trash_s": HOUR_S, **fields}
    job = StoredJob(id=0, action=action, total=0, created_at=now, measured_at=now, **fields)
    return await library.stores.jobs.add(job, batches(), RerunPlan())


async def run_job(library: Library, action: str, photo_id: str, **fields: object) -> StoredJob:
    stores = library.stores
    outbox = Outbox(stores.photos, library.blobs, World().publisher, stores.dead_letters)
    actions = {
        JobAction.HIDE: set_private(stores.photos, stores.owners, outbox, private=True),
        JobAction.UNHIDE: set_private(stores.photos, stores.owners, outbox, private=False),
        JobAction.DELETE: delete_photos(stores.photos, outbox),
        JobAction.RESTORE: restore_photos(stores.photos, library.blobs, stores.blocklist, outbox),
    }
    job = await add_job(library, action, photo_id, **fields)
    active = ActivePhoto(id=photo_id, run=1)
    result = await actions[job.action](job, active, None)
    return await stores.jobs.save(job.begin((active,)).end({photo_id: result}, utc_now()))


async def selected(library: Library, selection: Selection) -> set[str]:
    return {each async for ids in library.stores.photos.ids(selection) for each in ids}


async def test_terms_select_the_photos_with_the_claim_of_a_job(library: Library) -> None:
    shared, other = await library.add(), await library.add()
    await library.set_privacy(shared, DRAFT)
    hiding = await run_job(library, "hide", shared)
    await run_job(library, "hide", other)
    assert await selected(library, Selection(statuses=NOT_DELETED, hidden_by_job=hiding.id)) == {
        shared
    }

    await mark_deleted(library.stores.photos, shared, new_trash(HOUR_S))
    deletion = await run_job(library, "delete", shared)
    await run_job(library, "delete", other)
    deleted = partial(Selection, statuses=(PhotoStatus.DELETED,))
    assert await selected(library, deleted(claimed_by_deletion_job=deletion.id)) == {shared}
    assert await selected(library, deleted(deleted_by_job=deletion.id)) == set()


async def test_job_repeats_the_first_job_with_its_action_and_terms(library: Library) -> None:
    add = partial(add_job, library, photo_id=await library.add(), photos={"owner": "ada"})
    await add("delete")  # a stored job may have no hash
    await add("hide", terms_hash="a")

    second = await add("delete", terms_hash="a")
    third = await add("delete", terms_hash="a", photos={"owner": ["ada"]})
    other = await add("delete", terms_hash="b", photos={"owner": "bob"})

    assert (second.repeats, third.repeats, other.repeats) == (None, second.ref, None)


async def test_only_jobs_that_have_failed_since_a_time_are_found(library: Library) -> None:
    photo_id = await library.add()
    await run_job(library, "delete", photo_id, trash_s=0)
    earlier = await run_job(library, "restore", photo_id)
    later = await run_job(library, "restore", photo_id)
    await run_job(library, "restore", await library.add())

    found = await library.stores.jobs.failed_since(JobAction.RESTORE, later.finished_at)

    assert (earlier.failed, [job.id for job in found]) == (1, [later.id])


async def test_erasure_removes_the_hash_of_the_terms(library: Library) -> None:
    photo_id = await library.add()
    job = await add_job(library, "hide", photo_id, photos={"owner": "ada"}, terms_hash="a")

    await library.stores.erasures.erase_job_terms([photo_id])

    assert (await library.stores.jobs.get(job.id)).terms_hash is None


@pytest.mark.parametrize("waiting", [False, True])
async def test_release_0_6_finds_no_photos_in_an_undo_of_hide(library: Library, waiting) -> None:
    photo_id = await library.add()
    job = await add_job(
        library, "unhide", photo_id, hidden_by_job=1, waiting=waiting, begins_at=utc_now()
    )
    await library.stores.jobs.begin_due()

    assert await library.stores.jobs.next_photos(job, 5) == [photo_id]
    assert await library.database["job_photos"].count_documents({"photos": photo_id}) == 0


@pytest.mark.parametrize("backup_step", [0, 1, 2, 3])
@pytest.mark.parametrize("in_trash", [False, True])
async def test_claims_for_hiding_survive_a_restore(library: Library, backup_step, in_trash) -> None:
    photo_id = await library.add()
    if in_trash:
        await mark_deleted(library.stores.photos, photo_id, new_trash(HOUR_S))
    backups = []
    jobs = []
    for _ in range(3):
        backups.append(await library.snapshot())
        jobs.append(await run_job(library, "hide", photo_id))
    backups.append(await library.snapshot())
    await run_job(library, "unhide", photo_id, hidden_by_job=jobs[0].id)
    await library.restore(backups[backup_step])
    assert await library.verify() == 1

    assert await recover(library.settings, preset=None) == 0

    assert await library.verify() == 0
    assert hiding_claims(await library.get(photo_id)).jobs == [jobs[1].ref, jobs[2].ref]
    assert (await add_job(library, "hide", photo_id)).id > jobs[2].id


async def test_new_job_does_not_get_the_id_that_a_recreated_photo_names(library: Library) -> None:
    older = await library.add()
    await add_job(library, "hide", older)  # so that the backup has a counter of jobs
    backup = await library.snapshot()
    photo_id = await library.add()
    lost = await run_job(library, "hide", photo_id)
    await library.restore(backup)

    await recover(library.settings, preset="default")

    assert [job.id for job in hiding_claims(await library.get(photo_id)).jobs] == [lost.id]
    assert (await add_job(library, "hide", older)).id > lost.id


async def test_lost_job_with_a_reused_id_still_hides_from_guests(library: Library) -> None:
    photo_id, other = await library.add(), await library.add()
    await add_job(library, "hide", other)  # so that the backup has a counter of jobs
    backup = await library.snapshot()
    lost = await run_job(library, "hide", photo_id)
    await library.restore(backup)
    assert (await add_job(library, "hide", other)).id == lost.id

    await recover(library.settings, preset=None)

    photo = await library.get(photo_id)
    assert hiding_claims(photo).parties == (KEY,)
    assert is_hidden_from_guests(photo)


@pytest.mark.parametrize("backup_step", [0, 1, 2])
async def test_claims_for_deleting_survive_a_restore(library: Library, backup_step) -> None:
    photo_id = await library.add()
    backups = [await library.snapshot()]
    mistake = await run_job(library, "delete", photo_id)
    backups.append(await library.snapshot())
    ban = await run_job(library, "delete", photo_id)
    await mark_deleted(library.stores.photos, photo_id, None, Actor(by_owner=True))
    backups.append(await library.snapshot())
    await mark_deleted(library.stores.photos, photo_id)
    await library.restore(backups[backup_step])

    assert await recover(library.settings, preset=None, skip_jobs=[mistake.id]) == 0

    assert await library.verify() == 0
    assert deletion_claims(await library.get(photo_id)).parties == (str(ban.id), OWNER, KEY)


async def test_claims_of_a_photo_that_is_gone_need_no_second_recovery(library: Library) -> None:
    backup = await library.snapshot()
    photo_id = await library.add()
    await run_job(library, "delete", photo_id, trash_s=0)
    await mark_deleted(library.stores.photos, photo_id)
    await library.restore(backup)

    assert await recover(library.settings, preset=None) == 0

    assert await library.verify() != 1


async def test_jobs_of_a_backup_are_paused_and_printed(library: Library, capsys) -> None:
    photo_id = await library.add()
    await library.set_privacy(photo_id, DRAFT)
    job = await add_job(library, "unhide", photo_id)

    await recover(library.settings, preset=None, dry_run=True)
    assert f"job {job.id} (unhide): would be paused" in capsys.readouterr().out
    assert (await library.stores.jobs.get(job.id)).state is JobState.RUNNING

    assert await recover(library.settings, preset=None) == 0
    assert f"photo-pipeline jobs resume {job.id}" in capsys.readouterr().out
    assert await library.stores.jobs.to_do() == []


async def test_recover_prints_each_photo_that_it_publishes(library: Library, capsys) -> None:
    published, restored, hidden = [await library.add() for _ in range(3)]
    await library.set_privacy(published, DRAFT)
    await mark_deleted(library.stores.photos, restored, new_trash(HOUR_S))
    async with library.lost_changes():
        await library.set_privacy(published, PUBLIC)
        await library.take_out_of_trash(restored)
        await library.set_privacy(hidden, DRAFT)
        uploaded = await library.add()

    lines = [line for line in capsys.readouterr().out.splitlines() if ": published" in line]
    assert sorted(lines) == sorted(
        [
            f"{published}: published",
            f"{restored}: published",
            f"{uploaded}: published unless its gate holds it",
        ]
    )
