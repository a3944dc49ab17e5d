"""The rendition ``delivery`` is never public."""

import json
import zlib

import pytest

from photo_pipeline.domain.presets.visibility import Access
from support.presets import preset_with
from support.watermarked_site import watermarked_site

pytestmark = pytest.mark.mongodb

DELIVERS = {"resize": {"sizes": [640], "delivery": True}}
PRESETS = {
    "watermarked": DELIVERS | {"watermark": True},
    "plain": DELIVERS | {"watermark": False},
    "served": DELIVERS | {"watermark": {"unmarked": "served"}},
    "proof": DELIVERS | {"watermark": {"unmarked": "withheld"}},
    "without": {"resize": {"sizes": [640]}, "watermark": False},
    "same-name": {
        "resize": {"sizes": [], "renditions": [{"name": "delivery", "longest_side": 200}]},
        "watermark": False,
    },
}


@pytest.fixture
async def site():
    async with watermarked_site(PRESETS) as site:
        yield site


@pytest.mark.parametrize("preset", ["watermarked", "plain", "served"])
async def test_keys_and_the_owner_get_it_but_no_visitor(site, preset: str) -> None:
    photo_id = await site.publish(preset=preset, owner="ada")
    path = f"/photos/{photo_id}/delivery"
    document = await site.key.json(f"/status/{photo_id}")
    (listed,) = (each for each in document["renditions"] if each["name"] == "delivery")

    assert (listed["width"], listed["reserved"]) == (900, True)
    assert await site.seen_by(site.key, path) == "clean"
    assert await site.seen_by(await site.key.token("ada"), path) == "clean"
    assert await site.visitor.status(listed["url"], allow_redirects=False) == 403
    assert "delivery" not in json.dumps([document["srcset"], document["srcset_auto"]])
    assert "900w" not in document["srcset_auto"]
    for query in ("view=visitor", "public=true"):
        assert "delivery" not in json.dumps(await site.key.json(f"/photos?{query}"))


async def test_it_stores_its_checksum(site) -> None:
    photo_id = await site.publish(preset="plain")
    photo = await site.services.stores.photos.get(photo_id)

    async with site.key.request("GET", f"/photos/{photo_id}/delivery") as response:
        assert photo.delivery.crc32 == zlib.crc32(await response.read())


async def test_it_is_withheld_with_the_clean_or_unblurred_pictures(site) -> None:
    proof_id = await site.publish(preset="proof")
    photo = await site.services.stores.photos.get(await site.publish(preset="plain"))
    blurring = {"resize.delivery": True, "detect.blur_faces": ["1280"]}

    assert await site.seen_by(site.key, f"/photos/{proof_id}/delivery") == 403
    for unblurred in ("withheld", "signed"):
        preset = preset_with(blurring | {"detect.unblurred": unblurred})
        blurred = photo.model_copy(update={"preset": preset})
        assert blurred.access("delivery", "resize") is Access.WITHHELD


async def test_it_stays_restricted_until_a_preset_without_it_has_run(site) -> None:
    photo_id = await site.publish(preset="plain")
    path = f"/photos/{photo_id}/delivery"

    await site.key.json(f"/photos/{photo_id}/reprocess", "POST", 202, json={"preset": "without"})
    assert await site.visitor.status(path) == 403

    await site.services.background.drain(60)
    await site.world.run()
    assert await site.key.status(path) == 404


async def test_rendition_with_only_that_name_is_ordinary(site) -> None:
    photo_id = await site.publish(preset="same-name")

    assert await site.seen_by(site.visitor, f"/photos/{photo_id}/delivery") == "clean"
