"""Metadata is read in the less usual forms that cameras and programs write."""

import struct
from typing import Any

import pytest
from PIL import ExifTags, Image
from PIL.PngImagePlugin import PngInfo

from photo_pipeline.api.uploading.sidecar import parse_sidecar
from photo_pipeline.domain.values.texts.camera import describe_camera
from photo_pipeline.imaging.checks.privacy import privacy
from photo_pipeline.imaging.content_credentials.embedding import inserted, removed, wrapped
from photo_pipeline.imaging.content_credentials.jumbf import superbox
from photo_pipeline.imaging.metadata.exif import make_exif
from photo_pipeline.imaging.metadata.file_metadata import read_metadata
from photo_pipeline.imaging.metadata.upload import read_upload
from photo_pipeline.imaging.metadata.xmp import read_packet
from photo_pipeline.pipeline.stages.resize import ResizeParameters, resize
from support.labelled_photos import packet
from support.pictures import save

Tag = ExifTags.Base
PICTURE = Image.new("RGB", (40, 30), "teal")
JPEG = save(PICTURE, "JPEG")
IPTC_CREATOR = b"\x1c\2\x50\0\3Ada"
GROK_SIGNATURE = "Signature: " + "q7Lm/2Zx+Ab9" * 25 + "=="
UUID = "0b6f3c52-7d1e-4a98-b2c4-5e8f9a1d3c70"
KEEP_CAMERA = ResizeParameters.model_validate({"sizes": [16], "metadata": {"keep": ["camera"]}})


def photo(tags: dict[int, Any] | None = None, properties: str = "") -> bytes:
    """Return a JPEG with *tags* in its Exif directory, and *properties* in its XMP."""
    exif = Image.Exif()
    exif.get_ifd(ExifTags.IFD.Exif).update(tags or {})
    xmp = (
        '<rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#"><rdf:Description '
        'xmlns:e="http://ns.adobe.com/exif/1.0/" xmlns:ex="http://cipa.jp/exif/1.0/" '
        f"{properties}/></rdf:RDF>"
    )
    return save(PICTURE, "JPEG", exif=exif, xmp=xmp.encode())


def exposure(data: bytes) -> dict[str, float]:
    camera = describe_camera(read_upload(data).embedded) or {}
    return {name: value for name, value in camera.items() if value}


def segment(marker: int, payload: bytes) -> bytes:
    return struct.pack(">BBH", 0xFF, marker, 2 + len(payload)) + payload


@pytest.mark.parametrize(
    ("properties", "expected"),
    [
        (
            'e:ExposureTime="1/250" e:FNumber="28/10" e:FocalLength="85/1" e:ISOSpeedRatings="400"',
            {"exposure_s": 0.004, "f_number": 2.8, "focal_length_mm": 85, "iso": 400},
        ),
        (
            'e:ExposureTime="30" e:FNumber="2.8" ex:PhotographicSensitivity="0100"',
            {"exposure_s": 30, "f_number": 2.8, "iso": 100},
        ),
        ('e:ExposureTime="1/0" e:FNumber="f/2" e:FocalLength="0/1" e:ISOSpeedRatings="3/2"', {}),
    ],
)
def test_exposure_is_read_from_xmp_and_kept(properties: str, expected: dict[str, float]) -> None:
    data = photo(properties=properties)
    assert exposure(data) == expected
    (rendition,) = resize({"original": data}, KEEP_CAMERA).pictures
    assert exposure(rendition.data) == expected


@pytest.mark.parametrize(
    ("tags", "properties", "iso"),
    [
        ({Tag.ISOSpeedRatings: 65535, Tag.RecommendedExposureIndex: 102400}, "", 102400),
        ({Tag.ISOSpeedRatings: 65535, Tag.StandardOutputSensitivity: 80000}, "", 80000),
        ({Tag.ISOSpeedRatings: 65535}, "", None),
        ({Tag.ISOSpeedRatings: 400, Tag.RecommendedExposureIndex: 500}, "", 400),
        ({Tag.ISOSpeedRatings: 400}, 'e:ISOSpeedRatings="500"', 400),
        ({}, 'e:ISOSpeedRatings="65535" e:RecommendedExposureIndex="102400"', 102400),
    ],
)
def test_iso_speed_is_the_real_one(tags: dict[int, int], properties: str, iso: int | None) -> None:
    data = photo(tags, properties)
    assert exposure(data).get("iso") == iso
    (rendition,) = resize({"original": data}, KEEP_CAMERA).pictures
    assert read_metadata(rendition.data).fields.get("iso") == ("400" if iso == 400 else None)


