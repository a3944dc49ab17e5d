"""The privacy check finds metadata that was planted without our own writer."""

import struct
import zlib
from typing import Any

import pytest
from PIL import Image

from photo_pipeline.domain.values.receipt import Receipt
from photo_pipeline.domain.values.stage import Picture
from photo_pipeline.errors import PrivacyViolationError
from photo_pipeline.imaging.checks.fidelity import Made, Reference
from photo_pipeline.imaging.checks.privacy import privacy
from photo_pipeline.imaging.checks.receipts import Expected, certified, receipts
from photo_pipeline.imaging.metadata.file_metadata import read_metadata, save_options
from support.pictures import save

IMAGE = Image.linear_gradient("L").convert("RGB")
NOTHING = read_metadata(b"")


def found(data: bytes) -> dict[str, int]:
    return dict(privacy(data, NOTHING, {}).found)


def jpeg_with(marker: int, payload: bytes) -> bytes:
    data = save(IMAGE, "JPEG")
    return data[:2] + struct.pack(">BBH", 0xFF, marker, len(payload) + 2) + payload + data[2:]


def png_with(kind: bytes, payload: bytes) -> bytes:
    data = save(IMAGE, "PNG")
    chunk = struct.pack(">I", len(payload)) + kind + payload
    return data[:33] + chunk + struct.pack(">I", zlib.crc32(kind + payload)) + data[33:]


def webp_with(kind: bytes, payload: bytes) -> bytes:
    data = save(IMAGE, "WEBP")
    body = data[8:] + kind + struct.pack("<I", len(payload)) + payload
    return b"RIFF" + struct.pack("<I", len(body)) + body


CITY = b"8BIM\4\4\0\0\0\0\0\x0a\x1c\2\x5a\0\5Paris"
"""A Photoshop image resource with an IPTC dataset."""


def box(kind: bytes, payload: bytes) -> bytes:
    return struct.pack(">I", len(payload) + 8) + kind + payload


@pytest.mark.parametrize("format_", ["JPEG", "PNG", "WEBP", "AVIF"])
def test_nothing_is_found_in_a_picture_without_metadata(format_: str) -> None:
    assert found(save(IMAGE, format_)) == {}
    assert found(save(IMAGE.convert("RGBA"), format_) if format_ != "JPEG" else b"") == {}


@pytest.mark.parametrize("options", [{"progressive": True}, {"restart_marker_rows": 1}, {}])
def test_every_kind_of_jpeg_is_read_to_its_end(options: dict[str, bool]) -> None:
    data = save(IMAGE, "JPEG", **options)
    assert found(data) == {}
    assert found(data + b"\0\0\0\x18ftypmp42 a motion photo") == {"trailing_data": 1}
    comment = b"\xff\xfe\0\x08secret"
    assert found(data[:-2] + comment + data[-2:]) == {"comment": 1}


@pytest.mark.parametrize(
    ("data", "expected"),
    [
        (jpeg_with(0xFE, b"secret"), "comment"),
        (jpeg_with(0xE0, b"JFXX\0\x10thumbnail"), "thumbnail"),
        (jpeg_with(0xE2, b"MPF\0further"), "further_pictures"),
        (jpeg_with(0xE2, b"ICC_PROFILE\0\1\1profile"), "icc_profile"),
        (jpeg_with(0xE4, b"who knows"), "unknown"),
        (jpeg_with(0xDC, b"secret"), "unknown"),
        (jpeg_with(0xE1, b"Exif\0\0nonsense"), "unknown"),
        (jpeg_with(0xED, b"Photoshop 3.0\0" + CITY), "location"),
        (png_with(b"tEXt", b"Comment\0secret"), "text"),
        (png_with(b"tIME", b"\7\xea\1\1\1\1\1"), "capture_time"),
        (png_with(b"iCCP", b"name\0\0"), "icc_profile"),
        (png_with(b"prVt", b"secret"), "unknown"),
        (save(IMAGE, "PNG") + b"more", "trailing_data"),
        (save(IMAGE, "PNG")[:-12] + b"\0\0\0\6IENDsecret\0\0\0\0", "trailing_data"),
        (webp_with(b"ICCP", b"prof"), "icc_profile"),
        (webp_with(b"abcd", b"secret"), "unknown"),
        (save(IMAGE, "WEBP") + b"more", "trailing_data"),
        (save(IMAGE, "AVIF") + box(b"uuid", b"x" * 20), "unknown"),
        (save(IMAGE, "AVIF") + box(b"free", b"secret"), "unknown"),
        (save(IMAGE, "AVIF") + box(b"mdat", b"secret"), "trailing_data"),
    ],
)  # fmt: skip
def test_planted_metadata_is_found(data: bytes, expected: str) -> None:
    assert expected in found(data)


def test_frames_do_not_count_as_trailing_data() -> None:
    data = save(IMAGE, "AVIF", save_all=True, append_images=[IMAGE.rotate(90)])
    assert found(data) == {"further_pictures": 1}


def test_bytes_outside_of_exif_tags_are_found() -> None:
    tiff = b"II*\0\x08\0\0\0" + b"\0\0" + b"\0\0\0\0"
    assert found(jpeg_with(0xE1, b"Exif\0\0" + tiff)) == {}
    assert found(jpeg_with(0xE1, b"Exif\0\0" + tiff + b"secret")) == {"unknown": 1}


