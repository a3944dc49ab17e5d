"""How uploads are opened: notes, and refused files."""

import io
import struct
import zlib
from contextlib import nullcontext
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from PIL import Image, ImageCms
from PIL.JpegImagePlugin import JpegImageFile

from photo_pipeline.errors import UnreadableImageError, UnsupportedFormatError
from photo_pipeline.imaging.decode import opening
from photo_pipeline.imaging.decode.colour import Gamut
from photo_pipeline.imaging.decode.jpeg.truncation import hold_back_end
from photo_pipeline.imaging.decode.opening import Opened, open_noted, open_upright
from photo_pipeline.imaging.decode.probe import probe
from photo_pipeline.pipeline.stages.resize import ResizeParameters, resize
from photo_pipeline.pipeline.stages.watermark import WatermarkParameters, watermark
from support.hdr_photos import with_segment
from support.paths import ROOT, SAMPLES
from support.pictures import save

GOLDEN = ROOT / "tests" / "golden"
CAT = Image.open(SAMPLES / "cat-small.jpg").convert("RGB")
SRGB = ImageCms.ImageCmsProfile(ImageCms.createProfile("sRGB")).tobytes()

ROMM_TO_SRGB = np.array(
    [[2.0342, -0.7274, -0.3068], [-0.2288, 1.2317, -0.0029], [-0.0086, -0.1533, 1.1618]]
)
"""The linear matrix from the primaries of ISO 22028-2 and IEC 61966-2-1 (Bradford adaptation)."""


def codes(opened: Opened) -> list[str]:
    return [note.code for note in opened.notes]


def pixel(image: Image.Image, at: tuple[int, int]) -> tuple[int, ...]:
    found = image.convert("RGB").getpixel(at)
    assert isinstance(found, tuple)
    return found


# --- profiles ----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("mode", "profile"),
    [
        ("RGB", b"no profile at all"),
        ("RGB", SRGB[:200]),
        ("L", SRGB[:200]),
        ("CMYK", SRGB),  # of another colour space
    ],
)
def test_an_unusable_profile_is_noted(mode: str, profile: bytes) -> None:
    plain, odd = (
        open_noted(save(CAT.convert(mode), "JPEG", quality=95, icc_profile=icc))
        for icc in (None, profile)
    )
    assert codes(odd) == ["profile_ignored"]
    assert odd.image.tobytes() == plain.image.tobytes()


@pytest.mark.parametrize("format_", ["JPEG", "PNG", "TIFF"])
def test_a_profile_may_be_large(format_: str) -> None:
    """Measured profiles of displays and presses are."""
    assert codes(open_noted(save(CAT, format_, icc_profile=SRGB + bytes(2 << 20)))) == []


def test_an_incomplete_profile_is_noted() -> None:
    data = save(CAT, "JPEG", icc_profile=SRGB).replace(b"ICC_PROFILE\0\1\1", b"ICC_PROFILE\0\1\2")
    assert codes(open_noted(data)) == ["profile_ignored"]


@pytest.mark.parametrize("profile", [None, SRGB])
def test_a_usable_profile_is_not_noted(profile: bytes | None) -> None:
    assert codes(open_noted(save(CAT, "JPEG", icc_profile=profile))) == []


def test_notes_are_in_the_facts() -> None:
    data = save(CAT, "JPEG", icc_profile=b"broken")
    (note,) = resize({"original": data}, ResizeParameters()).facts["notes"]
    assert note["code"] == "profile_ignored"
    assert "profile" in note["message"]


# --- checksums -----------------------------------------------------------------------------------


def test_only_critical_chunks_need_a_correct_checksum() -> None:
    """Many PNGs have a wrong checksum after their profile, and open in other programs."""
    data = save(CAT, "PNG", icc_profile=SRGB)
    profile = data.index(b"iCCP")
    behind = profile + 4 + int.from_bytes(data[profile - 4 : profile], "big")
    assert codes(open_noted(data[:behind] + b"oops" + data[behind + 4 :])) == []
    with pytest.raises(UnreadableImageError, match="damaged"):
        open_noted(data[:29] + b"oops" + data[33:])


