"""The walkers of containers, and what their readers do with damaged parts."""

import io
import struct
import zlib

import pytest
from PIL import Image
from PIL.PngImagePlugin import PngInfo

from photo_pipeline.imaging.containers import jpeg_segments, png, webp
from photo_pipeline.imaging.containers.blocks import BlockKind
from photo_pipeline.imaging.containers.boxes import make_box
from photo_pipeline.imaging.containers.file_bytes import FileBytes
from photo_pipeline.imaging.containers.jpeg_segments import COM, count_scans, make_segment
from photo_pipeline.imaging.content_credentials.embedding import inserted, removed, wrapped
from photo_pipeline.imaging.content_credentials.jumbf import MAX_DEPTH, read_contents, superbox
from photo_pipeline.imaging.decode.readers.png import open_png
from photo_pipeline.imaging.metadata.file_metadata import file_blocks
from support.pictures import save

PICTURE = Image.linear_gradient("L").convert("RGB")
JPEG = save(PICTURE, "JPEG")
PNG = save(PICTURE, "PNG")
WEBP = save(PICTURE, "WEBP")
STORE = superbox(b"c2pa", "store", make_box(b"free", bytes(101)))
DISPLAY_P3 = bytes((12, 13, 0, 1))  # the content of a cICP chunk


def kinds(data: bytes) -> list[BlockKind]:
    return [block.kind for block in file_blocks(data, every_byte=True)]


def before_tables(extra: bytes) -> bytes:
    at = JPEG.index(b"\xff\xdb")
    return JPEG[:at] + extra + JPEG[at:]


@pytest.mark.parametrize("data", [JPEG, PNG, WEBP], ids=["jpeg", "png", "webp"])
def test_every_truncation_is_reported(data: bytes) -> None:
    assert kinds(data) == []
    for length in range(12, len(data)):
        assert kinds(data[:length])[-1] is BlockKind.UNKNOWN


@pytest.mark.parametrize("stray", [b"secret", b"\xff\0\0\4ab", b"\xff\xd0secret"])
def test_bytes_between_jpeg_segments_are_reported(stray: bytes) -> None:
    assert kinds(before_tables(stray)) == [BlockKind.UNKNOWN]


@pytest.mark.parametrize("fill", [b"\xff", b"\xff\xff\xff", b"\xff\xd0", b"\xff\xff\1"])
def test_fill_bytes_hide_no_jpeg_segment(fill: bytes) -> None:
    assert kinds(before_tables(fill + make_segment(COM, b"text"))) == [BlockKind.COMMENT]


def test_manifest_after_stray_bytes_is_removed() -> None:
    """The metadata reader finds that manifest, so a second one must not be added to it."""
    signed = before_tables(b"stray" + wrapped(JPEG, STORE))
    assert removed(signed) == before_tables(b"stray")


@pytest.mark.parametrize("data", [JPEG, PNG, WEBP], ids=["jpeg", "png", "webp"])
def test_removing_a_manifest_restores_the_file(data: bytes) -> None:
    signed = inserted(data, wrapped(data, STORE))
    assert kinds(signed) == [BlockKind.CREDENTIALS]
    assert removed(signed) == data


@pytest.mark.parametrize("window", [2, 3, 7, 1000])
def test_scans_are_counted_across_windows(window: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(jpeg_segments, "WINDOW_BYTES", window)
    data = save(PICTURE, "JPEG", progressive=True)
    _, _, start = jpeg_segments.head(data).found[-1]
    assert count_scans(FileBytes(io.BytesIO(data)), start, 100) == data.count(b"\xff\xda")


def test_png_walker_stops_at_the_end_chunk() -> None:
    chunks = png.read_chunks(PNG + PNG[len(png.SIGNATURE) :])
    assert [kind for kind, _, _ in chunks] == [b"IHDR", b"IDAT", b"IEND"]


def test_webp_walker_skips_padding() -> None:
    data = b"ODD \1\0\0\0a\0EVEN\2\0\0\0bc"
    chunks = webp.read_chunks(data, 0, len(data))
    assert [data[start:end] for _, start, end in chunks] == [b"a", b"bc"]


def test_colour_chunk_inside_another_chunk_is_ignored() -> None:
    content = b"cICP" + DISPLAY_P3
    chunk = struct.pack(">I", 4) + content + struct.pack(">I", zlib.crc32(content))
    outer = PngInfo()
    outer.add(b"prVt", chunk)
    assert "icc_profile" in open_png(io.BytesIO(PNG[:33] + chunk + PNG[33:])).info
    assert "icc_profile" not in open_png(io.BytesIO(save(PICTURE, "PNG", pnginfo=outer))).info


@pytest.mark.parametrize(
    "content", [b"\0\0\0", b"\0\0\0\1free\0", b"\0\0\0\1free" + struct.pack(">Q", 16)]
)
def test_store_with_truncated_or_64_bit_box_is_refused(content: bytes) -> None:
    with pytest.raises(ValueError, match=r"truncated|64-bit"):
        list(read_contents(superbox(b"c2pa", "store", content)))


def test_store_may_be_nested_up_to_its_limit() -> None:
    store = make_box(b"free", b"")
    for _ in range(MAX_DEPTH):
        store = superbox(b"c2pa", "level", store)
    assert len(list(read_contents(store))) == 1
    with pytest.raises(ValueError, match="nested too deeply"):
        list(read_contents(superbox(b"c2pa", "level", store)))
