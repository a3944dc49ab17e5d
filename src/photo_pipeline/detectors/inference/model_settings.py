"""The settings that select the models of this process."""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Self

from photo_pipeline.settings import WorkSettings
from photo_pipeline.settings.field_types import Understanding


@dataclass(frozen=True, slots=True, kw_only=True)
class ModelSettings:
    """The fields of ``WorkSettings`` that select models; ``folder`` is PHOTO_MODELS_DIR."""

    folder: Path | None = None
    understanding: Understanding = "tags"
    object_model: Path | None = None
    object_labels: Path | None = None
    unsafe_model: str | None = None
    unsafe_labels: Sequence[str] = ()

    @classmethod
    def without_objects(cls, work: WorkSettings) -> Self:
        """Return the settings for any process. Only workers need to have the object model."""
        return cls(
            folder=work.models_dir,
            understanding=work.understanding,
            unsafe_model=work.unsafe_model,
            unsafe_labels=work.unsafe_labels,
        )


_current = ModelSettings()


def model_settings() -> ModelSettings:
    return _current


def use_model_settings(settings: ModelSettings) -> None:
    global _current  # noqa: PLW0603  # models are loaded once per process
    _current = settings
