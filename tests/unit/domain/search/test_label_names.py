"""Names of labels in other languages."""

import pytest

from photo_pipeline.api.services.languages import label_names, languages
from photo_pipeline.detectors.genres import MIN_MATCH
from photo_pipeline.detectors.labels import GROUPS, NAMES
from photo_pipeline.detectors.vocabulary import vocabulary
from photo_pipeline.domain.values.search.label_names import LabelNames
from photo_pipeline.domain.values.search.terms import as_tag
from photo_pipeline.runtime.text.locales import LABELS
from support.paths import ROOT

PACKAGE = ROOT / "src" / "photo_pipeline"
OBJECTS = (PACKAGE / "detectors" / "coco.txt").read_text("utf-8").splitlines()
TAGS = [word.name for word in vocabulary()]
KNOWN = {as_tag(name) for name in (*NAMES, *GROUPS, *OBJECTS, *TAGS, *MIN_MATCH)}

SOME = LabelNames(
    {
        "es": {
            "cat": ["gato", "minino"],
            "tabby": "gato atigrado",
            "car": ["coche", "auto", "carro"],
            "mountain tent": ["tienda de campaña", "carpa"],
            "truck": "camión",
            "french loaf": "pan francés",
            "frying pan": "sartén",
        },
        "fr": {"cat": "chat", "truck": "camion"},
    }
)


@pytest.mark.parametrize("language", [code for code in languages() if code != "en"])
def test_every_label_has_a_name(language: str) -> None:
    names = languages()[language][LABELS]
    assert names.keys() == KNOWN
    assert list(names) == sorted(names)
    shown = [name if isinstance(name, str) else name[0] for name in names.values()]
    assert all(name.strip() == name != "" for name in shown)
    assert len({name.lower() for name in shown}) == len(shown), "offered side by side"


@pytest.mark.parametrize(
    ("word", "labels"),
    [
        ("gato", {"cat", "tabby"}),
        ("ga", {"cat", "tabby"}),
        ("gatos", {"cat", "tabby"}),
        ("camiones", {"truck"}),
        ("camion", {"truck"}),
        ("carro", {"car"}),
        ("chat", {"cat"}),
        ("car", set()),  # English: no "carpa"
        ("carp", {"mountain tent"}),
        ("pan", {"french loaf"}),  # both
        ("g", set()),
        ("2041", set()),
    ],
)
def test_words_of_any_language_match_labels(word: str, labels: set[str]) -> None:
    assert set(SOME.labels_of(word)) == labels


def test_a_whole_name_also_means_its_label() -> None:
    assert SOME.meant_by("sarten") == ("sarten", "frying pan")
    assert [SOME.meant_by(text) for text in ("cat", "gat", "minino")] == [
        ("cat",),
        ("gat",),
        ("minino",),
    ]


def test_spanish_name_means_its_genre() -> None:
    assert "wildlife" in label_names().meant_by("fauna salvaje")


def test_names_in_one_language() -> None:
    assert set(SOME.labels_like("es", "Gato a")) == {"tabby"}
    assert set(SOME.labels_like("es", "campana tienda")) == {"mountain tent"}
    assert SOME.labels_like("es", "chat") == SOME.labels_like("de", "chat") == ()
    assert (SOME.name("es", "car"), SOME.name("fr", "cat")) == ("coche", "chat")
    assert SOME.name("fr", "car") is SOME.name("de", "cat") is None


@pytest.mark.parametrize(
    ("typed", "label"),
    [("coche", "car"), ("auto", "car"), ("carro", "car"), ("móvil", "cellular telephone")],
)
def test_regional_spanish_words_match(typed: str, label: str) -> None:
    assert label in label_names().labels_like("es", typed)


@pytest.mark.parametrize(("word", "label"), [("nieve", "ice cream"), ("mujer", "person")])
def test_spanish_words_do_not_match_other_things(word: str, label: str) -> None:
    assert label not in label_names().labels_of(word)
