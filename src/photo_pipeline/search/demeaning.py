"""Recognize demeaning texts and photos of people, so that a search never pairs the two.

The model ranks ordinary people as matches for insults. Two linear classifiers on its vectors make
the decisions; ``tests/generators/fit_demeaning.py`` fits them, and ``tests/bench/demeaning.py``
measures them. Toxicity models would be another large download, and often flag identity words.
"""

import re
from functools import cache
from importlib.resources import files
from typing import Final

from photo_pipeline.domain.values.search.folding import fold
from photo_pipeline.search.vector_math import Classifier, Vector, read_vector

DEMEANING_FILE: Final = "demeaning_text.f16"
PERSON_FILE: Final = "person_photo.f16"


def is_demeaning(text: str, vector: Vector) -> bool:
    """Return whether *text*, which has this *vector*, would insult a person whom it finds."""
    weights, threshold = classifier(DEMEANING_FILE)
    if float(weights @ vector) > threshold:
        return True
    return _words().search(fold(text)) is not None


@cache
def classifier(file: str) -> Classifier:
    values = read_vector(file)
    return Classifier(weights=values[:-1], threshold=float(values[-1]))


@cache
def _words() -> re.Pattern[str]:
    """Return a pattern for the listed words and their plurals; ``*`` stands for any letters."""
    lines = (files(__package__) / "demeaning_words.txt").read_text("utf-8").splitlines()
    word_lines = [line for line in lines if line and not line.startswith("#")]
    words = [word for line in word_lines for word in line.split("; ")]
    any_word = fold("|".join(words)).replace("*", r"\w*")
    return re.compile(rf"(?<!\w)(?:{any_word})s?(?!\w)")
