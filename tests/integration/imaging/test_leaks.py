"""exiftool finds no trace of planted metadata in any rendition."""

import io
import json
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest
from PIL import Image, ImageDraw

from photo_pipeline.domain.presets.metadata import MetadataParameters
from photo_pipeline.domain.values.pictures.formats import FORMATS
from photo_pipeline.domain.values.stage import ORIGINAL, Picture
from photo_pipeline.imaging.checks.privacy import privacy
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.imaging.metadata.file_metadata import read_metadata, save_options
from photo_pipeline.imaging.metadata.upload import read_upload
from photo_pipeline.pipeline.stages.resize import ResizeParameters, resize
from photo_pipeline.pipeline.stages.watermark import WatermarkParameters, watermark
from support.exiftool import seen_in_each
from support.metadata_samples import COPYRIGHT, CREATOR, SECRETS, STATEMENT, TERMS, plant, seen

SOURCES = ("jpg", "png", "webp", "tif", "avif")
OUTPUTS = ("jpeg", "png", "webp", "avif")
ALLOWED = {
    "IFD0:Artist": CREATOR,
    "IFD0:Copyright": COPYRIGHT,
    "XMP-dc:Creator": CREATOR,
    "XMP-dc:Rights": COPYRIGHT,
    "XMP-xmpRights:UsageTerms": TERMS,
    "XMP-xmpRights:WebStatement": STATEMENT,
    "XMP-cc:License": STATEMENT,
}
KEPT = {"creator": CREATOR, "copyright": COPYRIGHT}
TAGS = {
    "-EXIF:GPSLatitude=1.5": "gps",
    "-XMP-exif:GPSLatitude=1.5": "gps",
    "-EXIF:SerialNumber=7": "serial_numbers",
    "-XMP-aux:SerialNumber=7": "serial_numbers",
    "-XMP-iptcExt:PersonInImage=Eve": "person",
    "-EXIF:Make=Maker": "camera",
    "-EXIF:Artist=Somebody else": "creator",
    "-XMP-dc:Rights=Something else": "copyright",
}
"""Tags for exiftool to plant, and the group in which each must be found."""
OF_NO_FILE = ("SourceFile", "ExifTool:", "System:", "File:", "Composite:")
"""Tags that describe the file itself, or that exiftool derives."""
STRUCTURE = ("JFIF:", "PNG:", "RIFF:", "Meta:", "QuickTime:", "Track", "ICC")


def picture() -> Image.Image:
    image = Image.linear_gradient("L").resize((800, 600)).convert("RGB")
    draw = ImageDraw.Draw(image)
    draw.ellipse((60, 60, 400, 500), fill=(200, 40, 30))
    draw.rectangle((500, 100, 700, 560), fill=(30, 60, 200))
    return image


