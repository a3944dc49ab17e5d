"""Texts and dates that exiftool writes into files and sidecars are read, and kept on request."""

import json
import subprocess
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import pytest
from PIL import Image

from photo_pipeline.domain.rules.index_keys import keys_of
from photo_pipeline.domain.values.stage import ORIGINAL, Subject
from photo_pipeline.domain.values.texts.fields import EMBEDDED, TextLayers
from photo_pipeline.imaging.metadata.sidecar import read_sidecars
from photo_pipeline.imaging.metadata.upload import read_upload
from photo_pipeline.pipeline.stages import resize
from support.labelled_photos import RESERVED, SOURCE_TYPE

STOCK = [f"kind{chr(97 + n // 26)}{chr(97 + n % 26)} ancient landscape" for n in range(73)]
DEFAULTS = ("_cuva", "KODAK Digital Still Camera", "SAMSUNG CAMERA PICTURES", "SONY DSC")
AUCKLAND = ["-EXIF:DateTimeOriginal=2021:01:01 00:30:00", "-EXIF:OffsetTimeOriginal=+13:00"]
AI = {"source_type": "trainedAlgorithmicMedia", "ai": True, "ai_system": None, "told_by": "xmp"}
NO_CAMERA = {"make": None, "model": None, "lens": None}
EXPOSURE = {"exposure_s": 0.004, "f_number": 2.8, "iso": 400, "focal_length_mm": 85}

