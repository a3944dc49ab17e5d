"""Serve the web UI: ``/`` and the files below ``/page``.

All URLs are relative, so that a proxy may serve the UI below a path prefix. Each file's URL has a
digest of all files, so that caches may keep it forever. Scripts and style sheets are bundled,
because on a slow network a request costs more than its bytes. ``make bundle`` writes them into
``web/bundle/``, which is committed, so that users need no Node.
"""

import asyncio
import json
from collections.abc import Mapping
from functools import cache
from pathlib import PurePosixPath
from typing import Final

from aiohttp import hdrs, web

from photo_pipeline.api.access.rules import PUBLIC
from photo_pipeline.api.contract.endpoint import Endpoint
from photo_pipeline.api.http.static_files import (
    IMMUTABLE,
    REVALIDATE,
    digest,
    file_response,
    page_policy,
    read_file,
)
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.api.services.languages import label_names, languages
from photo_pipeline.runtime.http.path_prefix import PUBLIC_URL
from photo_pipeline.runtime.text.locales import LABELS

_IMG_SRC: Final = "'self' blob: data:"  # upload previews use "blob:", placeholders use "data:"

_TYPES: Final = {".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml"}


@Endpoint("GET /", PUBLIC)  # the web UI has its own sign-in
async def get_page(request: web.Request) -> web.Response:
    """Return the web UI to browsers, and redirect other clients to the documentation."""
    prefix = request.app[PUBLIC_URL].path
    if "text/html" not in request.headers.get(hdrs.ACCEPT, ""):
        response = web.Response(status=302, headers={hdrs.LOCATION: f"{prefix}/docs"})
    elif not request.path.endswith("/"):  # relative URLs would lack the prefix
        response = web.Response(status=302, headers={hdrs.LOCATION: f"{prefix}/"})
    else:
        index = await asyncio.to_thread(_index)
        response = file_response(request, index, "text/html", REVALIDATE)
        response.headers["Content-Security-Policy"] = content_policy(request.app[SERVICES])
    response.headers[hdrs.VARY] = f"{hdrs.ACCEPT}, {hdrs.ACCEPT_ENCODING}"
    return response


def content_policy(services: Services) -> str:
    """Return the Content-Security-Policy of the web UI; pictures may redirect to the storage."""
    links = services.picture_links
    pictures = f"{_IMG_SRC} {links.origin}" if links else _IMG_SRC
    return page_policy(styles="'self'", pictures=pictures)


@Endpoint("GET /page/{version}/{file:.+}", PUBLIC)
async def get_page_file(request: web.Request) -> web.Response:
    served_files = await asyncio.to_thread(_files)
    body = served_files.get(request.match_info["file"])
    if body is None:
        raise web.HTTPNotFound
    # During an update, the URL may name another replica's version. Then it is not immutable.
    is_current = request.match_info["version"] == _version()
    content_type = _TYPES[PurePosixPath(request.match_info["file"]).suffix]
    return file_response(request, body, content_type, IMMUTABLE if is_current else REVALIDATE)


@cache
def _files() -> Mapping[str, bytes]:
    """Return the served files by path: the scripts, the style sheet and the icon."""
    # The locales are not bundled, so that a translation needs no Node.
    locales = f"globalThis.LANGUAGES = {_languages()};\n".encode()
    return {
        "app.js": locales + read_file("bundle/app.js"),
        "app.css": read_file("bundle/app.css"),
        "icon.svg": read_file("page/icon.svg"),
        "tus.js": read_file("vendor/tus-js-client/tus.min.js"),  # for large uploads
    }


def _languages() -> str:
    """Return all locales as JSON, with only the displayed translation of each label."""
    texts = {code: dict(locale) for code, locale in languages().items()}
    for code, locale in texts.items():
        labels = locale.get(LABELS, ())
        locale[LABELS] = {label: label_names().name(code, label) for label in labels}
    return json.dumps(texts, ensure_ascii=False, separators=(",", ":"))


@cache
def _version() -> str:
    return digest(b"\0".join(_files().values()))


@cache
def _index() -> bytes:
    """Return index.html, with the current version in the URLs of its files."""
    page = read_file("page/index.html").decode()
    return page.replace('"page/', f'"page/{_version()}/').encode()
