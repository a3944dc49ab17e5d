"""Declare which caches may keep a response, for how long, and by which tag a CDN purges it.

A response is private unless its handler gives it a shared policy. A private response always says
``private``, because Fastly would otherwise cache it despite credentials or ``no-cache``, and in
some configurations even despite ``no-store``.
"""

from dataclasses import dataclass, replace
from typing import Final, Self

from aiohttp import hdrs, web


@dataclass(frozen=True, slots=True, kw_only=True)
class CachePolicy:
    """The directives of ``Cache-Control``.

    A *shared* response does not depend on the caller, so a CDN may keep it. Without *max_age_s*,
    caches revalidate before each use. *shared_max_age_s* overrides *max_age_s* for a CDN.
    """

    shared: bool = False
    store: bool = True
    max_age_s: int | None = None
    shared_max_age_s: int | None = None
    must_revalidate: bool = False
    immutable: bool = False

    def at_most(self, limit_s: int) -> Self:
        """Return this policy with no lifetime above *limit_s*."""
        return replace(
            self,
            max_age_s=self.max_age_s and min(self.max_age_s, limit_s),
            shared_max_age_s=self.shared_max_age_s and min(self.shared_max_age_s, limit_s),
            immutable=False,
        )

    @property
    def header(self) -> str:
        if not self.store:
            return "no-store" if self.shared else "private, no-store"
        if self.max_age_s is None:
            # Without max-age=0, Fastly would keep a shared response for an hour.
            return "no-cache, max-age=0" if self.shared else "private, no-cache"
        directives = ["public" if self.shared else "private", f"max-age={self.max_age_s}"]
        if self.shared_max_age_s is not None:
            directives.append(f"s-maxage={self.shared_max_age_s}")
        if self.must_revalidate:
            directives.append("must-revalidate")
        if self.immutable:
            directives.append("immutable")
        return ", ".join(directives)


PRIVATE_NO_CACHE: Final = CachePolicy()
PRIVATE_NO_STORE: Final = CachePolicy(store=False)

_HAS_POLICY: Final = web.ResponseKey("has_cache_policy", bool)


def with_policy[Response: web.StreamResponse](response: Response, policy: CachePolicy) -> Response:
    response.headers[hdrs.CACHE_CONTROL] = policy.header
    response[_HAS_POLICY] = True
    return response


def make_private_by_default(response: web.StreamResponse) -> None:
    """Keep all caches from storing *response*, unless it has a policy.

    If the handler has set the header to ``no-cache``, the caller's own cache may still keep the
    response and revalidate it.
    """
    if _HAS_POLICY not in response:
        revalidates = response.headers.get(hdrs.CACHE_CONTROL, "").endswith("no-cache")
        with_policy(response, PRIVATE_NO_CACHE if revalidates else PRIVATE_NO_STORE)


TAG_HEADERS: Final = ("Cache-Tag", "Surrogate-Key")
"""Cloudflare reads Cache-Tag. Fastly and the Varnish setup in ``deploy/`` read Surrogate-Key."""

_TAG: Final = web.RequestKey("cache_tag", str)


def tag_response(request: web.Request, tag: str) -> None:
    """Give the response to *request* this *tag*, even if it is a redirect or an error."""
    request[_TAG] = tag


async def set_tag_headers(request: web.Request, response: web.StreamResponse) -> None:
    if tag := request.get(_TAG):
        for name in TAG_HEADERS:
            response.headers[name] = tag
