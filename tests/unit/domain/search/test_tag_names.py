"""Which phrases name a tag."""

import pytest

from photo_pipeline.detectors.vocabulary import named_tags, vocabulary
from photo_pipeline.domain.values.search.tag_names import SYNONYMS


@pytest.mark.parametrize(
    ("tag", "phrases"),
    [
        ("person", "a person|People|persons|someone|una persona|la gente|PERSONAS"),
        ("child", "a child|children|kids|un niño|las niñas|ninos"),
        ("dog", 'Dogs.|"the dog"|a photo of a dog|pictures with dogs|fotos de perros|¿un perro?'),
        ("bus", "buses|un autobús|autobuses"),
        ("knife", "knives|unos cuchillos"),
        ("hot dog", "a hot dog|hot-dogs"),
        ("teddy bear", "teddy bears|osos de peluche"),
        ("fireworks", "a firework"),
        ("puppy", "puppies|un cachorro"),
        ("pie", "pie|pies"),
        ("feet", "a foot|un pie|los pies"),
    ],
)
def test_article_number_and_language_make_no_difference(tag: str, phrases: str) -> None:
    for phrase in phrases.split("|"):
        assert named_tags([phrase]) == {tag}, phrase


@pytest.mark.parametrize(
    "phrase",
    [
        "a person holding a gun",
        "an ugly person",
        "no dogs",
        "-dog",
        "a perro",
        "a photo",
        "the",
        "",
    ],
)
def test_other_phrases_name_no_tag(phrase: str) -> None:
    assert not named_tags([phrase])


def test_long_text_is_not_expanded() -> None:
    assert not named_tags(["peces " * 160])  # it has 5 ** 160 combinations of forms


def test_own_tags_are_named_too() -> None:
    own = ["cocker spaniel", "dron agrícola", "tabby"]
    assert named_tags(["cocker spaniels", "los drones agricolas"], own) == set(own[:2])


def test_every_tag_and_synonym_names_its_tag() -> None:
    for word in vocabulary():
        assert named_tags([word.name]) == {word.name}
    for tag, synonyms in SYNONYMS.items():
        assert named_tags(synonyms) == {tag}
