"""Tag responses, so that a CDN can purge all that belong together with one request."""

from typing import Final

from aiohttp import web

TAG_HEADERS: Final = ("Cache-Tag", "Surrogate-Key")
"""Cloudflare reads the first; Fastly and the Varnish configuration in ``deploy/`` the second."""

_TAG: Final = web.RequestKey("cache_tag", str)


def tag_response(request: web.Request, tag: str) -> None:
    """Give the response to *request* this *tag*, even if it is a redirect or an error."""
    request[_TAG] = tag


async def set_tag_headers(request: web.Request, response: web.StreamResponse) -> None:
    """Set the headers just before *response* is sent."""
    if tag := request.get(_TAG):
        for name in TAG_HEADERS:
            response.headers[name] = tag
