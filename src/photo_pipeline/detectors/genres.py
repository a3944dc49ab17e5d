"""Name the genres of a picture, such as ``landscape``, from its SigLIP vector.

A genre is no word of the vocabulary, because it would lose against the things that the picture
shows. Each genre has a direction in ``genres.npy``, which ``tests/generators/embed_genres.py``
writes, and a limit of its own.
"""

from collections.abc import Mapping
from functools import cache
from importlib.resources import files
from typing import Final

import numpy as np

from photo_pipeline.detectors.inference.session import Array
from photo_pipeline.detectors.inference.siglip import LOGIT_SCALE

GENRES_FILE: Final = "genres.npy"

MIN_MATCH: Final = {
    "landscape": 3.5,
    "nature": 1.6,
    "macro": 4.7,
    "wildlife": 4.6,
    "portrait": 4.6,
    "street photography": 4.8,
    "architecture": 5.0,
    "cityscape": 6.1,
    "abstract": 5.6,
    "black and white": 5.3,
    "interior": 4.0,
}
"""By how many logits a picture must match each genre better than the mean of all genres."""


def select_genres(vector: Array) -> list[str]:
    """Return the genres of the picture that has this *vector*."""
    directions = genre_directions()
    return [
        name
        for name, min_match in MIN_MATCH.items()
        if LOGIT_SCALE * (directions[name] @ vector) >= min_match
    ]


@cache
def genre_directions() -> Mapping[str, Array]:
    with files(__package__).joinpath(GENRES_FILE).open("rb") as file:
        return {name.decode(): direction.astype(np.float32) for name, direction in np.load(file)}