@pytest.mark.parametrize(
    ("field", "text", "is_kept"),
    [
        ("caption", GROK_SIGNATURE, False),
        ("caption", "Signature: Rembrandt", True),
        ("creator", UUID, True),
        ("lens_model", "----", False),
        ("lens_model", "18-55", True),
    ],
)
def test_machine_written_text_is_ignored(field: str, text: str, is_kept: bool) -> None:
    data = save(PICTURE, "JPEG", exif=b"Exif\0\0" + make_exif({field: text}))
    assert read_upload(data).embedded == ({field: text} if is_kept else {})


@pytest.mark.parametrize("caption", ["Harbour", GROK_SIGNATURE], ids=["photo", "grok"])
def test_uuid_is_ignored_only_beside_the_signature_of_grok(caption: str) -> None:
    fields = {"creator": UUID, "caption": caption}
    expected = fields if caption == "Harbour" else {}
    data = save(PICTURE, "JPEG", exif=b"Exif\0\0" + make_exif(fields))
    assert read_upload(data).embedded == expected
    assert parse_sidecar(fields) == (expected, {})


def test_uuid_of_the_upload_reaches_a_size_made_from_a_rendition() -> None:
    uploaded = {"sizes": [32], "metadata": {"texts": {"creator": UUID}}}
    (rendition,) = resize({"original": JPEG}, ResizeParameters.model_validate(uploaded)).pictures
    (size,) = resize({"original": rendition.data}, ResizeParameters(sizes=(16,))).pictures
    assert read_metadata(size.data).fields == {"creator": UUID}


@pytest.mark.parametrize("encoding", ["utf-16-be", "utf-16-le"])
@pytest.mark.parametrize("byte_order_mark", ["", "\ufeff"])
def test_xmp_may_be_in_utf_16(encoding: str, byte_order_mark: str) -> None:
    text = byte_order_mark + packet({"dc:title": "Два кота"}).decode() + "\n "
    metadata = read_metadata(save(PICTURE, "WEBP", xmp=text.encode(encoding)))
    assert metadata.fields == {"title": "Два кота"}
    assert not read_packet(text.encode(encoding)).is_damaged


def test_stray_bytes_between_segments_hide_nothing() -> None:
    exif = segment(0xE1, b"Exif\0\0" + make_exif({"creator": "Ada"}))
    data = JPEG[:2] + segment(0xFE, b"") + b"?>" + exif + JPEG[2:]
    assert read_upload(data).embedded == {"creator": "Ada"}
    assert "unknown" in privacy(data, read_metadata(data), {"creator": "Ada"}).found


def test_manifest_after_fill_bytes_is_removed() -> None:
    signed = inserted(JPEG, wrapped(JPEG, superbox(b"c2pa", "c2pa", b"")))
    assert removed(signed[:2] + b"\xff\xff" + signed[2:]) == JPEG[:2] + b"\xff\xff" + JPEG[2:]


def test_image_resources_may_span_segments() -> None:
    clipping_path = b"8BIM\x07\xd0\0\0" + struct.pack(">I", 70_000) + bytes(70_000)
    iptc = b"8BIM\4\4\0\0" + struct.pack(">I", len(IPTC_CREATOR)) + IPTC_CREATOR
    resources = clipping_path + iptc
    parts = (resources[:65_000], resources[65_000:])
    segments = b"".join(segment(0xED, b"Photoshop 3.0\0" + part) for part in parts)
    assert read_upload(JPEG[:2] + segments + JPEG[2:]).embedded == {"creator": "Ada"}


def test_png_may_have_iptc_without_image_resources() -> None:
    chunks = PngInfo()
    chunks.add_text("Raw profile type iptc", f"\niptc\n{len(IPTC_CREATOR)}\n{IPTC_CREATOR.hex()}\n")
    assert read_upload(save(PICTURE, "PNG", pnginfo=chunks)).embedded == {"creator": "Ada"}


def test_exif_of_a_png_may_have_the_prefix_of_jpeg() -> None:
    prefixes = b"Exif\0\0" * 2  # Pillow removes the first
    data = save(PICTURE, "PNG", exif=prefixes + make_exif({"creator": "Ada"}))
    assert b"eXIfExif" in data
    assert read_upload(data).embedded == {"creator": "Ada"}