# --- inks --------------------------------------------------------------------------------------


def without_adobe_marker(data: bytes) -> bytes:
    at = data.index(b"\xff\xee\x00\x0eAdobe")
    return data[:at] + data[at + 16 :]


def test_cmyk_jpegs_are_read_as_inverted_with_or_without_adobes_marker() -> None:
    """All programs do so, whatever ITU-T T.872 says of files without the marker."""
    adobe = save(Image.new("CMYK", (64, 64), (0, 255, 255, 0)), "JPEG", quality=95)
    for data in (adobe, without_adobe_marker(adobe)):
        assert pixel(open_upright(data), (32, 32)) == pytest.approx((232, 0, 17), abs=8)


@pytest.mark.parametrize(
    ("inks", "colour"),
    [
        ((60, 200, 230, 20), (174, 68, 43)),
        ((40, 160, 190, 60), (164, 87, 59)),
        ((30, 70, 90, 0), (218, 172, 150)),
        ((200, 120, 30, 10), (45, 105, 157)),
        ((150, 40, 200, 80), (81, 119, 66)),
        ((100, 80, 80, 40), (134, 132, 134)),
        ((0, 0, 0, 128), (134, 133, 134)),
    ],
)
def test_inks_without_a_profile_look_as_in_print(
    inks: tuple[int, ...], colour: tuple[int, ...]
) -> None:
    """Converted by libvips 8.14: ``icc_transform --input-profile cmyk``, relative, with BPC."""
    data = save(Image.new("CMYK", (8, 8), inks), "TIFF")
    assert pixel(open_upright(data), (4, 4)) == pytest.approx(colour, abs=12)


def test_paper_is_white_and_black_ink_is_black() -> None:
    for black in (0, 255):
        data = save(Image.new("CMYK", (8, 8), (0, 0, 0, black)), "TIFF")
        assert pixel(open_upright(data), (4, 4)) == (255 - black,) * 3


# --- 16 bits -----------------------------------------------------------------------------------


def png_16(values: np.ndarray[Any, Any], gamma: float) -> bytes:
    """Write rows of RGB or RGBA with 16 bits and a ``gAMA`` chunk, which Pillow cannot."""
    height, width, channels = values.shape
    rows = b"".join(b"\0" + row.astype(">u2").tobytes() for row in values)
    parts = {
        b"IHDR": struct.pack(">2I5B", width, height, 16, {3: 2, 4: 6}[channels], 0, 0, 0),
        b"gAMA": struct.pack(">I", round(100_000 * gamma)),
        b"IDAT": zlib.compress(rows),
        b"IEND": b"",
    }
    return b"\x89PNG\r\n\x1a\n" + b"".join(
        struct.pack(">I", len(body)) + name + body + struct.pack(">I", zlib.crc32(name + body))
        for name, body in parts.items()
    )


def tiff_16(values: np.ndarray[Any, Any], profile: bytes) -> bytes:
    """Write rows of RGB with 16 bits and a profile, which Pillow cannot."""
    height, width, _ = values.shape
    pixels = values.astype("<u2").tobytes()
    bits, icc = 8 + len(pixels), 8 + len(pixels) + 6
    short, long, undefined = 3, 4, 7
    entries = (
        (256, short, 1, width), (257, short, 1, height), (258, short, 3, bits), (259, short, 1, 1),
        (262, short, 1, 2), (273, long, 1, 8), (277, short, 1, 3), (278, short, 1, height),
        (279, long, 1, len(pixels)), (34675, undefined, len(profile), icc),
    )  # fmt: skip
    table = struct.pack("<H", len(entries)) + b"".join(struct.pack("<2H2I", *e) for e in entries)
    head = b"II*\0" + struct.pack("<I", icc + len(profile))
    return head + pixels + struct.pack("<3H", 16, 16, 16) + profile + table + bytes(4)


def in_srgb(light: np.ndarray[Any, Any]) -> np.ndarray[Any, Any]:
    """Return the exact levels of linear light (IEC 61966-2-1)."""
    return 255 * np.where(light <= 0.0031308, 12.92 * light, 1.055 * light ** (1 / 2.4) - 0.055)


