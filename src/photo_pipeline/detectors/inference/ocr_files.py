"""Find the files of the OCR model: PaddlePaddle's on the hub, or those in PHOTO_OCR_MODEL."""

from pathlib import Path
from typing import Final, NamedTuple

from photo_pipeline.detectors.inference.classifier_files import sha256_of
from photo_pipeline.detectors.inference.hub_models import HubModel
from photo_pipeline.detectors.inference.model_files import missing_runtime
from photo_pipeline.detectors.inference.model_settings import model_settings
from photo_pipeline.detectors.inference.problems import ModelFileError, ModelProblem

OCR_DETECTOR: Final = HubModel(
    repository="PaddlePaddle/PP-OCRv6_small_det_onnx",
    revision="28fe5895c24fd108c19eb3e8479f4ab385fbfc62",
    file="inference.onnx",
    size=9_880_512,
    sha256="d73e0058b7a8086bbd57f3d10b8bcd4ff95363f67e06e2762b5e814fe9c9410e",
    name="pp-ocrv6-det.onnx",
    needed_for="text in pictures",
)
OCR_RECOGNIZER: Final = HubModel(
    repository="PaddlePaddle/PP-OCRv6_small_rec_onnx",
    revision="b8f84f0b80c529de40b4fbb3544b84fa7233a513",
    file="inference.onnx",
    size=21_159_378,
    sha256="5435fd747c9e0efe15a96d0b378d5bd157e9492ed8fd80edf08f30d02fa24634",
    name="pp-ocrv6-rec.onnx",
    needed_for=OCR_DETECTOR.needed_for,
)
OCR_CONFIG: Final = HubModel(
    repository=OCR_RECOGNIZER.repository,
    revision=OCR_RECOGNIZER.revision,
    file="inference.yml",
    size=150_579,
    sha256="ab078671bb49f06228eadccd34f1bb501e157f7a047095ffb943ba81512c77d1",
    name="pp-ocrv6-rec.yml",
    needed_for=OCR_DETECTOR.needed_for,
)
OCR_MODELS: Final = (OCR_DETECTOR, OCR_RECOGNIZER, OCR_CONFIG)
NAMES_IN_FOLDER: Final = ("det.onnx", "rec.onnx", "rec.yml")
OCR_REMEDY: Final = "set PHOTO_OCR_MODEL to a folder with det.onnx, rec.onnx and rec.yml"


class OcrFiles(NamedTuple):
    """The model that finds lines, the model that reads them, and the latter's configuration."""

    detector: Path
    recognizer: Path
    config: Path

    @property
    def sha256(self) -> str:
        return sha256_of(*self)

    def characters(self) -> list[str]:
        """Return the recognizer's alphabet, without the leading blank and the trailing space."""
        import yaml  # noqa: PLC0415  # optional

        # The base loader keeps every scalar a string. Other loaders interpret "1", "=" and "~".
        loader = getattr(yaml, "CBaseLoader", yaml.BaseLoader)
        match yaml.load(self.config.read_bytes(), loader):  # noqa: S506  # it builds no objects
            case {"PostProcess": {"character_dict": list(characters)}}:
                return characters
            case _:
                raise ValueError(f"{self.config.name} has no list PostProcess.character_dict")


def ocr_model_problem() -> ModelProblem | None:
    """Return why no text can be read, without reading a file, or None."""
    if folder := model_settings().ocr_model:
        is_complete = all((folder / name).is_file() for name in NAMES_IN_FOLDER)
        if problem := missing_runtime():
            return problem
        return None if is_complete else ModelProblem.FILE_MISSING
    for model in OCR_MODELS:
        if problem := model.problem():
            return problem
    return None


def ocr_files() -> OcrFiles:
    """Return the operator's files or else the verified downloads, or raise ModelFileError."""
    if problem := ocr_model_problem():
        raise ModelFileError(problem)
    if folder := model_settings().ocr_model:
        return OcrFiles(*(folder / name for name in NAMES_IN_FOLDER))
    return OcrFiles(*(model.path() for model in OCR_MODELS))
