"""Which licence URLs are equal, and where a licence comes from."""

import pytest

from photo_pipeline.cli.remote.list_formats import read_entries
from photo_pipeline.domain.values.texts.fields import TextLayers
from photo_pipeline.domain.values.texts.licence import canonical_licence
from support.licences import LICENSED, RESERVED

HOST = "https://creativecommons.org"
BY = f"{HOST}/licenses/by/4.0/"


@pytest.mark.parametrize(
    "url",
    [
        BY,
        "http://creativecommons.org/licenses/by/4.0",
        "https://www.CreativeCommons.org/licenses/BY/4.0/",
        f"{BY}deed.es",
        f"{BY}deed.pt-br",
        f"{BY}legalcode",
        f"{BY}legalcode.de#s1",
        f"{BY}?ref=chooser-v1",
    ],
)
def test_spellings_are_equal(url: str) -> None:
    assert canonical_licence(url) == BY


@pytest.mark.parametrize(
    "url",
    [
        f"{HOST}/licenses/by-nc/4.0/",
        f"{HOST}/licenses/by/3.0/es/",
        f"{HOST}/publicdomain/zero/1.0/",
        "https://creativecommons.org.example.org/licenses/by/4.0",
        "http://example.org/Licence/legalcode",
    ],
)
def test_other_urls_stay(url: str) -> None:
    assert canonical_licence(url) == url


def test_recovery_does_not_replace_lost_terms_by_the_licence_of_the_file() -> None:
    assert TextLayers(embedded=LICENSED).with_blanks(RESERVED).resolved == {}


@pytest.mark.parametrize("column", ["licence", "License"])
def test_list_for_submit_has_a_column(column: str) -> None:
    (entry,) = read_entries(iter([f"path,{column}\n", f"a.jpg,{BY}\n"]))
    assert entry.value == {"path": "a.jpg", "licence": BY}
