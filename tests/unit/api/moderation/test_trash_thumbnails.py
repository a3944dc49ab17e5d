"""Whoever may restore a photo sees a thumbnail of it, and nobody else does."""

from typing import Any

import pytest

from photo_pipeline.domain.photo import Photo, StageSlot
from photo_pipeline.domain.rules.removal.trash import thumbnail_of
from support.fakes.site import FakeSite, fake_site  # noqa: F401
from support.owners import Caller

pytestmark = pytest.mark.mongodb


THUMBNAIL = "/trash/{}/thumbnail"


async def links(site: FakeSite, caller: Caller) -> Any:
    return (await caller.json(f"/photos/{site.photo.id}"))["links"]


async def test_owner_and_operator_get_a_private_picture(site: FakeSite) -> None:
    await site.delete(site.owner)

    for caller in (site.owner, site.operator):
        (item,) = (await caller.json("/photos?restorable=true"))["items"]
        assert item["links"] == await links(site, caller)
        assert item["links"].keys() == {"self", "stream", "duplicates", "original", "thumbnail"}
        async with caller.request("GET", item["links"]["thumbnail"]) as response:
            assert response.status == 200
            assert response.headers["Cache-Control"] == "private, no-cache"
            assert await response.read() in site.world.blobs.data.values()
        assert await site.send(caller, "GET", "/photos/{}/one") == 410


async def test_token_gets_only_what_it_may_restore(site: FakeSite) -> None:
    await site.delete(site.owner)
    reader = await site.operator.token("ada", scopes=["read"])
    assert await site.send(reader, "GET", THUMBNAIL) == 403
    assert await site.send(await site.operator.token("grace"), "GET", THUMBNAIL) == 404

    await site.delete(site.operator)

    assert await site.send(site.owner, "GET", THUMBNAIL) == 410
    assert "thumbnail" not in await links(site, site.owner)
    (item,) = (await site.owner.json("/photos?status=deleted"))["items"]
    assert "thumbnail" not in item["links"]
    assert await site.send(site.operator, "GET", THUMBNAIL) == 200


@pytest.mark.parametrize("in_trash", [False, True])
async def test_rejected_photo_has_no_thumbnail(site: FakeSite, *, in_trash: bool) -> None:
    if in_trash:
        await site.delete(site.owner)
    await site.review(verdict="reject")
    await site.delete(site.owner)

    (item,) = (await site.json("GET", "/photos?restorable=true"))["items"]
    assert item["moderation"]["verdict"] == "rejected"
    assert "thumbnail" not in item["links"]
    assert await site.send(site.operator, "GET", THUMBNAIL) == 404


async def test_list_shows_the_preset_of_a_restore(site: FakeSite) -> None:
    await site.delete(site.owner)

    await site.json("POST", "/photos/{}/reprocess", 202, json={"preset": "signed"})

    (item,) = (await site.json("GET", "/photos?restorable=true"))["items"]
    assert item["preset"] == "signed"


async def test_photo_outside_the_trash_has_no_thumbnail(site: FakeSite) -> None:
    assert "thumbnail" not in await links(site, site.operator)
    assert await site.send(site.operator, "GET", THUMBNAIL) == 404
    await site.delete(site.owner)
    async with site.operator.request("GET", f"/photos/{site.photo.id}") as response:
        cached = {"If-None-Match": response.headers["ETag"]}

    site.end_time_in_trash()

    assert "thumbnail" not in (await site.json("GET", "/photos/{}", headers=cached))["links"]
    assert await site.send(site.operator, "GET", THUMBNAIL) == 410


async def test_thumbnail_is_the_smallest_rendition_that_is_served(site: FakeSite) -> None:
    photo = await site.world.photos.get(site.photo.id)
    first = next(photo.renditions)
    sizes = {"large": 900, "withheld": 100, "small": 300}
    renditions = tuple(first.model_copy(update={"name": n, "width": w}) for n, w in sizes.items())
    update = {
        "pipeline": (first.stage,),
        "stages": {first.stage: StageSlot(renditions=renditions)},
        "preset": photo.preset.model_copy(update={"withheld": ("withheld",)}),
    }
    restricted: Photo = photo.model_copy(update=update)

    assert thumbnail_of(restricted) == renditions[2]
