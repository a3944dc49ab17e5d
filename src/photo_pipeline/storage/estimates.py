"""Types for approximate results, which large libraries get because exact results are slow."""

from collections.abc import Iterable
from typing import Final

EXACT_UP_TO: Final = 100_000
"""Libraries up to this size get exact counts and full pages. Counting this many takes 40 ms."""


class Estimate(int):
    """A count that was estimated."""

    __slots__ = ()


class Incomplete[T](list[T]):
    """The results of a search that has not looked at all candidates."""


def any_estimated(counts: Iterable[int | None]) -> bool:
    return any(isinstance(count, Estimate) for count in counts)
