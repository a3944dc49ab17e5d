"""Metadata is read from every format, and written with a few fields only."""

import io
import random
import re
import struct
import tracemalloc
import zlib
from hashlib import md5
from typing import Any

import pytest
from PIL import Image
from PIL.ExifTags import IFD, Base
from PIL.PngImagePlugin import PngInfo
from pydantic import ValidationError

from photo_pipeline.domain.presets.metadata import MAX_FIELD, MetadataParameters
from photo_pipeline.domain.values.stage import ORIGINAL, Output, Subject
from photo_pipeline.domain.values.texts.fields import FIELDS
from photo_pipeline.domain.values.texts.groups import Group
from photo_pipeline.imaging.checks.privacy import privacy
from photo_pipeline.imaging.metadata.exif import make_exif
from photo_pipeline.imaging.metadata.file_metadata import read_metadata, save_options
from photo_pipeline.imaging.metadata.items import one_line
from photo_pipeline.imaging.metadata.upload import read_upload
from photo_pipeline.imaging.metadata.xmp import xmp_items
from photo_pipeline.imaging.metadata.xmp_packet import make_xmp
from photo_pipeline.pipeline.stages.resize import STAGE, ResizeParameters, resize
from support.labelled_photos import SOURCE_TYPE, packet
from support.paths import SAMPLES
from support.pictures import save

FORMATS = ("JPEG", "PNG", "WEBP", "AVIF")
EVERYTHING = {
    "creator": "Ada Löve; Bob & Co <b>",
    "credit": 'An "agency"',
    "copyright": "© 2026 写真",
    "usage_terms": "Ask first",
    "web_statement": "https://example.org/?a=1&b=2",
    "licence": "https://creativecommons.org/licenses/by/4.0/",
    "licensor_url": "https://example.org/buy",
    "data_mining": "prohibited-ai-training",
    "constraints": "Only for museums",
    "digital_source_type": "compositeWithTrainedAlgorithmicMedia",
    "ai_system": "Example <Diffusion>",
    "ai_system_version": "4.2",
    "alt_text": 'A "red" disc & a cat',
    "title": "Harbour",
    "headline": "Harbour opens",
    "caption": "The minister & a crane, 2026.",
    "keywords": "harbour; Kiel; R&D",
    "make": "Maker",
    "model": "X",
    "lens_model": "A lens",
    "exposure_time": "1/60",
    "f_number": "14/5",
    "iso": "400",
    "focal_length": "35/1",
    "captured_at": "2026:01:02 03:04:05",
    "captured_offset": "+01:00",
    "projection": "equirectangular",
    "heading": "350.0",
    "pitch": "-1.5",
    "roll": "0",
    "sphere_width": "4000",
    "sphere_height": "2000",
    "area_width": "4000",
    "area_height": "2000",
    "area_left": "0",
    "area_top": "0",
}


def written(format_: str, fields: dict[str, str], mode: str = "RGB") -> bytes:
    name = format_.lower()
    return save(Image.new(mode, (40, 30), "teal"), format_, **save_options(name, fields))


def sample(name: str) -> bytes:
    return (SAMPLES / name).read_bytes()


def test_every_field_can_be_written_and_read() -> None:
    assert EVERYTHING.keys() == FIELDS.keys()


@pytest.mark.parametrize("mode", ["RGB", "RGBA"])
@pytest.mark.parametrize("format_", FORMATS)
def test_written_fields_are_read_back_and_nothing_else(format_: str, mode: str) -> None:
    if (format_, mode) == ("JPEG", "RGBA"):
        return
    data = written(format_, EVERYTHING, mode)
    assert read_metadata(data).fields == EVERYTHING
    receipt = privacy(data, read_metadata(b""), EVERYTHING)
    assert receipt.found == {}
    assert receipt.kept == EVERYTHING


@pytest.mark.parametrize("format_", FORMATS)
def test_without_fields_nothing_is_written(format_: str) -> None:
    data = written(format_, {})
    assert data == save(Image.new("RGB", (40, 30), "teal"), format_)
    assert read_metadata(data).groups == frozenset()


def test_exif_of_an_animated_webp_has_no_jpeg_header() -> None:
    frames = [Image.new("RGB", (40, 30), colour) for colour in ("teal", "red")]
    options = {"save_all": True, "append_images": frames[1:], **save_options("webp", EVERYTHING)}
    data = save(frames[0], "WEBP", **options)
    # The structure itself (RFC 9649, 2.7), without the prefix that it has in a JPEG.
    assert data[data.index(b"EXIF") + 8 :].startswith(make_exif(EVERYTHING))


