"""Results that are not exact, because an exact one would cost more the larger the library is."""

from collections.abc import Iterable
from typing import Final, TypeVar

EXACT_UP_TO: Final = 100_000
"""A library of this many photos gets exact counts and full pages. Counting them takes 40 ms."""

T = TypeVar("T")


class Estimate(int):
    """A count that was estimated."""

    __slots__ = ()


class Incomplete(list[T]):
    """The results of a search that has not looked at all candidates."""


def any_estimated(counts: Iterable[int | None]) -> bool:
    """Return whether one of *counts* is an Estimate."""
    return any(isinstance(count, Estimate) for count in counts)
