"""Compute the directions of the genres, and write them to ``genres.npy`` in the package.

``python tests/generators/embed_genres.py`` needs the text model, as ``embed_vocabulary.py`` does.
Each direction depends on all phrases, so check every limit in ``detectors/genres.py`` after a
change.
"""

from importlib.resources import files
from pathlib import Path
from typing import Final

import numpy as np

from photo_pipeline.detectors.genres import GENRES_FILE, MIN_MATCH
from photo_pipeline.detectors.inference.session import Array
from photo_pipeline.detectors.inference.siglip import DIMENSIONS, text_vector

TARGET: Final = Path(str(files("photo_pipeline.detectors") / GENRES_FILE))
GENRE_ROW: Final = np.dtype([("name", "S32"), ("direction", "<f2", DIMENSIONS)])
PHRASES: Final = {
    "landscape": (
        "landscape photography",
        "a scenic landscape",
        "wide natural scenery",
        "a seascape",
        "mountains, forests and lakes",
    ),
    "nature": (
        "nature photography",
        "a nature photo",
        "wild plants and flowers",
        "animals in nature",
        "a natural landscape",
    ),
    "macro": (
        "macro photography",
        "an extreme close-up",
        "a macro shot of an insect",
        "a macro shot of a flower",
        "tiny details through a macro lens",
    ),
    "wildlife": (
        "wildlife photography",
        "a wildlife photo",
        "an animal in the wild",
        "a wild bird",
        "a wild mammal",
    ),
    "portrait": (
        "portrait photography",
        "a portrait of a person",
        "a posed photo of a person",
        "a headshot",
        "a portrait of two people",
    ),
    "street photography": (
        "street photography",
        "a candid shot of people on a street",
        "a stranger walking through the city",
        "daily street life",
    ),
    "architecture": (
        "architectural photography",
        "a work of architecture",
        "a modern building",
        "a historic building",
        "a building's facade",
    ),
    "cityscape": ("a cityscape", "a city skyline", "a view across a city", "a city panorama"),
    "abstract": (
        "abstract photography",
        "an abstract pattern",
        "abstract forms and colors",
        "an abstract background",
    ),
    "black and white": (
        "black and white photography",
        "a black and white photo",
        "a monochrome photo",
        "a grayscale picture",
    ),
    "interior": (
        "interior photography",
        "the inside of a room",
        "a home interior",
        "interior design",
    ),
    # The rest only count towards the mean. The vocabulary has good tags for the first three, and
    # the model recognises the last two poorly.
    "food": (
        "food photography",
        "a food photo",
        "a plated dish",
        "a dessert",
        "fruit and vegetables",
    ),
    "sport": (
        "sports photography",
        "a competing athlete",
        "people doing sports",
        "a sports match",
        "an action sport",
    ),
    "night": (
        "night photography",
        "a night-time photo",
        "a city at night",
        "the night sky",
        "a dark street by night",
    ),
    "astrophotography": (
        "astrophotography",
        "stars and the milky way",
        "the moon at night",
        "space through a telescope",
        "northern lights",
    ),
    "aerial view": ("aerial photography", "a drone shot", "an aerial view", "a bird's-eye view"),
}


def directions() -> dict[str, Array]:
    """Return what sets each genre apart: its vector minus the mean of all genres."""
    vectors = {}
    for name, phrases in PHRASES.items():
        total = np.sum([text_vector(phrase) for phrase in phrases], axis=0)
        vectors[name] = total / np.linalg.norm(total)
    mean = np.mean([*vectors.values()], axis=0)
    return {name: vectors[name] - mean for name in MIN_MATCH}


def main() -> None:
    rows = [(name.encode(), direction) for name, direction in directions().items()]
    np.save(TARGET, np.array(rows, GENRE_ROW))


if __name__ == "__main__":
    main()
