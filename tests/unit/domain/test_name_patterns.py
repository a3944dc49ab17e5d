"""Every search for a name has a pattern that MongoDB accepts and matches quickly."""

import re

from photo_pipeline.domain.values.search.name_patterns import MAX_QUERY_LENGTH, name_patterns

MAX_PATTERN_BYTES = 16_384  # MongoDB's limit


def test_pattern_of_the_longest_query_fits_for_every_letter() -> None:
    small_letters = filter(str.islower, map(chr, range(0x530)))  # Latin, Greek and Cyrillic
    for letter in (*small_letters, "山", "𠀀"):
        for pattern in name_patterns(letter * MAX_QUERY_LENGTH):
            assert len(pattern.encode()) < MAX_PATTERN_BYTES, letter


def test_iota_is_a_letter_and_no_accent() -> None:
    """If it were both, a row of iotas could match in exponentially many ways."""
    (pattern,) = name_patterns("μαρα")
    assert not re.search(pattern, "Μαιρα", re.IGNORECASE)  # noqa: RUF001
    assert re.search(pattern, "Μα\u0345ρα", re.IGNORECASE)  # noqa: RUF001