def test_text_in_the_exif_directory_is_utf8_of_the_type_ascii() -> None:
    exif = Image.Exif()
    exif.load(make_exif({"lens_model": "Voigtländer"}))
    lens = exif.get_ifd(IFD.Exif)[Base.LensModel]
    assert lens == "Voigtländer".encode().decode("latin-1")  # Pillow decodes ASCII as Latin-1


@pytest.mark.parametrize(
    ("numbers", "kept"),
    [((28, 10), "14/5"), ((10, 1250), "1/125"), ((0, 10), "0/1"), ((0, 0), "0/0")],
)
def test_unreduced_fraction_is_no_leak(numbers: tuple[int, int], kept: str) -> None:
    """Cameras write such fractions, and stored renditions have them too."""
    exif = make_exif({"f_number": "77/13"})
    exif = exif.replace(struct.pack("<II", 77, 13), struct.pack("<II", *numbers))
    unreduced = save(Image.new("RGB", (8, 8)), "JPEG", exif=b"Exif\0\0" + exif)
    source = read_metadata(unreduced)
    for rendition in (unreduced, written("JPEG", dict(source.fields))):
        receipt = privacy(rendition, source, source.fields)
        assert (receipt.found, receipt.kept) == ({}, {"f_number": kept})


def test_equal_fields_give_equal_bytes_in_any_order() -> None:
    turned = dict(reversed(EVERYTHING.items()))
    assert make_exif(turned) == make_exif(EVERYTHING)
    assert make_xmp(turned) == make_xmp(EVERYTHING)


@pytest.mark.parametrize(
    ("keep", "names"),
    [
        ((), set()),
        (("copyright",), {"copyright"}),
        (("copyright", "creator", "licence"), {"copyright", "creator"}),
        (("camera",), {"make", "model", "lens_model", "exposure_time", "f_number", "iso",
                       "focal_length"}),
        (("capture_time",), {"captured_at", "captured_offset"}),
    ],
)  # fmt: skip
def test_a_preset_chooses_the_fields_to_keep(keep: Any, names: set[str]) -> None:
    parameters = ResizeParameters(sizes=(200,), metadata=MetadataParameters(keep=keep))
    (picture,) = resize({ORIGINAL: sample("coffee-gps.jpg")}, parameters).pictures
    assert picture.receipt is not None
    assert set(picture.receipt.privacy.kept) == names
    assert set(read_metadata(picture.data).fields) == names
    assert {"gps", "person", "serial_numbers", "comment"} <= set(picture.receipt.privacy.removed)


@pytest.mark.parametrize("group", ["gps", "serial_numbers", "person", "maker_note", "thumbnail"])
def test_no_preset_can_keep_locations_serial_numbers_or_people(group: str) -> None:
    with pytest.raises(ValidationError):
        MetadataParameters.model_validate({"keep": [group]})


def test_creator_and_copyright_are_read_from_png_texts() -> None:
    metadata_read = read_metadata(sample("fig-cutout-alpha.png"))
    assert metadata_read.fields["creator"] == 'Trevor "Freespace"'
    assert metadata_read.fields["copyright"].startswith("CC BY 4.0")
    assert "text" in metadata_read.groups


def test_other_directories_are_read_beside_a_broken_one() -> None:
    exif = make_exif({"copyright": "(c) Ada", "lens_model": "A lens"})
    entry = exif.index(struct.pack("<H", 0x8769))  # the last one; another follows, to nowhere
    nowhere = struct.pack("<HHII", 0x8825, 4, 1, 0xFFFFFF)
    directory = b"\3\0" + exif[10 : entry + 12] + nowhere
    moved = exif + directory  # and no offset of a next directory
    data = moved[:4] + struct.pack("<I", len(exif)) + moved[8:]
    metadata_read = read_metadata(save(Image.new("RGB", (8, 8)), "JPEG", exif=b"Exif\0\0" + data))
    assert metadata_read.fields == {"copyright": "(c) Ada", "lens_model": "A lens"}
    assert "gps" in metadata_read.groups


PNG_PROFILES = {
    "exif": b"Exif\0\0" + make_exif({"copyright": "(c) Ada"}),
    "xmp": make_xmp({"copyright": "(c) Ada"}),
    "iptc": b"8BIM\4\4\0\0\0\0\0\x0c\x1c\2\x74\0\7(c) Ada",
}


@pytest.mark.parametrize("name", PNG_PROFILES)
def test_metadata_in_hexadecimal_png_texts_is_read(name: str) -> None:
    profile = PNG_PROFILES[name]
    texts = PngInfo()
    text = f"\n{name} profile\n{len(profile):8}\n" + profile.hex("\n", 36)
    texts.add_text(f"Raw profile type {name}", text, zip=True)
    photo = save(Image.new("RGB", (8, 8)), "PNG", pnginfo=texts)
    assert read_metadata(photo).fields == {"copyright": "(c) Ada"}


