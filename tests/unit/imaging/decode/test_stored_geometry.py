"""A stored photo keeps its size, orientation and visible parts, even where new files differ.

Covers and crops are fractions of that picture, and moderators have judged it.
"""

import io
import struct
from collections.abc import Iterator
from typing import Any

import imagecodecs
import numpy as np
import pytest
from PIL import Image

from photo_pipeline.domain.values.pictures.decoding import DecoderVersion
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.imaging.decode.animation import open_frames
from photo_pipeline.imaging.decode.legacy import decoding_as
from photo_pipeline.imaging.decode.opening import displayed_size, open_noted, open_upright
from photo_pipeline.imaging.decode.probe import probe
from photo_pipeline.imaging.metadata.exif import has_hidden_bytes
from photo_pipeline.imaging.metadata.file_metadata import read_metadata
from support.pictures import save

pytestmark = pytest.mark.filterwarnings("ignore:::PIL.TiffImagePlugin")  # as after ``limit_pixels``

WIDE, TALL = (48, 32), (32, 48)
RED, BLUE = (255, 0, 0), (0, 0, 255)
ASCII, SHORT, LONG, RATIONAL = 2, 3, 4, 5
MAKE, ORIENTATION, X_RESOLUTION, RESOLUTION_UNIT, GPS = 0x10F, 0x112, 0x11A, 0x128, 0x8825
FILL_ORDER, XMP = 266, 700
SIDEWAYS = ORIENTATION, SHORT, 1, 6
OUTSIDE = 9999
SIDEWAYS_XMP = b'<rdf:Description tiff:Orientation="6"/>'


@pytest.fixture(params=[True, False], ids=["stored", "new"], autouse=True)
def is_stored(request: pytest.FixtureRequest) -> Iterator[bool]:
    with decoding_as(DecoderVersion.FIRST if request.param else DecoderVersion.CURRENT):
        yield request.param


def halves() -> Image.Image:
    image = Image.new("RGB", WIDE, RED)
    image.paste(BLUE, (24, 0, *WIDE))
    return image


def directory(*entries: tuple[int, int, int, int], count: int | None = None) -> bytes:
    """Return a TIFF structure. An entry has a tag, a type, a count, and a value or its offset."""
    table = b"".join(struct.pack("<HHII", *entry) for entry in entries)
    return b"II*\0" + struct.pack("<IH", 8, count or len(entries)) + table + bytes(4)


def with_exif(format_: str, exif: bytes) -> bytes:
    return save(halves(), format_, exif=b"Exif\0\0" + exif)


def size_of(data: bytes) -> tuple[int, int]:
    """Return the size on which the API, the plan of the renditions and the decoder agree."""
    found = probe(io.BytesIO(data), 10**6)
    (size,) = {(found.width, found.height), displayed_size(data), open_upright(data).size}
    return size


@pytest.mark.parametrize("format_", ["JPEG", "PNG", "WEBP"])
@pytest.mark.parametrize(
    ("exif", "stored_size"),
    [
        pytest.param(directory((MAKE, ASCII, 6, OUTSIDE), SIDEWAYS), WIDE, id="after-an-offset"),
        pytest.param(directory((MAKE, ASCII, OUTSIDE, 8), SIDEWAYS), TALL, id="after-a-length"),
        pytest.param(directory(SIDEWAYS, (0x131, ASCII, 6, OUTSIDE)), TALL, id="before-an-offset"),
        pytest.param(directory(SIDEWAYS, count=9), TALL, id="in-a-short-directory"),
    ],
)
def test_orientation_in_damaged_exif(
    format_: str, exif: bytes, stored_size: Any, is_stored: bool
) -> None:
    assert size_of(with_exif(format_, exif)) == (stored_size if is_stored else TALL)


def test_cover_stays_in_place_with_damaged_exif(is_stored: bool) -> None:
    data = with_exif("PNG", directory((MAKE, ASCII, 6, OUTSIDE), SIDEWAYS))
    red_half = (0, 0, 0.5, 1) if is_stored else (0, 0, 1, 0.5)
    covered = open_noted(data, edit=PhotoEdit(cover=[red_half])).image
    colours = {colour for _, colour in covered.getcolors()}
    assert RED not in colours
    assert BLUE in colours


@pytest.mark.parametrize("format_", ["JPEG", "PNG", "WEBP"])
def test_resolution_outside_the_exif_fails_no_photo(format_: str) -> None:
    resolution = (X_RESOLUTION, RATIONAL, 1, OUTSIDE), (RESOLUTION_UNIT, SHORT, 1, 2)
    assert size_of(with_exif(format_, directory(SIDEWAYS, *resolution))) == TALL


def test_value_outside_the_exif_hides_no_other_tag() -> None:
    exif = directory((0x829A, RATIONAL, 1, OUTSIDE), (GPS, LONG, 1, 8))
    assert set(map(str, read_metadata(with_exif("JPEG", exif)).groups)) == {"gps"}
    assert has_hidden_bytes(exif)


def test_xmp_rotates_only_a_new_jpeg_2000(is_stored: bool) -> None:
    assert size_of(save(halves(), "JPEG2000", xmp=SIDEWAYS_XMP)) == (WIDE if is_stored else TALL)


