"""A gate holds an animation only if a rendition shows more than the still that it has checked."""

from typing import Any

import pytest
from PIL import Image

from support.pictures import save
from support.pipeline import FUSED
from support.text_site import TextSite, all_stages_in_one_process, preset, text_site  # noqa: F401

pytestmark = [pytest.mark.mongodb, pytest.mark.slow_variants]

FIRST, SECOND = (Image.new("RGB", (200, 100), colour) for colour in ("navy", "teal"))
GIF = save(FIRST, "GIF", save_all=True, append_images=[SECOND])
MOTION = {"name": "motion", "width": 50, "format": "webp", "animation": "all"}
REASON = "a rendition is animated, and detection checks only a few frames"


def moving(gate: str = "hold") -> dict[str, Any]:
    table = preset(gate=gate)
    table["resize"]["renditions"] = [MOTION]
    return table


def with_watermarked_original() -> dict[str, Any]:
    table = preset()
    table["watermark"] |= {"renditions": ["200", "original"], "encoding": {"format": "webp"}}
    return table


@pytest.fixture(autouse=True)
def _presets(site: TextSite) -> None:
    site.change_presets(moving=moving(), ungated=moving("off"), copied=with_watermarked_original())


async def reprocess(site: TextSite, name: str) -> None:
    await site.send("POST", "/photos/{}/reprocess", 202, json={"preset": name})


async def test_animation_with_only_stills_passes(site: TextSite) -> None:
    await site.upload(GIF)
    assert (await site.verdict(), await site.is_served()) == ("passed", True)


@pytest.mark.parametrize("name", ["moving", "copied"])
async def test_only_an_animation_is_held_by_a_moving_rendition(site: TextSite, name: str) -> None:
    await site.upload(preset=name)
    assert await site.verdict() == "passed"
    await site.replace_file(GIF)
    assert await site.verdict() == "review"
    await site.upload(GIF, preset=name)
    assert ((await site.photo()).moderation.reason, await site.is_served()) == (REASON, False)


@FUSED
@pytest.mark.parametrize("name", ["moving", "copied"])
@pytest.mark.parametrize("is_approved", [False, True])
async def test_frames_are_held_after_the_stills_were_public(
    site: TextSite, name: str, is_approved: bool
) -> None:
    await site.upload(GIF)
    if is_approved:
        await site.review("approve")
    with site.watching() as states:
        await reprocess(site, name)

    assert not any(r.moving for photo in states if photo.public for r in photo.renditions)
    assert (await site.verdict(), (await site.photo()).moderation.reason) == ("review", REASON)


async def test_approval_of_the_frames_stays(site: TextSite) -> None:
    await site.upload(GIF, preset="moving")
    await site.review("approve")
    site.change_presets(moving=moving() | {"resize": {"sizes": [200, 99], "renditions": [MOTION]}})
    await reprocess(site, "moving")
    assert await site.verdict() == "approved"


async def test_preset_without_a_gate_holds_no_frames(site: TextSite) -> None:
    await site.upload(GIF, preset="open")
    await site.send("POST", "/photos/{}/reports", json={})
    await site.review("approve")
    await reprocess(site, "ungated")
    assert await site.is_served()


@FUSED
async def test_dismissal_does_not_bring_back_an_approval_of_the_stills(site: TextSite) -> None:
    await site.upload(GIF)
    await site.review("approve")
    await site.send("POST", "/photos/{}/reports", json={"hold": True})
    await reprocess(site, "moving")
    await site.review("dismiss")
    assert await site.verdict() == "review"


async def test_undo_does_not_bring_back_an_approval_of_the_stills(site: TextSite) -> None:
    await site.upload(GIF)
    await site.review("approve")
    await site.review("reject")
    await reprocess(site, "moving")
    await site.send("POST", "/review/{}", 412, json={"verdict": "approve", "by": "x"})
    await site.review("undecided")
    assert await site.verdict() == "review"


async def test_animation_that_waits_for_a_moderator_keeps_waiting(site: TextSite) -> None:
    await site.upload(GIF)
    with site.world.photos.editing(site.id) as stored:
        stored["moderation"] |= {"verdict": "review", "reason": REASON}
    await reprocess(site, "default")
    await site.edit(creator="Ada")
    await site.review("approve")
    await site.review("undecided")
    assert await site.verdict() == "review"


@pytest.mark.parametrize(("format_", "may_move"), [("webp", True), ("jpeg", False)])
async def test_stage_of_a_package_need_not_declare_its_frames(
    site: TextSite, format_: str, may_move: bool
) -> None:
    await site.upload(GIF)
    still = (await site.photo()).rendition("200")
    of_package = still.model_copy(update={"stage": "own", "format": format_})
    assert of_package.may_show_frames is may_move