def test_png_texts_after_a_broken_one_are_read() -> None:
    texts = PngInfo()
    texts.add(b"zTXt", b"Comment\0\0broken")
    texts.add_text("Copyright", "(c) Ada")
    photo = save(Image.new("RGB", (8, 8)), "PNG", pnginfo=texts)
    assert read_metadata(photo).fields == {"copyright": "(c) Ada"}


def xmp_with(properties: str) -> bytes:
    spaces = {
        "rdf": "http://www.w3.org/1999/02/22-rdf-syntax-ns#",
        "dc": "http://purl.org/dc/elements/1.1/",
        "exif": "http://ns.adobe.com/exif/1.0/",
        "mwg-rs": "http://www.metadataworkinggroup.com/schemas/regions/",
        "xmpMM": "http://ns.adobe.com/xap/1.0/mm/",
    }
    declared = " ".join(f'xmlns:{prefix}="{uri}"' for prefix, uri in spaces.items())
    return f"<rdf:RDF {declared}><rdf:Description>{properties}</rdf:Description></rdf:RDF>".encode()


@pytest.mark.parametrize("structure", ["mwg-rs:Extensions", "xmpMM:Pantry"])
def test_a_creator_inside_a_structure_is_ignored(structure: str) -> None:
    inner = f"<{structure}><rdf:Description dc:creator='Eve'/></{structure}>"
    items = list(xmp_items(xmp_with(f"<dc:creator>Ada</dc:creator>{inner}")))
    assert [item.value for item in items if item.field] == ["Ada"]


def test_extended_xmp_is_read_in_any_order() -> None:
    packet = xmp_with("<dc:rights>(c) Ada</dc:rights><exif:GPSLatitude>48,5N</exif:GPSLatitude>")
    photo = save(Image.new("RGB", (8, 8)), "JPEG")
    for at in range(0, len(packet), 100):  # each before those that were there
        header = b"5" * 32 + struct.pack(">II", len(packet), at)
        part = b"http://ns.adobe.com/xmp/extension/\0" + header + packet[at : at + 100]
        photo = photo[:2] + struct.pack(">HH", 0xFFE1, len(part) + 2) + part + photo[2:]
    metadata_read = read_metadata(photo)
    assert metadata_read.fields == {"copyright": "(c) Ada"}
    assert "gps" in metadata_read.groups


def test_xmp_wins_over_exif() -> None:
    exif, xmp = make_exif({"creator": "of EXIF"}), make_xmp({"creator": "of XMP"})
    data = save(Image.new("RGB", (8, 8)), "JPEG", exif=b"Exif\0\0" + exif, xmp=xmp)
    assert read_metadata(data).fields == {"creator": "of XMP"}


def photo_with_xmp(**properties: str) -> bytes:
    """A photo whose XMP has the *properties* of IPTC's extension schema and PLUS."""
    names = {"mining": "plus:DataMining"}
    named = {names.get(key, f"Iptc4xmpExt:{key}"): value for key, value in properties.items()}
    return save(Image.new("RGB", (80, 60), "teal"), "JPEG", xmp=packet(named))


def made_with(photo: bytes, **metadata: Any) -> Output:
    parameters = ResizeParameters(sizes=(60,), metadata=MetadataParameters(**metadata))
    return resize({ORIGINAL: photo}, parameters)


@pytest.mark.parametrize(
    ("keep", "is_kept"),
    [(("creator",), True), (("origin",), True), (("copyright", "licence"), False), ((), False)],
)
def test_the_ai_label_is_kept_with_the_creator(keep: Any, is_kept: bool) -> None:
    output = made_with(photo_with_xmp(DigitalSourceType=SOURCE_TYPE), keep=keep)
    assert (SOURCE_TYPE.encode() in output.pictures[0].data) is is_kept
    assert output.facts["origin"]["ai"], "the status document has it anyway"


def test_preset_sets_the_default_for_data_mining() -> None:
    for photo, expected in (
        (photo_with_xmp(), "prohibited"),
        (photo_with_xmp(mining="DMI-ALLOWED"), "allowed"),
        (photo_with_xmp(mining="DMI-UNSPECIFIED"), "prohibited"),
    ):
        output = made_with(photo, keep=(), data_mining="prohibited")
        assert read_metadata(output.pictures[0].data).fields == {"data_mining": expected}
        assert output.facts["data_mining"] == expected


