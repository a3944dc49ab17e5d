"""HDR pictures are tone-mapped to SDR, and their highlights are kept in a gain map.

The curves here map luminance to code values, so they are the inverse of what the product uses
(ITU-R BT.2100, tables 4 and 5). The colours are those of BT.2087 and BT.2408.
"""

import io
import struct
import zlib
from collections.abc import Callable
from typing import Any

import imagecodecs
import numpy as np
import pytest
from PIL import Image, ImageCms
from pillow_heif import from_pillow

from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.imaging.cielab import LINEAR
from photo_pipeline.imaging.decode.animation import open_frames
from photo_pipeline.imaging.decode.colour import Gamut
from photo_pipeline.imaging.decode.colour_spaces.icc_profiles import SRGB_PROFILE, hdr_transfer
from photo_pipeline.imaging.decode.header import reopened
from photo_pipeline.imaging.decode.opening import open_noted, open_upright
from photo_pipeline.pipeline.stages.resize import ResizeParameters, resize
from support.hdr_photos import SIZE, brightest, scene, shown_light, spot, stored_gain_map
from support.pictures import save

pytestmark = pytest.mark.slow


Array = np.ndarray[Any, np.dtype[np.float64]]
WHITE = 203.0  # cd/m²
FROM_BT709 = np.array([[0.6274, 0.3293, 0.0433], [0.0691, 0.9195, 0.0114], [0.0164, 0.088, 0.8956]])
BT2020_LUMINANCE = np.array([0.2627, 0.678, 0.0593])
COLOURS = [(186, 186, 186), (118, 118, 118), (0, 0, 0), (200, 30, 30), (30, 150, 60), (40, 60, 190)]


def pq(light: Array) -> Array:
    power = (light / 10_000) ** (2610 / 16384)
    value: Array = ((3424 / 4096 + 2413 / 128 * power) / (1 + 2392 / 128 * power)) ** (2523 / 32)
    return value


def hlg(light: Array) -> Array:
    """Encode greys, or colours with Rec. 2020 channels on the last axis."""
    is_colour = light.shape[-1] == 3
    luminance = (light @ BT2020_LUMINANCE)[..., None] if is_colour else light
    scene = light / 1000 * np.maximum(luminance / 1000, 1e-9) ** (1 / 1.2 - 1)
    bright = 0.17883277 * np.log(np.maximum(12 * scene - 0.28466892, 1e-9)) + 0.55991073
    return np.where(scene <= 1 / 12, np.sqrt(3 * scene), bright)


def hdr_values(curve: Callable[[Array], Array]) -> bytes:
    srgb = np.array(COLOURS) / 255
    linear = np.where(srgb <= 0.04045, srgb / 12.92, ((srgb + 0.055) / 1.055) ** 2.4)
    values = curve(linear @ FROM_BT709.T * WHITE)
    return bytes(np.rint(values * 255).astype(np.uint8))