@pytest.fixture(scope="module", params=SOURCES)
def planted(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> bytes:
    path = tmp_path_factory.mktemp("planted") / f"photo.{request.param}"
    data = plant(picture().resize((400, 300)), path)
    there = seen(path)
    # The test would show nothing if it had not been planted.
    assert there["GPS:GPSLatitude"]
    assert there["XMP-exif:GPSLatitude"]
    assert there["ExifIFD:SerialNumber"] == "SECRETSERIAL77"
    assert b"SECRETNOTE" in data
    return data


def metadata_in(found: dict[str, Any]) -> dict[str, Any]:
    tags = {name: value for name, value in found.items() if not name.startswith(OF_NO_FILE)}
    assert "Warning" not in json.dumps(tags)
    return {name: value for name, value in tags.items() if not name.startswith(STRUCTURE)}


def assert_clean(paths: Sequence[Path]) -> None:
    for path, found in zip(paths, seen_in_each(paths), strict=True):
        assert metadata_in(found) == ALLOWED, path.name
        data = path.read_bytes()
        for secret in SECRETS:
            assert secret.encode() not in data, path.name
            assert secret.encode("utf-16-le") not in data, path.name
        assert b"GPSLatitude" not in data, path.name


def test_both_stages_publish_no_trace(planted: bytes, tmp_path: Path) -> None:
    parameters = ResizeParameters(sizes=(320, 100))
    resized = resize({ORIGINAL: planted}, parameters).pictures
    watermarked = watermark(
        {one.name: one.data for one in resized}, WatermarkParameters(renditions=("320",))
    ).pictures
    assert len(resized + watermarked) == 3
    for one in resized + watermarked:
        (tmp_path / f"{one.name}.{FORMATS[one.format].extension}").write_bytes(one.data)
        assert one.receipt is not None
        assert one.receipt.privacy.found == {}
        assert one.receipt.privacy.kept["copyright"] == COPYRIGHT
    assert_clean(sorted(tmp_path.iterdir()))
    assert {"gps", "serial_numbers", "maker_note", "person", "location"} <= removed(resized[0])
    assert removed(watermarked[0]) == set(), "the rendition it was made of had nothing"


def removed(one: Picture) -> set[str]:
    assert one.receipt is not None
    return set(one.receipt.privacy.removed)


def test_every_format_has_only_the_kept_fields(planted: bytes, tmp_path: Path) -> None:
    source = read_metadata(planted)
    kept = read_upload(planted).fields_to_write(MetadataParameters())
    image = open_upright(planted, 160)
    paths = [tmp_path / f"rendition.{FORMATS[format_].extension}" for format_ in OUTPUTS]
    for format_, path in zip(OUTPUTS, paths, strict=True):
        image.save(path, FORMATS[format_].pillow, **save_options(format_, kept))
        assert privacy(path.read_bytes(), source, kept).found == {}, format_
    assert_clean(paths)


def test_our_scan_sees_what_exiftool_plants(planted: bytes) -> None:
    source = read_metadata(planted)
    found = privacy(planted, source, {}).found
    assert {"gps", "serial_numbers", "person", "maker_note", "location"} <= set(found)
    assert found["gps"] >= 6


@pytest.fixture(scope="module")
def tagged(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Write renditions with one tag each in a single run of exiftool, which starts slowly."""
    folder, commands = tmp_path_factory.mktemp("tagged"), []
    for format_ in OUTPUTS:
        out = io.BytesIO()
        image = picture().resize((160, 120))
        image.save(out, FORMATS[format_].pillow, **save_options(format_, KEPT))
        assert privacy(out.getvalue(), read_metadata(b""), KEPT).found == {}
        for number, argument in enumerate(TAGS):
            path = folder / f"{number}.{FORMATS[format_].extension}"
            path.write_bytes(out.getvalue())
            commands += [argument, path, "-execute"]
    common = ("-common_args", "-q", "-overwrite_original")
    subprocess.run(["exiftool", *commands[:-1], *common], check=True)
    return folder


@pytest.mark.parametrize("format_", OUTPUTS)
@pytest.mark.parametrize("argument", TAGS)
def test_one_tag_planted_in_a_rendition_is_found(format_: str, argument: str, tagged: Path) -> None:
    path = tagged / f"{[*TAGS].index(argument)}.{FORMATS[format_].extension}"
    found = privacy(path.read_bytes(), read_metadata(b""), KEPT).found
    assert TAGS[argument] in found


@pytest.mark.parametrize("kind", ["jp2", "gif"])
def test_other_sources_are_read(kind: str, tmp_path: Path) -> None:
    path = tmp_path / f"photo.{kind}"
    picture().resize((160, 120)).save(path)
    run = [
        "exiftool",
        "-q",
        "-overwrite_original",
        "-m",
        "-charset",
        "utf8",
        "-XMP-exif:GPSLatitude=1.5",
    ]
    subprocess.run([*run, f"-XMP-dc:Creator={CREATOR}", path], check=True)
    source = read_metadata(path.read_bytes())
    assert source.fields == {"creator": CREATOR}
    assert "gps" in source.groups
