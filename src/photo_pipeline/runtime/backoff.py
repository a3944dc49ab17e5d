"""Compute the delays between retries."""

import random
from typing import Final

_MAX_DOUBLINGS: Final = 30  # more than any pause needs; 2.0**1024 is an OverflowError


def backoff_s(tries: int, *, first_s: float = 0.25, longest_s: float = 5.0) -> float:
    """Return the delay in seconds after *tries* failed attempts.

    The delay doubles from *first_s* up to *longest_s*, to spare a server that is recovering. Jitter
    shortens it by up to half, so that clients do not all return at once.
    """
    doublings = min(tries - 1, _MAX_DOUBLINGS)
    delay_s = min(longest_s, first_s * 2.0**doublings)
    return random.uniform(delay_s / 2, delay_s)  # noqa: S311  # not cryptographic


def with_jitter_s(retry_after_s: float) -> float:
    """Lengthen a server's ``Retry-After`` by up to 30 %, so that clients do not return at once."""
    return retry_after_s * random.uniform(1.0, 1.3)  # noqa: S311  # not cryptographic
