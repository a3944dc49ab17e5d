"""The API's header readers agree with the decoders, and use little memory."""

import io
import random
import struct
import subprocess
import sys
import tracemalloc
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from PIL import Image
from PIL.PngImagePlugin import PngInfo

from photo_pipeline.errors import UnreadableImageError
from photo_pipeline.imaging.decode.opening import displayed_size, open_upright
from photo_pipeline.imaging.decode.probe import probe
from photo_pipeline.imaging.metadata.file_metadata import read_metadata
from support.call_count import at_most_calls
from support.heif_files import box, clap, item, rebuilt
from support.paths import ROOT
from support.pictures import save
from support.waiting import DEADLINE_S

FILES = sorted(
    path
    for folder in ("samples", "tests/golden")
    for path in (ROOT / folder).iterdir()
    if path.suffix not in {".py", ".md", ".json"}
)
GRID = Image.open(ROOT / "tests/golden/grid.png").convert("RGB")
HEIC = (ROOT / "tests/golden/grid.heic").read_bytes()
AVIF = save(GRID, "AVIF", speed=10)
MB = 1_000_000


def probed_size(data: bytes) -> tuple[int, int]:
    seen = probe(io.BytesIO(data), 10**9)
    return seen.width, seen.height


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.name)
def test_header_size_matches_decoded_size(path: Path) -> None:
    data = path.read_bytes()
    assert probed_size(data) == displayed_size(data)


XMP = b'<x:xmpmeta xmlns:x="adobe:ns:meta/"><rdf:Description tiff:Orientation="%d"/></x:xmpmeta>'


def pictures(format_: str) -> Iterator[bytes]:
    """Yield pictures of many sizes, with all kinds of metadata that can rotate or stretch them."""
    choose = random.Random(format_)  # noqa: S311  # the same pictures each time
    for number in range(40):
        size = choose.randint(1, 90), choose.randint(1, 90)
        image = Image.new(choose.choice(["L", "RGB"]), size, 200)
        xmp = XMP % choose.randint(1, 8)
        options = OPTIONS[format_](number) if format_ in OPTIONS else {}
        if number % 3:
            options["exif"] = exif = Image.Exif()
            exif[0x0112] = choose.randint(0, 9)
            if number % 2:
                exif.update({0x011A: 100 * choose.randint(1, 3), 0x011B: 100, 0x0128: 2})
        if number % 4 == 0 and format_ == "PNG":
            options["pnginfo"] = PngInfo()
            options["pnginfo"].add_itxt("XML:com.adobe.xmp", xmp.decode(), zip=number % 8 > 0)
        elif number % 4 == 0 and format_ != "TIFF":
            options["xmp"] = xmp
        yield save(image, format_, **options)


OPTIONS: dict[str, Callable[[int], dict[str, Any]]] = {
    "JPEG": lambda n: {
        "progressive": n % 2,
        "comment": b"x" * n,
        "dpi": (100 + 100 * (n % 5), 200),
    },
    "TIFF": lambda n: {"big_tiff": n % 2, "dpi": (100 + 100 * (n % 5), 200)},
    "WEBP": lambda n: {"lossless": n % 2, "save_all": n % 5 == 0},
    "AVIF": lambda _: {"speed": 10},
}


@pytest.mark.parametrize("format_", ["JPEG", "PNG", "TIFF", "WEBP", "AVIF"])
def test_orientation_and_pixel_shape_match_the_decoder(format_: str) -> None:
    for data in pictures(format_):
        assert probed_size(data) == displayed_size(data) == open_upright(data).size


def test_an_animated_avif_has_the_size_of_its_frames() -> None:
    data = save(GRID, "AVIF", save_all=True, append_images=[GRID.rotate(180)], speed=10)
    assert b"moov" in data
    assert probed_size(data) == displayed_size(data) == GRID.size


TURNED = box(b"irot", b"\1")
MIRRORED = box(b"imir", b"\1")
PART = clap(100, 80, 10, -5)


@pytest.mark.parametrize("data", [HEIC, AVIF], ids=["heic", "avif"])
@pytest.mark.parametrize(
    "boxes",
    [{}, {"pixels_first": True}, {"wide": True}, {"to_the_end": True}, {"free": 5000}],
    ids="".join,
)
def test_the_boxes_of_a_container_may_have_any_order_and_size(
    data: bytes, boxes: dict[str, Any]
) -> None:
    for properties, size in (
        ((), (240, 160)),
        ((TURNED,), (160, 240)),
        ((PART, MIRRORED), (100, 80)),
        ((PART, TURNED, MIRRORED), (80, 100)),
        ((box(b"pasp", struct.pack(">II", 2, 1)),), (240, 160)),
    ):
        file = rebuilt(data, *properties, **boxes)
        assert probed_size(file) == displayed_size(file) == open_upright(file).size == size


