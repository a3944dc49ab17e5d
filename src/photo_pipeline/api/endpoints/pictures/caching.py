"""The Cache-Control headers of originals and renditions."""

import re
from typing import Final

from photo_pipeline.settings import HttpSettings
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

STALE_MAX_AGE_S: Final = 10
"""The lifetime of a picture that is served during a failover. The photo may have been withdrawn and
purged just before."""

_LIFETIME: Final = re.compile(r"(max-age|s-maxage)=(\d+)")


def rendition_cache(
    requested: str | None,
    current: str | None,
    left_s: int | None,
    settings: HttpSettings,
    *,
    moderated: bool,
) -> str:
    """Return the value for a rendition that may be served.

    *requested* is the version in the URL, if it has one, and *current* that of the file.
    *left_s* says how many seconds a signed URL is still valid: 0 for clients with a key.
    """
    shared = left_s is None or settings.cache_signed_urls
    if left_s == 0 or (moderated and not (shared and settings.gated_max_age_s)):
        return PRIVATE_CACHE
    if requested not in (None, current):
        return OUTDATED_CACHE if shared else PRIVATE_CACHE
    max_age_s = min(_DAY_S if requested is None else _YEAR_S, left_s or _YEAR_S)
    if moderated:
        return gated_cache(min(max_age_s, int(settings.gated_max_age_s)))
    if left_s is not None:
        return signed_cache(max_age_s, shared=shared)
    return PLAIN_CACHE if requested is None else VERSIONED_CACHE


def signed_cache(left_s: int, *, shared: bool = False) -> str:
    """Return the value for a picture whose signed URL is valid for *left_s* seconds.

    A shared cache that leaves the query out of its key would serve the picture to everybody.
    """
    return f"{'public' if shared else 'private'}, max-age={left_s}, must-revalidate"


def gated_cache(max_age_s: int) -> str:
    """Return the value for a moderated picture that shared caches may keep for *max_age_s*.

    Browsers still revalidate each time, because no purge reaches them.
    """
    return f"public, max-age=0, s-maxage={max_age_s}, must-revalidate"


def redirect_cache(cache_control: str) -> str:
    """Return the value for a redirect to a picture with *cache_control*."""
    return _at_most(cache_control, LINK_VALID_S)


def stale_cache(cache_control: str) -> str:
    """Return the value for a picture with *cache_control* that the primary has not confirmed."""
    return _at_most(cache_control, STALE_MAX_AGE_S)


def _at_most(cache_control: str, max_age_s: int) -> str:
    def shorter(found: re.Match[str]) -> str:
        return f"{found[1]}={min(int(found[2]), max_age_s)}"

    return _LIFETIME.sub(shorter, cache_control).removesuffix(", immutable")