def test_linear_16_bit_colours_have_no_banding() -> None:
    """8 bits would leave 6 of these shades, with up to 13 levels between them."""
    light = np.linspace(0, 0.02, 600)[None, :, None].repeat(3, 2)
    values = np.round(light * 65535)
    opaque = np.asarray(open_upright(png_16(values, 1)))
    assert np.abs(opaque - in_srgb(light)).max() < 1
    half_clear = np.concatenate([values, np.full((1, 600, 1), 0x8080)], 2)
    found = np.asarray(open_upright(png_16(half_clear, 1)))
    assert np.array_equal(found, np.insert(opaque, 3, 128, 2))


def test_16_bit_colours_can_keep_a_wide_gamut() -> None:
    with Image.open(GOLDEN / "icc-prophoto.png") as image:
        profile = image.info["icc_profile"]
    values = np.array([[(30000, 26000, 22000), (20000, 45000, 20000)]])
    deep = open_noted(tiff_16(values, profile), wide_gamut=True)
    shallow_file = save(
        Image.fromarray((values / 257).round().astype(np.uint8)), icc_profile=profile
    )
    shallow = open_noted(shallow_file, wide_gamut=True)
    assert deep.gamut is shallow.gamut is Gamut.P3
    assert np.abs(np.asarray(deep.image, int) - np.asarray(shallow.image)).max() <= 2


def test_wide_colours_of_16_bits_are_exact() -> None:
    """8 bits would give this sky red stripes, off by up to 5 levels."""
    with Image.open(GOLDEN / "icc-prophoto.png") as image:
        profile = image.info["icc_profile"]
    values = np.linspace((17000, 23000, 24000), (21000, 26000, 30000), 500).round()[None]
    light = (values / 65535) ** 1.8 @ ROMM_TO_SRGB.T
    found = np.asarray(open_upright(tiff_16(values, profile)))
    assert np.abs(found - in_srgb(light)).max() < 1


# --- HEIC, AVIF and JPEG 2000 --------------------------------------------------------------------


def test_a_heic_is_rotated_only_once() -> None:
    """Both the container and the EXIF specify a rotation by 90 degrees, as phones write it."""
    data = (GOLDEN / "turned.heic").read_bytes()
    header = probe(io.BytesIO(data), 10**6)
    assert (header.format, header.content_type) == ("heic", "image/heic")
    image = open_upright(data)
    assert image.size == (header.width, header.height) == (160, 240)
    upright = Image.open(GOLDEN / "grid.png").convert("RGB").transpose(Image.Transpose.ROTATE_270)
    for x, y in ((40, 40), (120, 40), (40, 120), (120, 120), (40, 200), (120, 200)):
        assert pixel(image, (x, y)) == pytest.approx(pixel(upright, (x, y)), abs=30)


@pytest.mark.parametrize("trailer", [b"", b"junk!"])
def test_a_heic_with_an_invalid_item_name_is_refused(trailer: bytes) -> None:
    """The plug-in would crash the process."""
    data = (GOLDEN / "turned.heic").read_bytes() + trailer
    assert probe(io.BytesIO(data), 10**6).format == "heic"
    with pytest.raises(UnreadableImageError, match="name"):
        probe(io.BytesIO(data.replace(b"\0Exif\0", b"\0Exi\xd7\0", 1)), 10**6)


def test_xmp_does_not_rotate_an_avif() -> None:
    """Only its container can."""
    xmp = (
        b'<x:xmpmeta xmlns:x="adobe:ns:meta/">'
        b'<rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">'
        b'<rdf:Description xmlns:tiff="http://ns.adobe.com/tiff/1.0/" tiff:Orientation="6"/>'
        b"</rdf:RDF></x:xmpmeta>"
    )
    assert open_upright(save(CAT, "JPEG", xmp=xmp)).size == CAT.size[::-1]
    assert open_upright(save(CAT, "AVIF", xmp=xmp)).size == CAT.size


def test_the_bare_codestream_of_jpeg_2000_is_read_too() -> None:
    data = save(CAT, "JPEG2000", no_jp2=True, quality_layers=[20], quality_mode="rates")
    assert data[:4] == b"\xff\x4f\xff\x51"
    assert open_upright(data).size == CAT.size


