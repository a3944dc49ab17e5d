"""The table of texts agrees with the models that are written by hand."""

import pytest

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.index_keys import SOURCES
from photo_pipeline.domain.values.texts.table import TEXTS, Trait, names_with
from photo_pipeline.domain.views.document import StatusDocument
from photo_pipeline.domain.views.summary import PhotoSummary
from photo_pipeline.domain.views.visitor import VisitorPhoto

NAMES = {text.name for text in TEXTS}


@pytest.mark.parametrize("model", [Photo, StatusDocument, PhotoSummary])
def test_top_level_texts_have_fields(model) -> None:
    assert model.model_fields.keys() & NAMES == set(names_with(Trait.TOP_LEVEL))


def test_searched_top_level_texts_have_search_keys() -> None:
    assert set(names_with(Trait.TOP_LEVEL | Trait.SEARCHED)) <= set(SOURCES)


def test_visitors_get_only_public_texts() -> None:
    assert VisitorPhoto.model_fields.keys() & NAMES <= set(names_with(Trait.PUBLIC))
