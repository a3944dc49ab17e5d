"""A new text in the watermark takes no photo offline, unless a check flags it."""

from typing import Any

import pytest
from PIL import Image

from photo_pipeline.domain.photo import Photo
from support.pictures import save
from support.pipeline import FUSED
from support.text_site import (  # noqa: F401
    CHECKS,
    TextSite,
    all_stages_in_one_process,
    preset,
    text_site,
)

pytestmark = [pytest.mark.mongodb, pytest.mark.slow_variants]

VERDICTS = pytest.mark.parametrize("verdict", ["passed", "approved"])
WORDS = "Free money"
NUMBERED = preset(text="© {metadata.number}", **CHECKS)


async def publish(site: TextSite, verdict: str, table: dict[str, Any]) -> None:
    """Upload a photo to the preset *table*, and give it *verdict*."""
    site.change_presets(default=table)
    await site.send("PUT", "/owners/ada", json={"name": "Ada"})
    await site.upload(creator="Ada", metadata='{"number": "7"}')
    if verdict == "approved":
        await site.review("approve")
    assert await site.verdict() == verdict


def shown(states: list[Photo]) -> set[str | None]:
    """Return the texts of the public watermarks; None stands for a time without any."""
    return {photo.watermarking.drawn_texts["200"] if photo.public else None for photo in states}


@FUSED
@VERDICTS
async def test_new_creator_keeps_the_photo_public(site: TextSite, verdict: str) -> None:
    await publish(site, verdict, preset("creator", text="by {creator}", **CHECKS))
    with site.watching() as states:
        await site.edit(creator="Bob")

    photo = await site.photo()
    assert shown(states) == {"by Ada", "by Bob"}
    assert (await site.verdict(), photo.taken_down_at) == (verdict, None)
    assert photo.moderation.version == (photo.version if verdict == "approved" else None)


@FUSED
@VERDICTS
async def test_flagged_metadata_reaches_no_public_picture(site: TextSite, verdict: str) -> None:
    await publish(site, verdict, NUMBERED)
    with site.watching() as states:
        await site.edit(metadata={"number": WORDS})

    photo = await site.photo()
    assert shown(states) == {"© 7", None}
    assert (await site.verdict(), photo.moderation.reason) == ("review", "text found: word")
    assert photo.taken_down_at


@VERDICTS
@pytest.mark.parametrize("fused", [False])
async def test_flagged_owner_reaches_no_public_picture(site: TextSite, verdict: str) -> None:
    await publish(site, verdict, preset(text="by {owner}", **CHECKS))
    await site.send("PUT", "/owners/bob", json={"name": WORDS})
    with site.watching() as states:
        await site.edit(owner="bob")
    assert (shown(states), await site.verdict()) == ({"by Ada", None}, "review")


@pytest.mark.parametrize("typed", ["202©555©0143", "202🦊555🦊0143"])
async def test_value_is_checked_as_it_is_drawn(site: TextSite, typed: str) -> None:
    await publish(site, "approved", NUMBERED)
    await site.edit(metadata={"number": typed})
    assert (await site.photo()).moderation.reason == "text found: phone"


async def test_approval_covers_a_flagged_value_that_stays(site: TextSite) -> None:
    await publish(site, "passed", preset(text="{creator} {metadata.number}", **CHECKS))
    await site.edit(metadata={"number": WORDS})
    await site.review("approve")
    await site.edit(creator="Bob")
    assert await site.verdict() == "approved"


async def test_approval_during_the_run_does_not_cover_a_flagged_value(site: TextSite) -> None:
    async def approve() -> None:
        await site.send("POST", "/review/{}", json={"verdict": "approve", "by": "x"}, run=False)

    await publish(site, "passed", NUMBERED)
    await site.edit(metadata={"number": WORDS}, run=False)
    site.during("watermark", approve)
    await site.world.run()
    assert "photo.approved" in site.events
    assert await site.verdict() == "review"


@FUSED
@pytest.mark.parametrize(("number", "verdict"), [("8", "approved"), (WORDS, "review")])
async def test_dismissal_brings_back_an_approval_unless_the_value_is_flagged(
    site: TextSite, number: str, verdict: str
) -> None:
    await publish(site, "approved", NUMBERED)
    await site.edit(metadata={"number": "6"})
    await site.send("POST", "/photos/{}/reports", json={"hold": True})
    await site.edit(metadata={"number": number})
    await site.review("dismiss")
    assert await site.verdict() == verdict


async def test_undone_rejection_brings_back_the_approval_of_a_new_credit(site: TextSite) -> None:
    await publish(site, "approved", NUMBERED)
    await site.edit(metadata={"number": "8"})
    await site.review("reject")
    await site.review("undecided")
    assert await site.verdict() == "approved"


async def test_new_text_ends_an_approval_if_every_photo_needs_one(site: TextSite) -> None:
    await publish(site, "approved", preset(text="by {creator}", review=0))
    with site.watching() as states:
        await site.edit(creator="Bob")
    assert (shown(states), await site.verdict()) == ({"by Ada", None}, "review")


@pytest.mark.parametrize("fused", [False])
@pytest.mark.parametrize(("verdict", "after"), [("passed", "passed"), ("approved", "review")])
async def test_new_text_is_judged_again_with_a_review_stage(
    site: TextSite, verdict: str, after: str
) -> None:
    await publish(site, verdict, preset(text="by {creator}"))
    with site.world.photos.editing(site.id) as stored:
        stored["preset"]["stages"]["detect"]["review_stages"] = ["resize"]
    with site.watching() as states:
        await site.edit(creator="Bob")
    assert (None in shown(states), await site.verdict()) == (True, after)


@pytest.mark.parametrize("fused", [False])
@pytest.mark.parametrize(("verdict", "after"), [("passed", "passed"), ("approved", "review")])
async def test_new_logo_is_judged_again(site: TextSite, verdict: str, after: str) -> None:
    table = preset()
    table["watermark"]["owner_logo"] = True
    await publish(site, verdict, table)
    await site.world.owners.put("ada", {"logo": save(Image.new("RGB", (64, 64), "red"), "PNG")})
    with site.watching() as states:
        await site.send("POST", "/photos/{}/reprocess", 202)
    assert (None in shown(states), await site.verdict()) == (True, after)