def test_the_profile_of_a_jpeg_2000_applies() -> None:
    """The profile replaces the enumerated colour space sRGB."""
    with Image.open(GOLDEN / "icc-prophoto.png") as image:
        profile = image.info["icc_profile"]
    data = save(CAT, "JPEG2000")
    colour = b"\0\0\0\x0fcolr\1\0\0\0\0\0\x10"
    header = data.index(b"jp2h") - 4
    length = int.from_bytes(data[header : header + 4], "big") - len(colour) + 11 + len(profile)
    profiled = (
        data[:header]
        + struct.pack(">I", length)
        + data[header + 4 :].replace(
            colour, struct.pack(">I", 11 + len(profile)) + b"colr\2\0\0" + profile, 1
        )
    )
    expected = open_upright(save(CAT, "PNG", icc_profile=profile))
    assert open_upright(profiled).tobytes() == expected.tobytes()
    assert open_upright(data).tobytes() == CAT.tobytes()


@pytest.mark.parametrize("bare", [False, True])
def test_jpeg_2000_with_more_than_8_bits_of_colour_is_refused(bare: bool) -> None:
    """Pillow would turn white into black."""
    data = save(CAT, "JPEG2000", no_jp2=bare)
    depth = data.index(b"\xff\x4f\xff\x51") + 42
    deep = data[:depth] + b"\x0f\1\1" * 3 + data[depth + 9 :]
    with pytest.raises(UnreadableImageError, match="8 bits"):
        probe(io.BytesIO(deep), 10**6)


# --- TIFF ----------------------------------------------------------------------------------------

GREYS = bytes(range(0, 256, 16))
COLOURS = Image.frombytes("RGB", (4, 4), bytes(range(0, 240, 5)))


def tiff(order: str, photometric: int, channels: list[bytes], number: str = "H") -> bytes:
    """Return 4 x 4 pixels, the channels one after the other, as Pillow does not write them.

    *number* is the type by ``struct``: integers of 16 bits, or floats of 32.
    """
    count, at, wide = len(channels), 8 + 2 + 10 * 12 + 4, struct.calcsize(number)
    tags = {
        256: (4,), 257: (4,), 258: (8 * wide,) * count, 259: (1,), 262: (photometric,),
        273: tuple(at + 18 + 16 * wide * n for n in range(count)), 277: (count,),
        279: (16 * wide,) * count, 284: (2,), 339: (1 if number == "H" else 3,),
    }  # fmt: skip
    entries, beyond = b"", b""
    for tag, values in tags.items():
        packed = struct.pack(f"{order}{len(values)}H", *values)
        if len(packed) > 4:
            packed, beyond = struct.pack(f"{order}I", at + len(beyond)), beyond + packed
        entries += struct.pack(f"{order}HHI", tag, 3, len(values)) + packed.ljust(4, b"\0")
    head = (b"II" if order == "<" else b"MM") + struct.pack(f"{order}HIH", 42, 8, len(tags))
    pixels = (
        struct.pack(order + number, 257 * value if number == "H" else value / 255)
        for value in b"".join(channels)
    )
    return head + entries + bytes(4) + beyond.ljust(18, b"\0") + b"".join(pixels)


@pytest.mark.parametrize("order", ["<", ">"])
def test_16_bit_channels_may_be_stored_separately(order: str) -> None:
    data = tiff(order, 2, [band.tobytes() for band in COLOURS.split()])
    assert open_upright(data).tobytes() == COLOURS.tobytes()


def test_camera_raw_files_are_refused() -> None:
    """As in a NEF: a small page, and the photo in a directory below it."""
    preview, below = {254: 1}, {330: 8}
    for tags in (preview, below):
        assert probe(io.BytesIO(save(CAT, "TIFF", tiffinfo=tags)), 10**6).format == "tiff"
    with pytest.raises(UnsupportedFormatError, match="raw"):
        probe(io.BytesIO(save(CAT, "TIFF", tiffinfo=preview | below)), 10**6)


