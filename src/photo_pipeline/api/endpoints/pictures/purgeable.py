"""Make pictures purgeable: tag them with the photo's id, and let CDNs store only canonical URLs."""

import re
from dataclasses import replace
from typing import Final
from urllib.parse import unquote

from aiohttp import web

from photo_pipeline.runtime.http.cache_policy import CachePolicy, tag_response
from photo_pipeline.runtime.http.path_prefix import PUBLIC_URL
from photo_pipeline.runtime.urls.signed_urls import DOWNLOAD, SIGNATURE

_CANONICAL_PATH: Final = re.compile(r"/[a-z]+/(?P<id>[\w-]+)/[\w-][\w.-]*", re.ASCII)
"""A canonical path such as ``/photos/ID/NAME``. Ids and names never need percent-encoding."""
_DIGIT: Final = re.compile(r"\d")


def make_purgeable(request: web.Request) -> None:
    """Tag the response to *request*, and redirect if its path has non-ASCII digits.

    A size can be written in the digits of any script, but a purge by URL names only ASCII digits.
    """
    sent_path = unquote(_last_segments(request).removesuffix("/"))
    path = sent_path
    # Leave a signed URL unchanged, because its signature covers the digits as they were sent.
    if not path.isascii() and SIGNATURE not in request.query:
        path = _DIGIT.sub(_ascii_digit, path)
    canonical_prefix = _CANONICAL_PATH.match(path)
    if canonical_prefix is None:
        return
    tag_response(request, canonical_prefix["id"])
    digits_replaced = path != sent_path
    is_canonical = canonical_prefix.group() == path
    if digits_replaced and is_canonical:
        query = request.rel_url.raw_query_string
        url = request.app[PUBLIC_URL].path + path
        raise web.HTTPPermanentRedirect(f"{url}?{query}" if query else url)


def _ascii_digit(digit: re.Match[str]) -> str:
    return str(int(digit.group()))  # int() reads any Unicode digit


def purgeable_policy(request: web.Request, policy: CachePolicy) -> CachePolicy:
    """Return *policy*, but private for a download, percent-encoding or a trailing slash.

    A cache stores each spelling and each name of a download separately, so a purge by URL would
    miss them. A cache that ignores the query would give one visitor's name to everybody.

    A redirect to the canonical path would break clients that do not follow redirects, such as curl.
    """
    if _CANONICAL_PATH.fullmatch(_last_segments(request)) and DOWNLOAD not in request.query:
        return policy
    return replace(policy, shared=False, shared_max_age_s=None)


def _last_segments(request: web.Request) -> str:
    """Return the last three segments of the raw path. A proxy may have left a prefix in front."""
    sent = request.rel_url.raw_path
    prefix, *_ = sent.removesuffix("/").rsplit("/", 3)
    return sent.removeprefix(prefix)
