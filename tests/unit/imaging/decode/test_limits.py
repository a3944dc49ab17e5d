"""Files past a limit are refused quickly, however many parts they claim to have."""

import io
import struct
import zlib
from collections.abc import Callable

import pytest
from PIL import Image

from photo_pipeline.errors import TooManyPixelsError, UnreadableImageError
from photo_pipeline.imaging.containers.blocks import MAX_DEPTH
from photo_pipeline.imaging.decode.animation import frame_count
from photo_pipeline.imaging.decode.limited_reads import MAX_READS
from photo_pipeline.imaging.decode.opening import displayed_size, open_noted
from photo_pipeline.imaging.decode.probe import Probe, probe
from photo_pipeline.imaging.decode.readers.gif import MAX_FRAMES
from photo_pipeline.imaging.decode.readers.jpeg import MAX_SCANS
from photo_pipeline.imaging.metadata.iptc import resource_blocks
from photo_pipeline.imaging.metadata.upload import read_upload
from support.call_count import at_most_calls
from support.pictures import save

GREY = Image.linear_gradient("L")
PROGRESSIVE = save(GREY, "JPEG", progressive=True)
PARTS = 2_000_000
MAX_CALLS = 30 * MAX_READS  # reading all parts takes ten million and more


def refused_early(data: bytes) -> str:
    with at_most_calls(MAX_CALLS), pytest.raises(UnreadableImageError) as refusal:
        probe(io.BytesIO(data), 10**9)
    return str(refusal.value)


def accepted(data: bytes) -> Probe:
    return probe(io.BytesIO(data), 10**9)


def with_parts(format_: str, count: int) -> bytes:
    """Return a picture with *count* more tags, segments, chunks, sub-blocks or boxes."""
    picture = save(GREY, format_)
    match format_:
        case "TIFF":
            tags = struct.pack("<HHQ8s", 65000, 1, 1, b"") * count
            return b"II+\0\x08\0\0\0" + struct.pack("<QQ", 16, count) + tags + bytes(8)
        case "JPEG":
            return picture[:2] + b"\xff\xfe\0\2" * count + picture[2:]
        case "PNG":
            chunk = b"\0\0\0\0tEXt" + struct.pack(">I", zlib.crc32(b"tEXt"))
            return picture[:33] + chunk * count + picture[33:]
        case "GIF":
            return picture[:781] + b"!\xfe" + b"\1a" * count + b"\0" + picture[781:]
        case _:
            return picture[:12] + b"\0\0\0\x08free" * count + picture[12:]


@pytest.mark.slow
@pytest.mark.parametrize("format_", ["TIFF", "JPEG", "PNG", "GIF", "JPEG2000"])
def test_a_header_of_too_many_parts_is_refused(format_: str) -> None:
    assert f"too many parts (over {MAX_READS} reads)" in refused_early(with_parts(format_, PARTS))


@pytest.mark.parametrize("format_", ["JPEG", "PNG", "GIF", "JPEG2000"])
def test_a_header_may_have_thousands_of_parts(format_: str) -> None:
    assert accepted(with_parts(format_, 10_000)).width == GREY.width


@pytest.mark.slow
def test_the_documented_number_of_parts_is_decoded() -> None:
    """Segments and chunks with content take the most reads, and only in the worker."""
    jpeg = save(GREY, "JPEG")
    png = save(GREY, "PNG")
    text = b"tEXtkey\0text"
    chunk = struct.pack(">I", len(text) - 4) + text + struct.pack(">I", zlib.crc32(text))
    assert open_noted(jpeg[:2] + b"\xff\xfe\0\3a" * 24_000 + jpeg[2:]).image.size == GREY.size
    assert open_noted(png[:33] + chunk * 24_000 + png[33:]).image.size == GREY.size


@pytest.mark.slow
def test_a_png_of_too_many_chunks_is_refused() -> None:
    """Also if they follow the header."""
    picture, chunk = save(GREY, "PNG"), b"\0\0\0\0IDAT" + struct.pack(">I", zlib.crc32(b"IDAT"))
    end = len(picture) - 12
    assert accepted(picture[:end] + chunk * 10_000 + picture[end:]).width == GREY.width
    assert "too many parts" in refused_early(picture[:end] + chunk * PARTS + picture[end:])


def test_a_side_of_too_many_pixels_is_refused() -> None:
    with pytest.raises(TooManyPixelsError, match="a side may have 1000000"):
        accepted(save(Image.new("1", (1, 1_000_001)), "PNG"))


