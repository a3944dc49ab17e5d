"""A new file decodes right, and a stored one keeps the picture that was judged and edited."""

import io
import struct
from collections.abc import AsyncIterator, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial
from typing import Any
from unittest.mock import patch

import aiohttp
import pytest
from aiohttp.test_utils import TestClient, TestServer
from PIL import Image
from PIL.TiffImagePlugin import COLORMAP

from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.uploading import acceptance
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.rules.runs.new_photo import new_photo
from photo_pipeline.domain.rules.sizes.on_demand import Size, sized_picture
from photo_pipeline.domain.rules.sizes.size_sources import sources
from photo_pipeline.domain.values.moderation import Verdict
from photo_pipeline.domain.values.pictures.decoding import DecoderVersion
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.stage import ORIGINAL, WIDENED_PALETTE, Output, Parameters, Stage
from photo_pipeline.imaging.decode.narrow_palette import with_wide_palette
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.pipeline.stages import detect, resize
from photo_pipeline.pipeline.worker.execution.stage_runner import with_slot
from photo_pipeline.storage.blobs import size_key
from released.pictures import grey_tiff_with_alpha_plane, turned_files
from support import size_service
from support.api import SETTINGS, Client, api_over
from support.pictures import save
from support.pipeline import World, make_photo

pytestmark = pytest.mark.slow_variants

PAPER = (250, 200, 100)


def _scan(mode: str = "P", **options: Any) -> tuple[bytes, bytes]:
    """Return a TIFF with a correct palette, and the same file with 8-bit values."""
    picture = Image.new("RGB", (32, 24), PAPER).quantize().convert(mode)
    correct = save(picture, "TIFF", **options)
    values = Image.open(io.BytesIO(correct)).tag_v2[COLORMAP]
    pack = struct.Struct(f"<{len(values)}H").pack
    return correct, correct.replace(pack(*values), pack(*(value >> 8 for value in values)))


_, SCAN = _scan()


INVISIBLE = grey_tiff_with_alpha_plane()
SIDEWAYS = turned_files()["damaged_exif.jpg"]
ONCE_BLANK = pytest.mark.parametrize("file", [SCAN, INVISIBLE], ids=["palette", "alpha-plane"])


def _is_blank(data: bytes) -> bool:
    """Return whether the first pixel is black or invisible."""
    *colour, alpha = open_upright(data).convert("RGBA").getpixel((0, 0))
    return max(colour) < 10 or alpha == 0


def _look(inputs: Mapping[str, bytes], _: Parameters) -> Output:
    """Record what a check of the original sees, and pass the photo."""
    facts = {"detectors": {"unsafe": {"status": "run"}}, "unsafe": {"score": 0, "band": "ok"}}
    return Output(facts={**facts, "saw_blank": _is_blank(inputs[ORIGINAL])})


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
def stored_by_older_release(*, widens_palette: bool = False) -> Iterator[None]:
    """Let uploads get a status document without a decoder version."""

    def old_photo(**fields: Any) -> Photo:
        photo = Photo(**new_photo(**fields).model_dump(exclude={"decoder_version"}))
        facts = {WIDENED_PALETTE: True} if widens_palette else {}
        return with_slot(photo, "resize", facts=facts)

    with patch.object(acceptance, "new_photo", old_photo):
        yield


@dataclass
class Site:
    """An API, its workers, and one photo."""

    world: World
    client: Client
    id: str = ""

    @property
    def photo(self) -> Photo:
        return self.world.photos._stored(self.id)

    @property
    def rendition(self) -> bytes:
        return self.world.blobs.data[self.photo.rendition("32").key]

    async def call(self, method: str, path: str, **more: Any) -> Any:
        async with self.client.request(method, path.format(id=self.id), **more) as response:
            assert response.ok, await response.text()
            body = await response.json(content_type=None)
        await self.client.app[SERVICES].background.drain(60)
        return body

    async def send(self, file: bytes, method: str = "POST", path: str = "/upload/") -> None:
        form = aiohttp.FormData()
        form.add_field("file", io.BytesIO(file), filename="scan.tif")
        self.id = (await self.call(method, path, data=form))["id"]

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

    def assert_all_see(self, *, blank: bool) -> None:
        assert _is_blank(self.rendition) is blank
        assert [self.photo.facts(name)["saw_blank"] for name in ("vision", "detect")] == [blank] * 2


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
    assert _is_blank(narrow)
    assert open_upright(with_wide_palette(narrow)).getpixel((0, 0)) == PAPER
    assert with_wide_palette(correct) == correct


