"""Find an encoder's quality and bytes at a given score, with few of the expensive scores."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Final

FIRST_QUALITY: Final = 64
USUAL_SLOPE: Final = 0.5  # SSIMULACRA2 points per step of quality
MIN_STEP: Final = 4  # libaom has only 64 quantizers, so near qualities may give the same file
MAX_EXTRAPOLATION: Final = 1.0  # points
MAX_PROBES: Final = 6


@dataclass(frozen=True, slots=True)
class Match:
    """The interpolated quality and file size."""

    quality: int
    bytes: float


async def match_score(probe: Callable[[int], Awaitable[tuple[int, float]]], score: float) -> Match:
    """Interpolate between two probes near *score*; *probe* returns bytes and score of a quality.

    The logarithm of the bytes is nearly linear in the score.
    """
    points: dict[int, tuple[int, float]] = {}
    quality = FIRST_QUALITY
    while quality not in points and len(points) < MAX_PROBES:
        points[quality] = await probe(quality)
        scores = [each for _, each in points.values()]
        low, high = min(scores), max(scores)
        if low < high and low - MAX_EXTRAPOLATION <= score <= high + MAX_EXTRAPOLATION:
            break
        step = round((score - scores[-1]) / USUAL_SLOPE)
        quality += max(step, MIN_STEP) if score > scores[-1] else min(step, -MIN_STEP)
        quality = min(max(quality, 1), 100)
    near, *others = sorted(points, key=lambda each: abs(points[each][1] - score))
    next_ = next(each for each in others if points[each][1] != points[near][1])
    (near_bytes, near_score), (next_bytes, next_score) = points[near], points[next_]
    # An encoder may never reach the score. Its curve is then flat, and would give any size.
    share = max((score - near_score) / (next_score - near_score), -1)
    quality = min(max(round(near + share * (next_ - near)), 1), 100)
    return Match(quality, near_bytes * (next_bytes / near_bytes) ** share)
