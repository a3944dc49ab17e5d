"""List the sources of the detectors' models, and check which models can run.

Three similar names report why a detector cannot run, each for another reader:

- ``problems()`` gives code a ``ModelProblem`` to compare.
- ``missing()`` gives the operator a message with a remedy.
- ``PROBLEMS`` gives the reason that is stored in a photo's facts.

Running or converting a model needs NumPy and onnxruntime, which only the sandbox loads.

The class names in ``imagenet.txt`` match those of the package timm (Apache-2.0), and ``coco.txt``
lists the 80 categories of COCO (CC BY 4.0).
"""

from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from functools import cache, partial
from importlib.util import find_spec
from typing import Final

from photo_pipeline.detectors.inference.classifier_files import classifier_fingerprint, sha256_of
from photo_pipeline.detectors.inference.hub_models import HubModel
from photo_pipeline.detectors.inference.model_files import missing_runtime
from photo_pipeline.detectors.inference.model_settings import model_settings
from photo_pipeline.detectors.inference.nsfw_files import (
    unsafe_model_problem,
    unsafe_model_reason,
)
from photo_pipeline.detectors.inference.object_model import check_class_names
from photo_pipeline.detectors.inference.ocr_files import ocr_files
from photo_pipeline.detectors.inference.problems import ModelFileError, ModelProblem


def _convert_labels(data: memoryview) -> bytes:
    from photo_pipeline.detectors.inference.conversion import efficientnet  # noqa: PLC0415

    return efficientnet.convert(bytes(data))


def _allow_any_size(data: memoryview) -> bytes:
    """Remove the fixed input size of 640 x 640 from OpenCV's file: the network needs none."""
    from photo_pipeline.detectors.inference.conversion import onnx  # noqa: PLC0415

    return onnx.with_input_shape(bytes(data), [1, 3, "height", "width"])


def _convert_siglip(function: str, data: memoryview) -> bytes:
    from photo_pipeline.detectors.inference.conversion import siglip  # noqa: PLC0415

    converted: bytes = getattr(siglip, function)(data)
    return converted


LABEL_MODEL: Final = HubModel(
    repository="timm/efficientnet_lite0.ra_in1k",
    revision="c885901874d5bad6e5659dcd9c3a13d8dce9b94e",
    file="model.safetensors",
    size=18_802_812,
    sha256="96c33bc4ce15e6f834b0f7da41d4bae33547fff1e88e0ba1e812a148693d5dd4",
    convert=_convert_labels,
    name="efficientnet-lite0.onnx",
    converted_sha256="6400c85e1176e3447120b3713b6d66adbb208de9b661e4790a9ce2f6698d0848",
    needed_for="labels",
    accepts_original=True,
)
FACE_MODEL: Final = HubModel(
    repository="opencv/face_detection_yunet",
    revision="3cc26e7f1014a5ee5d74a42acee58bafc9d0a310",
    file="face_detection_yunet_2023mar.onnx",
    size=232_589,
    sha256="8f2383e4dd3cfbb4553ea8718107fc0423210dc964f9f4280604804ed2552fa4",
    convert=_allow_any_size,
    name="yunet.onnx",
    converted_sha256="ff9d0d41fbc6a99ec66e6c8fa20e5b98cfa28fc83f727d9f2ce8f5c2b98bbbd6",
    needed_for="faces and blurring",
    accepts_original=True,
)
FACES_VERSION: Final = 5  # Bump it whenever the same model finds different faces in a picture.
_siglip: Final = partial(
    HubModel,
    repository="google/siglip2-base-patch16-224",
    revision="75de2d55ec2d0b4efc50b3e9ad70dba96a7b2fa2",
    file="model.safetensors",
    needed_for="search by description, rules and custom tags",
)
IMAGE_MODEL: Final = _siglip(
    start=1_129_264_008,
    size=371_536_896,
    sha256="18961e504f32bb65c0c1bb0ae3d0b23b7b2d587c733644d3df1be655b4a52fb5",
    convert=partial(_convert_siglip, "convert_image_model"),
    name="siglip2-image.onnx",
    converted_sha256="e318fbca35482f1a018c21fb951b28b82f942df5527a3849dbddc5558084f6c1",
    needed_for="tags and similar photos",
)
TEXT_MODEL: Final = _siglip(
    start=786_677_640,
    size=342_586_368,
    sha256="c28783ad42ad27cc54dfc4f69b9ee3effdf05ca4fef02238f51bf1d0c19b3102",
    convert=partial(_convert_siglip, "convert_text_model"),
    name="siglip2-text.onnx",
    converted_sha256="2e3b73218798f03756a4ce31c369a3301b6def5c2f9a8c5f66d7ed7ab3de9377",
)
TOKEN_TABLE: Final = _siglip(
    start=49_032,
    size=786_628_608,
    sha256="7ed3aecb3433182e921deb1b84d9fa1f7000da817e0c7564471378edac7a6c02",
    convert=partial(_convert_siglip, "convert_token_table"),
    name="siglip2-tokens.bin",
    converted_sha256="69cf4c2da7fbd31c6205d68226dd4ed290b3db9d7790993491a0c0b921ed05eb",
)
TOKENIZER: Final = _siglip(
    file="tokenizer.model",
    size=4_241_003,
    sha256="61a7b147390c64585d6c3543dd6fc636906c9af3865a5548f27f31aee1d4c8e2",
    name="siglip2-tokenizer.model",
)
TEXT_MODELS: Final = (TOKENIZER, TEXT_MODEL, TOKEN_TABLE)

