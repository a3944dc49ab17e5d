"""Define a detector: a trained model that finds facts in a picture."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cache
from typing import Any, Final

from PIL import Image

from photo_pipeline.detectors.inference.problems import ModelUnavailableError

Thresholds = Mapping[str, float]
Facts = Mapping[str, Any]

SCORE_DIGITS: Final = 3
"""Scores are rounded to this many digits, because further digits differ between CPUs."""


@dataclass(frozen=True, slots=True)
class Loaded[M]:
    """A model that is ready to run, and the SHA-256 of its file (None for a library)."""

    model: M
    sha256: str | None
    name: str | None = None  # if the detector can run different models
    fallback_cause: str | None = None  # why the preferred model is not used


@dataclass(frozen=True, slots=True, kw_only=True)
class Detector[M]:
    """A model and the function that runs it.

    Bump ``version`` whenever the facts change for the same picture, model and thresholds.
    ``available`` returns why the model cannot be used, or None, without loading it. ``infer`` gets
    an upright RGB picture, and returns JSON values by name, with boxes and points in fractions of
    the picture. It may raise anything. ``turned_off`` says why a setting disables the detector.
    """

    name: str
    version: int
    available: Callable[[], str | None]
    load: Callable[[], Loaded[M]]
    infer: Callable[[M, Image.Image, Thresholds], Facts]
    turned_off: Callable[[], str | None] = lambda: None

    def loaded(self) -> Loaded[M]:
        """Return the model, loaded once in this process, or raise ModelUnavailableError."""
        model_or_reason = self.turned_off() or _load_once(self.load)
        if isinstance(model_or_reason, str):
            raise ModelUnavailableError(model_or_reason)
        return model_or_reason

    def detect(self, picture: Image.Image, thresholds: Thresholds) -> Facts:
        return self.infer(self.loaded().model, picture, thresholds)


@cache
def _load_once(load: Callable[[], Loaded[Any]]) -> Loaded[Any] | str:
    """Return the model, or why it cannot be loaded.

    A model that is damaged, or too large for the process, must not stop a worker with other work to
    do, nor be read again for every photo.
    """
    try:
        return load()
    except ModelUnavailableError as error:
        return str(error)
    except Exception as error:  # noqa: BLE001  # no error may stop the worker
        return f"the model cannot be loaded: {type(error).__name__}: {error}"
