"""An operator can switch input formats off."""

from dataclasses import replace

import pytest
from aiohttp import FormData
from aiohttp.test_utils import TestClient, TestServer
from PIL import Image

from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.values.pictures.formats import FORMATS, parse_formats
from support.api import PHOTO, api_over
from support.dng import dng
from support.pictures import save
from support.pipeline import World


async def test_a_format_that_is_switched_off_is_refused(world: World) -> None:
    app = api_over(world)
    app[SERVICES] = replace(app[SERVICES], refused_formats=parse_formats([".JPG", "HEIF"]))
    results = {}
    async with TestClient(TestServer(app)) as client:
        for name, data in (("a.png", PHOTO), ("b.jpg", save(Image.new("L", (9, 9)), "PNG"))):
            form = FormData()
            form.add_field("file", data, filename=name)
            async with client.post("/upload/", data=form) as response:
                results[name] = response.status, (await response.json()).get("detail")
    supported = "PNG, WebP, GIF, TIFF, BMP, AVIF, JPEG 2000, JPEG XL, DNG"
    assert results == {  # the bytes decide, not the name
        "a.png": (415, f"This service does not accept JPEG files. Supported formats: {supported}."),
        "b.jpg": (202, None),
    }


@pytest.mark.parametrize(("refused", "status"), [("dng", 415), ("tiff", 202)])
async def test_dng_is_not_switched_off_with_tiff(world: World, refused: str, status: int) -> None:
    app = api_over(world)
    app[SERVICES] = replace(app[SERVICES], refused_formats=parse_formats([refused]))
    form = FormData()
    form.add_field("file", dng(Image.new("RGB", (32, 32))), filename="a.dng")
    async with TestClient(TestServer(app)) as client, client.post("/upload/", data=form) as reply:
        assert reply.status == status


@pytest.mark.parametrize(
    ("words", "names"),
    [
        ([], set()),
        (["HEIF", ".heic", "hif"], {"heic"}),
        (["jpg", "Tif", "jp2", "JPEG-2000"], {"jpeg", "tiff", "jpeg2000"}),
        (["JXL", ".DNG"], {"jxl", "dng"}),
        (FORMATS, set(FORMATS)),
    ],
)
def test_formats_as_people_type_them(words: list[str], names: set[str]) -> None:
    assert parse_formats(words) == names


def test_unknown_format_error_lists_the_known_ones() -> None:
    with pytest.raises(ValueError, match=r"must be one of: jpeg, png, .*; did you mean webp\?"):
        parse_formats(["heic", "webpp"])
