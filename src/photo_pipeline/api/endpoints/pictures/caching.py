"""Choose the cache policy of a picture. The policy depends on how the request was authorized."""

from dataclasses import dataclass
from typing import Final, assert_never

from photo_pipeline.domain.rules.shares import Share
from photo_pipeline.runtime.http.cache_policy import PRIVATE_NO_CACHE, PRIVATE_NO_STORE, CachePolicy
from photo_pipeline.runtime.settings import HttpSettings

_DAY_S: Final = 86_400
_YEAR_S: Final = 365 * _DAY_S
VERSIONED_CACHE: Final = CachePolicy(shared=True, max_age_s=_YEAR_S, immutable=True)
PLAIN_CACHE: Final = CachePolicy(shared=True, max_age_s=_DAY_S)  # for a URL without a version
OUTDATED_CACHE: Final = CachePolicy(shared=True)  # for a URL with an outdated version
PRIVATE_CACHE: Final = PRIVATE_NO_CACHE
"""Restricted pictures are revalidated before each use. That costs a 304, but a browser shows no
cached copy after a sign-out or a deletion."""
REVIEW_CACHE: Final = PRIVATE_NO_STORE

STALE_MAX_AGE_S: Final = 10
"""The lifetime of a picture that is served during a failover. It is short, because the photo may
have been taken down and purged a moment earlier."""


@dataclass(frozen=True, slots=True)
class Public:
    """The request needs no credentials."""


@dataclass(frozen=True, slots=True)
class BySignature:
    """A signed URL allows the request, for *left_s* more seconds."""

    left_s: int


@dataclass(frozen=True, slots=True)
class ByKey:
    """Only the caller's API key, token or session allows the request."""


@dataclass(frozen=True, slots=True)
class ByShare:
    """The signed URL of a share allows the request. Closing the share must end that at once."""

    share: Share


type Grant = Public | BySignature | ByKey | ByShare


def rendition_cache(
    requested: str | None, current: str, grant: Grant, settings: HttpSettings, *, moderated: bool
) -> CachePolicy:
    """Return the policy for a rendition that may be served.

    *requested* is the version in the URL, if there is one. *current* is the version of the file.
    """
    max_age_s = _DAY_S if requested is None else _YEAR_S
    match grant:
        case Public():
            policy = PLAIN_CACHE if requested is None else VERSIONED_CACHE
        case ByKey() | ByShare() | BySignature(left_s=0):
            return PRIVATE_CACHE
        case BySignature(left_s):
            max_age_s = min(max_age_s, left_s)
            policy = signed_cache(max_age_s, shared=settings.cache_signed_urls)
        case _:
            assert_never(grant)
    # Shared caches may keep a moderated picture only if the operator has set a time limit for it.
    may_share_moderated = policy.shared and settings.gated_max_age_s
    if moderated and not may_share_moderated:
        return PRIVATE_CACHE
    if requested not in (None, current):  # the URL has an outdated version
        return OUTDATED_CACHE if policy.shared else PRIVATE_CACHE
    if moderated:
        return gated_cache(min(max_age_s, int(settings.gated_max_age_s)))
    return policy


def substitute_cache(policy: CachePolicy) -> CachePolicy:
    """Return the policy for a picture that stands in for an on-demand size with *policy*.

    No cache may keep the substitute, because the next request may find the right picture.
    """
    return CachePolicy(shared=policy.shared, store=False)


def signed_cache(left_s: int, *, shared: bool = False) -> CachePolicy:
    """Return the policy for a picture whose signed URL is valid for *left_s* seconds.

    *shared* is opt-in: a CDN whose cache key omits the query would serve the picture to everybody.
    """
    return CachePolicy(shared=shared, max_age_s=left_s, must_revalidate=True)


def gated_cache(max_age_s: int) -> CachePolicy:
    """Return the policy for a moderated picture that shared caches may keep for *max_age_s*.

    Browsers still revalidate each time, because no purge reaches them.
    """
    return CachePolicy(shared=True, max_age_s=0, shared_max_age_s=max_age_s, must_revalidate=True)