def test_chinese_ai_label_is_converted_to_iptc() -> None:
    label = '{"Label":"1","ContentProducer":"SECRET"}'
    xmp = packet({"TC260:AIGC": label})
    for spelling in (xmp, xmp.replace(b"/AIGC/1.0/", b"/AIGC/1.0")):
        photo = save(Image.new("RGB", (80, 60), "teal"), "JPEG", xmp=spelling)
        output = made_with(photo)
        made = output.pictures[0].data
        assert output.facts["origin"]["ai"]
        assert SOURCE_TYPE.encode() in made
        assert b"SECRET" not in made
        # A rendition must not have the Chinese one, which also names the producer.
        receipt = privacy(photo, read_metadata(b""), read_metadata(photo).fields)
        assert receipt.found == {"xmp": 1}


def sphere(size: tuple[int, int], **pixels: int) -> bytes:
    """A photo as 360° cameras write it; *pixels* are properties of ``GPano``."""
    properties = {"ProjectionType": "equirectangular", "PosePitchDegrees": "-1.5", **pixels}
    text = " ".join(f"GPano:{name}='{value}'" for name, value in properties.items())
    xmp = xmp_with("").replace(
        b"<rdf:Description",
        f"<rdf:Description xmlns:GPano='http://ns.google.com/photos/1.0/panorama/' {text}".encode(),
    )
    return save(Image.new("RGB", size, "teal"), "JPEG", xmp=xmp)


def properties_of(data: bytes) -> dict[str, str]:
    """Return the properties of ``GPano``, found as Photo Sphere Viewer finds them."""
    return dict(re.findall(r"<GPano:(\w+)>(.*?)</GPano:", data.decode("latin-1")))


def area(full: tuple[int, int], shown: tuple[int, int], left: int, top: int) -> dict[str, int]:
    return {
        "FullPanoWidthPixels": full[0], "FullPanoHeightPixels": full[1],
        "CroppedAreaImageWidthPixels": shown[0], "CroppedAreaImageHeightPixels": shown[1],
        "CroppedAreaLeftPixels": left, "CroppedAreaTopPixels": top,
    }  # fmt: skip


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        (area((400, 200), (400, 200), 0, 0), area((100, 50), (100, 50), 0, 0)),
        (area((6000, 3000), (4000, 2000), 1000, 400), area((150, 75), (100, 50), 25, 10)),
        ({}, {}),
    ],
    ids=["a whole sphere", "a part of one, scaled before", "without sizes"],
)
def test_preset_can_keep_panorama_metadata(given: dict[str, int], expected: dict[str, int]) -> None:
    photo = sphere((400, 200), **given)
    card = {"name": "card", "width": 50, "height": 50, "fit": "fill"}
    parameters = {"sizes": [100], "renditions": [card], "metadata": {"keep": ["panorama"]}}
    whole, crop = resize({ORIGINAL: photo}, ResizeParameters.model_validate(parameters)).pictures
    pixels = {name: str(value) for name, value in expected.items()}
    metadata_read = {"ProjectionType": "equirectangular", "PosePitchDegrees": "-1.5"}
    assert properties_of(whole.data) == metadata_read | pixels
    assert properties_of(crop.data) == {}
    (usual,) = made_with(photo).pictures
    assert usual.receipt is not None
    assert "panorama" in usual.receipt.privacy.removed
    assert properties_of(usual.data) == {}


def test_creator_tool_is_not_a_person() -> None:
    groups = {item.group for item in xmp_items(packet({"xmp:CreatorTool": "Lightroom"}))}
    assert groups == {Group.XMP}


def test_free_text_in_coded_fields_is_removed() -> None:
    prompt = "the house of Anna, " * 9
    photo = photo_with_xmp(DigitalSourceType="Anna", AISystemUsed=prompt, mining="ask Anna")
    output = made_with(photo)
    assert b"Anna" not in output.pictures[0].data
    assert "origin" not in output.facts
    assert "data_mining" not in output.facts


def test_uploaded_alt_text_overrides_embedded_one() -> None:
    photo = photo_with_xmp()
    wanted = ResizeParameters(sizes=(60,), metadata=MetadataParameters(keep=("alt_text",)))
    subject = Subject(alt_text="Zwei\r\nKatzen <b>&</b> \u05d7\u05ea\u05d5\u05dc")
    parameters = STAGE.for_photo(wanted, subject)
    (picture,) = resize({ORIGINAL: photo}, parameters).pictures
    expected = "Zwei Katzen <b>&</b> \u05d7\u05ea\u05d5\u05dc"
    assert read_metadata(picture.data).fields == {"alt_text": expected}
    # Files that do not have it do not depend on it.
    assert STAGE.for_photo(ResizeParameters(), subject) == ResizeParameters()


