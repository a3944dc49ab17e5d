"""JPEGs of which only some rows change: all others stay bit for bit."""

import io
from collections.abc import Callable
from dataclasses import replace
from itertools import pairwise
from typing import Any

import pytest
from PIL import Image, ImageChops, ImageDraw, ImageOps

from photo_pipeline.domain.presets.encoding import Encoding
from photo_pipeline.domain.values.stage import Picture
from photo_pipeline.errors import FidelityViolationError, PrivacyViolationError
from photo_pipeline.imaging.containers.jpeg_segments import EOI, segments, segments_of_changed
from photo_pipeline.imaging.decode.jpeg.strips import Strips, strips
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.imaging.encode import Fields, encode
from photo_pipeline.imaging.metadata.file_metadata import read_metadata
from photo_pipeline.imaging.watermark import marking
from photo_pipeline.imaging.watermark.jpeg_splice import McuRows, open_rows, with_rows
from photo_pipeline.imaging.watermark.marking import MarkedRows, mark_all, mark_rows
from photo_pipeline.pipeline.stages.watermark import WatermarkParameters, check, looks, watermark
from support.likeness import psnr
from support.paths import SAMPLES
from support.pictures import save

pytestmark = pytest.mark.slow

PHOTO = open_upright((SAMPLES / "dogs-orientation-6.jpg").read_bytes(), 800)
FIELDS = {"creator": "Ann Example", "copyright": "2026 Ann Example"}


def rendition(size: tuple[int, int] = (800, 600), **encoding: Any) -> bytes:
    return encode("x", PHOTO.resize(size), Encoding(format="jpeg", **encoding), FIELDS).data


def cut(data: bytes) -> Strips:
    found = strips(data)
    assert found is not None
    return found


def coded(data: bytes) -> list[bytes]:
    """Return the entropy-coded bytes of each row of MCUs, without the marker behind it."""
    source = cut(data)
    return [data[one : other - 2] for one, other in pairwise([*source.rows, len(data)])]


@pytest.mark.parametrize("chroma", ["4:2:0", "4:4:4"])
@pytest.mark.parametrize("size", [(800, 600), (801, 607), (640, 16)])
@pytest.mark.parametrize(("top", "bottom"), [(0, 5), (0, 10_000), (7, 17), (250, 330), (595, 600)])
def test_only_the_rows_drawn_on_change(
    top: int, bottom: int, size: tuple[int, int], chroma: str
) -> None:
    top = min(top, size[1] - 1)
    encoding = Encoding(format="jpeg", chroma=chroma)
    data = rendition(size, chroma=chroma)
    rows = open_rows(data, top, bottom)
    assert rows is not None
    assert rows.top <= top
    assert rows.top + rows.image.height >= min(bottom, size[1])
    ImageDraw.Draw(rows.image).rectangle((100, top - rows.top, 180, 10_000), fill="grey")
    picture = with_rows("y", rows, encoding, FIELDS)
    assert picture is not None
    before, after = coded(data), coded(picture.data)
    changed = [n for n, (one, other) in enumerate(zip(before, after, strict=True)) if one != other]
    assert set(changed) <= set(rows.numbers)
    assert rows.numbers[-1] in changed
    # The markers between them count from 0 to 7, again and again.
    markers = [picture.data[at - 1] for at in cut(picture.data).rows[1:]]
    assert markers == [0xD0 + n % 8 for n in range(len(markers))]
    made = open_upright(picture.data)
    assert made.size == (picture.width, picture.height) == size
    shown = made.crop((0, rows.top, size[0], rows.top + rows.image.height))
    assert psnr(shown, rows.image) > 30


