"""A new scan with an 8-bit palette gets its colours, but none that was judged while black."""

import io
import struct
from collections.abc import AsyncIterator, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import Any
from unittest.mock import patch

import aiohttp
import pytest
from aiohttp.test_utils import TestClient, TestServer
from PIL import Image
from PIL.TiffImagePlugin import COLORMAP

from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.facts.resize import ResizeFacts
from photo_pipeline.domain.moderation import Verdict
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.plans import Plans
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.stage import ORIGINAL, Output, Parameters, Stage
from photo_pipeline.imaging.decode.narrow_palette import with_wide_palette
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.stages import detect, resize
from support.api import SETTINGS, Client, api_over
from support.pictures import save
from support.pipeline import World

PAPER = (250, 200, 100)


def _scan(mode: str = "P", **options: Any) -> tuple[bytes, bytes]:
    """Return a TIFF with a correct palette, and the same file with 8-bit values."""
    picture = Image.new("RGB", (32, 24), PAPER).quantize().convert(mode)
    correct = save(picture, "TIFF", **options)
    values = Image.open(io.BytesIO(correct)).tag_v2[COLORMAP]
    pack = struct.Struct(f"<{len(values)}H").pack
    return correct, correct.replace(pack(*values), pack(*(value >> 8 for value in values)))


_, SCAN = _scan()


def _is_black(data: bytes) -> bool:
    return max(open_upright(data).getpixel((0, 0))) < 10


def _look(inputs: Mapping[str, bytes], _: Parameters) -> Output:
    """Record what a check of the original sees, and pass the photo."""
    facts = {"detectors": {"unsafe": {"status": "run"}}, "unsafe": {"score": 0, "band": "ok"}}
    return Output(facts={**facts, "saw_black": _is_black(inputs[ORIGINAL])})


STAGES: Mapping[str, Stage[Any]] = {
    "resize": resize.STAGE,
    "vision": Stage(version=1, parameters=Parameters, transform=_look, reads=lambda _: (ORIGINAL,)),
    "detect": replace(
        detect.STAGE,
        transform=_look,
        complete=lambda _: True,
        ingredients=lambda _: {},
        missing=dict,
    ),
}
CHECKED = {"gate": "hold", "vision": True, "detect": {"review_stages": ["vision"]}}
PRESETS = {
    "default": CHECKED | {"resize": {"sizes": [32]}},
    "larger": CHECKED | {"resize": {"sizes": [32, 16]}},
}
PLANS = Plans(make_presets(PRESETS, STAGES), STAGES)


@contextmanager
def older_workers() -> Iterator[None]:
    """Let workers ignore the fact, as those of 0.9.0 do."""
    with patch.object(ResizeFacts, "widens_palette", new=False):
        yield


@dataclass
class Site:
    """An API, its workers, and one scan."""

    world: World
    client: Client
    id: str = ""

    @property
    def photo(self) -> Photo:
        return self.world.photos._stored(self.id)

    @property
    def is_black(self) -> bool:
        return _is_black(self.world.blobs.data[self.photo.rendition("32").key])

    async def call(self, method: str, path: str, **more: Any) -> Any:
        async with self.client.request(method, path.format(id=self.id), **more) as response:
            assert response.ok, await response.text()
            body = await response.json(content_type=None)
        await self.client.app[SERVICES].background.drain(60)
        return body

    async def send(self, method: str = "POST", path: str = "/upload/") -> None:
        form = aiohttp.FormData()
        form.add_field("file", io.BytesIO(SCAN), filename="scan.tif")
        self.id = (await self.call(method, path, data=form))["id"]

    async def run(self, older: tuple[str, ...] = ()) -> None:
        """Run all stages, of which the *older* ones are on a worker of 0.9.0."""
        for stage in STAGES:
            body = self.world.publisher.queues[stage].popleft()
            if stage in older:
                with older_workers():
                    await self.world.deliver(stage, body)
            else:
                await self.world.deliver(stage, body)

    async def change_in_every_way(self) -> AsyncIterator[None]:
        """Yield after each kind of run that decodes the same original again."""
        for method, path, body in (
            ("POST", "/photos/{id}/reprocess", {"preset": "larger"}),
            ("PATCH", "/photos/{id}", {"edit": {"rotate": 180}}),
            ("POST", "/photos/{id}/cover", {"regions": [[0.8, 0.8, 0.1, 0.1]]}),
        ):
            await self.call(method, path, json=body)
            await self.call("DELETE", "/photos/{id}")
            await self.call("POST", "/photos/{id}/restore")
            await self.world.run()
            yield

    def assert_judged_in_colour(self) -> None:
        assert not self.is_black
        assert [self.photo.facts(name)["saw_black"] for name in ("vision", "detect")] == [False] * 2


@pytest.fixture
async def site() -> AsyncIterator[Site]:
    world = World(stages=STAGES)
    with_trash = replace(SETTINGS, store=SETTINGS.store.model_copy(update={"trash_s": 3600}))
    async with TestClient(TestServer(api_over(world, plans=PLANS, settings=with_trash))) as client:
        yield Site(world, client)


@pytest.mark.parametrize(
    ("mode", "options"), [("P", {"compression": "tiff_lzw"}), ("P", {"big_tiff": True}), ("PA", {})]
)
def test_only_a_narrow_palette_is_widened(mode: str, options: dict[str, Any]) -> None:
    correct, narrow = _scan(mode, **options)
    assert _is_black(narrow)
    assert open_upright(with_wide_palette(narrow)).getpixel((0, 0)) == PAPER
    assert with_wide_palette(correct) == correct


@pytest.mark.parametrize("fused", [False, True])
async def test_new_scan_has_its_colours_in_every_run(site: Site, *, fused: bool) -> None:
    site.world.fused = fused
    await site.send()
    await site.world.run()
    site.assert_judged_in_colour()
    async for _ in site.change_in_every_way():
        site.assert_judged_in_colour()
        assert site.photo.public
    assert site.world.blobs.data[site.photo.original] == SCAN


@pytest.mark.parametrize("older", [tuple(STAGES), ("resize",)])
async def test_scan_that_was_judged_while_black_stays_black(
    site: Site, older: tuple[str, ...]
) -> None:
    await site.send()
    await site.run(older)
    async for _ in site.change_in_every_way():
        assert site.is_black
        assert site.photo.public


@pytest.mark.parametrize("older", ["vision", "detect"])
async def test_colours_are_withheld_until_every_check_has_seen_them(site: Site, older: str) -> None:
    await site.send()
    await site.run((older,))
    assert not site.is_black
    refusal = await site.client.get(f"/photos/{site.id}/32")
    assert (await refusal.json())["code"] == "withheld"
    assert (await site.call("GET", "/status/{id}"))["placeholder"] is None

    await site.call("POST", "/photos/{id}/reprocess", json={})
    assert not site.photo.public
    await site.run()
    site.assert_judged_in_colour()
    assert site.photo.public


@pytest.mark.parametrize("is_interrupted", [False, True])
async def test_replacement_brings_the_colours_and_ends_the_approval(
    site: Site, *, is_interrupted: bool
) -> None:
    await site.send()
    await site.run(tuple(STAGES))
    await site.call("POST", "/review/{id}", json={"verdict": "approve", "by": "moderator"})

    await site.send("PUT", "/photos/{id}/original")
    if is_interrupted:
        await site.call("DELETE", "/photos/{id}")
        await site.call("POST", "/photos/{id}/restore")
    await site.world.run()

    site.assert_judged_in_colour()
    assert (site.photo.moderation.verdict, site.photo.public) == (Verdict.REVIEW, False)
