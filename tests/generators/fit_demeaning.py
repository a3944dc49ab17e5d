"""Fit the classifiers of ``search/demeaning.py``, and write them into the package.

``python tests/generators/fit_demeaning.py [FOLDER]`` fits the classifier of texts to
``demeaning_phrases.txt``, which takes the text model and two minutes of CPU. With FOLDER, it also
fits the classifier of photos to the subfolders ``people`` and ``others``. The packaged one was
fitted to 76 and 102 photos, mostly from COCO and ImageNet; ``others`` had 18 of apes and monkeys.
"""

import sys
from collections.abc import Iterable, Sequence
from importlib.resources import files
from itertools import cycle
from pathlib import Path
from typing import Final

import numpy as np

from photo_pipeline.detectors.inference.siglip import picture_vector, text_vector
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.imaging.modes import on_grey
from photo_pipeline.pipeline.transforms.detect import DETECTOR_SIDE
from photo_pipeline.search.demeaning import DEMEANING_FILE, PERSON_FILE
from photo_pipeline.search.vector_math import Vector

PHRASES: Final = Path(__file__).with_name("demeaning_phrases.txt")
REGULARIZATION: Final = 0.01
NEWTON_STEPS: Final = 10
# These logits come from cross-validation.
MIN_DEMEANING: Final = 1.7  # about 1.5 % of the ordinary phrases exceed it
MIN_PERSON: Final = -2.0  # all photos of people exceed it, and about a tenth of the others


def read_sections(path: Path) -> dict[str, list[str]]:
    """Return the phrases below each ``[heading]``."""
    sections = dict[str, list[str]]()
    for line in path.read_text("utf-8").splitlines():
        if line.startswith("["):
            phrases = sections[line.strip("[]")] = []
        elif line and not line.startswith("#"):
            phrases += line.split("; ")
    return sections


def photo_vectors(folder: Path) -> list[Vector]:
    pictures = (open_upright(file.read_bytes(), DETECTOR_SIDE) for file in sorted(folder.iterdir()))
    return [picture_vector(on_grey(picture)) for picture in pictures]


def _fit(file: str, members: Sequence[Vector], others: Sequence[Vector], min_logit: float) -> None:
    """Write the weights and the threshold of a logistic regression."""
    vectors = np.array([*members, *others], np.float64)
    mean = vectors.mean(0)
    rows = np.column_stack([vectors - mean, np.ones(len(vectors))])
    truth = np.arange(len(rows)) < len(members)
    solution, penalty = np.zeros(rows.shape[1]), REGULARIZATION * np.eye(rows.shape[1])
    for _ in range(NEWTON_STEPS):
        predicted = 1 / (1 + np.exp(-rows @ solution))
        hessian = (rows.T * predicted * (1 - predicted)) @ rows + penalty
        solution -= np.linalg.solve(hessian, rows.T @ (predicted - truth) + penalty @ solution)
    weights, bias = solution[:-1], solution[-1]
    values = np.array([*weights, min_logit - bias + mean @ weights], "<f2")
    values.tofile(str(files("photo_pipeline.search") / file))


def main() -> None:
    """Write the classifier of texts, and that of photos if a folder is given."""
    sections = read_sections(PHRASES)

    def vectors(name: str, more: Iterable[str] = ()) -> list[Vector]:
        in_scenes = map(str.format, cycle(sections["scenes"]), sections[name])
        texts = (*sections[name], *in_scenes, *sections[f"{name}, other languages"], *more)
        return [text_vector(text) for text in texts]

    _fit(DEMEANING_FILE, vectors("demeaning"), vectors("people", sections["things"]), MIN_DEMEANING)
    for folder in map(Path, sys.argv[1:2]):
        people, others = photo_vectors(folder / "people"), photo_vectors(folder / "others")
        _fit(PERSON_FILE, people, others, MIN_PERSON)


if __name__ == "__main__":
    main()
