"""Do once in the template what each of its forks would do at its start and for its first photo."""

from collections.abc import Sequence
from contextlib import suppress
from importlib import import_module
from pkgutil import iter_modules

from aiohttp import web

from photo_pipeline.api.endpoints import all_endpoints, web_ui
from photo_pipeline.api.server.routes import routes
from photo_pipeline.api.uploading.file_names import decode_file_name
from photo_pipeline.detectors import detector, faces, models
from photo_pipeline.detectors.inference import siglip
from photo_pipeline.detectors.inference.model_settings import model_settings
from photo_pipeline.detectors.inference.problems import ModelUnavailableError
from photo_pipeline.detectors.registry import DETECTORS
from photo_pipeline.detectors.tags import TAGS
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.pipeline import stages, subscribers, transforms
from photo_pipeline.pipeline.extensions import subscriber_names
from photo_pipeline.pipeline.stages import load
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.runtime.cache_folder import cache_folder
from photo_pipeline.runtime.settings import read_settings
from support.models import OPEN_NSFW, change_model_settings
from support.paths import SAMPLES

OTHER_MODELS = ('"models_dir"', '"object_model"', '"ocr_model"')
"""Settings of a child process that needs other models than the template has loaded."""
MODELS_FOLDER = cache_folder()
"""The folder of the template's models. A fork with another home folder has its own."""


def import_stages_and_subscribers() -> None:
    for package in (stages, subscribers, transforms):
        for module in iter_modules(package.__path__, f"{package.__name__}."):
            import_module(module.name)


def warm_up() -> list[object]:
    """Prepare as a role does, and run all stages on a photo; return the loaded models.

    Keep them, or each fork that forgets them spends time on freeing them. The image model of
    SigLIP is left out, because it would take address space from processes that do not use it.
    """
    level = model_settings().understanding
    change_model_settings(understanding="off", unsafe_model=OPEN_NSFW)
    pictures = {ORIGINAL: (SAMPLES / "cat-small.jpg").read_bytes()}
    for stage in map(load, PIPELINE):
        stage.warm()
        output = stage.transform(pictures, stage.typed({}))
        pictures |= {picture.name: picture.data for picture in output.pictures}
    loaded = [detector._load_once(each.load) for each in DETECTORS if not each.turned_off()]
    change_model_settings(understanding=level)
    subscriber_names()  # scans all installed packages
    read_plans(read_settings({}))
    web.Application().add_routes(routes(all_endpoints()))  # ``re`` keeps the compiled patterns
    web_ui._index()  # reads the locales
    decode_file_name("caf\udce9.jpg")  # loads the tables of chardet
    return loaded


def load_siglip() -> list[object]:
    """Load the image model and the text model; return the image model, to be kept."""
    level = model_settings().understanding
    change_model_settings(understanding="search")
    loaded: list[object] = []
    with suppress(ModelUnavailableError):  # each fork reports it
        loaded += [TAGS.loaded(), siglip._image_session()]
        siglip.load_text_model()
    change_model_settings(understanding=level)
    return loaded


def forget_models_unless_usual(arguments: Sequence[str], *, is_text_model: bool) -> None:
    """Leave each model only to a child process that would load the same one."""
    same_folder = cache_folder() == MODELS_FOLDER
    command = " ".join(arguments)
    same_nsfw_model = f'"unsafe_model": "{OPEN_NSFW}"' in command
    is_usual = same_folder and same_nsfw_model and not any(name in command for name in OTHER_MODELS)
    if not (is_usual and "--stage=detect" in arguments):
        for cached in (
            *(detector._load_once, siglip._image_session),
            *(faces._read, models.face_model_sha256),
        ):
            cached.cache_clear()
    has_memory_limit = any(each.startswith("--memory-bytes") for each in arguments)
    if has_memory_limit or (is_text_model and (arguments or not same_folder)):
        siglip.load_text_model.cache_clear()
