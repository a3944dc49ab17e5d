"""A preset can send every photo to review, and a rejection can send similar ones."""

import io

from PIL import Image

from photo_pipeline.client import Client
from support.owners import OPERATOR
from support.paths import ROOT
from support.pictures import save
from support.servers.processes import Fleet, Space
from support.sites import configured

PRESETS = """
[default]
gate = "off"
resize.sizes = [160]
watermark = false
detect = { rendition = "160", detectors = [] }

[premoderated]
gate = "hold"
resize.sizes = [160]
watermark = false
detect = { rendition = "160", detectors = ["unsafe"], review = 0 }
"""
CAT = (ROOT / "samples" / "cat-small.jpg").read_bytes()
ROCKET = (ROOT / "samples" / "rocket-adobe-rgb.jpg").read_bytes()


async def test_similar_and_premoderated_photos_wait_for_a_moderator(space: Space) -> None:
    space = configured(space, PHOTO_UNDERSTANDING="off")
    (space.storage.parent / "presets.toml").write_text(PRESETS)
    with Image.open(io.BytesIO(CAT)) as cat:
        smaller_cat = save(cat.reduce(2), "JPEG")
    async with Fleet(space) as fleet:
        service = await fleet.start_api("api,workers,reconcile")
        async with Client(service.url, OPERATOR) as client:

            async def upload(data: bytes, **fields: str) -> str:
                accepted = await client.upload(data, **fields)
                return (await client.wait(accepted.id)).id

            source = await upload(CAT, owner="ada")
            identical = await upload(CAT, owner="bob")
            similar = await upload(smaller_cat, owner="eve")
            await upload(ROCKET, owner="eve")
            premoderated = await upload(ROCKET, preset="premoderated")
            decided = await client.decide(source, "reject", copies=True)
            assert (await client.wait_for_job(decided.job)).done == 2

            assert (await client.status(identical)).moderation.verdict == "rejected"
            assert await client.picture(similar, "160")
            items = {item.id: item async for item in client.review_queue()}
    causes = {photo_id: item.causes for photo_id, item in items.items()}
    assert causes == {similar: ["report"], premoderated: ["detection"]}
    assert source in items[similar].reports[0].reason
    assert items[premoderated].moderation.reason == "the preset holds every photo for review"
