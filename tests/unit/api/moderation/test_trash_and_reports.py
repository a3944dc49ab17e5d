"""The rules of the trash, of preservation and of reports that can lose or publish a photo."""

import aiohttp
import pytest

from photo_pipeline.domain.rules.changes import PurgeCause
from support.api import PHOTO
from support.fakes.site import WITH_TRASH, WITHOUT_TRASH, FakeSite, fake_site  # noqa: F401

pytestmark = pytest.mark.mongodb


# The trash


async def test_photo_in_the_trash_keeps_its_files_and_can_be_restored(site: FakeSite) -> None:
    await site.delete(site.owner)
    await site.empty_expired()
    assert site.has_original
    assert not await site.is_served()
    assert await site.restore(site.owner) == 202
    assert await site.is_served()


@pytest.mark.parametrize("deleted_first", [False, True], ids=["alone", "after-the-owner"])
async def test_owner_cannot_undo_an_operators_deletion(site: FakeSite, deleted_first: bool) -> None:
    if deleted_first:
        await site.delete(site.owner)
    await site.delete(site.operator)
    assert await site.restore(site.owner) == 410
    assert await site.restore(site.operator) == 202


async def test_expired_photo_cannot_be_restored_and_loses_its_files(site: FakeSite) -> None:
    await site.delete(site.owner)
    site.end_time_in_trash()
    assert await site.restore(site.operator) == 410
    await site.empty_expired()
    assert not site.has_original


async def test_restore_holds_a_photo_that_was_blocked_meanwhile(site: FakeSite) -> None:
    await site.delete(site.owner)
    entries = {"label": "spam", "pictures": [{"sha256": site.photo.sha256}]}
    assert await site.send(site.operator, "POST", "/known", json=entries) == 200
    assert await site.restore(site.owner) == 202
    assert not await site.is_served()


# Preservation


@pytest.mark.parametrize(
    ("site", "query"),
    [(WITHOUT_TRASH, ""), (WITH_TRASH, ""), (WITH_TRASH, "?erase=true")],
    ids=["without-trash", "expired", "erased"],
    indirect=["site"],
)
async def test_evidence_outlasts_a_deletion_until_its_preservation_ends(
    site: FakeSite, query: str
) -> None:
    await site.review(preserve_until="2099-01-01")
    await site.delete(site.owner, query)
    assert site.has_original
    site.end_time_in_trash()
    await site.empty_expired()
    assert await site.send(site.operator, "GET", "/review/{}/original") == 200
    assert await site.restore(site.operator) == 410
    await site.review(preserve_until=None)
    await site.empty_expired()
    assert not site.has_original


@pytest.mark.parametrize("repeated", [False, True], ids=["first", "repeated"])
async def test_owner_cannot_restore_what_was_preserved_in_the_trash(
    site: FakeSite, repeated: bool
) -> None:
    if repeated:
        await site.review(preserve_until="2099-01-01")
    await site.delete(site.owner)
    await site.review(preserve_until="2099-01-01")
    assert await site.restore(site.owner) == 410
    assert not await site.is_served()
    assert await site.restore(site.operator) == 202


async def test_other_preservations_leave_the_owner_the_restore(site: FakeSite) -> None:
    await site.review(preserve_until="2099-01-01")
    await site.delete(site.owner)
    assert await site.report(preserve_until="2099-01-02") == 200
    await site.review(verdict="reject", preserve_until="2099-01-03")
    await site.review(preserve_until=None)
    assert await site.restore(site.owner) == 202
    assert not await site.is_served()


async def test_preserved_file_cannot_be_replaced(site: FakeSite) -> None:
    await site.review(preserve_until="2099-01-01")
    form = aiohttp.FormData()
    form.add_field("file", PHOTO, filename="other.jpg")
    assert await site.send(site.owner, "PUT", "/photos/{}/original", data=form) == 409
    await site.world.run()
    assert site.has_original


# Reports


@pytest.mark.parametrize("hold", [False, True], ids=["report", "hold"])
async def test_only_a_report_with_hold_is_a_takedown(site: FakeSite, hold: bool) -> None:
    site.world.photos.purges.clear()
    assert await site.report(hold=hold) == 200
    is_purged = (site.photo.id, PurgeCause.TAKEDOWN) in site.world.photos.purges
    is_recorded = any(key.startswith("takedowns/") for key in site.world.blobs.data)
    assert (await site.is_served(), is_purged, is_recorded) == (not hold, hold, hold)


async def test_photo_can_be_appealed_only_after_its_rejection(site: FakeSite) -> None:
    assert await site.report(kind="appeal") == 409
    await site.review(verdict="reject")
    assert await site.report(kind="appeal") == 200
    assert not await site.is_served()


@pytest.mark.parametrize("in_trash", [False, True])
async def test_reprocess_job_applies_the_blocklist(site: FakeSite, *, in_trash: bool) -> None:
    entries = {"label": "spam", "pictures": [{"sha256": site.photo.sha256}]}
    await site.json("POST", "/known", json=entries)
    assert await site.is_served()
    job_id = await site.create_job("reprocess", {"owner": "ada"}, to="other")
    if in_trash:
        await site.delete(site.owner)

    await site.finish_job(job_id)
    if in_trash:
        assert await site.restore(site.operator) == 202
        await site.world.run()

    assert not await site.is_served()
    assert (await site.json("GET", "/photos/{}"))["moderation"]["verdict"] == "blocked"