@pytest.mark.parametrize(
    ("data", "reason"),
    [
        (tiff("<", 32803, [GREYS]), "a camera's raw file"),
        (tiff(">", 34892, [GREYS] * 3), "a camera's raw file"),
        (tiff("<", 2, [GREYS] * 3, "f"), "32-bit float TIFF is not supported"),
        (tiff("<", 2, [GREYS] * 3, "d"), "64-bit float TIFF is not supported"),
        (tiff("<", 32844, [GREYS]), "TIFF with 1 x 16 bits a pixel is not supported"),
        (
            tiff("<", 1, [GREYS]).replace(b"\x03\1\3\0\1\0\0\0\1\0", b"\x03\1\3\0\1\0\0\0\x65\x87"),
            "TIFF with compression 34661 is not supported",  # JBIG
        ),
    ],
)
def test_unsupported_tiff_is_refused_with_a_clear_message(data: bytes, reason: str) -> None:
    with pytest.raises(UnsupportedFormatError, match=reason):
        probe(io.BytesIO(data), 10**6)


@pytest.mark.parametrize("order", ["<", ">"])
def test_zero_may_mean_white_in_16_bits(order: str) -> None:
    data = tiff(order, 0, [bytes(255 - grey for grey in GREYS)])
    assert open_upright(data).getchannel("G").tobytes() == GREYS


@pytest.mark.parametrize("order", ["<", ">"])
def test_floats_are_read_in_both_byte_orders(order: str) -> None:
    greys = [*GREYS[:-1], 255]
    image = open_upright(tiff(order, 1, [bytes(greys)], "f"))
    assert list(image.getchannel("G").tobytes()) == greys


# --- cut files -----------------------------------------------------------------------------------


@pytest.mark.parametrize("progressive", [False, True])
@pytest.mark.parametrize("missing", [1, 2])
def test_a_jpeg_may_lack_its_end_marker(progressive: bool, missing: int) -> None:
    data = save(CAT, "JPEG", progressive=progressive)
    cut = open_noted(data[:-missing])
    assert codes(cut) == ["truncated_accepted"]
    assert cut.image.tobytes() == open_upright(data).tobytes()


@pytest.mark.parametrize("progressive", [False, True])
def test_a_jpeg_may_lack_its_last_bytes(progressive: bool) -> None:
    data = save(CAT, "JPEG", quality=92, progressive=progressive)
    cut = open_noted(data[:-40])
    assert codes(cut) == ["truncated_accepted"]
    above_last_blocks = 0, 0, CAT.width, CAT.height - 17
    assert cut.image.crop(above_last_blocks) == open_upright(data).crop(above_last_blocks)


@pytest.mark.parametrize("progressive", [False, True])
@pytest.mark.parametrize("missing", [2, 40])
def test_every_stage_opens_a_truncated_jpeg_that_was_accepted(
    progressive: bool, missing: int
) -> None:
    data = save(CAT, "JPEG", quality=92, progressive=progressive)[:-missing]
    assert open_upright(data) == open_noted(data).image


def test_a_truncated_original_gets_its_watermark() -> None:
    data = save(CAT, "JPEG", quality=92)[:-40]
    parameters = WatermarkParameters(renditions=("original",), text="Ada")
    (picture,) = watermark({"original": data}, parameters).pictures
    assert (picture.width, picture.height) == CAT.size


def with_a_scan_per_channel(image: Image.Image) -> bytes:
    """Return a baseline JPEG that is not interleaved, made of the scans of three grey ones."""
    files = [save(channel, "JPEG", quality=92) for channel in image.convert("YCbCr").split()]
    frame = struct.Struct(">2sHBHHB")
    size = image.height, image.width
    grey_frame = frame.pack(b"\xff\xc0", 11, 8, *size, 1) + b"\1\x11\0"
    colour_frame = frame.pack(b"\xff\xc0", 17, 8, *size, 3) + b"\1\x11\0\2\x11\0\3\x11\0"
    scan_start = b"\xff\xda\0\x08\1"
    tables, _ = files[0].split(scan_start)
    data = tables.replace(grey_frame, colour_frame)
    for number, file in enumerate(files, start=1):
        _, scan = file.split(scan_start)
        data += scan_start + bytes([number]) + scan[1:-2]
    return data + b"\xff\xd9"


