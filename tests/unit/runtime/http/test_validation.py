"""Where the values of a repeated query parameter contradict each other, the restriction wins."""

from urllib.parse import parse_qsl

import pytest
from pydantic import BaseModel

from photo_pipeline.errors import InvalidQueryError
from photo_pipeline.runtime.http.validation import parse_query


class Query(BaseModel, extra="forbid"):
    public: bool | None = None
    view: str | None = None
    dry_run: bool = False
    erase: bool = False


def parse(query: str, *, exact: bool = False) -> Query:
    return parse_query(parse_qsl(query, keep_blank_values=True), Query, exact=exact)


@pytest.mark.parametrize("other", ["public=false", "Public=0", "public[]=false", "public="])
def test_public_true_overrides_other_values(other: str) -> None:
    assert parse(f"{other}&public=true").public
    assert parse(f"public=true&{other}").public


@pytest.mark.parametrize("other", ["view=full", "View=", "view[]=x"])
def test_visitor_view_overrides_other_values(other: str) -> None:
    assert parse(f"{other}&view=visitor").view == "visitor"


def test_dry_run_overrides_a_real_run() -> None:
    assert parse("dry_run=0&dry_run=1").dry_run


def test_first_value_counts_without_a_restriction() -> None:
    assert parse("public=false&public=0").public is False
    assert parse("erase=false&erase=true").erase is False


def test_terms_of_a_job_must_not_contradict_each_other() -> None:
    with pytest.raises(InvalidQueryError, match="public: must have one value"):
        parse("public=false&public=true", exact=True)