@pytest.mark.parametrize(
    ("field", "text", "expected"),
    [
        ("creator", "; Ann Lee; ; Bo", "Ann Lee; Bo"),  # of a table with empty cells
        ("caption", "Two\nships", "Two ships"),
        ("caption", 1500 * "x", 1000 * "x"),
    ],
)
def test_texts_are_normalised_before_writing(field: str, text: str, expected: str) -> None:
    metadata = {"keep": ("creator", "caption"), "texts": {field: text}}
    photo = {ORIGINAL: save(Image.new("RGB", (60, 40)))}
    (picture,) = resize(photo, ResizeParameters(sizes=(60,), metadata=metadata)).pictures
    assert read_metadata(picture.data).fields == {field: expected}


def test_uploaded_texts_override_embedded_ones() -> None:
    photo = photo_with_xmp(DigitalSourceType="digitalCapture")
    keep = MetadataParameters(keep=("copyright", "keywords", "creator"))
    wanted = ResizeParameters(sizes=(60,), metadata=keep)
    texts = {"copyright": "© Museum <Bonn>", "keywords": "harbour; ships", "caption": "not kept"}
    parameters = STAGE.for_photo(wanted, Subject(texts=texts))
    (picture,) = resize({ORIGINAL: photo}, parameters).pictures
    fields = read_metadata(picture.data).fields
    before = read_metadata(resize({ORIGINAL: photo}, wanted).pictures[0].data).fields
    assert fields == {**before, "copyright": "© Museum <Bonn>", "keywords": "harbour; ships"}
    assert STAGE.for_photo(wanted, Subject(texts={"caption": "not kept"})) == wanted


def test_texts_are_bounded_and_printable() -> None:
    exif = make_exif({"copyright": "a\tb\n\x07 \u202ec" + "x" * 5000})
    metadata_read = read_metadata(save(Image.new("RGB", (8, 8)), "JPEG", exif=b"Exif\0\0" + exif))
    assert metadata_read.fields["copyright"] == ("a b c" + "x" * MAX_FIELD)[:MAX_FIELD]


@pytest.mark.parametrize(
    "text", ["a; ; b", "a ; b", "; a", "a;", " ;; ", "\ufffe\ufdd0", "\U0001f4f7 ok"]
)
def test_odd_texts_are_equal_after_writing_and_reading(text: str) -> None:
    exif = make_exif({"creator": text})
    photo = save(Image.new("RGB", (40, 30)), "JPEG", exif=b"Exif\0\0" + exif)
    kept = dict(read_metadata(photo).fields)
    for format_ in FORMATS:
        data = written(format_, kept)
        assert privacy(data, read_metadata(photo), kept).found == {}
        assert read_metadata(data).fields == kept
    assert one_line(one_line(text)) == one_line(text)


@pytest.mark.parametrize(
    ("tag", "given", "kept"),
    [(0x829D, 4, "4/1"), (0x920A, 50, "50/1"), (0x8827, "0400", "400"), (0x8827, 70000, None)],
)
def test_numbers_of_another_type_are_converted(
    tag: int, given: int | str, kept: str | None
) -> None:
    exif = Image.Exif()
    exif.get_ifd(0x8769)[tag] = given
    photo = save(Image.new("RGB", (40, 30)), "JPEG", exif=exif)
    metadata_read = read_metadata(photo)
    assert list(metadata_read.fields.values()) == ([kept] if kept else [])
    data = written("JPEG", dict(metadata_read.fields))
    assert privacy(data, metadata_read, metadata_read.fields).found == {}


def test_texts_in_the_utf8_type_of_exif_3_are_read() -> None:
    text = "© 2026 写真\0".encode()
    entry = struct.pack("<HHHII", 1, 0x8298, 129, len(text), 26)
    exif = b"II*\0\x08\0\0\0" + entry + b"\0" * 4 + text
    photo = save(Image.new("RGB", (8, 8)), "JPEG", exif=b"Exif\0\0" + exif)
    assert read_metadata(photo).fields == {"copyright": "© 2026 写真"}


@pytest.mark.parametrize("value", ["javascript:alert(1)", "file:///etc/passwd", "no url"])
def test_licence_that_is_not_an_http_url_is_ignored(value: str) -> None:
    data = save(Image.new("RGB", (8, 8)), "JPEG", xmp=make_xmp({"licence": value}))
    assert read_metadata(data).fields == {}


@pytest.mark.slow
def test_overlapping_tags_take_no_more_memory_than_the_file() -> None:
    size, count = 1 << 20, 4000
    tags = b"".join(struct.pack("<HHII", 0x1000 + n, 7, size - 8 - n, 8) for n in range(count))
    exif = (b"II*\0\x08\0\0\0" + struct.pack("<H", count) + tags).ljust(size, b"\0")
    photo = save(Image.new("RGB", (8, 8)), "PNG", exif=exif)
    tracemalloc.start()
    read_metadata(photo)
    assert tracemalloc.get_traced_memory()[1] < 8 * size
    tracemalloc.stop()


