"""Vectors: what a photo shows, as an embedding that texts and other photos are compared with.

Outside NumPy code, a vector is ``bytes``: DIMENSIONS little-endian float16 values with norm 1.
Vectors are stored apart from ``facts``, which clients can read.
"""

from typing import Final

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.visibility import allows_vector
from photo_pipeline.domain.values.status import PhotoStatus

MODEL: Final = "siglip2-base-patch16-224"
"""Stored with each vector, because vectors of different models cannot be compared."""
DIMENSIONS: Final = 768
VECTOR_BYTES: Final = 2 * DIMENSIONS


def expects_vector(photo: Photo) -> bool:
    """Return whether detection has computed a vector, and the preset allows storing it."""
    return photo.detection.report("tags").has_run and allows_vector(photo.preset.stages)


def is_searchable(photo: Photo) -> bool:
    """Return whether a search by vectors may return the photo, or start from it."""
    return expects_vector(photo) and not photo.held and photo.status is not PhotoStatus.DELETED
