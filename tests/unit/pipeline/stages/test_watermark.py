"""The watermark stage."""

import base64
import io
import json
import random
from collections.abc import Callable
from functools import cache, partial
from pathlib import Path
from typing import Any, get_args
from unittest.mock import patch

import pytest
from PIL import Image, ImageChops, ImageStat
from pydantic import ValidationError

from photo_pipeline.domain.presets.encoding import Encoding
from photo_pipeline.domain.presets.metadata import MetadataParameters
from photo_pipeline.domain.values.stage import Output
from photo_pipeline.errors import UnreadableImageError
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.imaging.metadata.file_metadata import read_metadata
from photo_pipeline.imaging.watermark.arrangement import arrange
from photo_pipeline.imaging.watermark.logo import MAX_LOGO_BYTES
from photo_pipeline.imaging.watermark.mark import logo_shape, text_shape
from photo_pipeline.imaging.watermark.placement import Position
from photo_pipeline.imaging.watermark.style import LEGIBLE_CONTRAST, Tile, WatermarkStyle
from photo_pipeline.pipeline.stages.watermark import (
    STAGE,
    OwnLook,
    WatermarkParameters,
    check,
    looks,
    watermark,
)
from photo_pipeline.pipeline.transforms import watermark as transform
from support.call_count import at_most_calls
from support.paths import SAMPLES
from support.pictures import gaussian_noise, save

POSITIONS: tuple[Position, ...] = get_args(Position)
SIZE = (640, 480)
TEXT = "Photo Pipeline"  # the default text needs the values of a photo


def stage_output(before: Image.Image, format_: str = "TIFF", **options: Any) -> Output:
    """Watermark *before* as the rendition ``x``. A TIFF is the fastest to write and to read."""
    parameters = WatermarkParameters.model_validate({"renditions": ["x"], "text": TEXT, **options})
    return watermark({"x": save(before, format_)}, parameters)


def watermarked(before: Image.Image, format_: str = "PNG", **options: Any) -> Image.Image:
    """Return *before* watermarked; as PNG, so that only the watermark changes pixels."""
    if format_ == "PNG":
        output = stage_output(before, encoding={"format": "png", "effort": 0}, **options)
    else:
        output = stage_output(before, format_, **options)
    (picture,) = output.pictures
    assert picture.name == "x-watermarked"
    result = Image.open(io.BytesIO(picture.data))
    assert result.format == format_
    assert result.size == (picture.width, picture.height) == before.size
    return result


def watermark_facts(before: Image.Image, **options: Any) -> dict[str, Any]:
    """Return the facts of the watermark."""
    found: dict[str, Any] = stage_output(before, **options).facts["marks"]["x"]
    return found


def logo(colour: tuple[int, ...] = (255, 255, 255, 255), size: tuple[int, int] = (60, 30)) -> str:
    image = Image.new("RGBA", size, (0, 0, 0, 0))
    image.paste(colour, (2, 2, size[0] - 2, size[1] - 2))
    return base64.b64encode(save(image, "PNG")).decode()


def changed(before: Image.Image, after: Image.Image) -> tuple[int, int, int, int]:
    box = ImageChops.difference(before, after.convert(before.mode)).getbbox(alpha_only=False)
    assert box is not None, "nothing changed"
    return box


BACKGROUNDS = {
    "black": Image.new("RGB", SIZE, "black"),
    "grey": Image.new("RGB", SIZE, (128, 128, 128)),
    "white": Image.new("RGB", SIZE, "white"),
    "busy": Image.merge("RGB", [gaussian_noise(SIZE, 60, seed) for seed in range(3)]),
}


@cache
def chequered(side: int) -> Image.Image:
    one = Image.new("L", (2, 2))
    one.putpixel((0, 0), 255)
    one.putpixel((1, 1), 255)
    board = one.resize((2 * side, 2 * side), Image.Resampling.NEAREST)
    picture = Image.new("RGB", SIZE)
    for x in range(0, SIZE[0], 2 * side):
        for y in range(0, SIZE[1], 2 * side):
            picture.paste(board, (x, y))
    return picture


@cache
def noise() -> Image.Image:
    rng = random.Random(5)  # noqa: S311  # the same noise each time
    coarse = Image.frombytes("RGB", (160, 120), rng.randbytes(160 * 120 * 3))
    return coarse.resize(SIZE, Image.Resampling.BICUBIC)