BOMB = (
    b'<!DOCTYPE x [<!ENTITY a "aaaaaaaaaa"><!ENTITY b "&a;&a;&a;&a;&a;&a;&a;&a;">]>'
    b'<x:xmpmeta xmlns:x="adobe:ns:meta/">&b;</x:xmpmeta>'
)


def test_entities_are_refused() -> None:
    assert [item.group for item in xmp_items(BOMB)] == ["unknown"]


@pytest.mark.parametrize("encoding", ["ANSI", "hex", "Shift_JIS"])
def test_xmp_in_an_unsupported_encoding_counts_as_damaged(encoding: str) -> None:
    xmp = f'<?xml version="1.0" encoding="{encoding}"?><a>text</a>'.encode()
    photo = save(Image.new("RGB", (9, 9)), "JPEG", xmp=xmp)
    assert read_upload(photo).metadata.fields == {}
    assert [item.group for item in xmp_items(xmp)] == ["unknown"]


def test_deep_nesting_is_refused() -> None:
    assert [item.group for item in xmp_items(b"<a>" * 5000)] == ["unknown"]


@pytest.mark.slow
def test_broken_metadata_raises_no_error() -> None:
    rng = random.Random(7)  # noqa: S311  # the same every time
    sources = [sample("coffee-gps.jpg"), sample("fig-cutout-alpha.png")]
    sources += [written(format_, EVERYTHING) for format_ in FORMATS]
    tiff = io.BytesIO()
    Image.new("RGB", (9, 9)).save(tiff, "TIFF", description="something")
    sources.append(tiff.getvalue())
    for source in sources:
        for _ in range(150):
            data = bytearray(source[: rng.randrange(12, min(len(source), 6000))])
            for _ in range(rng.randrange(12)):
                data[rng.randrange(12, len(data))] = rng.randrange(256)
            metadata_read = read_metadata(bytes(data))
            assert all(len(value) <= MAX_FIELD for value in metadata_read.fields.values())
            privacy(bytes(data), metadata_read, metadata_read.fields)


# --- encodings ------------------------------------------------------------------------------------

STUDIO = "© 2019 Žižka Studio™, “all rights reserved”"


def dataset(record: int, number: int, value: bytes) -> bytes:
    return struct.pack(">BBBH", 0x1C, record, number, len(value)) + value


def with_iptc(*datasets: bytes, digest: bytes = b"", **options: Any) -> bytes:
    data = b"".join(datasets)
    resource = b"Photoshop 3.0\x008BIM\4\4\0\0" + struct.pack(">I", len(data)) + data
    if digest:
        resource += bytes(len(data) % 2) + b"8BIM\4\x25\0\0" + struct.pack(">I", 16) + digest
    photo = save(Image.new("RGB", (8, 8)), "JPEG", **options)
    return photo[:2] + b"\xff\xed" + struct.pack(">H", len(resource) + 2) + resource + photo[2:]


def with_exif(copyright_: bytes) -> bytes:
    tag = struct.pack("<HHIII", 0x8298, 2, len(copyright_), 26, 0)
    exif = b"Exif\0\0II*\0\x08\0\0\0\1\0" + tag + copyright_
    return save(Image.new("RGB", (8, 8)), "JPEG", exif=exif)


def with_png_text(copyright_: bytes) -> bytes:
    photo = save(Image.new("RGB", (8, 8)), "PNG")
    text = b"tEXtCopyright\0" + copyright_
    chunk = struct.pack(">I", len(text) - 4) + text + struct.pack(">I", zlib.crc32(text))
    return photo[:33] + chunk + photo[33:]


def with_xmp(copyright_: bytes) -> bytes:
    packet = make_xmp({"copyright": "?"}).replace("\ufeff".encode(), b"").replace(b"?<", b"%s<")
    start, end = packet.split(b"%s")
    return save(Image.new("RGB", (8, 8)), "JPEG", xmp=start + copyright_ + end)


@pytest.mark.parametrize(
    "write",
    [with_exif, with_png_text, with_xmp, lambda text: with_iptc(dataset(2, 116, text))],
)
@pytest.mark.parametrize(
    ("text", "encoding"),
    [
        *((STUDIO, encoding) for encoding in ("utf-8", "cp1252")),
        *((text, "cp1252") for text in ("Miloš Žižka", "O\u2019Neil", "north\u2013south", "CŒURS")),
        *((text, "mac_roman") for text in ("© François Lefèvre", "André", "Müller", "Sánchez")),
        ("© Paweł Wiśniewski", "cp1250"),
        ("© Ольга Смирнова", "cp1251"),
        ("撮影 山田太郎", "cp932"),
        ("摄影 王小明", "gb18030"),
    ],
)
def test_an_undeclared_credit_is_read_and_published(write: Any, text: str, encoding: str) -> None:
    photo = write(text.encode(encoding))
    assert read_metadata(photo).fields == {"copyright": text}
    (rendition,) = resize({ORIGINAL: photo}, ResizeParameters(sizes=(8,))).pictures
    assert read_metadata(rendition.data).fields == {"copyright": text}


