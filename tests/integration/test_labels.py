"""AI label, data mining and alt text reach the renditions, prompts and people do not.

exiftool reads every written format of every source format.
"""

import shutil
from pathlib import Path
from typing import Any

import pytest
from PIL import Image

from photo_pipeline.domain.pictures.formats import FORMATS
from photo_pipeline.domain.presets.metadata import MetadataParameters
from photo_pipeline.domain.presets.rendition import RenditionParameters
from photo_pipeline.domain.stage import ORIGINAL, Picture
from photo_pipeline.stages.detect import DetectParameters, detect
from photo_pipeline.stages.resize import ResizeParameters, resize
from photo_pipeline.stages.watermark import WatermarkParameters, watermark
from support.labelled_photos import ALT_TEXT, RESERVED, SECRETS, SOURCE_TYPE, label
from support.metadata_samples import seen
from support.paths import ROOT, SAMPLES

SOURCES = ("jpg", "png", "webp", "avif", "heic", "tif", "gif", "jp2")
WRITTEN = ("jpeg", "png", "webp", "avif")
LABELS = {
    "XMP-iptcExt:DigitalSourceType": SOURCE_TYPE,
    "XMP-iptcExt:AISystemUsed": "Example Diffusion",
    "XMP-iptcExt:AISystemVersionUsed": 4.2,
    "XMP-plus:DataMining": RESERVED,
    "XMP-dc:Rights": "(c) 2026 Example Agency",
}


@pytest.fixture(scope="module", params=SOURCES)
def labelled(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> bytes:
    path = tmp_path_factory.mktemp("labelled") / f"photo.{request.param}"
    if request.param == "heic":
        shutil.copy(ROOT / "tests" / "golden" / "heic.heic", path)
    else:
        Image.open(SAMPLES / "cat-small.jpg").resize((480, 360)).save(path)
    data = label(path)
    assert seen(path)["XMP-iptcExt:AIPromptInformation"] == "SECRETPROMPT"
    return data


def parameters(**metadata: Any) -> ResizeParameters:
    renditions = tuple(
        RenditionParameters(name=one, longest_side=320, format=one) for one in WRITTEN
    )
    return ResizeParameters(
        sizes=(), renditions=renditions, metadata=MetadataParameters(**metadata)
    )


def xmp_of(picture: Picture, folder: Path) -> dict[str, Any]:
    path = folder / f"{picture.name}.{FORMATS[picture.format].extension}"
    path.write_bytes(picture.data)
    for secret in SECRETS:
        assert secret.encode() not in picture.data
    assert picture.receipt is not None
    assert picture.receipt.privacy.found == {}
    ours = {name: value for name, value in seen(path).items() if name.startswith("XMP-")}
    return {name: value for name, value in ours.items() if name != "XMP-x:XMPToolkit"}


def test_every_written_format_of_every_source_has_the_labels(
    labelled: bytes, tmp_path: Path
) -> None:
    output = resize({ORIGINAL: labelled}, parameters())
    watermarked = watermark(
        {one.name: one.data for one in output.pictures}, WatermarkParameters(renditions=WRITTEN)
    )
    assert [one.format for one in output.pictures] == list(WRITTEN)
    for picture in (*output.pictures, *watermarked.pictures):
        assert xmp_of(picture, tmp_path) == LABELS
    assert output.facts["origin"] == {
        "source_type": "trainedAlgorithmicMedia",
        "ai": True,
        "ai_system": "Example Diffusion",
        "told_by": "xmp",
    }
    assert output.facts["data_mining"] == "prohibited-ai-training"
    assert output.facts["alt_text"] == ALT_TEXT


def test_alt_text_is_written_only_if_the_preset_asks(labelled: bytes, tmp_path: Path) -> None:
    for picture in resize({ORIGINAL: labelled}, parameters(keep=("alt_text",))).pictures:
        assert xmp_of(picture, tmp_path) == {"XMP-iptcCore:AltTextAccessibility": ALT_TEXT}


def test_blurred_copies_have_labels_but_no_alt_text(tmp_path: Path) -> None:
    path = tmp_path / "astronaut.jpg"
    shutil.copy(SAMPLES / "astronaut.jpg", path)
    keep = ("alt_text", "copyright", "licence", "origin")
    resized = resize({ORIGINAL: label(path)}, parameters(keep=keep)).pictures
    blurring = DetectParameters(rendition="png", detectors=("faces",), blur_faces=WRITTEN)
    copies = detect({one.name: one.data for one in resized}, blurring).pictures
    assert len(copies) == len(WRITTEN)
    for picture in copies:
        assert xmp_of(picture, tmp_path) == LABELS
        assert picture.receipt is not None
        assert "alt_text" in picture.receipt.privacy.removed


def test_watermarked_original_has_the_labels(tmp_path: Path) -> None:
    path = tmp_path / "photo.jpg"
    shutil.copy(SAMPLES / "cat-small.jpg", path)
    watermarked = watermark({ORIGINAL: label(path)}, WatermarkParameters(renditions=(ORIGINAL,)))
    assert xmp_of(watermarked.pictures[0], tmp_path) == LABELS
