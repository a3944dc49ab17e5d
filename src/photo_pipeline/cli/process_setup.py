"""Apply the settings that hold for a whole process, whichever roles or command it runs."""

from copy import replace

from photo_pipeline.detectors.inference.model_settings import use_model_settings
from photo_pipeline.domain.values.search.label_rules import allow_labels
from photo_pipeline.errors import reading_setting
from photo_pipeline.runtime.lifecycle import raise_open_files_limit
from photo_pipeline.runtime.log import set_up_logging
from photo_pipeline.runtime.settings import Settings


def prepare_process(settings: Settings, *, quiet: bool = False, plain: bool = False) -> None:
    process = settings.process
    if quiet and "log_level" not in process.model_fields_set:
        process = replace(process, log_level="warning")
    set_up_logging(process, plain=plain and "log_format" not in process.model_fields_set)
    raise_open_files_limit()
    use_model_settings(settings.work, objects=False)
    with reading_setting("PHOTO_ALLOWED_LABELS"):
        allow_labels(settings.work.allowed_labels)