def test_a_text_instead_of_the_exif_version_is_found() -> None:
    tiff = b"II*\0\x08\0\0\0" + b"\1\0\0\x90\7\0\6\0\0\0\x1a\0\0\0" + b"\0\0\0\0" + b"secret"
    assert found(jpeg_with(0xE1, b"Exif\0\0" + tiff)) == {"technical": 1}


@pytest.mark.parametrize("inner", [b"><!-- 48.85 -->", b" x:xmptk='48.85'>", b" place='48.85'>"])
def test_comments_and_attributes_in_xmp_are_found(inner: bytes) -> None:
    packet = b"<x:xmpmeta xmlns:x='adobe:ns:meta/'" + inner + b"</x:xmpmeta>"
    assert found(jpeg_with(0xE1, b"http://ns.adobe.com/xap/1.0/\0" + packet)) == {"xmp": 1}


def test_a_kept_field_must_have_the_expected_value() -> None:
    location = "48.85 N 2.29 E"
    data = save(IMAGE, "JPEG", **save_options("jpeg", {"copyright": location}))
    assert privacy(data, NOTHING, {"copyright": location}).found == {}
    assert privacy(data, NOTHING, {"copyright": "(c) Ada"}).found == {"copyright": 2}


ADA = {"copyright": "(c) Ada"}
PACKET = """<x:xmpmeta xmlns:x='adobe:ns:meta/'>
  <r:RDF xmlns:r='http://www.w3.org/1999/02/22-rdf-syntax-ns#'>
    <r:Description xmlns:dc='http://purl.org/dc/elements/1.1/'>
      <dc:rights>%s</dc:rights>
    </r:Description>
  </r:RDF>
</x:xmpmeta>"""


def exif_of(tags: dict[int, object]) -> Image.Exif:
    exif = Image.Exif()
    exif.update(tags)
    return exif


@pytest.mark.parametrize(
    "options",
    [
        {"exif": exif_of({0x8298: "(c) Ada"})},
        {"exif": exif_of({0x8298: "(c) Ada", 0x8769: {0x9000: b"0231"}})},
        {"xmp": (PACKET % "(c) Ada").encode()},
        {"xmp": (PACKET % "<r:Alt><r:li xml:lang='x-default'>(c) Ada</r:li></r:Alt>").encode()},
    ],
)
@pytest.mark.parametrize("format_", ["JPEG", "WEBP"])
def test_a_kept_field_may_be_written_by_any_program(format_: str, options: dict[str, Any]) -> None:
    receipt = privacy(save(IMAGE, format_, **options), NOTHING, ADA)
    assert receipt.kept == ADA
    assert receipt.found == {}


MAIN = b"Exif\0\0MM\0*\0\0\0\x08\0\2" + b"\x82\x98\0\2\0\0\0\2A\0\0\0"  # 1 of 2 tags


@pytest.mark.parametrize(
    "exif",
    [
        exif_of({0x8298: "A"}).tobytes() + b"48.85 N",
        exif_of({0x8298: "A" + " " * 9999 + "48.85 N"}).tobytes(),
        exif_of({0x8298: "A", 0x8769: {0x8827: (400, *b"48.85 N")}}).tobytes(),
        MAIN + b"\x82\x98\0\2\0\0\0\4" + b"48N\0" + b"\0\0\0\0",  # the same tag again
        MAIN + b"\x82\x99\0\x63\0\0\0\4" + b"48N\0" + b"\0\0\0\0",  # of an unknown type
    ],
)
def test_bytes_hidden_beside_a_kept_exif_field_are_found(exif: bytes) -> None:
    receipt = privacy(save(IMAGE, "JPEG", exif=exif), NOTHING, {"copyright": "A", "iso": "400"})
    assert receipt.kept["copyright"] == "A"
    assert receipt.found == {"unknown": 1}


@pytest.mark.parametrize(
    "inner",
    [
        "(c) Ada<!-- 48.85 -->",
        "(c) Ada<?place 48.85?>",
        "(c) Ada" + " " * 9999 + "48.85",
        "<r:Alt><r:li>(c) Ada</r:li><r:li xml:lang='de'>48.85</r:li></r:Alt>",
        "(c) Ada</dc:rights><dc:N48.85/><dc:rights>",
    ],
)
def test_bytes_hidden_beside_a_kept_xmp_field_are_found(inner: str) -> None:
    assert privacy(save(IMAGE, "JPEG", xmp=(PACKET % inner).encode()), NOTHING, ADA).found


def test_a_leak_raises_an_error() -> None:
    leaking = Picture(name="640", data=jpeg_with(0xFE, b"x"), width=256, height=256, format="jpeg")
    with pytest.raises(PrivacyViolationError, match="rendition 640: comment: 1"):
        certified([leaking], {"640": Expected(Made(leaking.data, Reference(IMAGE)), NOTHING, {})})


def test_a_receipt_lists_its_violations() -> None:
    data = jpeg_with(0xFE, b"secret")
    receipt: Receipt = receipts({"a": Expected(Made(data, Reference(IMAGE)), NOTHING, {})})["a"]
    assert receipt.violations() == ("comment: 1",)