def test_photoshop_resources_are_limited() -> None:
    with at_most_calls(MAX_CALLS):
        assert len(list(resource_blocks(b"8BIM\4\4\0\0\0\0\0\0" * PARTS))) < PARTS / 100


def test_oversized_texts_are_refused_with_a_clear_message() -> None:
    text = b"zTXta\0\0" + zlib.compress(bytes(5 << 20))
    chunk = struct.pack(">I", len(text) - 4) + text + struct.pack(">I", zlib.crc32(text))
    picture = save(GREY, "PNG")
    with pytest.raises(UnreadableImageError, match="its texts or its profile are too large"):
        displayed_size(picture[:33] + chunk + picture[33:])


def test_frames_beyond_the_limit_are_not_read() -> None:
    picture = save(Image.new("P", (1, 1)), "GIF")
    frame = picture[picture.index(b",", 13) : -1]
    with at_most_calls(MAX_CALLS):
        assert frame_count(picture[:-1] + frame * PARTS + b";") == MAX_FRAMES + 1


@pytest.mark.slow
def test_a_gif_of_too_many_sub_blocks_is_refused() -> None:
    picture = save(Image.new("P", (1, 1)), "GIF")
    with pytest.raises(UnreadableImageError, match="too many parts"):
        frame_count(picture[:-2] + b"\1a" * 3_000_000 + picture[-2:])


def with_scans(count: int, picture: bytes = PROGRESSIVE) -> bytes:
    """Return the JPEG *picture* with its last scan repeated until there are *count*."""
    last = picture.rindex(b"\xff\xda")
    repeated = count - picture.count(b"\xff\xda")
    return picture[:-2] + picture[last:-2] * repeated + picture[-2:]


def test_a_jpeg_of_too_many_scans_is_refused() -> None:
    assert accepted(with_scans(MAX_SCANS)).width == 256
    assert f"more than {MAX_SCANS} scans" in refused_early(with_scans(MAX_SCANS + 1))
    assert "scans" in refused_early(with_scans(20_000))


def test_scans_are_counted_after_an_end_marker_in_the_header() -> None:
    """libjpeg takes these bytes for a file with only tables, and decodes the picture after them."""
    only_tables = b"\xff\xd8\xff\xd9"
    assert accepted(only_tables + with_scans(MAX_SCANS)).width == 256
    assert "scans" in refused_early(only_tables + with_scans(MAX_SCANS + 1))


@pytest.mark.slow
def test_scan_limit_shrinks_with_picture_size() -> None:
    """Because each scan passes over all pixels."""
    large = save(Image.new("L", (10_000, 10_000)), "JPEG", progressive=True)
    assert accepted(with_scans(60, large)).width == 10_000
    assert "scans" in refused_early(with_scans(200, large))


def test_scans_are_counted_in_a_baseline_jpeg_too() -> None:
    """Its colours may be in separate scans, which can be repeated as well."""
    grey = save(GREY, "JPEG")
    frame, scan = grey.index(b"\xff\xc0"), grey.index(b"\xff\xda")
    colours = b"\xff\xc0\0\x11" + grey[frame + 4 : frame + 9] + b"\3\1\x11\0\2\x11\0\3\x11\0"
    head = grey[:frame] + colours + grey[frame + 13 : scan]
    assert accepted(head + grey[scan:-2] * 3 + grey[-2:]).width == GREY.width
    assert "scans" in refused_early(head + grey[scan:-2] * 600 + grey[-2:])


def nested_webp(depth: int) -> bytes:
    chunk = b""
    for _ in range(depth):
        chunk = b"ANMF" + struct.pack("<I", 16 + len(chunk)) + bytes(16) + chunk
    body = save(GREY, "WEBP")[8:] + chunk
    return b"RIFF" + struct.pack("<I", len(body)) + body


def nested_avif(depth: int) -> bytes:
    box = b""
    for level in range(depth, 0, -1):
        box = struct.pack(">I", 8 + len(box)) + (b"moov" if level == 1 else b"dinf") + box
    return save(GREY, "AVIF") + box


@pytest.mark.parametrize("nested", [nested_webp, nested_avif])
def test_deep_nesting_is_refused_with_its_limit(nested: Callable[[int], bytes]) -> None:
    read_upload(nested(MAX_DEPTH - 1))
    with pytest.raises(UnreadableImageError, match=f"nested more than {MAX_DEPTH} levels"):
        read_upload(nested(3000))
