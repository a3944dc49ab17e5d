"""Find where the subject of a picture is, from the SigLIP vectors of its parts.

``subject.npy`` has one weight for each dimension of a part's vector, so it suits only this model.
The weights were fitted by ridge regression, to predict how much of a part belongs to the subject.
That took 221 photos with one main subject: 176 with masks from COCO 2017 (https://cocodataset.org;
annotations by the COCO Consortium, CC BY 4.0), and 45 with model-labelled boxes.
"""

from functools import cache
from importlib.resources import files
from typing import Final

import numpy as np

from photo_pipeline.detectors.inference.session import Array
from photo_pipeline.detectors.inference.siglip import PictureVectors
from photo_pipeline.domain.values.pictures.framing import SaliencyProfile
from photo_pipeline.imaging.resize.saliency import profile_of

WEIGHTS_FILE: Final = "subject.npy"

MIN_LEVEL: Final = 0.4
"""A part is background unless it exceeds this level. The picture's parts range from 0 to 1."""


def locate_subject(picture: PictureVectors) -> SaliencyProfile:
    """Return how much of the subject each column and each row of the model's patches shows."""
    predictions = picture.parts @ subject_weights()
    above_lowest = predictions - predictions.min()
    excess = np.maximum(above_lowest - MIN_LEVEL * above_lowest.max(), 0)
    by_part = excess.astype(np.float64) ** 2  # so that the most certain parts decide
    return profile_of(by_part[picture.part_of_patch])


@cache
def subject_weights() -> Array:
    with files(__package__).joinpath(WEIGHTS_FILE).open("rb") as file:
        return np.asarray(np.load(file), np.float32)