def test_xmp_rotates_a_tiff_once() -> None:
    data = save(halves(), "TIFF", tiffinfo={XMP: SIDEWAYS_XMP})
    assert size_of(data) == TALL
    assert open_upright(data).getpixel((30, 2)) == RED


def test_missing_resolution_of_a_tiff_counts_as_one() -> None:
    assert size_of(save(halves(), "TIFF", x_resolution=2)) == (48, 64)


def test_tiff_with_reversed_bits_is_read() -> None:
    options = {"compression": "tiff_lzw", "tiffinfo": {FILL_ORDER: 2, 262: 0}}
    data = save(Image.new("L", WIDE, 40), "TIFF", **options)
    assert Image.open(io.BytesIO(data)).tag_v2[FILL_ORDER] == 2
    assert open_upright(data).getcolors() in ([(48 * 32, (n, n, n))] for n in (40, 215))


@pytest.mark.parametrize("alpha_kind", [1, 2], ids=["premultiplied", "straight"])
def test_only_a_stored_grey_tiff_with_an_alpha_plane_is_invisible(
    alpha_kind: int, is_stored: bool
) -> None:
    pixels_at = len(directory(*[SIDEWAYS] * 10))
    data = directory(
        *((256, SHORT, 1, 2), (257, SHORT, 1, 1), (258, SHORT, 2, 0x8_0008), (262, SHORT, 1, 1)),
        (273, SHORT, 2, pixels_at | (pixels_at + 2) << 16),  # a strip for each plane
        *((277, SHORT, 1, 2), (278, SHORT, 1, 1), (279, SHORT, 2, 0x2_0002)),
        *((284, SHORT, 1, 2), (338, SHORT, 1, alpha_kind)),
    )
    image = open_upright(data + bytes([30, 120, 255, 255]))
    if is_stored:
        assert image.getchannel("A").getextrema() == (0, 0)
    else:
        assert image.tobytes() == bytes([30] * 3 + [120] * 3)


@pytest.mark.parametrize("planar", [False, True])
@pytest.mark.parametrize("byte_order", ["<", ">"])
@pytest.mark.parametrize(
    ("extra", "pixel"),
    [(0, (40, 40, 40)), (1, (80, 80, 80, 127)), (2, (40, 40, 40, 127))],
    ids=["unspecified", "premultiplied", "straight"],
)
def test_sixteen_bit_grey_tiff_with_a_second_channel(
    planar: bool, byte_order: str, extra: int, pixel: tuple[int, ...]
) -> None:
    values = np.full((32, 48, 2), (40 * 257, 127 * 257), np.uint16)
    data = imagecodecs.tiff_encode(
        values.transpose(2, 0, 1).copy() if planar else values,
        photometric="minisblack",
        planarconfig="separate" if planar else "contig",
        extrasample=extra,
        byteorder=byte_order,
        compression="lzw",
    )
    assert size_of(data) == WIDE
    assert open_upright(bytes(data)).getcolors() == [(48 * 32, pixel)]


def test_sixteen_bit_grey_tiff_with_alpha_is_rotated() -> None:
    pixels_at = len(directory(*[SIDEWAYS] * 10))
    data = directory(
        *((256, SHORT, 1, 2), (257, SHORT, 1, 1), (258, SHORT, 2, 0x10_0010), (262, SHORT, 1, 1)),
        *((273, SHORT, 1, pixels_at), SIDEWAYS, (277, SHORT, 1, 2), (278, SHORT, 1, 1)),
        *((279, SHORT, 1, 8), (338, SHORT, 1, 2)),
    )
    data += struct.pack("<4H", 30 * 257, 65_535, 120 * 257, 65_535)
    assert size_of(data) == (1, 2)
    assert open_upright(data).tobytes() == bytes([30] * 3 + [120] * 3)


def test_gif_frame_beyond_the_canvas_leaves_the_still_picture_its_size() -> None:
    plain = save(Image.new("RGB", WIDE, RED), "GIF")
    frame_at = plain.index(b",\0\0\0\0")
    shifted_frame = b"," + struct.pack("<HH", 24, 16) + plain[frame_at + 5 :]
    data = plain.removesuffix(b";") + shifted_frame
    assert size_of(data) == WIDE
    assert [frame.getcolors() for frame in open_frames(data, WIDE).images] == [[(1536, RED)]] * 2


def test_new_gif_frame_is_cut_to_the_canvas(is_stored: bool) -> None:
    second = io.BytesIO()
    options = {"append_images": [halves().transpose(Image.Transpose.FLIP_LEFT_RIGHT)]}
    Image.new("RGB", WIDE, "lime").save(second, "GIF", save_all=True, **options)
    animation = second.getvalue()
    frame_at = animation.rindex(b",\0\0\0\0")
    data = animation[:frame_at] + b"," + struct.pack("<HH", 24, 16) + animation[frame_at + 5 :]
    still = open_upright(data)
    assert still.size == ((72, 48) if is_stored else WIDE)
    assert still.getpixel((30, 20))[:3] == BLUE
