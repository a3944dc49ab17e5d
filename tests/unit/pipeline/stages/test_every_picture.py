"""Every ordinary picture gets renditions that are legible, small and accepted by the checks."""

import io
import tomllib
from importlib.resources import files
from typing import Any

import numpy as np
import pytest
from PIL import Image, ImageDraw, ImageFont

from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.values.stage import Output
from photo_pipeline.imaging import graphics
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.imaging.graphics import is_graphic
from photo_pipeline.pipeline.stages import load_all
from photo_pipeline.pipeline.stages.resize import ResizeParameters, resize
from photo_pipeline.pipeline.stages.watermark import WatermarkParameters, check, watermark
from support.paths import SAMPLES
from support.pictures import raw_png, save

pytestmark = pytest.mark.slow


PRESETS = tomllib.loads(files("photo_pipeline").joinpath("presets.toml").read_text())
CREDIT = {"placeholder_values": {"year": "2021", "creator": "Mary Anning"}}


def text(size: tuple[int, int], *colours: str) -> Image.Image:
    """Draw lines of text, each in one of *colours*."""
    image = Image.new("RGB", size, "white")
    draw = ImageDraw.Draw(image)
    font = ImageFont.load_default(16)
    for line, top in enumerate(range(4, size[1] - 16, 24)):
        words = f"line {line} of some text that people read " * (size[0] // 250 + 1)
        draw.text((4, top), words, fill=colours[line % len(colours)], font=font)
    return image


def long_text(size: tuple[int, int]) -> Image.Image:
    """Repeat a square of text, because drawing all letters would take seconds."""
    image, side = Image.new("RGB", size), min(size)
    square = text((side, side), "black")
    for start in range(0, max(size), side):
        image.paste(square, (start, 0) if size[0] > size[1] else (0, start))
    return image


def lines(size: tuple[int, int], period: int, *colours: str) -> Image.Image:
    image = Image.new("RGB", size)
    draw = ImageDraw.Draw(image)
    for top in range(size[1]):
        draw.line((0, top, size[0], top), fill=colours[top // period % len(colours)])
    return image


def noise(*shape: int) -> Image.Image:
    return Image.fromarray(np.random.default_rng(1).integers(0, 256, shape, dtype=np.uint8))


def photo(name: str = "astronaut.jpg") -> Image.Image:
    return open_upright((SAMPLES / name).read_bytes())


def renditions(image: Image.Image, **parameters: Any) -> Output:
    return resize({"original": raw_png(image)}, ResizeParameters.model_validate(parameters))


def only(image: Image.Image, **table: Any) -> tuple[Image.Image, Output]:
    """Make one rendition by *table*; return it decoded, and the output."""
    output = renditions(image, sizes=[], renditions=[{"name": "x", **table}])
    return Image.open(io.BytesIO(output.pictures[0].data)), output


def codes(output: Output) -> list[str]:
    return [note["code"] for note in output.facts.get("notes", ())]


# --- what a format can hold --------------------------------------------------------------------


@pytest.mark.parametrize(
    ("format_", "limit"), [("webp", 16_383), ("avif", 32_768), ("jpeg", 65_500)]
)
def test_a_picture_is_scaled_into_the_limits_of_its_format(format_: str, limit: int) -> None:
    made, output = only(Image.new("RGB", (40, limit + 900), "red"), width=40, format=format_)
    assert max(made.size) == limit
    assert made.format == format_.upper()
    assert codes(output) == ["size_limited"]
    made.load()  # the decoder has limits too


def test_auto_format_can_hold_the_picture() -> None:
    made, _ = only(Image.new("RGB", (40, 66_000), "red"), width=40)
    assert made.size == (40, 66_000)


def test_a_watermark_in_another_format_respects_its_limits() -> None:
    parameters = WatermarkParameters.model_validate(
        {"renditions": ["x"], "encoding": {"format": "webp", "effort": 0}}
    )
    output = watermark({"x": raw_png(long_text((300, 17_000)))}, parameters)
    assert (output.pictures[0].format, output.pictures[0].height) == ("webp", 16_383)


def test_encoder_error_affects_only_its_rendition(monkeypatch: pytest.MonkeyPatch) -> None:
    encode = graphics.encode

    def broken(name: str, image: Any, encoding: Any, *others: Any) -> Any:
        if encoding.format == "avif":
            raise ValueError("out of memory")
        return encode(name, image, encoding, *others)

    monkeypatch.setattr(graphics, "encode", broken)
    tables = [{"name": f, "longest_side": 200, "format": f} for f in ("jpeg", "avif")]
    output = renditions(photo(), sizes=[], renditions=tables)
    assert [picture.format for picture in output.pictures] == ["jpeg", "png"]
    assert codes(output) == ["format_replaced"]


# --- extreme proportions -----------------------------------------------------------------------


@pytest.mark.parametrize("size", [(900, 9000), (9000, 900)])
def test_a_long_picture_stays_legible(size: tuple[int, int]) -> None:
    output = renditions(long_text(size), sizes=[2048, 640])
    assert [min(picture.width, picture.height) for picture in output.pictures] == [512, 160]
    pictures = {picture.name: picture.data for picture in output.pictures}
    parameters = WatermarkParameters(renditions=("2048", "640"), **CREDIT)
    marks = watermark(pictures, parameters).facts["marks"]
    for picture in output.pictures:
        _, _, width, height = marks[picture.name]["box"]
        assert 10 <= height * picture.height <= 0.25 * min(picture.width, picture.height)
        assert width * picture.width >= 60


def test_illegible_watermark_is_omitted() -> None:
    icon = {"x": save(Image.new("RGB", (32, 32), "red"))}
    parameters = WatermarkParameters(renditions=("x",), text="Photo Pipeline")
    output = watermark(icon, parameters)
    assert codes(output) == ["watermark_omitted"]
    assert Image.open(io.BytesIO(output.pictures[0].data)).getcolors() == [(1024, (255, 0, 0))]
    # If only watermarked pictures may be served, even a small one is watermarked.
    output = watermark(icon, parameters.model_copy(update={"unmarked": "withheld"}))
    assert "x" in output.facts["marks"]


@pytest.mark.parametrize("unmarked", ["redirected", "served", "signed", "withheld"])
def test_check_confirms_the_receipt_of_a_copy_too_small_for_a_watermark(unmarked: str) -> None:
    icon = {"x": save(Image.new("RGB", (32, 32), "red"))}
    style = {"text": "Photo Pipeline", "tile": True, "opacity": 1}
    parameters = WatermarkParameters(renditions=("x",), unmarked=unmarked, **style)
    (copy,) = watermark(icon, parameters).pictures
    assert check(icon, {copy.name: copy.data}, parameters) == {copy.name: copy.receipt}


# --- graphics and photographs ------------------------------------------------------------------


@pytest.mark.parametrize("path", sorted(SAMPLES.glob("*.*g")), ids=lambda path: path.name)
def test_photographs_are_not_graphics(path: Any) -> None:
    assert not is_graphic(open_upright(path.read_bytes()))


@pytest.mark.parametrize("quality", [None, 90])
def test_text_is_a_graphic_also_as_jpeg(quality: int | None) -> None:
    image = text((900, 700), "black", "red", "blue")
    data = save(image, "JPEG", quality=quality) if quality else save(image)
    assert is_graphic(open_upright(data))


@pytest.mark.parametrize("quality", [60, 75, 85])
def test_a_poster_is_a_graphic_also_as_jpeg(quality: int) -> None:
    """Its coloured edges are soft, and have noise beside them."""
    image = Image.new("RGB", (1000, 1400), "#102a43")
    draw = ImageDraw.Draw(image)
    draw.text((80, 90), "Night of the\nmuseums", font=ImageFont.load_default(112), fill="#ffd166")
    draw.polygon([(150, 1000), (500, 520), (850, 1000)], fill="#ef476f")
    draw.text((80, 1200), "Free entry", font=ImageFont.load_default(48), fill="white")
    assert is_graphic(open_upright(save(image, "JPEG", quality=quality)))


@pytest.mark.parametrize(
    "table",
    [{}, {"format": "webp"}, {"format": "jpeg", "chroma": "4:4:4"}],
)
def test_coloured_text_keeps_its_colours(table: dict[str, Any]) -> None:
    image = text((400, 200), "red", "blue")
    made, _ = only(image, longest_side=400, **table)
    before, after = (np.asarray(i.convert("RGB"), np.int16) for i in (image, made))
    red = (before == (255, 0, 0)).all(axis=2)
    assert np.abs(after[red] - before[red]).mean() < 12  # 30 and more with 4:2:0


def test_explicit_encoding_applies_to_graphics_too() -> None:
    given = {"format": "jpeg", "chroma": "4:2:0", "quality": 70}
    made, _ = only(text((400, 200), "red"), **{"longest_side": 400, **given})
    assert made.layer[0][1:3] == (2, 2)


def test_a_diagram_is_no_larger_than_its_upload() -> None:
    upload = text((1200, 900), "black", "red", "blue").quantize(32)
    data = save(upload, optimize=True)
    output = resize({"original": data}, ResizeParameters(sizes=(2048,)))
    assert len(output.pictures[0].data) <= len(data)
    made, _ = only(upload, longest_side=1200, format="png")
    assert made.mode == "P"


@pytest.mark.parametrize("transparent", [False, True])
def test_scaled_graphic_is_small_and_keeps_flat_colours(transparent: bool) -> None:
    image = text((600, 400), "black", "red", "blue")
    image.paste("#f8f9fa", (300, 0, 600, 100))
    image.paste(Image.linear_gradient("L").resize((300, 200)), (300, 200))
    image = cut_corner(image) if transparent else image
    made, output = only(image, longest_side=500)
    exact, _ = only(image, longest_side=500, format="png")
    assert len(output.pictures[0].data) < 0.6 * len(save(exact, "WEBP", lossless=True, method=2))
    error = np.abs(np.asarray(made, np.int16) - np.asarray(exact))
    assert error[np.asarray(exact.convert("RGBA"))[..., 3] > 8].max() <= 8
    assert not error[4:79, 254:].any()  # the flat area, nearly up to its edges
    assert error[180:320, 260:490].max() <= 1  # the gradient


@pytest.mark.parametrize("options", [{"optimize": True}, {"progressive": True}])
@pytest.mark.parametrize("graphic", [False, True])
def test_hard_compressed_jpeg_does_not_grow(graphic: bool, options: dict[str, Any]) -> None:
    image = text((700, 400), "black", "red") if graphic else photo()
    data = save(image, "JPEG", quality=38, **options)
    (same,) = resize({"original": data}, ResizeParameters(sizes=(2048,))).pictures
    assert len(same.data) <= len(data)
    (copy,) = watermark({"2048": same.data}, WatermarkParameters(renditions=("2048",))).pictures
    assert len(copy.data) <= 1.05 * len(data)


def test_a_transparent_photo_is_a_webp() -> None:
    image = photo().convert("RGBA")
    image.putalpha(Image.radial_gradient("L").resize(image.size))
    made, output = only(image, longest_side=500)
    assert (made.format, made.mode) == ("WEBP", "RGBA")
    assert len(output.pictures[0].data) < 60_000


def cut_corner(image: Image.Image) -> Image.Image:
    cut = image.convert("RGBA")
    ImageDraw.Draw(cut).polygon([(0, 0), (cut.width // 4, 0), (0, cut.height // 4)], (0, 0, 0, 0))
    return cut


@pytest.mark.parametrize("mode", ["RGB", "L"])
def test_blurred_photo_with_sharp_outline_is_not_a_graphic(mode: str) -> None:
    blurred = noise(7, 10, 3).resize((600, 450), Image.Resampling.BICUBIC).convert(mode)
    on_white = Image.new("RGB", (900, 600), "white")
    on_white.paste(blurred, (150, 75))
    assert not is_graphic(cut_corner(blurred))
    assert not is_graphic(on_white)


def test_transparent_photo_taken_for_a_graphic_stays_small() -> None:
    image = open_upright((SAMPLES / "rocket-adobe-rgb.jpg").read_bytes())
    width, height = image.size
    mask = Image.new("L", image.size)
    ImageDraw.Draw(mask).ellipse((width // 5, height // 5, width * 4 // 5, height * 4 // 5), 255)
    image.putalpha(mask)
    assert is_graphic(image)
    made, output = only(image, longest_side=width)
    assert (made.format, made.mode) == ("WEBP", "RGBA")
    assert len(output.pictures[0].data) < 30_000


def test_large_transparent_graphic_stays_lossless() -> None:
    image = cut_corner(text((1200, 900), "black", "red", "blue"))
    made, _ = only(image, longest_side=1200)
    assert (made.format, made.tobytes()) == ("WEBP", image.tobytes())


# --- the checks --------------------------------------------------------------------------------

FINE: dict[str, Image.Image] = {
    "lines": lines((32, 32), 1, "red", "blue"),
    "wider lines": lines((1000, 1000), 2, "red", "cyan"),
    "dither": photo().convert("1"),
    "icon": text((16, 16), "red"),
    "noise": noise(900, 900, 3),
    "grey noise": noise(300, 300),
}


@pytest.mark.parametrize("preset", PRESETS)
@pytest.mark.parametrize("image", FINE.values(), ids=FINE)
def test_fine_patterns_pass_with_every_preset(image: Image.Image, preset: str) -> None:
    stages = make_presets(PRESETS, load_all()).named(preset).stages
    output = renditions(image, **stages["resize"])
    parameters = WatermarkParameters.model_validate(stages["watermark"] | CREDIT)
    pictures = {picture.name: picture.data for picture in output.pictures}
    watermark({name: pictures[name] for name in rendition_names(parameters)}, parameters)


def rendition_names(parameters: WatermarkParameters) -> list[str]:
    return [r if isinstance(r, str) else r.name for r in parameters.renditions]


@pytest.mark.parametrize("format_", ["jpeg", "webp", "avif"])
def test_fine_patterns_pass_at_a_low_quality(format_: str) -> None:
    for image in (FINE["lines"], FINE["wider lines"], FINE["icon"]):
        only(image, longest_side=300, format=format_, quality=5)


@pytest.mark.parametrize("written", [{"progressive": True}, {"effort": 9}])
def test_noise_fits_into_a_jpeg_of_any_kind(written: dict[str, Any]) -> None:
    table = {"format": "jpeg", "quality": 95, "chroma": "4:4:4", **written}
    made, _ = only(noise(700, 700, 3), longest_side=700, **table)
    made.load()
