"""``resize.sharpen`` sharpens each reduced photograph once, and nothing else."""

from io import BytesIO

import numpy as np
import pytest
from PIL import ExifTags, Image, ImageDraw
from PIL.TiffImagePlugin import IFDRational
from pydantic import ValidationError

from photo_pipeline.domain.presets.resize import ResizeParameters
from photo_pipeline.imaging.resize.sharpen import sharpen
from photo_pipeline.pipeline.transforms.resize import resize
from support.hdr_photos import phone_photo, stored_gain_map
from support.paths import SAMPLES
from support.pictures import gaussian_noise, save
from support.presets import preset_with
from support.size_service import Service, requested

pytestmark = pytest.mark.slow

COFFEE = (SAMPLES / "coffee-gps.jpg").read_bytes()  # 600 x 400
SIGNED = {"text": "Ada", "unmarked": "signed", "renditions": ["480"]}


def detail(image: Image.Image) -> float:
    """Return the standard deviation of the Laplacian in the upper half, which has no watermark."""
    grey = np.asarray(image.convert("L"), float)[: image.height // 2]
    neighbours = grey[:-2, 1:-1] + grey[2:, 1:-1] + grey[1:-1, :-2] + grey[1:-1, 2:]
    return (neighbours - 4 * grey[1:-1, 1:-1]).std()


async def gain(name: str, **preset: object) -> float:
    """Return the factor by which ``sharpen = 0.5`` raises the detail of the picture *name*."""
    service = Service()
    details = []
    for amount in (0, 0.5):
        photo = await service.upload(
            COFFEE, sharpen=amount, quality=95, focal_point=(0.2, 0.5), **preset
        )
        details.append(detail(await service.view(photo, name)))
    return details[1] / details[0]


@pytest.mark.parametrize("width", [160, 384])
async def test_size_is_sharpened_once_from_any_source(width: int) -> None:
    rendition = await gain(str(width), sizes=[width])
    assert rendition > 1.15
    for name, preset in [
        (str(width), {"sizes": [480, width]}),  # scaled from the larger rendition
        (f"w{width}.png", {"sizes": [480]}),  # from the original, or from a much larger rendition
        (f"w{width}.png", {"sizes": [480], "watermark": SIGNED}),
        (f"w{width}.png", {"sizes": [600], "watermark": SIGNED | {"renditions": ["600"]}}),
    ]:
        assert await gain(name, **preset) == pytest.approx(rendition, rel=0.06)


async def test_crop_with_a_new_watermark_is_sharpened_once() -> None:
    clean = await gain("w160-1x1.png")
    assert clean > 1.15
    assert await gain("w160-1x1.png", watermark=SIGNED) == pytest.approx(clean, rel=0.06)


def chart() -> bytes:
    image = Image.new("RGB", (600, 400), "lightgrey")
    for n in range(12):
        ImageDraw.Draw(image).text((10 + 40 * n, 30 * n), f"Week {n}", "brown", font_size=16)
    return save(image)


def cut_out() -> bytes:
    image = Image.open(BytesIO(COFFEE)).convert("RGBA")
    image.paste((0, 0, 0, 0), (500, 0, 600, 400))
    return save(image, compress_level=1)


@pytest.mark.parametrize("format_", ["auto", "jpeg"])
async def test_graphics_stay_as_they_are(format_: str) -> None:
    service = Service()
    renditions = [{"name": "large", "width": 400, "format": format_}]
    preset = {"sizes": [], "renditions": renditions, "focal_point": (0.2, 0.5)}
    plain = await service.upload(chart(), **preset)
    sharp = await service.upload(chart(), sharpen=1, **preset)
    for name in ("large", "w240.jpg", "w160-1x1.png"):
        assert await service.download(sharp, name) == await service.download(plain, name)


def test_cut_out_is_sharpened_except_along_its_edge() -> None:
    preset = {"sizes": (), "renditions": [{"name": "a", "width": 300, "format": "png"}]}
    outputs = (resize(cut_out(), ResizeParameters(sharpen=each, **preset)) for each in (0, 1))
    plain, sharp = (np.asarray(Image.open(BytesIO(each.pictures[0].data))) for each in outputs)
    edge = np.flatnonzero(plain[0, :, 3] < 255)[0] - 1  # the last opaque column
    assert detail(Image.fromarray(sharp[:, :edge])) > 1.3 * detail(Image.fromarray(plain[:, :edge]))
    assert np.array_equal(sharp[:, edge:], plain[:, edge:])
    assert np.array_equal(sharp[..., 3], plain[..., 3])


def test_bands_leave_no_seams() -> None:
    """The result is the same for the transposed picture, whose bands run the other way."""
    image = Image.merge("RGB", [gaussian_noise((65, 97), 12, seed) for seed in range(3)])
    transposed = sharpen(image.transpose(Image.Transpose.TRANSPOSE), 1, 0.1)
    assert sharpen(image, 1, 0.1) == transposed.transpose(Image.Transpose.TRANSPOSE)


async def test_photo_with_an_exposure_is_not_taken_for_a_graphic() -> None:
    exif = Image.Exif()
    exif[ExifTags.IFD.Exif] = {ExifTags.Base.ExposureTime: IFDRational(1, 500)}
    service = Service()
    assert (await service.upload(chart(), sizes=[600])).resizing.is_graphic
    data = save(Image.open(BytesIO(chart())), exif=exif)
    renditions = [{"name": "whole", "width": 600, "format": "png"}]  # loses the exposure
    preset = {"sizes": [], "renditions": renditions}
    plain, sharp = [await service.upload(data, sharpen=each, **preset) for each in (0, 1)]
    assert not sharp.resizing.is_graphic
    sizes = [await service.view(photo, "w240.png") for photo in (plain, sharp)]
    assert detail(sizes[1]) > 1.15 * detail(sizes[0])


@pytest.mark.parametrize(
    "table",
    [
        {"longest_side": 2048},
        {"longest_side": 800, "enlarge": True},
        {"width": 400, "height": 400, "fit": "fill"},
    ],
)
def test_photo_that_is_not_reduced_stays_as_it_is(table: dict) -> None:
    preset = {"sizes": (), "renditions": [{"name": "a", **table}], "focal_point": (0.5, 0.5)}
    plain, sharp = (resize(COFFEE, ResizeParameters(sharpen=each, **preset)) for each in (0, 1))
    assert sharp.pictures[0].data == plain.pictures[0].data


def test_hdr_photo_keeps_its_gain_map() -> None:
    plain, sharp = (
        resize(phone_photo(), ResizeParameters(sizes=(640,), sharpen=each)).pictures[0].data
        for each in (0, 1)
    )
    assert sharp != plain
    assert stored_gain_map(sharp).tobytes() == stored_gain_map(plain).tobytes()


@pytest.mark.parametrize("size", [(1, 1), (2, 9), (30, 20)])
def test_flat_colour_stays_unchanged_up_to_the_edges(size: tuple[int, int]) -> None:
    image = Image.new("RGB", size, (255, 90, 3))
    assert sharpen(image, 1, 0.1) == image


def test_sharpening_changes_neither_colours_nor_brightness() -> None:
    image = Image.merge("RGB", [gaussian_noise((60, 40), 12, seed) for seed in range(3)])
    changes = np.asarray(sharpen(image, 1, 0.1), int) - np.asarray(image, int)
    assert changes.std() > 3
    assert abs(changes.mean()) < 0.1
    assert not np.ptp(changes, axis=2).any()


def test_zero_is_not_stored() -> None:
    assert "sharpen" not in preset_with({"resize.sharpen": 0}).stages["resize"]
    assert preset_with({"resize.sharpen": 0}).version == preset_with({}).version
    assert preset_with({"resize.sharpen": 0.5}).version != preset_with({}).version


async def test_size_of_an_unscaled_rendition_depends_on_sharpen() -> None:
    service = Service()
    plain, sharp = [await service.upload(COFFEE, sizes=[640], sharpen=each) for each in (0, 1)]
    assert plain.rendition("640").sha256 == sharp.rendition("640").sha256
    assert requested(plain, "w320").sha256 != requested(sharp, "w320").sha256


@pytest.mark.parametrize("amount", [-0.1, 1.1, float("nan")])
def test_amount_outside_0_to_1_is_refused(amount: float) -> None:
    with pytest.raises(ValidationError):
        ResizeParameters(sharpen=amount)
