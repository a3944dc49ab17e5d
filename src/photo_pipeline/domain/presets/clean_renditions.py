"""Decide which renditions a watermark covers by default, and which ones visitors get.

A *clean* rendition has no watermark. Sizes are those of the preset, not of a photo's files: all
renditions of a small photo are equally large, and pages still link to its thumbnails.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from math import inf, isfinite
from typing import Any, Final

from pydantic import ValidationError

from photo_pipeline.domain.presets.rendition import MAX_RENDITIONS
from photo_pipeline.domain.presets.stored import (
    REDIRECTED,
    StoredStages,
    rendition_bounds,
    renditions_to_blur,
    unmarked_access,
    watermarked_sources,
)
from photo_pipeline.domain.presets.visibility import sources_of
from photo_pipeline.domain.values.stage import Stage

USUAL_RENDITIONS: Final = ("2048", "1280")
MAX_THUMBNAIL_SIDE: Final = 640  # in pixels; a larger rendition gets a watermark by default


def default_to_watermark(pictures: Sequence[str], earlier: StoredStages) -> tuple[str, ...]:
    """Choose among the *pictures* that the *earlier* stages make. The first is the original."""
    renditions = pictures[1:]
    if not renditions:
        return tuple(pictures)
    has_usual = set(USUAL_RENDITIONS) <= set(renditions)
    first = USUAL_RENDITIONS if has_usual else renditions[: len(USUAL_RENDITIONS)]
    tables = earlier.get("resize", {}).get("renditions", ())
    animations = {table["name"] for table in tables if table["animation"] == "all"}
    sides = longest_sides(earlier)
    large = [
        name
        for name in sorted(sides, key=sides.__getitem__, reverse=True)
        if sides[name] > MAX_THUMBNAIL_SIDE
        and name not in animations
        and f"{name}-watermarked" not in renditions  # the copy's name is taken
    ]
    return tuple(dict.fromkeys([*first, *large]))[:MAX_RENDITIONS]


def has_only_thumbnails(stages: StoredStages, installed: Mapping[str, Stage[Any]]) -> bool:
    sides = _sides_with_copies(stages, installed)
    return max(sides.values(), default=inf) <= MAX_THUMBNAIL_SIDE


def visitor_renditions(
    stages: StoredStages, installed: Mapping[str, Stage[Any]]
) -> tuple[str, ...]:
    """Return the renditions that ``unmarked = "redirected"`` leaves unrestricted.

    These have a watermark, or are smaller than every watermarked rendition. A copy has a watermark
    if all of its sources have one.
    """
    if unmarked_access(stages) != REDIRECTED:
        return ()
    sides = _sides_with_copies(stages, installed)
    watermarked: set[str] = set()
    for stage, copy, sources in _copies(stages, installed):
        if stage == "watermark" or watermarked.issuperset(sources):
            watermarked.add(copy)
    limit = min((sides.get(name, inf) for name in watermarked_sources(stages)), default=inf)
    return tuple(name for name, side in sides.items() if name in watermarked or side < limit)


def longest_sides(stages: StoredStages) -> dict[str, float]:
    """Return the longest side that the preset names for each rendition of ``resize``."""
    all_bounds = rendition_bounds(stages)
    return {name: max(filter(isfinite, bounds)) for name, bounds in all_bounds.items()}


def _sides_with_copies(
    stages: StoredStages, installed: Mapping[str, Stage[Any]]
) -> dict[str, float]:
    """Return the longest side of every rendition. A copy counts as large as its largest source."""
    sides = longest_sides(stages)
    for _, copy, sources in _copies(stages, installed):
        sides[copy] = max((sides.get(name, inf) for name in sources), default=0)
    return sides


def _copies(
    stages: StoredStages, installed: Mapping[str, Stage[Any]]
) -> Iterator[tuple[str, str, Sequence[str]]]:
    """Yield stage, name and sources of each rendition that ``resize`` does not make, in order."""
    for name, values in stages.items():
        if name == "watermark":
            for source in watermarked_sources(stages):
                yield name, f"{source}-watermarked", [source]
        elif name == "detect":
            for source in renditions_to_blur(stages):
                yield name, f"{source}-blurred", [source]
        elif name != "resize" and name in installed:
            stage = installed[name]
            with suppress(ValidationError):  # another version of the stage may have stored them
                parameters = stage.typed(values)
                for copy in stage.writes(parameters):
                    yield name, copy, sources_of(name, copy, stage.reads(parameters))
