"""A verdict is about one version of a picture, with the text and logo in its watermark."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

import pytest
from aiohttp.test_utils import TestClient, TestServer
from PIL import Image

from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.rules.removal.blocklist import listed_picture
from photo_pipeline.domain.values.moderation import awaiting
from photo_pipeline.domain.values.stage import Output
from photo_pipeline.imaging.analysis.perceptual_hash import phash
from photo_pipeline.pipeline.stages import load
from support.api import Client, api_over
from support.codes import code
from support.paths import SAMPLES
from support.pictures import gaussian_noise, save
from support.pipeline import FUSED, World, make_photo, recorded
from support.waiting import DEADLINE_S

pytestmark = pytest.mark.slow

PICTURE = Image.open(SAMPLES / "cat-small.jpg").convert("RGB").resize((320, 240))
LEFT, RIGHT = ({"crop": [left, 0, 0.5, 1]} for left in (0, 0.5))
REAL = {name: load(name) for name in ("resize", "watermark", "detect")}


def _find_nothing(_: Mapping[str, bytes], __: object) -> Output:
    unsafe = {"score": 0.0, "band": "ok"}
    report = {"status": "run", "thresholds": {"review": 1, "block": 1}}
    return Output(facts={"unsafe": unsafe, "detectors": {"unsafe": report}})


WITHOUT_MODELS = REAL | {"detect": replace(REAL["detect"], transform=_find_nothing, missing=dict)}


def _preset(text: str = "by {creator}", gate: str = "hold", **detect: Any) -> dict[str, Any]:
    return {
        "gate": gate,
        "resize": {"sizes": [320]},
        "watermark": {"renditions": ["320"], "text": text, "owner_logo": True, "scale": 0.6},
        "detect": {"detectors": ["unsafe", "codes"], "review": 1, "block": 1, **detect},
    }


PRESETS = {
    "gated": _preset(),
    "reworded": _preset("{creator}, {year}"),
    "curated": _preset(review=0),
    "open": _preset(gate="off"),
    "codes": _preset(review_codes=True),
}


@dataclass(frozen=True)
class Site:
    """The API and the workers on fake stores."""

    world: World
    client: Client

    async def upload(self, preset: str = "gated", picture: Image.Image = PICTURE) -> str:
        chosen = self.client.app[SERVICES].plans.presets.named(preset)
        data, (width, height) = save(picture, "JPEG"), picture.size
        photo = make_photo(
            tuple(REAL),
            preset=chosen,
            moderation=awaiting(chosen.gate),
            owner="ada",
            **recorded(data),
            width=width,
            height=height,
        )
        await self.world.accept(photo)
        self.world.blobs.data[photo.original] = data
        await self.call("PATCH", f"/photos/{photo.id}", {"creator": "Ada"})
        return photo.id

    async def call(
        self, method: str, path: str, body: Any, match: int = 0, run: bool = True
    ) -> int:
        headers = {"If-Match": f'"{match}"'} if match else {}
        response = await self.client.request(method, path, json=body, headers=headers)
        await self.client.app[SERVICES].background.drain(grace_s=DEADLINE_S)
        if run:
            await self.world.run()
        return response.status

    async def judge(self, photo_id: str, verdict: str, match: int = 0, **more: Any) -> int:
        body, run = {"verdict": verdict, "by": "grace"}, more.pop("run", True)
        return await self.call("POST", f"/review/{photo_id}", body | more, match, run)

    async def change(self, photo_id: str, **fields: Any) -> None:
        assert await self.call("PATCH", f"/photos/{photo_id}", fields) == 200

    async def reprocess(self, photo_id: str, *, run: bool = True, **body: Any) -> None:
        assert await self.call("POST", f"/photos/{photo_id}/reprocess", body, run=run) == 202

    async def set_logo(self, logo: Image.Image) -> None:
        await self.world.owners.put("ada", {"logo": save(logo, "PNG")})

    async def get(self, photo_id: str) -> Photo:
        return await self.world.photos.get(photo_id)

    async def verdict(self, photo_id: str) -> str | None:
        photo = await self.get(photo_id)
        assert photo.status == "done", photo.error
        return photo.moderation and photo.moderation.verdict


@pytest.fixture
def fused() -> bool:
    return True


@pytest.fixture
def stages() -> Mapping[str, Any]:
    return WITHOUT_MODELS


@pytest.fixture
async def site(fused: bool | str, stages: Mapping[str, Any]):
    world, plans = (
        World(fused=fused, stages=stages, mongodb=True),
        Plans(make_presets(PRESETS, stages), stages),
    )
    async with TestClient(TestServer(api_over(world, plans=plans))) as client:
        yield Site(world, client)


def _logo(seed: int) -> Image.Image:
    return gaussian_noise((8, 8), 90, seed).convert("RGB").resize((96, 96))


@FUSED
async def test_another_drawn_text_ends_an_approval_if_every_photo_needs_one(site: Site) -> None:
    photo_id = await site.upload("curated")
    await site.judge(photo_id, "approve")
    approved = await site.get(photo_id)
    assert approved.moderation.version == approved.version
    await site.change(photo_id, creator="Cheap pills")
    assert await site.verdict(photo_id) == "review"
    assert (await site.get(photo_id)).version != approved.version
    (item,) = (await (await site.client.get("/review")).json())["items"]
    assert (item["watermark_texts"], item["logo_picture"]) == (["Cheap pills"], None)
    assert (await site.client.get(f"/photos/{photo_id}/320-watermarked")).status == 403


@FUSED
async def test_an_approval_during_the_run_does_not_cover_its_new_text(site: Site) -> None:
    photo_id = await site.upload("curated")
    await site.call("PATCH", f"/photos/{photo_id}", {"creator": "Cheap pills"}, run=False)
    run = site.world.executor.run

    async def approve_meanwhile(step: Any, known: Any) -> Output:
        if step.stage == "watermark":
            assert await site.judge(photo_id, "approve", run=False) == 200
        return await run(step, known)

    site.world.executor.run = approve_meanwhile
    await site.world.run()
    assert await site.verdict(photo_id) == "review"


@pytest.mark.parametrize("by_earlier_release", [False, True])
@pytest.mark.parametrize("has_logo", [False, True])
async def test_only_another_logo_ends_an_approval(
    site: Site, by_earlier_release: bool, has_logo: bool
) -> None:
    if has_logo:
        await site.set_logo(_logo(1))
    photo_id = await site.upload()
    await site.judge(photo_id, "approve")
    if by_earlier_release:
        with site.world.photos.editing(photo_id) as stored:
            del stored["moderation"]["version"]
            del stored["stages"]["watermark"]["facts"]["owner_logo" if has_logo else "user_texts"]
    await site.change(photo_id, caption="New", copyright="Not drawn", taken_at="2001-02-03")
    await site.reprocess(photo_id, preset="reworded")
    assert await site.verdict(photo_id) == "approved"
    await site.set_logo(_logo(2))
    await site.reprocess(photo_id)
    assert await site.verdict(photo_id) == "review"


@pytest.mark.parametrize(
    ("change", "needs_revision"),
    [
        ({"edit": None}, True),
        ({"edit": RIGHT}, True),
        ({"creator": "Cheap pills"}, True),
        ({"edit": {"crop": [0, 0, 0.5, 0.9]}}, False),
        ({"edit": {"flip": True, **RIGHT}}, False),  # the same half
        ({"edit": {"rotate": 90}}, False),
        ({"caption": "New"}, True),
        ({"folder": "New"}, False),
    ],
)
async def test_an_approval_needs_a_revision_if_the_held_photo_shows_something_new(
    site: Site, change: dict[str, Any], needs_revision: bool
) -> None:
    photo_id = await site.upload()
    await site.judge(photo_id, "reject")
    await site.change(photo_id, edit=LEFT)
    seen = (await site.get(photo_id)).revision
    await site.change(photo_id, **change)
    assert await site.judge(photo_id, "approve", seen) == 412
    assert await site.judge(photo_id, "approve") == (412 if needs_revision else 200)
    assert await site.judge(photo_id, "approve", (await site.get(photo_id)).revision) == 200
    assert [await site.judge(photo_id, verdict) for verdict in ("reject", "approve")] == [200, 200]


async def test_only_another_moderator_can_refuse_a_rejection(site: Site) -> None:
    photo_id = await site.upload()
    seen = (await site.get(photo_id)).revision
    await site.change(photo_id, alt_text="Typing", edit=LEFT)
    assert await site.judge(photo_id, "reject", seen) == 200
    await site.judge(photo_id, "approve")
    assert await site.judge(photo_id, "reject", seen) == 412


async def test_a_photo_without_a_gate_is_served_as_before_after_an_undo(site: Site) -> None:
    photo_id = await site.upload("open")
    with site.world.photos.editing(photo_id) as stored:
        stored["stages"]["detect"]["facts"] = {}

    async def served() -> tuple[int, str]:
        response = await site.client.get(f"/photos/{photo_id}/320-watermarked")
        return response.status, response.headers["Cache-Control"]

    before = await served()
    await site.judge(photo_id, "reject")
    await site.judge(photo_id, "undecided")
    assert await served() == before == (200, "public, max-age=86400")


@pytest.mark.parametrize("stages", [REAL], ids=["real"])
class TestWithDetectors:
    @pytest.mark.parametrize("fused", [False, True])
    async def test_a_code_in_the_logo_holds_the_photo(self, site: Site) -> None:
        photo_id = await site.upload("codes")
        assert await site.verdict(photo_id) == "passed"
        await site.set_logo(code("https://pills.example"))
        await site.reprocess(photo_id)
        assert (await site.get(photo_id)).moderation.reason == "code found: qr_code"
        (item,) = (await (await site.client.get("/review")).json())["items"]
        assert (await site.client.get(item["pictures"][item["logo_picture"]])).status == 200

    async def test_a_replaced_logo_is_judged_as_it_was_drawn(self, site: Site) -> None:
        await site.set_logo(_logo(1))
        photo_id = await site.upload("codes")
        await site.set_logo(code("https://pills.example"))
        await site.reprocess(photo_id, from_stage="detect")
        views = (await site.get(photo_id)).facts("detect")["views"]
        assert (await site.verdict(photo_id), views[0]["name"]) == ("passed", "logo")

    async def test_a_blocked_picture_is_blocked_as_a_logo(self, site: Site) -> None:
        blocked = phash(_logo(1).convert("L"))
        await site.world.blocklist.put(
            [listed_picture(None, blocked, label="spam", by=None, at=utc_now())]
        )
        await site.set_logo(_logo(1))
        assert await site.verdict(await site.upload("open")) == "blocked"

    async def test_blocking_an_edited_photo_blocks_its_original(self, site: Site) -> None:
        photo_id = await site.upload("open")
        await site.change(photo_id, edit={"rotate": 90})
        await site.judge(photo_id, "reject", known="spam")
        for copy in (PICTURE.resize((300, 225)), PICTURE.rotate(-90, expand=True)):
            assert await site.verdict(await site.upload("open", copy)) == "blocked"

    async def test_an_edit_during_a_rejection_does_not_weaken_its_entry(self, site: Site) -> None:
        photo_id = await site.upload("open")
        await site.call("PATCH", f"/photos/{photo_id}", {"edit": {"rotate": 180}}, run=False)
        await site.judge(photo_id, "reject", known="spam")
        assert (
            await site.verdict(await site.upload("open", PICTURE.resize((300, 225)))) == "blocked"
        )

    @pytest.mark.parametrize("format_", ["QRCode", "DataMatrix"])
    async def test_a_code_that_only_large_pictures_show_holds_the_photo(
        self, site: Site, format_: str
    ) -> None:
        large = PICTURE.resize((3000, 2250))
        large.paste(code("https://pills.example", format_, scale=3), (700, 500))
        assert await site.verdict(await site.upload("codes", large)) == "review"