@ONCE_BLANK
@pytest.mark.parametrize("fused", [False, True])
async def test_new_file_shows_its_picture_in_every_run(
    site: Site, file: bytes, *, fused: bool
) -> None:
    site.world.fused = fused
    await site.send(file)
    await site.world.run()
    site.assert_all_see(blank=False)
    async for _ in site.change_in_every_way():
        site.assert_all_see(blank=False)
        assert site.photo.public
    assert site.world.blobs.data[site.photo.original] == file


@pytest.mark.parametrize(
    ("file", "widens_palette", "blank"),
    [(SCAN, False, True), (SCAN, True, False), (INVISIBLE, False, True), (INVISIBLE, True, True)],
    ids=["black", "widened", "invisible", "widened-and-invisible"],
)
async def test_stored_file_keeps_the_picture_that_was_judged(
    site: Site, file: bytes, *, widens_palette: bool, blank: bool
) -> None:
    with stored_by_older_release(widens_palette=widens_palette):
        await site.send(file)
    await site.world.run()
    async for _ in site.change_in_every_way():
        assert _is_blank(site.rendition) is blank
        assert site.photo.public


async def test_only_a_stored_file_stays_sideways(site: Site) -> None:
    await site.send(SIDEWAYS)
    await site.world.run()
    assert open_upright(site.rendition).size == (21, 32)

    with stored_by_older_release():
        await site.send(SIDEWAYS)
    await site.world.run()
    async for _ in site.change_in_every_way():
        assert open_upright(site.rendition).size == (32, 21)


async def test_only_a_stored_jpeg_may_have_zeros_in_place_of_its_end(site: Site) -> None:
    whole = save(Image.radial_gradient("L"), "JPEG", progressive=True)
    broken = whole[: len(whole) // 2] + bytes(20_000)
    await site.send(broken)
    await site.world.run()
    assert (site.photo.error.code, site.photo.public) == ("unreadable_image", False)

    with patch.object(acceptance, "new_photo", partial(new_photo, decoder_version=3)):
        await site.send(broken)
    await site.world.run()
    async for _ in site.change_in_every_way():
        assert (site.photo.status, site.photo.public) == ("done", True)


async def test_size_from_a_stored_original_keeps_the_cover_in_place() -> None:
    picture = Image.new("RGB", (640, 400), "blue")
    picture.paste("red", (0, 0, 300, 400))
    file = save(picture, "JPEG", exif=Image.open(io.BytesIO(SIDEWAYS)).info["exif"])
    service = size_service.Service()
    old_photo = partial(make_photo, decoder_version=DecoderVersion.FIRST)
    with patch.object(size_service, "make_photo", old_photo):
        photo = await service.upload(file, PhotoEdit(cover=[(0, 0, 0.5, 1)]), sizes=[340])
    size = sized_picture(photo, Size(320), "webp")
    assert next(sources(size)).keys[ORIGINAL] == photo.original

    await service.sizes.make(size_service.message(size))

    image = open_upright(service.world.blobs.data[size_key(size)])
    _, max_red = image.getchannel("R").getextrema()
    assert image.size == (320, 200)
    assert max_red < 160  # the cover is grey


async def test_colours_that_detection_has_not_seen_are_withheld(site: Site) -> None:
    with stored_by_older_release(widens_palette=True):
        await site.send(SCAN)
    await site.world.run()
    facts = dict(site.photo.facts("detect"))
    del facts[WIDENED_PALETTE]

    assert site.photo.public
    assert not with_slot(site.photo, "detect", facts=facts).public


@ONCE_BLANK
@pytest.mark.parametrize("is_interrupted", [False, True])
async def test_replacement_brings_the_picture_and_ends_the_approval(
    site: Site, file: bytes, *, is_interrupted: bool
) -> None:
    with stored_by_older_release():
        await site.send(file)
    await site.world.run()
    await site.call("POST", "/review/{id}", json={"verdict": "approve", "by": "moderator"})
    site.assert_all_see(blank=True)
    approved_key = site.photo.rendition("32").key

    await site.send(file, "PUT", "/photos/{id}/original")
    if is_interrupted:
        await site.call("DELETE", "/photos/{id}")
        await site.call("POST", "/photos/{id}/restore")
    await site.world.run()

    site.assert_all_see(blank=False)
    assert site.photo.decoded_as is DecoderVersion.CURRENT
    assert site.photo.rendition("32").key != approved_key
    assert (site.photo.moderation.verdict, site.photo.public) == (Verdict.REVIEW, False)