OBJECTS: Final = "objects"


def verification_problem(model: HubModel) -> ModelProblem | None:
    """Return why *model* cannot be used, or None. Unlike ``problem``, this also checks the hash."""
    try:
        model.verify()
    except ModelFileError as error:
        return error.problem
    return None


def siglip_turned_off() -> ModelProblem | None:
    return ModelProblem.TURNED_OFF if model_settings().understanding == "off" else None


def image_model_problem() -> ModelProblem | None:
    return siglip_turned_off() or IMAGE_MODEL.problem()


def text_model_problem() -> ModelProblem | None:
    """Return why texts cannot be turned into vectors, or None; PHOTO_UNDERSTANDING is ignored."""
    if find_spec("sentencepiece") is None:
        return ModelProblem.NOT_INSTALLED
    for model in TEXT_MODELS:
        if problem := model.problem():
            return problem
    return None


def code_reader_problem() -> ModelProblem | None:
    if problem := missing_runtime():
        return problem
    return None if find_spec("zxingcpp") else ModelProblem.NOT_INSTALLED


def object_model_problem() -> ModelProblem | None:
    """Return why no objects can be found, or None.

    Raises SettingsError if the labels are unreadable, which stops a stage at its start.
    """
    model = model_settings().object_model
    labels = model_settings().object_labels
    if model is None:
        return ModelProblem.NO_MODEL
    if labels is not None:
        check_class_names(labels)
    if problem := missing_runtime():
        return problem
    return None if model.is_file() else ModelProblem.FILE_MISSING


def face_model_problem() -> ModelProblem | None:
    """Return why YuNet cannot be used, or None. Its file is small enough to hash each time."""
    return verification_problem(FACE_MODEL)


def face_model_reason() -> str | None:
    problem = face_model_problem()
    return problem.with_remedy if problem is ModelProblem.NOT_DOWNLOADED else problem


_CHECK_BY_DETECTOR: Final[Mapping[str, Callable[[], ModelProblem | None]]] = {
    "labels": LABEL_MODEL.problem,
    "faces": face_model_problem,
    "unsafe": unsafe_model_problem,
    OBJECTS: object_model_problem,
    "tags": image_model_problem,
    "codes": code_reader_problem,
}
"""For each built-in detector, the function that returns its ModelProblem, or None."""

BUILT_IN_DETECTORS: Final = frozenset(_CHECK_BY_DETECTOR)  # their names

PROBLEMS: Final[Mapping[str, Callable[[], str | None]]] = {
    **_CHECK_BY_DETECTOR,
    "faces": face_model_reason,
    "unsafe": unsafe_model_reason,
}
"""For each built-in detector, the function that returns the reason to store in a photo's facts.
That is the text of the ModelProblem, to which ``faces`` adds a remedy and ``unsafe`` the model."""


@cache
def face_model_sha256() -> str | None:
    """Return the SHA-256 of the face model, or None without one.

    The hash is cached like the loaded model. A worker clears it when it renews its child processes.
    """
    return None if face_model_problem() else FACE_MODEL.sha256


def can_find_faces() -> bool:
    """Return whether a face model is installed and intact."""
    return face_model_sha256() is not None


def problems(detectors: Collection[str | None] = BUILT_IN_DETECTORS) -> dict[str, ModelProblem]:
    """Return why the built-in detectors among *detectors* cannot run, by name."""
    results = {name: check() for name, check in _CHECK_BY_DETECTOR.items() if name in detectors}
    return {name: problem for name, problem in results.items() if problem}


def missing() -> dict[str, str]:
    """Return why each detector cannot run, with the command that fixes it, by name.

    It omits detectors that are turned off or have no model configured: the operator chose that.
    """
    intended = {ModelProblem.NO_MODEL, ModelProblem.TURNED_OFF}
    return {
        name: problem.with_remedy for name, problem in problems().items() if problem not in intended
    }


def chosen(wanted: Collection[str]) -> dict[str, str]:
    """Return the SHA-256 of the model that this installation uses for each *wanted* detector.

    Only models that vary between installations are included. The other models change only with
    their detector's version, or as ``nsfw_files.is_superseded`` describes.
    """
    object_model = model_settings().object_model
    hash_functions: dict[str, Callable[[], str | None]] = {
        OBJECTS: lambda: sha256_of(object_model) if object_model else None,
        "faces": face_model_sha256,
        "unsafe": classifier_fingerprint,
        "text": lambda: ocr_files().sha256 if model_settings().ocr_model else None,
    }
    hashes = {}
    for name, get_sha256 in hash_functions.items():
        if name not in wanted:
            continue
        with suppress(OSError, ModelFileError):  # this machine may lack the operator's files
            if sha256 := get_sha256():
                hashes[name] = sha256
    return hashes
