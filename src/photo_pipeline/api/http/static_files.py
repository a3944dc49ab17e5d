"""Serve the files in ``web/`` of the package, with ETag, compression and caching."""

from functools import cache
from hashlib import sha256
from importlib.resources import files
from typing import Final

from aiohttp import hdrs, web
from aiohttp.helpers import ETag

from photo_pipeline.runtime.http.cache_policy import CachePolicy, with_policy

IMMUTABLE: Final = CachePolicy(shared=True, max_age_s=365 * 86_400, immutable=True)
REVALIDATE: Final = CachePolicy(shared=True)
_SYNC_COMPRESS_BYTES: Final = 64 * 1024  # larger bodies would block the event loop: use a thread
_DIGEST_LENGTH: Final = 16  # hex digits; enough to distinguish the versions of a file


def page_policy(*, styles: str, pictures: str) -> str:
    """Return the Content-Security-Policy of a page that needs nothing from other hosts."""
    return (
        f"default-src 'none'; script-src 'self'; style-src {styles}; img-src {pictures}; "
        "connect-src 'self'; form-action 'none'; base-uri 'none'; frame-ancestors 'none'"
    )


@cache
def read_file(path: str) -> bytes:
    return files("photo_pipeline").joinpath("web", path).read_bytes()


@cache
def digest(body: bytes) -> str:
    return sha256(body).hexdigest()[:_DIGEST_LENGTH]


def file_response(
    request: web.Request, body: bytes, content_type: str, policy: CachePolicy
) -> web.Response:
    """Return *body*, or 304 if the client has it."""
    tag = ETag(digest(body), is_weak=True)  # weak, because compressed responses have the same tag
    if tag in (request.if_none_match or ()):
        response = web.Response(status=304)
    else:
        response = web.Response(
            body=body,
            content_type=content_type,
            charset=None if content_type.startswith("image/") else "utf-8",
            zlib_executor_size=_SYNC_COMPRESS_BYTES,
        )
        response.enable_compression()
    response.etag = tag
    response.headers[hdrs.VARY] = hdrs.ACCEPT_ENCODING
    return with_policy(response, policy)
