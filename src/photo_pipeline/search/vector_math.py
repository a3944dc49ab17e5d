"""Convert stored vectors to arrays, and load the vectors that this package ships."""

from collections.abc import Iterable
from importlib.resources import files
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from photo_pipeline.domain.rules.vectors import DIMENSIONS

Vector = NDArray[np.float32]


class Classifier(NamedTuple):
    """A vector belongs to the class if its dot product with the weights exceeds the threshold."""

    weights: Vector
    threshold: float


def as_array(vector: bytes) -> Vector:
    """Return the values of one stored vector, or of several."""
    return np.frombuffer(vector, "<f2").astype(np.float32)


def read_vector(file: str) -> Vector:
    return as_array((files(__package__) / file).read_bytes())


def mean_vector() -> Vector:
    """Return the mean of the vectors of a few hundred everyday photos."""
    return read_vector("mean_vector.f16")


def subtract_mean(vectors: Iterable[bytes], mean: Vector) -> Vector:
    """Return one row for each of the stored *vectors*, with its difference from *mean*."""
    values = as_array(b"".join(vectors)).reshape(-1, DIMENSIONS)
    # The vectors come from the sandbox, which is not trusted. A valid vector has the length 1, so
    # replace values that are not finite, and vectors that are far too long, by zeros.
    finite = np.nan_to_num(values, posinf=0, neginf=0)
    lengths = np.linalg.norm(finite, axis=1, keepdims=True)
    usable = np.where(lengths < 2, finite, 0)  # noqa: PLR2004
    return usable - mean
