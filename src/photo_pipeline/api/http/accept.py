"""Read from an Accept header which image formats a client wants (RFC 9110, 12.5.1).

aiohttp has no parser for this header.
"""

import re
from functools import lru_cache
from typing import Final

_SMALLEST_FIRST: Final = ("avif", "webp", "jpeg", "png")
_COVERED_BY_WILDCARDS: Final = ("jpeg", "png")
"""Wildcards allow only these formats: even clients without AVIF or WebP send ``image/*``."""
_WEIGHT: Final = re.compile(r";\s*q\s*=\s*(?P<q>\d*\.?\d+)")


@lru_cache(maxsize=64)  # browsers send only a few different headers
def accepted_formats(header: str) -> tuple[str, ...]:
    """Return the formats that *header* allows: highest ``q`` first, then the smallest files."""
    weights: dict[str, float] = {}
    for media_range in header.lower().split(","):
        media_type, _, _ = media_range.partition(";")
        weight = _WEIGHT.search(media_range)
        weights[media_type.strip()] = float(weight["q"]) if weight else 1
    wildcard = weights.get("image/*", weights.get("*/*", 0))
    format_weights = {}
    for name in _SMALLEST_FIRST:
        default = wildcard if name in _COVERED_BY_WILDCARDS else 0
        format_weights[name] = weights.get(f"image/{name}", default)
    accepted = [name for name, q in format_weights.items() if q > 0]
    # The sort is stable, so formats of equal weight stay in the order of _SMALLEST_FIRST.
    return tuple(sorted(accepted, key=lambda name: -format_weights[name]))
