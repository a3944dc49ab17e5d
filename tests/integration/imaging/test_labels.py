"""AI label, data mining and alt text reach the renditions, prompts and people do not.

exiftool reads every written format of every source format.
"""

import shutil
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest
from PIL import Image

from photo_pipeline.domain.presets.metadata import MetadataParameters
from photo_pipeline.domain.presets.rendition import RenditionParameters
from photo_pipeline.domain.values.pictures.formats import FORMATS
from photo_pipeline.domain.values.stage import ORIGINAL, Picture
from photo_pipeline.pipeline.stages.detect import DetectParameters, detect
from photo_pipeline.pipeline.stages.resize import ResizeParameters, resize
from photo_pipeline.pipeline.stages.watermark import WatermarkParameters, watermark
from support.exiftool import seen_in_each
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
        Image.open(SAMPLES / "cat-small.jpg").resize((240, 180)).save(path)
    data = label(path)
    assert seen(path)["XMP-iptcExt:AIPromptInformation"] == "SECRETPROMPT"
    return data


def parameters(side: int = 160, **metadata: Any) -> ResizeParameters:
    renditions = tuple(
        RenditionParameters(name=one, longest_side=side, format=one) for one in WRITTEN
    )
    return ResizeParameters(
        sizes=(), renditions=renditions, metadata=MetadataParameters(**metadata)
    )


def xmp_of(pictures: Sequence[Picture], folder: Path) -> list[dict[str, Any]]:
    paths = [folder / f"{one.name}.{FORMATS[one.format].extension}" for one in pictures]
    for picture, path in zip(pictures, paths, strict=True):
        path.write_bytes(picture.data)
        for secret in SECRETS:
            assert secret.encode() not in picture.data
        assert picture.receipt is not None
        assert picture.receipt.privacy.found == {}
    return [
        {n: value for n, value in tags.items() if n.startswith("XMP-") and n != "XMP-x:XMPToolkit"}
        for tags in seen_in_each(paths)
    ]


def test_every_written_format_of_every_source_has_the_labels(
    labelled: bytes, tmp_path: Path
) -> None:
    output = resize({ORIGINAL: labelled}, parameters())
    watermarked = watermark(
        {one.name: one.data for one in output.pictures}, WatermarkParameters(renditions=WRITTEN)
    )
    assert [one.format for one in output.pictures] == list(WRITTEN)
    pictures = (*output.pictures, *watermarked.pictures)
    assert xmp_of(pictures, tmp_path) == [LABELS] * 2 * len(WRITTEN)
    assert output.facts["origin"] == {
        "source_type": "trainedAlgorithmicMedia",
        "ai": True,
        "ai_system": "Example Diffusion",
        "told_by": "xmp",
    }
    assert output.facts["data_mining"] == "prohibited-ai-training"
    assert output.facts["alt_text"] == ALT_TEXT


def test_alt_text_is_written_only_if_the_preset_asks(labelled: bytes, tmp_path: Path) -> None:
    pictures = resize({ORIGINAL: labelled}, parameters(keep=("alt_text",))).pictures
    alt_text = {"XMP-iptcCore:AltTextAccessibility": ALT_TEXT}
    assert xmp_of(pictures, tmp_path) == [alt_text] * len(WRITTEN)


def test_blurred_copies_have_labels_but_no_alt_text(tmp_path: Path) -> None:
    path = tmp_path / "astronaut.jpg"
    shutil.copy(SAMPLES / "astronaut.jpg", path)
    keep = ("alt_text", "copyright", "licence", "origin")
    resized = resize({ORIGINAL: label(path)}, parameters(320, keep=keep)).pictures
    blurring = DetectParameters(rendition="png", detectors=("faces",), blur_faces=WRITTEN)
    copies = detect({one.name: one.data for one in resized}, blurring).pictures
    assert xmp_of(copies, tmp_path) == [LABELS] * len(WRITTEN)
    for picture in copies:
        assert picture.receipt is not None
        assert "alt_text" in picture.receipt.privacy.removed


def test_watermarked_original_has_the_labels(tmp_path: Path) -> None:
    path = tmp_path / "photo.jpg"
    shutil.copy(SAMPLES / "cat-small.jpg", path)
    watermarked = watermark({ORIGINAL: label(path)}, WatermarkParameters(renditions=(ORIGINAL,)))
    assert xmp_of(watermarked.pictures, tmp_path) == [LABELS]