def test_spliced_rows_match_a_full_encoding() -> None:
    data = rendition()
    (style,) = looks(WatermarkParameters(renditions=("x",))).values()
    some, whole = mark_rows(data, style), mark_all(data, style)
    assert some is not None
    assert (some.mark.tone, some.mark.places) == (whole.mark.tone, whole.mark.places)
    assert some.mark.contrast == pytest.approx(whole.mark.contrast, abs=0.1)
    pictures = [marked.encoded("y", Encoding(format="jpeg"), FIELDS) for marked in (some, whole)]
    one, other = (open_upright(picture.data) for picture in pictures if picture)
    assert psnr(one, other) > 40
    assert psnr(one, whole.frames.images[0]) > psnr(other, whole.frames.images[0])


def test_watermarked_copy_keeps_the_input_metadata() -> None:
    exif = Image.Exif()
    exif[0x8298] = FIELDS["copyright"]
    exif[0x010F] = "Maker"
    data = save(PHOTO, "JPEG", quality=82, restart_marker_rows=1, exif=exif, comment="secret")
    (picture,) = watermark({"x": data}, WatermarkParameters(renditions=("x",))).pictures
    assert coded(picture.data)[:5] == coded(data)[:5]
    assert read_metadata(picture.data).fields["copyright"] == FIELDS["copyright"]
    assert b"secret" not in picture.data
    assert picture.receipt is not None
    assert picture.receipt.violations() == ()


@pytest.mark.parametrize("written", [{"quality": 60}, {"quality": 95}, {"chroma": "4:4:4"}])
def test_only_watermarked_rows_change_at_any_quality(
    written: dict[str, Any],
) -> None:
    data = rendition(**written)
    (picture,) = watermark({"x": data}, WatermarkParameters(renditions=("x",))).pictures
    assert coded(picture.data)[:5] == coded(data)[:5]


def test_progressive_rendition_keeps_its_encoding() -> None:
    data = rendition(quality=95, chroma="4:4:4", progressive=True)
    (picture,) = watermark({"x": data}, WatermarkParameters(renditions=("x",))).pictures
    with Image.open(io.BytesIO(data)) as before, Image.open(io.BytesIO(picture.data)) as after:
        assert after.info["progressive"]
        assert after.quantization == before.quantization
        assert after.layer == before.layer


def test_another_encoding_encodes_the_whole_picture() -> None:
    data = rendition()
    for wanted in ({"quality": 60}, {"chroma": "4:4:4"}, {"effort": 9}, {"progressive": True}):
        parameters = WatermarkParameters(renditions=("x",), encoding=Encoding(**wanted))
        (picture,) = watermark({"x": data}, parameters).pictures
        assert picture.data[-2000:-1000] != data[-2000:-1000]
        source = strips(picture.data)
        assert source is None or coded(picture.data)[0] != coded(data)[0]


def test_rotated_or_wide_gamut_pictures_are_decoded_as_a_whole() -> None:
    exif = Image.Exif()
    exif[0x0112] = 6
    turned = save(PHOTO, "JPEG", restart_marker_rows=1, exif=exif)
    with Image.open(SAMPLES / "rocket-adobe-rgb.jpg") as photo:
        profile = photo.info["icc_profile"]
    wide = save(PHOTO, "JPEG", restart_marker_rows=1, icc_profile=profile)
    grey = save(PHOTO.convert("L"), "JPEG", restart_marker_rows=1)
    plain = save(PHOTO, "JPEG")
    for data in (turned, wide, grey, plain, save(PHOTO)):
        assert open_rows(data, 0, 10) is None
    (picture,) = watermark({"x": turned}, WatermarkParameters(renditions=("x",))).pictures
    assert (picture.width, picture.height) == PHOTO.size[::-1]


@pytest.mark.parametrize("position", ["top-left", "centre", "bottom-right"])
def test_receipt_compares_with_the_expected_picture(position: str) -> None:
    data = rendition()
    parameters = WatermarkParameters(renditions=("x",), position=position, scale=0.6)
    (picture,) = watermark({"x": data}, parameters).pictures
    assert picture.receipt is not None
    fidelity = picture.receipt.fidelity
    assert fidelity.ssim is not None
    assert fidelity.ssim > 0.98
    assert fidelity.colour_difference < 1
    stored = {picture.name: picture.data}
    assert check({"x": data}, stored, parameters) == {picture.name: picture.receipt}
    wrong = encode("x", ImageChops.invert(PHOTO.resize((800, 600))), Encoding(), FIELDS).data
    (receipt,) = check({"x": data}, {picture.name: wrong}, parameters).values()
    assert receipt.deviations