@cache
def sample(path: Path) -> Image.Image:
    return open_upright(path.read_bytes(), 640)


SCENES: dict[str, Callable[[], Image.Image]] = {
    **{name: background.copy for name, background in BACKGROUNDS.items() if name != "busy"},
    **{f"chequered {side}": partial(chequered, side) for side in (2, 8, 40)},
    "noise": noise,
    **{
        path.stem: partial(sample, path)
        for path in SAMPLES.iterdir()
        if path.suffix in {".jpg", ".png", ".webp"}
    },
}


@pytest.mark.slow
@pytest.mark.parametrize("background", BACKGROUNDS)
@pytest.mark.parametrize("position", POSITIONS)
@pytest.mark.parametrize("image", [None, logo(), logo((0, 0, 0, 255))])
def test_watermark_is_visible_at_its_position(
    background: str, position: Position, image: str | None
) -> None:
    before = BACKGROUNDS[background]
    after = watermarked(before, position=position, image=image)
    left, top, right, bottom = changed(before, after)
    width, height, margin = right - left, bottom - top, round(0.02 * SIZE[1])
    assert 0.18 * SIZE[0] <= width <= 0.25 * SIZE[0] + 1
    assert height < 0.3 * SIZE[1]
    # The outermost pixels of the halo may be too faint to change anything.
    slack = 10
    for start, end, total, edges in (
        (left, right, SIZE[0], ("left", "right")),
        (top, bottom, SIZE[1], ("top", "bottom")),
    ):
        if edges[0] in position:
            assert margin <= start <= margin + slack
        elif edges[1] in position:
            assert margin <= total - end <= margin + slack
        else:
            assert abs((start + end) - total) <= 2 * slack
    # It is visible: the pixels under it change strongly, and many do.
    luma = ImageChops.difference(before, after).convert("L").crop((left, top, right, bottom))
    assert luma.getextrema()[1] >= 70
    assert ImageStat.Stat(luma).mean[0] >= 6


def test_only_the_corner_of_a_jpeg_changes() -> None:
    before = BACKGROUNDS["grey"]
    after = watermarked(before, "JPEG", encoding={"quality": 95})
    difference = ImageChops.difference(before, after).convert("L")
    assert difference.crop((480, 440, 640, 480)).getextrema()[1] > 50
    difference.paste(0, (464, 432, 640, 480))  # the watermark and the JPEG blocks that it touches
    assert difference.getextrema()[1] <= 2


@pytest.mark.parametrize("background", ["black", "white"])
def test_opacity_and_scale_change_the_watermark(background: str) -> None:
    before = BACKGROUNDS[background]

    def strength(**options: Any) -> float:
        return ImageStat.Stat(
            ImageChops.difference(before, watermarked(before, contrast=1, **options))
        ).sum[0]

    assert strength(opacity=0.2) < strength(opacity=0.6) < strength(opacity=1.0)
    assert strength(scale=0.1) < strength(scale=0.25) < strength(scale=0.8)
    small, large = (changed(before, watermarked(before, scale=scale)) for scale in (0.1, 0.8))
    assert large[2] - large[0] > 6 * (small[2] - small[0])


