"""An owner cannot escape an operator's deletion by acting between its steps."""

from collections.abc import AsyncIterator, Sequence

import pytest

from photo_pipeline.domain.rules.removal.trash import photo_restored
from photo_pipeline.storage.photos import Selection
from support.fakes.site import FakeSite, fake_site  # noqa: F401

pytestmark = pytest.mark.mongodb


DELETIONS = {
    "request": lambda site: site.delete(site.operator),
    "job": lambda site: site.run_job("delete", {"owner": "ada"}),
}
ESCAPES = {
    "restore": lambda site: site.restore(site.owner),
    "change": lambda site: site.send(site.owner, "PATCH", "/photos/{}", json={"private": True}),
}


@pytest.mark.parametrize("deletion", DELETIONS)
@pytest.mark.parametrize("escape", ESCAPES)
async def test_owner_acts_during_the_deletion(
    site: FakeSite, monkeypatch: pytest.MonkeyPatch, deletion: str, escape: str
) -> None:
    await site.delete(site.owner)
    photos = site.world.photos
    apply = photos.apply

    async def interrupted(*arguments):
        monkeypatch.undo()
        assert await ESCAPES[escape](site) in (200, 202)
        return await apply(*arguments)

    monkeypatch.setattr(photos, "apply", interrupted)

    await DELETIONS[deletion](site)

    assert await site.restore(site.owner) == 410


async def test_deletion_overtakes_a_restore(
    site: FakeSite, monkeypatch: pytest.MonkeyPatch
) -> None:
    await site.delete(site.owner)
    size = site.world.blobs.size

    async def interrupted(key: str) -> int | None:
        monkeypatch.undo()
        await site.world.photos.retention.withdraw_from_owner(
            await site.world.photos.get(site.photo.id)
        )
        return await size(key)

    monkeypatch.setattr(site.world.blobs, "size", interrupted)

    assert await site.restore(site.owner) == 410


async def test_job_selects_a_photo_whose_slow_restore_ends_during_the_selection(
    site: FakeSite, monkeypatch: pytest.MonkeyPatch
) -> None:
    await site.delete(site.owner)
    photos = site.world.photos
    tombstone = await photos.get(site.photo.id)
    restore = photo_restored(tombstone, None, at=tombstone.deletion.at)
    ids = photos.ids

    async def interrupted(selection: Selection) -> AsyncIterator[Sequence[str]]:
        monkeypatch.undo()
        async for chunk in ids(selection):
            yield chunk
        assert (await photos.apply(tombstone.id, tombstone.run, *restore)).applied

    monkeypatch.setattr(photos, "ids", interrupted)

    await site.run_job("delete", {"owner": "ada"})

    assert await site.restore(site.owner) == 410
    assert not await site.is_served()
