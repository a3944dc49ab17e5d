"""The word list for demeaning texts. ``e2e/search/test_best_matches.py`` runs the classifiers."""

import numpy as np
import pytest

from photo_pipeline.domain.rules.vectors import DIMENSIONS
from photo_pipeline.search.demeaning import is_demeaning

NEUTRAL = np.zeros(DIMENSIONS, np.float32)


@pytest.mark.parametrize(
    "text",
    [
        "a photo of an ugly person at the beach",
        "TERRORISTS!",
        "un ladron en la calle",
        "Ein HÄSSLICHER Mann",
        "zwei Taschendiebe",
        "преступники в парке",
        "海滩上的小偷",
        "رجل قبيح",
        "एक चोर",
        "못생긴 사람",
    ],
)
def test_listed_word_is_found_in_any_sentence_and_spelling(text: str) -> None:
    assert is_demeaning(text, NEUTRAL)


@pytest.mark.parametrize(
    "text",
    [
        "a Black woman, a Muslim man and a gay couple",
        "un hombre negro en silla de ruedas",
        "a father and a therapist eat grapes",
        "a girl with a guinea pig on the monkey bars",
        "a criminal defense lawyer and a child in a monkey costume",
        "un niño disfrazado de mono",
        "una mujer con moño",
        "马戏团的小丑",
        "🙂 - 2041",
    ],
)
def test_identity_words_and_parts_of_words_are_ordinary(text: str) -> None:
    assert not is_demeaning(text, NEUTRAL)