def test_an_avif_is_cropped_like_a_heic() -> None:
    """Its container specifies the crop, and may hide the rest on purpose."""
    properties = clap(100, 80, -60, 20), TURNED
    avif, heic = (open_upright(rebuilt(data, *properties)) for data in (AVIF, HEIC))
    for at in ((5, 5), (75, 5), (5, 95), (75, 95)):
        assert all(
            abs(one - other) < 30
            for one, other in zip(avif.getpixel(at), heic.getpixel(at), strict=True)
        )


def test_crop_outside_the_picture_is_ignored() -> None:
    assert probed_size(rebuilt(AVIF, clap(300, 80))) == (240, 160)
    assert open_upright(rebuilt(AVIF, clap(300, 80))).size == (240, 160)


@pytest.mark.parametrize("data", [AVIF, HEIC, save(GRID, "WEBP")], ids=["avif", "heic", "webp"])
def test_truncated_file_is_refused(data: bytes) -> None:
    for length in (len(data) - 1, len(data) // 2, 100):
        with pytest.raises(UnreadableImageError, match="damaged or incomplete"):
            probed_size(data[:length])


# --- what libheif must not see -----------------------------------------------------------------


def hidden(data: bytes) -> bytes:
    """Return a second list of items, behind a box that is smaller than its own header."""
    return struct.pack(">I4s", 8, b"free") + struct.pack(">I", 4) + data[data.index(b"meta") - 4 :]


@pytest.mark.parametrize(
    "data",
    [
        rebuilt(HEIC, items=(item(2, b"iden"),)),
        rebuilt(HEIC, items=(item(2, b"unci"),)),
        HEIC + hidden(rebuilt(HEIC, items=(item(2, b"iden"),))),
        rebuilt(HEIC) + box(b"mini", bytes(40)),
    ],
    ids=["iden", "unci", "a second list", "without a list"],
)
def test_a_heic_with_items_that_no_camera_writes_is_refused(
    monkeypatch: pytest.MonkeyPatch, data: bytes
) -> None:
    """Both by the API, and by a stage that gets a photo uploaded earlier."""
    from photo_pipeline.imaging.decode.readers import heif  # noqa: PLC0415  # as late as the product

    def seen(_: object) -> None:
        raise AssertionError

    monkeypatch.setattr(heif, "HeifImageFile", seen)
    for read in (probed_size, open_upright, displayed_size):
        with pytest.raises(UnreadableImageError, match=r"type '(iden|unci|mini)', which cameras"):
            read(data)


@pytest.mark.parametrize("kind", [b"hvc1", b"grid", b"tmap", b"jpeg", b"Exif", b"mime", b"uri "])
def test_items_of_phones_and_cameras_are_accepted(kind: bytes) -> None:
    assert probed_size(rebuilt(HEIC, items=(item(2, kind),))) == (240, 160)


def test_a_name_that_is_not_ascii_is_refused() -> None:
    with pytest.raises(UnreadableImageError, match="not ASCII"):
        probed_size(rebuilt(HEIC, items=(item(2, b"hvc1", "Größe".encode()),)))


def test_other_data_may_follow_a_heic() -> None:
    """Samsung appends a video, and Google a box with one."""
    for video in (b"MotionPhoto_Data" + bytes(100), box(b"mpvd", b"x" * 99), b"\0\0\0\3abcd" * 9):
        assert probed_size(rebuilt(HEIC) + video) == displayed_size(rebuilt(HEIC) + video)


def test_missing_library_is_not_reported_as_a_corrupt_file(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise an incomplete installation would fail every such photo permanently."""
    monkeypatch.setitem(sys.modules, "photo_pipeline.imaging.decode.readers.heif", None)
    with pytest.raises(ImportError):
        open_upright(HEIC)


# --- memory -------------------------------------------------------------------------------------


def long_tiff(rest: bytes) -> bytes:
    """Return a TIFF that has *rest* in a tag, as Photoshop stores its layers."""
    picture = save(GRID, "TIFF")
    (at,) = struct.unpack("<I", picture[4:8])
    (count,) = struct.unpack("<H", picture[at : at + 2])
    tags = picture[at + 2 : at + 2 + 12 * count]
    layers = struct.pack("<HHII", 37724, 7, len(rest), len(picture))
    table = struct.pack("<H", count + 1) + tags + layers + bytes(4)
    return picture[:4] + struct.pack("<I", len(picture) + len(rest)) + picture[8:] + rest + table


def long_webp(rest: bytes) -> bytes:
    picture = save(GRID, "WEBP", exif=Image.Exif())
    chunk = struct.pack("<4sI", b"junk", len(rest)) + rest
    return picture[:4] + struct.pack("<I", len(picture) - 8 + len(chunk)) + picture[8:] + chunk


def long_jpeg(rest: bytes) -> bytes:
    picture, part = save(GRID, "JPEG"), 65_000
    segment = b"\xff\xe2" + struct.pack(">H", part + 2) + rest[:part]
    return picture[:2] + segment * (len(rest) // part) + picture[2:]


def long_png(rest: bytes) -> bytes:
    picture = save(GRID, "PNG")
    return picture[:33] + struct.pack(">I4s", len(rest), b"prVt") + rest + bytes(4) + picture[33:]


LONG: dict[str, Callable[[bytes], bytes]] = {
    "avif": lambda rest: rebuilt(AVIF, free=len(rest)),
    "heic": lambda rest: rebuilt(HEIC, free=len(rest)),
    "jpeg": long_jpeg,
    "png": long_png,
    "tiff": long_tiff,
    "webp": long_webp,
}


@pytest.mark.slow
@pytest.mark.parametrize("name", LONG)
def test_header_memory_does_not_grow_with_file_size(name: str, tmp_path: Path) -> None:
    path = tmp_path / name
    path.write_bytes(LONG[name](bytes(30 * MB)))
    with path.open("rb") as file:
        tracemalloc.start()
        try:
            assert probe(file, 10**9).format == name
            assert tracemalloc.get_traced_memory()[1] < 3 * MB
        finally:
            tracemalloc.stop()


NO_DECODERS = """
import sys
import time
from photo_pipeline.roles import api
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.pipeline.stages import load
for name in PIPELINE:
    load(name)
print(*{"PIL._webp", "PIL._avif", "_pillow_heif", "numpy"} & sys.modules.keys())
"""


@pytest.mark.slow
def test_api_loads_neither_native_decoders_nor_numpy() -> None:
    run = subprocess.run(
        [sys.executable, "-c", NO_DECODERS],
        capture_output=True,
        check=True,
        text=True,
        timeout=DEADLINE_S,
    )
    assert run.stdout == "\n"


def forged(kind: bytes, content: bytes) -> bytes:
    """Return a HEIC with another list of items, which fills half of the file."""
    before = rebuilt(HEIC)
    meta = before.index(b"meta") + 8
    (size,) = struct.unpack(">I", before[meta - 12 : meta - 8])
    listed = box(kind, content)
    if kind == b"ipma":
        listed = box(b"iprp", listed)
    grown = struct.pack(">I", size + len(listed))
    return before[: meta - 12] + grown + before[meta - 8 : meta] + listed + before[meta:]


@pytest.mark.slow
@pytest.mark.parametrize(
    "data",
    [
        # Very many extents of an item, each taking no bytes; likewise properties.
        forged(b"iloc", bytes(6) + b"\xff\xff" + (b"\0\1\0\0" + b"\xff\xff") * 60_000),
        forged(b"ipma", bytes(4) + struct.pack(">I", 1_000_000) + b"\0\1\0" * 1_000_000),
        forged(b"iref", bytes(4) + box(b"dimg", b"\0\1\xff\xff" + b"\0\1" * 65_535) * 9),
        forged(b"iinf", b"\1" + bytes(7) + item(1, b"hvc1") * 150_000),
    ],
    ids=["extents", "properties", "references", "items"],
)
def test_a_forged_list_is_refused_quickly(data: bytes) -> None:
    with at_most_calls(2_000_000), pytest.raises(UnreadableImageError):
        probed_size(data)


def with_preview(preview: Image.Image, photo: Image.Image, **options: Any) -> bytes:
    """Return a TIFF whose first page is marked as a preview."""
    data = save(preview, "TIFF", tiffinfo={254: 1}, save_all=True, append_images=[photo], **options)
    mark = struct.pack("<HHII", 254, 4, 1, 1)
    before, _, after = data.rpartition(mark)  # Pillow marks both pages
    return before + mark[:-4] + bytes(4) + after


def test_a_preview_before_the_picture_is_skipped() -> None:
    data = with_preview(GRID.resize((30, 20)), GRID)
    assert probed_size(data) == displayed_size(data) == GRID.size
    assert open_upright(data).tobytes() == GRID.tobytes()
    only = save(GRID, "TIFF", tiffinfo={254: 1})
    assert probed_size(only) == displayed_size(only) == GRID.size


def test_tiff_metadata_comes_from_the_main_picture() -> None:
    data = with_preview(GRID.resize((30, 20)), GRID, copyright="Ansel")
    before, name, after = data.partition(b"Ansel")
    assert read_metadata(before + b"Thumb" + after).fields == {"copyright": name.decode()}