def test_watermark_grows_with_the_picture() -> None:
    widths = []
    for width in (320, 640, 1280):
        before = Image.new("RGB", (width, width * 3 // 4), (90, 90, 90))
        left, _, right, _ = changed(before, watermarked(before, contrast=1))
        widths.append(right - left)
    assert widths[1] == pytest.approx(2 * widths[0], abs=8)
    assert widths[2] == pytest.approx(4 * widths[0], abs=14)


@pytest.mark.slow
@pytest.mark.parametrize(
    "size", [(1, 1), (2, 2), (320, 3), (3, 320), (10_000, 2), (2, 3000), (16, 12), (640, 1)]
)
@pytest.mark.parametrize("image", [None, logo(), logo(size=(400, 7)), logo(size=(7, 400))])
def test_watermark_fits_into_any_picture(size: tuple[int, int], image: str | None) -> None:
    before = Image.new("RGB", size, (90, 90, 90))
    for position in ("bottom-right", "top-left", "centre"):
        for margin in (0, 0.25):
            after = watermarked(before, image=image, position=position, margin=margin, scale=1)
            assert after.size == size


def test_transparency_stays_outside_the_watermark() -> None:
    before = Image.new("RGBA", SIZE, (200, 30, 30, 0))
    before.paste((200, 30, 30, 255), (0, 0, 320, 480))
    after = watermarked(before)
    assert after.mode == "RGBA"
    assert after.getpixel((10, 10)) == (200, 30, 30, 255)
    assert after.getpixel((600, 10))[3] == 0
    corner = after.getchannel("A").crop((480, 440, 640, 480))
    assert corner.getextrema()[1] > 120


@pytest.mark.parametrize(("background", "tone"), [("#000000", "light"), ("#ffffff", "dark")])
def test_the_tone_follows_the_background_of_a_jpeg(background: str, tone: str) -> None:
    encoding = {"format": "jpeg", "background": background}
    assert watermark_facts(Image.new("RGBA", SIZE), encoding=encoding)["tone"] == tone


def test_a_white_logo_stays_visible_in_a_jpeg() -> None:
    before = Image.new("RGBA", SIZE)
    before.paste("white", (100, 100, 300, 200))
    encoding = {"format": "jpeg"}
    parameters = WatermarkParameters.model_validate({"renditions": ["x"], "encoding": encoding})
    (picture,) = watermark({"x": save(before, "PNG")}, parameters).pictures
    after = Image.open(io.BytesIO(picture.data)).convert("L")
    assert after.getpixel((200, 150)) - after.getpixel((5, 5)) > 200


def test_webp_stays_webp_and_bmp_becomes_jpeg() -> None:
    assert watermarked(BACKGROUNDS["grey"], "WEBP").format == "WEBP"
    output = watermark(
        {"x": save(BACKGROUNDS["grey"], "BMP")}, WatermarkParameters(renditions=("x",))
    )
    assert output.pictures[0].format == "jpeg"


def test_each_rendition_is_watermarked() -> None:
    parameters = WatermarkParameters()
    assert STAGE.reads(parameters) == ("2048", "1280")
    inputs = {
        "2048": save(Image.new("RGB", (200, 150)), "JPEG"),
        "1280": save(Image.new("RGB", (100, 75)), "JPEG"),
    }
    output = watermark(inputs, parameters)
    assert [p.name for p in output.pictures] == ["2048-watermarked", "1280-watermarked"]
    assert tuple(p.name for p in output.pictures) == STAGE.writes(parameters)
    assert [p.width for p in output.pictures] == [200, 100]


def test_output_is_deterministic_with_a_cold_cache() -> None:
    inputs = {"x": save(BACKGROUNDS["busy"], "JPEG")}
    parameters = WatermarkParameters(renditions=("x",))
    first = watermark(inputs, parameters)
    assert watermark(inputs, parameters) == first
    text_shape.cache_clear()
    logo_shape.cache_clear()
    assert watermark(inputs, parameters) == first


def test_each_rendition_can_have_its_own_style() -> None:
    parameters = WatermarkParameters(
        text=TEXT,
        renditions=(
            "a",
            OwnLook(name="b", position="top-left", scale=0.5),
            OwnLook(name="c", tile=Tile(angle=0), encoding=Encoding(format="webp")),
        ),
    )
    assert STAGE.reads(parameters) == ("a", "b", "c")
    inputs = dict.fromkeys("abc", save(BACKGROUNDS["grey"], "PNG"))
    a, b, c = watermark(inputs, parameters).pictures
    assert (a.format, b.format, c.format) == ("png", "png", "webp")
    boxes = [changed(BACKGROUNDS["grey"], Image.open(io.BytesIO(p.data))) for p in (a, b)]
    assert boxes[0][0] > 400
    assert boxes[1][:2] < (20, 20)
    assert boxes[1][2] > 300
    tiles = ImageChops.difference(BACKGROUNDS["grey"], Image.open(io.BytesIO(c.data))).convert("L")
    for x in range(0, 640, 320):
        for y in range(0, 480, 160):
            assert tiles.crop((x, y, x + 320, y + 160)).getextrema()[1] > 50


def test_parameters_survive_storing() -> None:
    for parameters in (
        WatermarkParameters(),
        WatermarkParameters(renditions=(OwnLook(name="x", text="Other"),), tile=Tile()),
    ):
        stored = json.loads(json.dumps(parameters.model_dump(mode="json")))
        assert WatermarkParameters.model_validate(stored) == parameters


def test_photos_in_flight_keep_the_parameters_of_version_1() -> None:
    stored = {
        "renditions": ["x"], "text": "Earlier", "image": None, "opacity": 0.6, "scale": 0.25,
        "position": "bottom-right", "margin": 0.02, "quality": 30,
    }  # fmt: skip
    parameters = WatermarkParameters.model_validate(stored)
    assert parameters.encoding.quality == 30
    inputs = {"x": save(BACKGROUNDS["busy"], "JPEG")}
    coarse, usual = (
        watermark(inputs, p).pictures[0].data
        for p in (parameters, WatermarkParameters(renditions=("x",)))
    )
    assert len(coarse) < len(usual) / 2


def test_the_text_of_a_rendition_replaces_the_logo_and_vice_versa() -> None:
    red = logo((255, 0, 0, 255))
    parameters = WatermarkParameters(image=red, renditions=("a", OwnLook(name="b", text="Mine")))
    assert [style.image for style in looks(parameters).values()] == [red, None]
    assert looks(parameters)["b"].text == "Mine"
    parameters = WatermarkParameters(text="Ours", renditions=("a", OwnLook(name="b", image=red)))
    assert [style.image for style in looks(parameters).values()] == [None, red]


def test_tone_follows_the_local_background() -> None:
    before = Image.new("RGB", SIZE, "black")
    before.paste("white", (320, 0, 640, 480))
    for position, tone in (("bottom-left", "light"), ("bottom-right", "dark")):
        assert watermark_facts(before, position=position, contrast=1)["tone"] == tone
    assert watermark_facts(before, position="bottom-left", tone="dark")["tone"] == "dark"
    assert watermark_facts(before, image=logo((0, 0, 0, 255)), position="left")["tone"] == "light"
    assert watermark_facts(before, image=logo((250, 20, 20, 255)), position="left")["tone"] == "own"


def test_a_coloured_logo_keeps_its_colour() -> None:
    after = watermarked(
        BACKGROUNDS["grey"], image=logo((220, 20, 20, 255)), opacity=1, position="centre"
    )
    assert after.getpixel((320, 240)) == pytest.approx((220, 20, 20), abs=2)


@pytest.mark.parametrize("page", ["white", "black"])
def test_watermark_on_transparency_is_legible_on_any_page(page: str) -> None:
    shown = Image.new("RGBA", SIZE, page)
    shown.alpha_composite(watermarked(Image.new("RGBA", SIZE)).convert("RGBA"))
    darkest, lightest = shown.convert("L").getextrema()
    assert lightest - darkest > 100


def test_a_transparent_logo_is_made_opaque_first() -> None:
    for colour in ((220, 20, 20), (255, 255, 255)):
        found = [
            watermarked(BACKGROUNDS["grey"], image=logo((*colour, alpha)), opacity=0.5, contrast=1)
            for alpha in (255, 60)
        ]
        difference = ImageChops.difference(*found).convert("L").getextrema()
        assert difference[1] <= 3


def test_empty_edges_of_a_logo_are_cropped() -> None:
    image = Image.new("RGBA", (400, 300), (0, 0, 0, 0))
    image.paste((220, 20, 20, 255), (50, 200, 110, 230))
    padded = base64.b64encode(save(image, "PNG")).decode()
    tight = base64.b64encode(save(image.crop((50, 200, 110, 230)), "PNG")).decode()
    before = BACKGROUNDS["grey"]
    assert changed(before, watermarked(before, image=padded)) == changed(
        before, watermarked(before, image=tight)
    )


def test_a_tall_logo_has_the_width_of_its_scale() -> None:
    before = BACKGROUNDS["grey"]
    tall = logo((220, 20, 20, 255), (30, 180))
    left, _, right, _ = changed(before, watermarked(before, image=tall, scale=0.1, contrast=1))
    assert 0.07 * SIZE[0] <= right - left <= 0.1 * SIZE[0]


@pytest.mark.slow
@pytest.mark.parametrize("background", SCENES)
@pytest.mark.parametrize("options", [{}, {"opacity": 0.3}, {"image": logo()}, {"scale": 0.6}])
def test_watermark_is_legible_on_every_background(background: str, options: dict[str, Any]) -> None:
    found = watermark_facts(SCENES[background](), **options)
    assert found["contrast"] >= LEGIBLE_CONTRAST
    assert 0.3 <= found["opacity"] <= 1


@pytest.mark.slow
@pytest.mark.parametrize("background", SCENES)
def test_the_opacity_is_raised_only_as_far_as_needed(background: str) -> None:
    wanted = watermark_facts(SCENES[background](), opacity=0.2, contrast=2)
    more = watermark_facts(SCENES[background](), opacity=0.2, contrast=4)
    assert 2 <= wanted["contrast"] <= 4.5
    assert wanted["opacity"] < more["opacity"]
    untouched = watermark_facts(SCENES[background](), opacity=0.2, contrast=1)
    assert untouched["opacity"] == 0.2


def test_the_reported_contrast_matches_the_wcag_formula() -> None:
    """Measure again on a flat background, with only WCAG's formula."""
    for value in (0, 60, 128, 200, 255):
        before = Image.new("RGB", SIZE, (value, value, value))
        found = watermark_facts(before, image=logo(size=(60, 40)), contrast=1, opacity=0.5)
        background = value / 255
        ink = background * 0.5 + 0.5 * (found["tone"] == "light")
        light, dark = sorted((_luminance(background), _luminance(ink)), reverse=True)
        assert found["contrast"] == pytest.approx((light + 0.05) / (dark + 0.05), rel=0.06)


def _luminance(value: float) -> float:
    return float(value / 12.92 if value <= 0.04045 else ((value + 0.055) / 1.055) ** 2.4)


def test_the_reported_box_is_where_the_picture_changes() -> None:
    before = BACKGROUNDS["grey"]
    found = watermark_facts(before, position="top")["box"]
    left, top, right, bottom = changed(before, watermarked(before, position="top"))
    x, y, width, height = (share * side for share, side in zip(found, 2 * SIZE, strict=True))
    slack = 8
    assert x - 1 <= left <= x + slack
    assert y - 1 <= top <= y + slack
    assert x + width - slack <= right <= x + width + 1
    assert y + height - slack <= bottom <= y + height + 1
    assert watermark_facts(before, tile=True)["box"] == [0, 0, 1, 1]


@pytest.mark.slow
@pytest.mark.parametrize("size", [(1, 1), (3, 2000), (2000, 3), (40, 30), (641, 479)])
@pytest.mark.parametrize("mode", ["RGB", "RGBA"])
def test_tiles_fit_into_any_picture(size: tuple[int, int], mode: str) -> None:
    before = Image.new(mode, size, (90, 90, 90, 200)[: len(mode)])
    for angle in (-45, 0, 30, 90):
        tile = Tile(angle=angle, gap=0.05)
        assert watermarked(before, tile=tile, scale=0.2).size == size


@pytest.mark.parametrize("image", [None, logo(size=(200, 20))])
@pytest.mark.parametrize("angle", [30, 90])
def test_tiled_panorama_has_a_complete_watermark(angle: float, image: str | None) -> None:
    size = (3000, 200)
    style = WatermarkStyle(text="PROOF", image=image, tile=Tile(angle=angle))
    shape, _ = arrange(size, style)
    assert 0.9 * size[1] < shape.size[1] <= size[1] + 2, "up to rounding"


def test_pictures_without_watermark_can_be_withheld() -> None:
    earlier = ("original", "2048", "1280", "640")
    assert STAGE.withholds(WatermarkParameters(), earlier) == ()
    assert STAGE.withholds(WatermarkParameters(unmarked="withheld"), earlier) == earlier


@pytest.mark.parametrize(
    "wrong",
    [
        {"renditions": ("a", "a")},
        {"renditions": ("",)},
        {"text": ""},
        {"text": "   "},
        {"text": "two\tcolumns"},
        {"text": "\n"},
        {"text": "x" * 201},
        {"text": "\u13e3\u13b3"},  # Cherokee is in no font: would be empty boxes
        {"text": "\u200c\u200f"},
        {"text": "\u2800"},  # Braille without a dot
        {"text": "{owner}\u13e3"},
        {"fallback_text": " "},
        {"renditions": ({"name": "a", "fallback_text": "\u13e3"},)},
        {"fonts": (base64.b64encode(b"not a font").decode(),)},
        {"opacity": 0},
        {"opacity": 1.1},
        {"scale": 0},
        {"margin": 0.3},
        {"position": "somewhere"},
        {"quality": 100},
        {"encoding": {"quality": 100}},
        {"contrast": 0.5},
        {"tone": "grey"},
        {"tile": {"angle": 100}},
        {"unmarked": "gone"},
        {"renditions": ("a", {"name": "a"})},
        {"renditions": ({"scale": 0.5},)},
        {"renditions": ({"name": "a", "scale": 2},)},
        {"renditions": ({"name": "a", "unmarked": "served"},)},
        {"renditions": ({"name": "a", "text": "x", "image": logo()},)},
        {"image": "not base64!"},
        {"image": base64.b64encode(b"not a picture").decode()},
        {"image": base64.b64encode(save(Image.new("RGB", (9, 9)), "JPEG")).decode()},
        {"image": logo()[:80]},
        {"image": logo((0, 0, 0, 0))},
        {"image": base64.b64encode(save(Image.new("L", (3000, 3000)), "PNG")).decode()},
        {"image": base64.b64encode(b"\0" * (MAX_LOGO_BYTES + 1)).decode()},
    ],
)
def test_wrong_parameters_are_refused(wrong: dict[str, Any]) -> None:
    with pytest.raises(ValidationError):
        WatermarkParameters(**wrong)


@pytest.mark.parametrize("space", ["\u00a0", "\u2009", "\u3000"])
def test_every_kind_of_space_separates_words(space: str) -> None:
    parted = watermark_facts(BACKGROUNDS["grey"], text=f"写真{space}工房")["box"]
    together = watermark_facts(BACKGROUNDS["grey"], text="写真工房")["box"]
    assert parted[3] < together[3], "longer, and so less high"


def test_errors_name_the_missing_characters() -> None:
    with pytest.raises(ValidationError, match=r"control characters: U\+0009, U\+200B"):
        WatermarkParameters(text="a\tb\u200b")
    with pytest.raises(ValidationError, match="no font can draw: \u13e3"):
        WatermarkParameters(text="a\u13e3b")


def test_errors_name_the_rendition_and_field() -> None:
    with pytest.raises(ValidationError) as caught:
        WatermarkParameters.model_validate({"renditions": ["a", {"name": "b", "text": "\u13e3"}]})
    (fault,) = caught.value.errors()
    assert fault["loc"] == ("renditions", 1, "look", "text")
    assert "no font can draw: \u13e3" in fault["msg"]
    with pytest.raises(ValidationError) as caught:
        WatermarkParameters.model_validate({"tile": {"gap": 9}})
    assert [fault["loc"] for fault in caught.value.errors()] == [("tile", "tile", "gap")]


def test_garbage_is_refused() -> None:
    with pytest.raises(UnreadableImageError):
        watermark({"x": b"\xff\xd8\xff\xe0"}, WatermarkParameters(renditions=("x",)))


@pytest.mark.slow
def test_twelve_megapixels_are_not_handled_pixel_by_pixel() -> None:
    data = save(Image.new("RGB", (4000, 3000), (90, 120, 30)), "JPEG")
    with at_most_calls(500_000):
        watermark({"x": data}, WatermarkParameters(renditions=("x",)))


def test_watermarked_original_keeps_only_rendition_metadata() -> None:
    photo = (SAMPLES / "coffee-gps.jpg").read_bytes()
    assert "captured_at" in read_metadata(photo).fields
    parameters = WatermarkParameters(renditions=("original",))
    (picture,) = watermark({"original": photo}, parameters).pictures
    expected = read_metadata(photo).kept(MetadataParameters().keep)
    assert read_metadata(picture.data).fields == expected
    receipts = check({"original": photo}, {picture.name: picture.data}, parameters)
    assert receipts == {picture.name: picture.receipt}


@pytest.mark.parametrize(
    ("other", "own_look", "encodings"),
    [("y", {}, 1), ("y", {"opacity": 0.9}, 2), ("original", {}, 2)],
    ids=["twin", "other style", "original"],
)
def test_equal_renditions_are_watermarked_once(
    other: str, own_look: dict[str, Any], encodings: int
) -> None:
    data = save(Image.new("RGB", (320, 240), "teal"), "PNG")

    def run(*renditions: str | dict[str, Any]) -> Output:
        parameters = WatermarkParameters.model_validate({"renditions": renditions})
        return watermark({"x": data, other: bytes(bytearray(data))}, parameters)

    second = {"name": other, **own_look} if own_look else other
    with patch.object(transform, "_make_copy", wraps=transform._make_copy) as make_copy:
        together = run("x", second)
    assert make_copy.call_count == encodings
    assert together.pictures == (*run("x").pictures, *run(second).pictures)
    assert list(together.facts["marks"]) == ["x", other]
