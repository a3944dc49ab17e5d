"""The int8 estimate of the NSFW model saves time, but never decides a band."""

from collections import Counter
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from photo_pipeline.detectors import unsafe
from photo_pipeline.detectors.inference.classifier import Prediction
from photo_pipeline.pipeline.stages.detect import DetectParameters

PHOTO = Image.new("RGB", (8, 8))
FEATURES = np.array([1, 0], np.float32)


class Versions:
    """Both versions of a model. The test sets their results for PHOTO and for the samples."""

    def __init__(self) -> None:
        self.photo = {}
        self.samples = {"exact": (0.0001, FEATURES), "int8": (0.0001, FEATURES)}
        self.runs = Counter()

    def load(self) -> None:
        self.scorer = unsafe.MarqoScorer(Path(), Path())

    def detect(self, *, exact, int8, **thresholds):
        self.photo = {"exact": exact, "int8": int8}
        self.runs.clear()
        wanted = DetectParameters(**thresholds).wanted["unsafe"]
        return unsafe.detect(self.scorer, PHOTO, wanted)["unsafe"]


@pytest.fixture
def versions(monkeypatch):
    versions = Versions()

    class Classifier:
        def __init__(self, *_, int8=False):
            self.name = "int8" if int8 else "exact"

        def preprocess(self, picture):
            return picture

        def predict(self, picture):
            if picture is PHOTO:
                versions.runs[self.name] += 1
                return Prediction(versions.photo[self.name], None, FEATURES)
            probability, features = versions.samples[self.name]
            return Prediction(probability, None, features)

    monkeypatch.setattr(unsafe, "TimmClassifier", Classifier)
    return versions


def test_harmless_photo_keeps_its_estimate(versions):
    versions.load()
    assert versions.detect(exact=0.06, int8=0.05) == {"score": 0.02, "band": "ok"}
    assert versions.runs == {"int8": 1}


@pytest.mark.parametrize("review", [0, 0.001, 0.01, 0.05, 0.2, 0.8, 1])
@pytest.mark.parametrize("odds_error", [1 / 100, 1, 6.9])
def test_band_is_that_of_the_exact_model(versions, review, odds_error):
    versions.load()
    thresholds = {"review": review, "block": max(review, 0.8)}
    for odds in np.geomspace(1e-4, 1e5, 200):
        exact = odds / (odds + 1)
        found = versions.detect(exact=exact, int8=odds / (odds + odds_error), **thresholds)
        exact_score = round(unsafe._marqo_score(exact), 3)
        assert found["band"] == unsafe.band(exact_score, thresholds)
        assert found["band"] == "ok" or found["score"] == exact_score


@pytest.mark.parametrize("review", [0, 0.05])
def test_no_estimate_with_a_threshold_near_the_samples(versions, review):
    versions.samples = dict.fromkeys(("exact", "int8"), (0.05, FEATURES))
    versions.load()
    versions.detect(exact=0.05, int8=0.05, review=review)
    assert versions.runs == {"exact": 1}


@pytest.mark.parametrize(
    "sample",
    [
        pytest.param((0.0001, np.array([1, 0.2], np.float32)), id="other features"),
        pytest.param((0.0001, FEATURES * np.nan), id="no features"),
        pytest.param((0.00003, FEATURES), id="lower probability"),
        pytest.param((0.0003, FEATURES), id="higher probability"),
        pytest.param(None, id="error"),
    ],
)
def test_only_the_exact_model_runs_if_the_versions_disagree(versions, sample):
    versions.samples["int8"] = sample
    versions.load()
    assert versions.detect(exact=0.95, int8=0.01)["band"] == "block"
    assert versions.runs == {"exact": 1}