def test_a_truncated_jpeg_needs_all_its_colours() -> None:
    data = with_a_scan_per_channel(CAT)
    assert codes(open_noted(data)) == []
    assert codes(open_noted(data[:-10])) == ["truncated_accepted"]
    last_scan_at = data.rindex(b"\xff\xda")
    for length in (last_scan_at - 10, (last_scan_at + len(data)) // 2):
        with pytest.raises(UnreadableImageError):
            open_noted(data[:length])


def test_an_appended_end_marker_does_not_hide_missing_bytes() -> None:
    data = save(CAT, "JPEG", quality=92)
    assert codes(open_noted(data[:-40] + b"\xff\xd9")) == ["truncated_accepted"]


@pytest.mark.parametrize("progressive", [False, True])
@pytest.mark.parametrize("share", [0.1, 0.5, 0.9])
def test_a_jpeg_that_lacks_more_is_refused(progressive: bool, share: float) -> None:
    data = save(CAT, "JPEG", progressive=progressive)
    with pytest.raises(UnreadableImageError):
        open_noted(data[: int(len(data) * share)])


def test_a_progressive_jpeg_needs_its_last_scan() -> None:
    data = save(CAT, "JPEG", quality=92, progressive=True)
    second_scan_at = data.index(b"\xff\xda", data.index(b"\xff\xda") + 1)
    with pytest.raises(UnreadableImageError):
        open_noted(data[: data.rindex(b"\xff\xc4", 0, second_scan_at) - 10])


def zero_filled(data: bytes, kept_share: float) -> bytes:
    """Return what a broken copy leaves of a file whose space was reserved."""
    return data[: int(len(data) * kept_share)].ljust(len(data), b"\0")


@pytest.mark.parametrize("options", [{"progressive": True}, {"quality": 100}, {"optimize": True}])
@pytest.mark.parametrize("share", [0.2, 0.5, 0.8])
def test_a_jpeg_with_zeros_in_place_of_its_end_is_refused(options: Any, share: float) -> None:
    with pytest.raises(UnreadableImageError, match="truncated"):
        open_noted(zero_filled(save(CAT, "JPEG", **options), share))


def test_a_progressive_jpeg_that_ends_between_two_scans_is_refused() -> None:
    data = save(CAT, "JPEG", progressive=True)
    with pytest.raises(UnreadableImageError, match="truncated"):
        open_noted(data[: data.rindex(b"\xff\xc4")])


@pytest.mark.parametrize("progressive", [False, True])
@pytest.mark.parametrize("end", [b"\xff\xd9", b""])
def test_zeros_after_the_picture_are_no_damage(progressive: bool, end: bytes) -> None:
    data = save(CAT, "JPEG", progressive=progressive)
    assert open_noted(data[:-2] + end + bytes(5000)).image == open_noted(data).image


def test_an_even_area_that_is_coded_as_zeros_is_no_damage() -> None:
    image = Image.new("L", (256, 512), "white")
    image.paste(CAT.resize((256, 64)))
    files = (save(image, "JPEG", optimize=True, quality=quality) for quality in range(50, 99))
    data = next(file for file in files if file.endswith(bytes(100) + b"\xff\xd9"))
    assert open_noted(data[:-2]).image == open_noted(data).image


def test_a_baseline_jpeg_with_odd_headers_may_lack_its_end_marker() -> None:
    data = save(CAT, "JPEG")
    without_range = data.replace(b"\3\x11\0\x3f\0", b"\3\x11\0\0\0", 1)
    with_stray_bytes = data[:20] + b"stray" + data[20:]
    assert without_range != data
    for odd in (without_range, with_stray_bytes):
        assert open_noted(odd[:-2]).image == open_noted(data).image


@pytest.mark.parametrize("progressive", [False, True])
def test_a_jpeg_with_a_thumbnail_may_lack_its_end_marker(progressive: bool) -> None:
    thumbnail = b"JFXX\0\x10" + save(CAT.resize((40, 30)), "JPEG")
    segment = b"\xff\xe0" + struct.pack(">H", 2 + len(thumbnail)) + thumbnail
    data = with_segment(save(CAT, "JPEG", progressive=progressive), segment)
    assert codes(open_noted(data[:-2])) == ["truncated_accepted"]
    with pytest.raises(UnreadableImageError):
        open_noted(data[:-3000])


@pytest.mark.parametrize("share", [0.1, 0.5, 0.9])
def test_a_truncated_jpeg_with_an_end_marker_is_refused(share: float) -> None:
    data = save(CAT, "JPEG", quality=90)
    with pytest.raises(UnreadableImageError, match="truncated"):
        open_noted(data[: int(len(data) * share)] + b"\xff\xd9")
    with pytest.raises(UnreadableImageError, match="truncated"):
        open_noted(data[: int(len(data) * share)] + b"\xff\xd9", 100)


@pytest.mark.parametrize("box", [None, 60])
def test_a_flat_corner_does_not_count_as_truncated(box: int | None) -> None:
    image = CAT.copy()
    image.paste((128, 128, 128), (0, 150, *image.size))
    for progressive in (False, True):
        assert codes(open_noted(save(image, "JPEG", progressive=progressive), box)) == []


@pytest.mark.parametrize("progressive", [False, True])
@pytest.mark.parametrize("fill", [b"\xff", b"\xff" * 5])
def test_fill_bytes_before_the_end_marker_are_no_damage(progressive: bool, fill: bytes) -> None:
    image = CAT.copy()
    image.paste("black", (0, 150, *image.size))  # a flat corner starts the check for truncation
    data = save(image, "JPEG", progressive=progressive)
    assert open_noted(data[:-2] + fill + data[-2:]) == open_noted(data)
    with pytest.raises(UnreadableImageError, match="truncated"):
        open_noted(data[: len(data) // 20] + fill + data[-2:])


@pytest.mark.parametrize("box", [None, 60])
@pytest.mark.parametrize("restarts", [0, 1])
@pytest.mark.parametrize("subsampling", ["4:4:4", "4:2:0"])
def test_a_complete_jpeg_is_decoded_only_once(
    box: int | None, restarts: int, subsampling: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    image = CAT.copy()
    image.paste("white", (0, 150, *image.size))
    data = save(image, "JPEG", subsampling=subsampling, restart_marker_rows=restarts)
    monkeypatch.setattr(opening, "is_whole", pytest.fail)
    assert open_noted(data, box).image.tobytes() == open_upright(data, box).tobytes()


@pytest.mark.parametrize("missing", [3, 30, 300, 3000])
def test_a_truncated_jpeg_cannot_be_decoded_without_its_end_marker(missing: int) -> None:
    data = save(CAT, "JPEG", quality=90)
    for kept, whole in ((len(data) - 2, True), (len(data) - 2 - missing, False)):
        source = JpegImageFile(io.BytesIO(data[:kept] + b"\xff\xd9"))
        assert hold_back_end(source)
        with nullcontext() if whole else pytest.raises(OSError, match="truncated"):
            source.load()


@pytest.mark.parametrize(
    ("recoded", "original"),
    [
        ("jpeg-arithmetic.jpg", SAMPLES / "coffee-gps.jpg"),
        ("jpeg-arithmetic-progressive.jpg", GOLDEN / "jpeg.jpg"),
    ],
)
def test_arithmetic_coding_gives_the_same_pixels(recoded: str, original: Path) -> None:
    data = (GOLDEN / recoded).read_bytes()
    expected = open_upright(original.read_bytes())
    assert open_noted(data) == Opened(expected, ())
    with pytest.raises(UnreadableImageError):
        open_noted(data[:-100])


@pytest.mark.parametrize(
    ("format_", "trailer"), [("PNG", 12), ("GIF", 1), ("JPEG", 2)], ids=["png", "gif", "jpeg"]
)
def test_only_the_trailer_may_be_missing(format_: str, trailer: int) -> None:
    data = save(CAT, format_)
    whole = open_upright(data)
    assert open_noted(data[:-trailer]).image.tobytes() == whole.tobytes()
    with pytest.raises(UnreadableImageError):
        open_noted(data[: -trailer - (3000 if format_ == "JPEG" else 60)])
