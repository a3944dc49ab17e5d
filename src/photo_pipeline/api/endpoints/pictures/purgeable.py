"""Make pictures purgeable: shared caches get one spelling of a path, and the photo's id as tag."""

import re
from dataclasses import replace
from typing import Final
from urllib.parse import unquote

from aiohttp import web

from photo_pipeline.http.cache_policy import CachePolicy
from photo_pipeline.http.cache_tags import tag_response
from photo_pipeline.http.path_prefix import PUBLIC_URL
from photo_pipeline.urls.signed_urls import SIGNATURE

_PATH: Final = re.compile(r"/[a-z]+/([\w-]+)/[\w-][\w.-]*", re.ASCII)
"""Ids and names of pictures have no character that needs percent-encoding."""
_DIGIT: Final = re.compile(r"\d")


def make_purgeable(request: web.Request) -> None:
    """Tag the response to *request*, and redirect if its path has digits of another script."""
    sent = path = unquote(_last_segments(request).removesuffix("/"))
    # A signature covers the digits as they were sent.
    if not path.isascii() and SIGNATURE not in request.query:
        path = _DIGIT.sub(lambda digit: str(int(digit[0])), path)
    if found := _PATH.match(path):
        tag_response(request, found[1])
        if found[0] == path != sent:
            query = request.rel_url.raw_query_string
            prefix = request.app[PUBLIC_URL].path
            raise web.HTTPPermanentRedirect(f"{prefix}{path}{query and '?'}{query}")


def purgeable_policy(request: web.Request, policy: CachePolicy) -> CachePolicy:
    """Return *policy*, but private if the path has percent-encoding or a trailing slash.

    A cache stores each spelling separately, so a purge by URL would miss the others. A redirect
    would give no picture to clients that follow none, such as curl.
    """
    if _PATH.fullmatch(_last_segments(request)):
        return policy
    return replace(policy, shared=False, shared_max_age_s=None)


def _last_segments(request: web.Request) -> str:
    """Return the path as it was sent, without a public URL's path that a proxy left in front."""
    sent = request.rel_url.raw_path
    return sent[len(sent.removesuffix("/").rsplit("/", 3)[0]) :]