def with_keywords(keywords: list[bytes], **options: Any) -> bytes:
    return with_iptc(*(dataset(2, 25, keyword) for keyword in keywords), **options)


def test_texts_of_exif_and_iptc_are_read_in_one_encoding() -> None:
    keywords = ["Genève", "forêt", "été", "château"]
    exif = Image.Exif()
    exif[Base.Artist] = "Irène Carrière".encode("cp1252")
    photo = with_keywords([keyword.encode("cp1252") for keyword in keywords], exif=exif)
    expected = {"creator": "Irène Carrière", "keywords": "; ".join(keywords)}
    assert read_metadata(photo).fields == expected


def test_utf_8_is_read_beside_another_encoding() -> None:
    cut = "Jörg Mü".encode()[:-1]
    photo = with_keywords(["Ольга Смирнова".encode("cp1251"), "Genève".encode(), cut])
    assert read_metadata(photo).fields == {"keywords": "Ольга Смирнова; Genève; Jörg M"}


@pytest.mark.parametrize(
    ("encoding", "keywords"),
    [("cp932", ["東京の夜景", "海", "山田太郎"]), ("gb18030", ["北京的夜景", "海", "王小明"])],
)
def test_a_text_that_is_cut_within_a_character_spoils_no_other(
    encoding: str, keywords: list[str]
) -> None:
    first, *others = (keyword.encode(encoding) for keyword in keywords)
    photo = with_keywords([first[:-1], *others])
    assert read_metadata(photo).fields["keywords"].split("; ")[1:] == keywords[1:]


def test_binary_datasets_and_control_characters_do_not_spoil_the_guess() -> None:
    preview = dataset(2, 202, bytes(range(256)))
    photo = with_iptc(preview, dataset(2, 80, "Ольга Смирнова\0".encode("cp1251")))
    assert read_metadata(photo).fields == {"creator": "Ольга Смирнова"}


@pytest.mark.parametrize("field", ["make", "model", "lens_model"])
@pytest.mark.parametrize("rest", ["7", "609900102632\0\0P"])
def test_name_of_a_camera_or_lens_ends_at_its_first_nul(field: str, rest: str) -> None:
    exif = make_exif({field: f"NX 16\0{rest}"})
    photo = save(Image.new("RGB", (8, 8)), "JPEG", exif=b"Exif\0\0" + exif)
    metadata = read_metadata(photo)
    assert metadata.fields == {field: "NX 16"}
    assert privacy(photo, metadata, metadata.fields).found  # a rendition must not have the rest


def test_copyright_keeps_the_part_of_its_editor() -> None:
    assert read_metadata(with_exif(b"Ada\0Bob\0")).fields == {"copyright": "Ada; Bob"}


def test_a_legacy_text_is_read_beside_the_utf_8_mark_of_its_packet() -> None:
    packet = make_xmp({"copyright": "NAME"}).replace(b"NAME", "© Ольга Смирнова".encode("cp1251"))
    assert "\ufeff".encode() in packet
    assert [item.value for item in xmp_items(packet)] == ["© Ольга Смирнова"]


@pytest.mark.parametrize(
    ("declared", "encoding", "text"),
    [
        (b"\x1b%G", "utf-8", STUDIO),
        (b"\x1b%G", "cp1252", STUDIO),  # wrongly declared
        (b"\x1b-A", "latin-1", "Siobhán"),
        (b"\x1b-L", "iso8859-5", "Фото"),
        (b"\x1b.B", "iso8859-2", "Žižka"),
    ],
)
def test_the_declared_character_set_of_iptc_is_used(
    declared: bytes, encoding: str, text: str
) -> None:
    data = with_iptc(dataset(1, 90, declared), dataset(2, 116, text.encode(encoding)))
    assert read_metadata(data).fields == {"copyright": text}


@pytest.mark.parametrize(
    ("data", "creator"),
    [
        ("Jörg und Marie-Antoinette Müller".encode()[:29], "Jörg und Marie-Antoinette M"),
        ("René José".encode("cp1252"), "René José"),
        ("José".encode("cp1252"), "José"),
    ],
)
def test_names_may_be_truncated_inside_a_character(data: bytes, creator: str) -> None:
    assert read_metadata(with_iptc(dataset(2, 80, data))).fields == {"creator": creator}


