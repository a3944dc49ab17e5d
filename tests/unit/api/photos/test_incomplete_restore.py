"""A restore from the trash makes missing renditions again."""

import pytest

from support.fakes.site import FakeSite, fake_site  # noqa: F401

pytestmark = pytest.mark.mongodb


async def lose_a_rendition(site: FakeSite) -> None:
    photo = await site.world.photos.get(site.photo.id)
    await site.delete(site.owner)
    await site.world.blobs.delete(photo.rendition("one").key)


async def test_missing_rendition_is_made_again(site: FakeSite) -> None:
    await lose_a_rendition(site)

    assert await site.restore(site.owner) == 202
    await site.world.run()

    assert await site.is_served()


async def test_complete_photo_gets_no_run(site: FakeSite) -> None:
    await site.delete(site.owner)

    assert (await site.json("POST", "/photos/{}/restore", 202))["status"] == "done"


async def test_rejected_photo_stays_rejected_after_its_new_run(site: FakeSite) -> None:
    await site.review(verdict="reject")
    await lose_a_rendition(site)

    assert (await site.json("POST", "/photos/{}/restore", 202))["status"] == "queued"
    await site.world.run()

    assert await site.send(site.operator, "GET", "/photos/{}/one") == 403