CASES: Mapping[str, tuple[list[str], dict[str, Any]]] = {
    "exif date": (AUCKLAND, {"taken_at": "2021-01-01T00:30:00+13:00"}),
    "no offset": (AUCKLAND[:1], {"taken_at": "2021-01-01T00:30:00"}),
    "unset clock": (["-EXIF:DateTimeOriginal#=0000:00:00 00:00:00"], {}),
    "xmp date of a scan": (
        [*AUCKLAND, "-XMP-photoshop:DateCreated=1974:08:03 15:00:00+02:00"],
        {"taken_at": "1974-08-03T15:00:00+02:00"},
    ),
    "xmp date without the time": (
        [*AUCKLAND, "-XMP-photoshop:DateCreated=2021:01:01"],
        {"taken_at": "2021-01-01T00:30:00+13:00"},
    ),
    "xmp year": (["-XMP-photoshop:DateCreated=1890"], {"taken_at": "1890-01-01T00:00:00"}),
    "iptc date": (
        ["-IPTC:DateCreated=2009:06:15", "-IPTC:TimeCreated=23:50:00-07:00"],
        {"taken_at": "2009-06-15T23:50:00-07:00"},
    ),
    "only digitized": (
        ["-XMP:CreateDate=2015:02:03 04:05:06"],
        {"taken_at": "2015-02-03T04:05:06"},
    ),
    "xmp title": (["-XMP:Title=Lighthouse", "-IPTC:ObjectName=Old"], {"title": "Lighthouse"}),
    "iptc title": (["-IPTC:ObjectName=Windmill in fog"], {"title": "Windmill in fog"}),
    "windows": (
        ["-XPTitle=Tårta", "-XPComment=Ninety", "-XPKeywords=candles;grandma", "-XPAuthor=Ada"],
        {
            "title": "Tårta",
            "caption": "Ninety",
            "keywords": ["candles", "grandma"],
            "creator": "Ada",
        },
    ),
    "digikam tree": (
        ["-XMP-digiKam:TagsList=Animals/Birds/Puffin"],
        {"details": {"keyword_paths": "Animals|Birds|Puffin"}},
    ),
    "lightroom tree": (
        [
            "-XMP:Subject=Bergen",
            *("-HierarchicalSubject=Places|Bergen", "-HierarchicalSubject=darktable|exported"),
        ],
        {"keywords": ["Bergen"], "details": {"keyword_paths": "Places|Bergen"}},
    ),
    "stars": (["-XMP:Rating=4"], {"rating": 4}),
    "rejected": (["-XMP:Rating=-1"], {"rating": -1}),
    "too many stars": (["-XMP:Rating=50"], {}),
    "stock": ([f"-XMP:Subject={word}" for word in STOCK], {"keywords": STOCK}),
    "iptc stock": ([f"-IPTC:Keywords={word}" for word in STOCK], {"keywords": STOCK}),
    "commas": (
        ["-XMP:Subject=Example, Ada", "-XMP:Creator=Muster, Max"],
        {"keywords": ["Example, Ada"], "creator": "Muster, Max"},
    ),
    **{
        f"default {text}": (
            [f"-{tag}={text}" for tag in ("ImageDescription", "Caption-Abstract", "Description")],
            {},
        )
        for text in DEFAULTS
    },
    "caption below a default": (
        ["-XMP:Description=OLYMPUS DIGITAL CAMERA", "-Caption-Abstract=A crane"],
        {"caption": "A crane"},
    ),
    "camera": (
        ["-EXIF:Make=Nikon", "-EXIF:Model=Z 6", "-XMP-aux:Lens=50 mm", "-EXIF:Copyright=Ada"],
        {"camera": {"make": "Nikon", "model": "Z 6", "lens": "50 mm"}, "copyright": "Ada"},
    ),
    "exposure": (
        ["-ExposureTime=1/250", "-FNumber=2.8", "-ISO=400", "-FocalLength=85"],
        {"camera": NO_CAMERA | EXPOSURE},
    ),
    "manual lens": (
        ["-ExposureTime=30", "-FNumber#=0", "-ISO=0", "-FocalLength#=undef"],
        {"camera": NO_CAMERA | {"exposure_s": 30}},
    ),
    "agency": (
        [
            *("-XMP-photoshop:City=Tromsø", "-IPTC:OriginalTransmissionReference=J-41"),
            *("-XMP-dc:Identifier=INV 1890.7", "-LocationShownCountryName=Norge"),
            *("-PersonInImage=Ada", "-PersonInImage=Bob"),
        ],
        {
            "details": {
                "city": "Tromsø",
                "country": "Norge",
                "people": "Ada; Bob",
                "job_id": "J-41",
                "identifier": "INV 1890.7",
            }
        },
    ),
    "rights": (
        [
            *(f"-XMP-iptcExt:DigitalSourceType={SOURCE_TYPE}", "-XMP:Title=Harbour"),
            *("-WebStatement=https://example.org/licence", "-HierarchicalSubject=Sea|Ships"),
            *("-XMP-exif:DateTimeOriginal=1974:08:03 15:00:00", "-XMP:Rating=5"),
        ],
        {
            "origin": AI,
            "title": "Harbour",
            "rating": 5,
            "taken_at": "1974-08-03T15:00:00",
            "details": {
                "web_statement": "https://example.org/licence",
                "licence": "https://example.org/licence",
                "keyword_paths": "Sea|Ships",
            },
        },
    ),
}

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a folder with a photo for each case, all tagged by one call of exiftool."""
    folder = tmp_path_factory.mktemp("tagged")
    arguments = []
    for name, (tags, _) in CASES.items():
        Image.new("RGB", (40, 30), "teal").save(folder / f"{name}.jpg")
        arguments += [*tags, str(folder / f"{name}.jpg"), "-execute"]
    arguments += [*CASES["rights"][0], str(folder / "rights.xmp")]
    command = ["exiftool", *arguments, "-common_args", "-q", "-m", "-overwrite_original"]
    subprocess.run(command, check=True, capture_output=True)
    return folder


def _shown(**layers: Any) -> dict[str, Any]:
    return {name: value for name, value in TextLayers(**layers).shown.items() if value}


def _embedded(folder: Path, case: str) -> dict[str, str]:
    return read_upload((folder / f"{case}.jpg").read_bytes()).embedded


@pytest.mark.parametrize("case", CASES)
def test_embedded_texts_are_read(folder: Path, case: str) -> None:
    assert _shown(embedded=_embedded(folder, case)) == CASES[case][1]


def test_sidecar_brings_all_that_embedded_xmp_does(folder: Path) -> None:
    sidecar = read_sidecars([(folder / "rights.xmp").read_bytes()])
    assert _shown(sidecar=sidecar) == CASES["rights"][1]


def test_every_keyword_and_detail_has_a_search_key(folder: Path) -> None:
    embedded = _embedded(folder, "stock") | _embedded(folder, "agency") | {"title": "Lighthouse"}
    keys = {key for keys in keys_of(_shown(embedded=embedded)) for key in keys}
    assert keys >= {"lighthouse", "tromso", "41", "inv", *(word.split()[0] for word in STOCK)}


def _rendition_tags(folder: Path, case: str, subject: Subject, **metadata: Any) -> dict[str, Any]:
    parameters = resize.STAGE.typed({"sizes": [40], "metadata": metadata})
    output = resize.resize(
        {ORIGINAL: (folder / f"{case}.jpg").read_bytes()},
        resize.STAGE.for_photo(parameters, subject),
    )
    assert output.facts[EMBEDDED] == _embedded(folder, case)
    command = ["exiftool", "-j", "-n", "-EXIF:all", "-XMP:all", "-IPTC:all", "-"]
    read = subprocess.run(command, input=output.pictures[0].data, capture_output=True, check=True)
    (tags,) = json.loads(read.stdout)
    return {
        name: value for name, value in tags.items() if name not in ("SourceFile", "ExifVersion")
    }


def test_renditions_keep_a_date_that_only_xmp_has(folder: Path) -> None:
    assert _rendition_tags(folder, "xmp date of a scan", Subject(), keep=["capture_time"]) == {
        "DateTimeOriginal": "1974:08:03 15:00:00",
        "OffsetTimeOriginal": "+02:00",
    }


def test_renditions_keep_the_sidecar_and_all_keywords_if_the_preset_says_so(folder: Path) -> None:
    subject = Subject(sidecar={"taken_at": "1974-08-03T15:00:00", "title": "Harbour"})
    assert _rendition_tags(
        folder, "stock", subject, keep=["capture_time", "title", "keywords"]
    ) == {
        "DateTimeOriginal": "1974:08:03 15:00:00",
        "Title": "Harbour",
        "Subject": STOCK,
    }


def test_renditions_have_only_the_rights_of_a_sidecar_by_default(folder: Path) -> None:
    sidecar = read_sidecars([(folder / "rights.xmp").read_bytes()])
    subject = Subject(
        texts={"title": "Typed"},
        taken_at="2020-01-01T00:00:00",
        sidecar=sidecar | {"data_mining": "prohibited-ai-training", "city": "Kiel"},
    )
    tags = _rendition_tags(folder, "agency", subject)
    assert RESERVED.endswith(tags.pop("DataMining"))
    licence = dict.fromkeys(("WebStatement", "License"), "https://example.org/licence")
    assert tags == {"DigitalSourceType": SOURCE_TYPE, **licence}
