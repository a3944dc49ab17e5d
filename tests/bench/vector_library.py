"""Make a large library of vectors that resemble those of real photos, and texts to search it with.

Random vectors would not do: they have no neighbours, so a graph index misses far more of them.
"""

from collections.abc import Iterator
from pathlib import Path

import numpy as np
from PIL import Image

from photo_pipeline.detectors.inference.siglip import picture_vector

BATCH = 5000
PHOTOS_PER_SCENE = 5
PHOTOS_PER_MIXTURE = 3
THINGS = ("dog", "red bus", "child", "cake", "horse", "woman", "bicycle", "cat", "train", "boat")
PLACES = ("", "on a beach", "at night", "in the snow", "in a kitchen", "on a busy street")
TEXTS = [f"a {thing} {place}".strip() for thing in THINGS for place in PLACES]


def embed_photos(folder: Path) -> np.ndarray:
    """Return the vectors of the JPEG files below *folder*."""
    paths = sorted(folder.rglob("*.jpg"))
    return np.array([picture_vector(Image.open(path).convert("RGB")) for path in paths])


def _unit(rows: np.ndarray) -> np.ndarray:
    return rows / np.linalg.norm(rows, axis=1, keepdims=True)


def synthetic_batches(real: np.ndarray, size: int) -> Iterator[np.ndarray]:
    """Yield *size* vectors. A scene mixes some *real* photos, and has several similar photos."""
    chance = np.random.default_rng(1)
    mean = real.mean(axis=0)
    differences = real - mean
    distances = np.linalg.norm(differences, axis=1)

    def noise(count: int) -> np.ndarray:
        like_photos = chance.standard_normal((count, len(real)), np.float32) @ differences
        elsewhere = chance.standard_normal((count, len(mean)), np.float32) * differences.std(axis=0)
        return _unit(_unit(like_photos) + _unit(elsewhere))

    scene_count = BATCH // PHOTOS_PER_SCENE
    for _ in range(size // BATCH):
        sources = differences[chance.integers(len(real), size=(scene_count, PHOTOS_PER_MIXTURE))]
        shares = chance.dirichlet([0.7] * PHOTOS_PER_MIXTURE, scene_count).astype(np.float32)
        mixtures = _unit(np.einsum("sp,spd->sd", shares, sources))
        scenes = _unit(0.8 * mixtures + 0.6 * noise(scene_count))
        chosen_scenes = scenes[chance.integers(scene_count, size=BATCH)]
        directions = _unit(0.87 * chosen_scenes + 0.5 * noise(BATCH))
        yield _unit(mean + directions * chance.choice(distances, (BATCH, 1))).astype("<f2")