def png(pixels: bytes, transfer: int) -> bytes:
    """Return *pixels* as a PNG, each as a square."""
    image = Image.frombytes("RGB", (len(pixels) // 3, 1), pixels)
    return with_cicp(image.resize((image.width * 8, 8), Image.Resampling.NEAREST), transfer)


def with_cicp(image: Image.Image, transfer: int, **options: Any) -> bytes:
    """Return *image* as a PNG whose ``cICP`` says Rec. 2020 and *transfer*."""
    data = save(image, "PNG", **options)
    chunk = b"cICP" + bytes([9, transfer, 0, 1])
    return (
        data[:33] + struct.pack(">I", 4) + chunk + struct.pack(">I", zlib.crc32(chunk)) + data[33:]
    )


@pytest.mark.parametrize(("transfer", "curve"), [(16, pq), (18, hlg)], ids=["pq", "hlg"])
def test_colours_match_the_sdr_picture(transfer: int, curve: Callable[[Array], Array]) -> None:
    shown = open_upright(png(hdr_values(curve), transfer))
    found = [shown.getpixel((8 * index + 4, 4)) for index in range(len(COLOURS))]
    assert np.abs(np.array(found) - np.array(COLOURS)).max() <= 8  # of values with 8 bits


@pytest.mark.parametrize(("transfer", "white"), [(16, 0.58), (18, 0.75)], ids=["pq", "hlg"])
def test_reference_white_is_white_without_highlights(transfer: int, white: float) -> None:
    """BT.2408, table 1: 203 cd/m² are 58 % of PQ and 75 % of HLG."""
    shown = open_upright(png(bytes([round(255 * white)] * 3), transfer))
    assert shown.getpixel((4, 4)) == pytest.approx((255, 255, 255), abs=1)


AS_JPEG = {"sizes": (), "renditions": [{"name": "a", "width": 800, "format": "jpeg"}]}
ORANGE = (900, 450, 220)
HIGHLIGHTS = [(250,) * 3, (400,) * 3, (700,) * 3, (1000,) * 3, ORANGE]
"""The light of the sRGB primaries, in cd/m²."""


def squares(curve: Callable[[Array], Array] = pq, side: int = 160) -> Array:
    """Return a row of squares in HIGHLIGHTS, with values from 0 to 1."""
    values = curve(np.array([HIGHLIGHTS], float) @ FROM_BT709.T)
    return values.repeat(side, axis=0).repeat(side, axis=1)


def avif(values: Array, transfer: int = 16) -> bytes:
    codes = np.rint(values * 1023).astype(np.uint16)
    options = {"level": 100, "speed": 10, "bitspersample": 10}
    return bytes(imagecodecs.avif_encode(codes, primaries=9, transfer=transfer, **options))


@pytest.mark.parametrize(("transfer", "curve"), [(16, pq), (18, hlg)], ids=["pq", "hlg"])
def test_highlights_keep_their_steps_and_colours(
    transfer: int, curve: Callable[[Array], Array]
) -> None:
    shown = np.asarray(open_upright(avif(squares(curve, side=8), transfer)))[4, 4::8]
    assert shown[:4, 1] == pytest.approx([201, 223, 244, 255], abs=5)  # as Chromium shows them
    orange = LINEAR[shown[4]]
    assert orange / orange[0] == pytest.approx(np.array(ORANGE) / ORANGE[0], abs=0.02)


@pytest.mark.parametrize("wide_gamut", [False, True])
def test_gain_map_restores_the_colour_of_highlights(wide_gamut: bool) -> None:
    parameters = ResizeParameters(**AS_JPEG, wide_gamut=wide_gamut)
    (picture,) = resize({ORIGINAL: avif(squares())}, parameters).pictures
    luma = np.asarray(Image.open(io.BytesIO(picture.data)).convert("L"))[80, 80::160]
    gains = shown_light(picture.data)[80, 80::160] / LINEAR[luma]
    colours = LINEAR[np.asarray(open_upright(picture.data))[80, 80::160]]
    assert colours * gains[:, None] * WHITE == pytest.approx(np.array(HIGHLIGHTS), rel=0.05)


def test_all_sizes_and_crops_have_the_same_brightness() -> None:
    values = squares()
    values[:, 160:] = values[0, 0]
    values[::2, 400] = 0.75  # sparks of 1000 cd/m², which scaling would dim
    values[1::2, 500] = 0.75
    data = avif(values)
    crop = PhotoEdit(crop=(0, 0, 0.15, 1))
    pictures = [open_noted(data), open_noted(data, 50), open_noted(data, edit=crop)]
    colours = {each.image.getpixel((2, 2)) for each in pictures}
    assert len(colours) == 1
    assert colours.pop() == pytest.approx((200, 200, 200), abs=3)


def test_cover_is_grey_and_has_no_gain() -> None:
    parameters = ResizeParameters(**AS_JPEG, edit=PhotoEdit(cover=[(0.6, 0, 0.2, 1)]))
    (picture,) = resize({ORIGINAL: avif(squares())}, parameters).pictures
    assert open_upright(picture.data).getpixel((560, 80)) == pytest.approx((128,) * 3, abs=1)
    gain_map = stored_gain_map(picture.data)
    assert gain_map.getpixel((140, 20)) == 0 < gain_map.getpixel((100, 20))


def test_frames_share_the_brightness_of_the_still_picture() -> None:
    first = Image.fromarray(np.rint(squares(side=8) * 255).astype(np.uint8))
    second = first.copy()
    second.paste((0, 0, 0), (8, 0, 40, 8))  # without the brighter squares
    data = with_cicp(first, 16, save_all=True, append_images=[second])
    pictures = [open_upright(data), *open_frames(data, first.size).images]
    colours = {picture.getpixel((4, 4)) for picture in pictures}
    assert len(colours) == 1
    assert colours.pop() == pytest.approx((200, 200, 200), abs=3)


def test_embedded_profile_overrides_the_codes_of_the_container() -> None:
    """As in Chromium. darktable 4.2 writes such files."""
    data = save(PAPER, "AVIF", speed=10, icc_profile=SRGB_PROFILE)
    codes_at = data.index(b"colrnclx") + 8
    data = data[:codes_at] + struct.pack(">HH", 9, 16) + data[codes_at + 4 :]
    assert open_upright(data).getpixel((9, 9)) == pytest.approx((191, 191, 191), abs=2)


PAPER = Image.new("RGB", (70, 66), (191, 191, 191))
"""White in HLG."""


def hlg_heic(**options: Any) -> bytes:
    out = io.BytesIO()
    codes = {"color_primaries": 9, "transfer_characteristics": 18, "matrix_coefficients": 9}
    from_pillow(PAPER).save(out, **codes, **options)
    return out.getvalue()


def hlg_avif(**options: Any) -> bytes:
    """Return an AVIF whose stream declares HLG, while its container declares sRGB."""
    codes = {"color-primaries": "9", "transfer-characteristics": "18"}
    return save(PAPER, "AVIF", speed=10, advanced=codes, **options)


@pytest.mark.parametrize(
    ("write", "options"),
    [
        (hlg_heic, {}),
        (hlg_heic, {"chroma": 444}),
        (hlg_heic, {"tile_size": 64}),
        (hlg_heic, {"enc_params": {"x265:sar": "5:7", "x265:scaling-list": "default"}}),
        (hlg_avif, {}),
        (hlg_avif, {"subsampling": "4:4:4"}),
    ],
)
def test_stream_colours_apply_if_the_container_has_none(
    write: Callable[..., bytes], options: dict[str, Any]
) -> None:
    data = write(**options).replace(b"colrnclx", b"freenclx")
    assert min(open_upright(data).getpixel((9, 9))) >= 245


def test_stream_colours_apply_to_an_animation() -> None:
    data = hlg_avif(save_all=True, append_images=[PAPER]).replace(b"colrnclx", b"freenclx")
    assert hdr_transfer(reopened(data).info["icc_profile"]) == 18


def test_grey_jpeg_xl_in_pq_is_tone_mapped() -> None:
    """The file has one pixel of reference white."""
    data = bytes.fromhex("ff0a0010fc00458f0804010030004b12c58285241a10c0a14701")
    assert open_upright(data).getpixel((0, 0)) == pytest.approx((255, 255, 255), abs=1)


def test_container_colours_override_those_of_the_stream() -> None:
    assert open_upright(hlg_avif()).getpixel((9, 9)) == pytest.approx((191, 191, 191), abs=2)


def test_hdr_icc_profile_gives_the_same_picture() -> None:
    profile = bytearray(ImageCms.ImageCmsProfile(ImageCms.createProfile("sRGB")).tobytes())
    count = int.from_bytes(profile[128:132], "big")
    last = 132 + 12 * (count - 1)  # the tag that becomes ``cicp``, and its value
    profile[last : last + 12] = b"cicp" + struct.pack(">II", len(profile), 12)
    profile += b"cicp" + bytes(4) + bytes([9, 16, 0, 1])
    profile[:4] = len(profile).to_bytes(4, "big")
    pixels = hdr_values(pq)
    plain = save(
        Image.frombytes("RGB", (len(COLOURS), 1), pixels), "PNG", icc_profile=bytes(profile)
    )
    shown = np.asarray(open_upright(plain)).reshape(-1, 3).astype(int)
    assert np.abs(shown - np.array(COLOURS)).max() <= 8


@pytest.mark.parametrize(("transfer", "curve"), [(16, pq), (18, hlg)], ids=["pq", "hlg"])
def test_large_jpegs_keep_highlights_in_a_gain_map(
    transfer: int, curve: Callable[[Array], Array]
) -> None:
    dark = np.asarray(scene().convert("L"), np.float64) / 255 * WHITE / 2
    light = np.where(np.asarray(spot(SIZE)) > 128, 3.5 * WHITE, dark)
    image = Image.fromarray(np.rint(curve(light) * 255).astype(np.uint8)).convert("RGB")
    output = resize({ORIGINAL: with_cicp(image, transfer)}, ResizeParameters(sizes=(800,)))
    shown = shown_light(output.pictures[0].data)
    assert np.median(shown[light > WHITE]) == pytest.approx(3.5, rel=0.05)
    assert np.median(shown[light < WHITE]) == pytest.approx(np.median(dark) / WHITE, rel=0.1)
    assert output.facts["hdr"] == pytest.approx(np.log2(3.5), abs=0.2)


def test_highlights_follow_an_edit() -> None:
    dark = np.asarray(scene().convert("L"), np.float64) / 255 * WHITE / 2
    light = np.where(np.asarray(spot(SIZE)) > 128, 3.5 * WHITE, dark)
    image = Image.fromarray(np.rint(pq(light) * 255).astype(np.uint8)).convert("RGB")
    parameters = ResizeParameters(sizes=(800,), edit=PhotoEdit(rotate=90, crop=(0.5, 0, 0.5, 1)))
    output = resize({ORIGINAL: with_cicp(image, 16)}, parameters)
    assert brightest(output.pictures[0].data) == pytest.approx((0.4, 0.7), abs=0.02)


def test_hdr_picture_without_highlights_has_no_gain_map() -> None:
    picture = with_cicp(scene().point(lambda value: value // 2), 16)
    assert "hdr" not in resize({ORIGINAL: picture}, ResizeParameters(sizes=(800,))).facts


def test_wide_gamut_keeps_the_red_of_display_p3() -> None:
    red_in_bt2020 = np.array([0.7538, 0.0457, 0.0])
    data = avif(pq(np.full((8, 8, 3), red_in_bt2020 * 4 * WHITE)))
    opened = open_noted(data, wide_gamut=True)
    assert opened.gamut is Gamut.P3
    assert opened.image.getpixel((4, 4)) == pytest.approx((255, 0, 0), abs=5)
    assert opened.highlights.max_stops == pytest.approx(2, abs=0.02)
