"""Make pictures purgeable: each has one spelling of its path, and its photo's id as cache tag."""

import re
from typing import Final
from urllib.parse import unquote

from aiohttp import web

from photo_pipeline.http.cache_tags import tag_response
from photo_pipeline.http.path_prefix import PUBLIC_URL
from photo_pipeline.urls.signed_urls import SIGNATURE

_PATH: Final = re.compile(r"/[a-z]+/([\w-]+)/[\w-][\w.-]*", re.ASCII)
"""Ids and names of pictures have no character that needs percent-encoding."""
_DIGIT: Final = re.compile(r"\d")


def make_purgeable(request: web.Request) -> None:
    """Tag the response to *request*, and redirect if its path has another spelling.

    A cache stores each spelling separately, so a purge by URL would miss the others.
    """
    # The last three segments, because a proxy may have left the public URL's path in front.
    sent = request.rel_url.raw_path
    path = "/" + "/".join(sent.removesuffix("/").split("/")[-3:])
    if "%" in path or not path.isascii():
        path = unquote(path)
        if SIGNATURE not in request.query:  # a signature covers the digits as they were sent
            path = _DIGIT.sub(lambda digit: str(int(digit[0])), path)
    if found := _PATH.match(path):
        tag_response(request, found[1])
        if found[0] == path and not sent.endswith(path):
            query = request.rel_url.raw_query_string
            prefix = request.app[PUBLIC_URL].path
            raise web.HTTPPermanentRedirect(f"{prefix}{path}{query and '?'}{query}")
