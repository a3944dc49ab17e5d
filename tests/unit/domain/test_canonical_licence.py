"""The spellings of one Creative Commons licence are equal, and no other URLs are."""

import pytest

from photo_pipeline.domain.values.texts.licence import canonical_licence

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
