"""The Cache-Control headers of originals and renditions."""

import re
from typing import Final

from photo_pipeline.storage.interfaces import LINK_VALID_S

_DAY_S: Final = 86_400
_YEAR_S: Final = 365 * _DAY_S
VERSIONED_CACHE: Final = f"public, max-age={_YEAR_S}, immutable"
PLAIN_CACHE: Final = f"public, max-age={_DAY_S}"  # another run may replace the rendition
OUTDATED_CACHE: Final = "no-cache"
PRIVATE_CACHE: Final = "private, no-cache"
"""Restricted pictures are revalidated before each use. That costs a 304, but a browser shows no
cached copy after a sign-out or a deletion."""
REVIEW_CACHE: Final = "private, no-store"

_MAX_AGE: Final = re.compile(r"max-age=(\d+)")


def rendition_cache(requested: str | None, current: str | None, left_s: int | None) -> str:
    """Return the value for a rendition without a gate.

    *requested* is the version in the URL, if it has one, and *current* that of the file.
    *left_s* says how many seconds a signed URL is still valid: 0 for clients with a key.
    """
    if left_s == 0:
        return PRIVATE_CACHE
    if requested not in (None, current):
        return OUTDATED_CACHE
    if left_s is not None:
        max_age_s = _DAY_S if requested is None else _YEAR_S
        return signed_cache(min(left_s, max_age_s))
    return PLAIN_CACHE if requested is None else VERSIONED_CACHE


def signed_cache(left_s: int) -> str:
    """Return the value for a picture whose signed URL is valid for *left_s* seconds.

    Shared caches may store it too, because the signature is part of the cache key.
    """
    return f"public, max-age={left_s}, must-revalidate"


def redirect_cache(cache_control: str) -> str:
    """Return the value for a redirect to a picture with *cache_control*."""

    def shorter(found: re.Match[str]) -> str:
        return f"max-age={min(int(found[1]), LINK_VALID_S)}"

    return _MAX_AGE.sub(shorter, cache_control).removesuffix(", immutable")
