"""Decide how far to trust the int8 version of a classifier, which only estimates probabilities."""

from dataclasses import dataclass
from typing import Final, Self

import numpy as np

from photo_pipeline.detectors.inference.classifier import Prediction

MAX_ODDS_ERROR: Final = 7.0
"""The exact odds are taken to be at most this many times the estimate's. With a trained model of
the NSFW model's architecture, the largest factor was 2.7 (docs/internals/detection-quality.md)."""
MAX_SAMPLE_ODDS_ERROR: Final = 2.0  # stricter, because a few samples do not show the worst case
MIN_COSINE: Final = 0.99  # of the features; that trained model reaches 0.997 on the samples


def upper_bound(probability: float, odds_error: float = MAX_ODDS_ERROR) -> float:
    """Return the probability whose odds are *odds_error* times those of *probability*."""
    raised = probability * odds_error
    return raised / (raised + 1 - probability)


@dataclass(frozen=True, slots=True)
class EstimateCheck:
    """The probabilities of both versions for one picture, and the cosine of their features.

    Harmless pictures all have a low probability, so only the features show a version that has
    become blind.
    """

    exact: float
    estimate: float
    cosine: float

    @classmethod
    def of(cls, exact: Prediction, estimate: Prediction) -> Self:
        lengths = np.linalg.norm(exact.features) * np.linalg.norm(estimate.features)
        cosine = exact.features @ estimate.features / lengths
        return cls(exact.probability, estimate.probability, float(cosine))

    @property
    def passes(self) -> bool:
        lower, higher = sorted((self.exact, self.estimate))
        return self.cosine >= MIN_COSINE and higher <= upper_bound(lower, MAX_SAMPLE_ODDS_ERROR)