@pytest.mark.parametrize("position", ["top-left", "centre", "bottom-right"])
@pytest.mark.parametrize("fault", [ImageChops.invert, ImageOps.mirror])
def test_fault_in_watermarked_rows_is_found(
    fault: Callable[[Image.Image], Image.Image], position: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    def wrongly(name: str, rows: McuRows, encoding: Encoding, fields: Fields) -> Picture | None:
        return with_rows(name, replace(rows, image=fault(rows.image)), encoding, fields)

    monkeypatch.setattr(marking, "with_rows", wrongly)
    parameters = WatermarkParameters(renditions=("x",), position=position, scale=0.6)
    with pytest.raises(FidelityViolationError, match="x-watermarked"):
        watermark({"x": rendition()}, parameters)


@pytest.mark.parametrize(("top", "bottom"), [(0, 5), (250, 330), (595, 600), (0, 10_000)])
def test_rows_equal_to_the_input_are_not_checked_again(top: int, bottom: int) -> None:
    data = rendition()
    rows = open_rows(data, top, bottom)
    assert rows is not None
    ImageDraw.Draw(rows.image).rectangle((100, 0, 180, 10_000), fill="grey")
    picture = with_rows("y", rows, Encoding(format="jpeg"), {"creator": "Another Example"})
    assert picture is not None
    offsets, numbers = cut(data).rows, rows.numbers
    walked = segments(picture.data)
    again = picture.data[:9] + picture.data[9:]  # a copy, because results are cached by identity
    assert segments_of_changed(again, data, offsets, numbers) == walked
    for wrong in (rendition((800, 584)), picture.data[:-9] + EOI, EOI, data[:100], b""):
        walked = segments(wrong)
        assert segments_of_changed(wrong, data, offsets, numbers) in (None, walked)


COMMENT = b"\xff\xfe\0\x08secret"


@pytest.mark.parametrize("position", ["top-left", "centre", "bottom-right"])
@pytest.mark.parametrize("location", ["head", "first row", "drawn", "last row", "behind"])
def test_metadata_added_to_watermarked_copy_is_found(
    location: str, position: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    def leaking(name: str, rows: McuRows, encoding: Encoding, fields: Fields) -> Picture | None:
        picture = with_rows(name, rows, encoding, fields)
        assert picture is not None
        data = picture.data
        starts = cut(data).rows
        at, planted = {
            "head": (2, COMMENT),
            "first row": (starts[1], COMMENT),
            "drawn": (starts[rows.numbers[-1]], COMMENT),
            "last row": (starts[-1], COMMENT),
            "behind": (len(data), b"secret"),
        }[location]
        return replace(picture, data=data[:at] + planted + data[at:])

    monkeypatch.setattr(marking, "with_rows", leaking)
    parameters = WatermarkParameters(renditions=("x",), position=position)
    with pytest.raises(PrivacyViolationError, match="x-watermarked"):
        watermark({"x": rendition()}, parameters)


def test_small_pictures_and_tiled_watermarks_are_fully_encoded() -> None:
    (tiled,) = looks(WatermarkParameters(renditions=("x",), tile=True)).values()
    (usual,) = looks(WatermarkParameters(renditions=("x",))).values()
    assert isinstance(mark_rows(rendition(), usual), MarkedRows)
    assert mark_rows(rendition(), tiled) is None
    assert mark_rows(rendition((320, 240)), usual) is None


def test_the_file_can_be_read_by_other_decoders() -> None:
    (picture,) = watermark({"x": rendition()}, WatermarkParameters(renditions=("x",))).pictures
    with Image.open(io.BytesIO(picture.data)) as image:
        image.load()
        assert image.size == (800, 600)
        assert "exif" in image.info