def test_captions_and_keywords_of_a_newsroom_are_read() -> None:
    data = with_iptc(
        *(dataset(2, 25, word) for word in (b"harbour", b"politics")),
        dataset(2, 105, b"Harbour opens"),
        dataset(2, 120, "Ein Kran, öffentlich.".encode()),
    )
    assert read_metadata(data).fields == {
        "headline": "Harbour opens",
        "caption": "Ein Kran, öffentlich.",
        "keywords": "harbour; politics",
    }


@pytest.mark.parametrize(
    ("text", "caption"),
    [
        *[(text, text) for text in ("A crane", "Ada's Leica digital camera", "MY DIGITAL CAMERA")],
        *[
            (text, None)
            for text in ("OLYMPUS DIGITAL CAMERA         ", "DCIM\\100MEDIA", "oznorWO")
        ],
        *[(text, None) for text in ("LEICA DIGITAL CAMERA", "KODAK CX7530 ZOOM DIGITAL CAMERA")],
        *[(text, None) for text in ("HELLOMOTO", "My beautiful picture")],
    ],
)
def test_camera_default_caption_is_ignored(text: str, caption: str | None) -> None:
    exif = Image.Exif()
    exif[0x010E] = text
    data = save(Image.new("RGB", (8, 8)), "JPEG", exif=exif)
    assert read_upload(data).metadata.fields.get("caption") == caption


@pytest.mark.parametrize(
    ("text", "creator"), [("unknown", None), ("<Unknown>", None), ("---", None), ("dav", "dav")]
)
def test_placeholder_is_no_creator(text: str, creator: str | None) -> None:
    data = save(Image.new("RGB", (8, 8)), "JPEG", exif=b"Exif\0\0" + make_exif({"creator": text}))
    assert read_upload(data).embedded.get("creator") == creator


def test_placeholder_date_gives_way_to_the_next_standard() -> None:
    exif = Image.Exif()
    exif.get_ifd(0x8769).update({0x9003: "2010:01:02 03:04:05", 0x9291: "090"})
    xmp = (
        b'<rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#"><rdf:Description '
        b'xmlns:p="http://ns.adobe.com/photoshop/1.0/" p:DateCreated="1970-01-01T00:00:00Z"/>'
        b"</rdf:RDF>"
    )
    data = save(Image.new("RGB", (8, 8)), "JPEG", exif=exif, xmp=xmp)
    assert read_upload(data).embedded == {"taken_at": "2010-01-02T03:04:05", "subsecond": "090"}
    # In a rendition, such a date was typed, so the watermarked copy must keep it.
    assert read_metadata(data).fields["captured_at"] == "1970:01:01 00:00:00"


LONG_NAME = "Maria Luisa Fernandez de la Cruz y Ortega"


@pytest.mark.parametrize(
    ("iptc", "xmp", "is_edited", "creator"),
    [
        ("Mara Lind", "Old Agency", True, "Mara Lind"),
        ("Mara Lind", "Old Agency", False, "Old Agency"),
        (LONG_NAME[:32], LONG_NAME, True, LONG_NAME),  # IPTC has no room for more
        ("Mara", "Mara Lind", True, "Mara"),
    ],
)
def test_iptc_edited_after_xmp_takes_precedence(
    iptc: str, xmp: str, is_edited: bool, creator: str
) -> None:
    """Photoshop and others store a digest of the IPTC when they synchronise the XMP."""
    name = dataset(2, 80, iptc.encode())
    digest = md5(b"before" if is_edited else name, usedforsecurity=False).digest()
    data = with_iptc(name, digest=digest, xmp=make_xmp({"creator": xmp}))
    assert read_metadata(data).fields["creator"] == creator


@pytest.mark.parametrize("has_copy", [False, True], ids=["tag", "tag and resource"])
@pytest.mark.parametrize(
    ("digested", "creator"),
    [("other", "Mara Lind"), ("bare", "Old Agency"), ("padded", "Old Agency"), ("", "Old Agency")],
)
def test_iptc_digest_of_a_tiff_decides(digested: str, creator: str, has_copy: bool) -> None:
    """A TIFF has the IPTC in a tag of its own, padded to 32 bits, and the digest in another."""
    bare = dataset(2, 80, b"Mara Lind")
    versions = {"other": b"before", "bare": bare, "padded": bare + bytes(2)}
    resources = b"8BIM\4\4\0\0" + struct.pack(">I", len(bare)) + bare if has_copy else b""
    if digested:
        digest = md5(versions[digested], usedforsecurity=False).digest()
        resources += b"8BIM\4\x25\0\0" + struct.pack(">I", 16) + digest
    tags = {0x02BC: make_xmp({"creator": "Old Agency"}), 0x83BB: versions["padded"]}
    tags |= {0x8649: resources} if resources else {}
    data = save(Image.new("RGB", (8, 8)), "TIFF", tiffinfo=tags)
    assert read_metadata(data).fields["creator"] == creator
