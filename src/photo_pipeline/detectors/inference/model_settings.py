"""The settings that select the models of this process."""

from photo_pipeline.runtime.settings import WorkSettings

_current = WorkSettings()


def model_settings() -> WorkSettings:
    return _current


def use_model_settings(settings: WorkSettings, *, objects: bool = True) -> None:
    """Select the models. Only workers need to have the model for *objects*."""
    global _current  # noqa: PLW0603  # a process has one set of models
    without_objects = {"object_model": None, "object_labels": None}
    _current = settings if objects else settings.model_copy(update=without_objects)
