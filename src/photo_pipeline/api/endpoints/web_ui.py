"""Serve the page for people: ``/`` and the files below ``/page``.

Every address in the page is relative, so that a proxy may serve it below a path prefix. The
address of each file contains a digest of all of them. A new version thus has new addresses, and
caches may keep every file forever.

All scripts are one file, and so are all style sheets: on a slow network, each further request costs
more than its bytes.
"""

import asyncio
import json
import re
from collections.abc import Mapping
from functools import cache
from importlib.resources import files
from importlib.resources.abc import Traversable
from pathlib import PurePosixPath
from typing import Final

from aiohttp import hdrs, web

from photo_pipeline.api.access.rules import PUBLIC
from photo_pipeline.api.contract.endpoint import Endpoint
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.api.services.languages import LABELS, label_names, languages
from photo_pipeline.http.path_prefix import PUBLIC_URL
from photo_pipeline.http.script_bundle import join_modules
from photo_pipeline.http.static_files import (
    IMMUTABLE,
    REVALIDATE,
    digest,
    file_response,
    page_policy,
    read_file,
)

_PICTURES: Final = "'self' blob: data:"  # uploads before they have arrived; placeholders

_FOLDER: Final = "page"
_INDEX: Final = "index.html"
_SCRIPT: Final = "app.js"
_STYLE: Final = "app.css"
_FIRST_SHEET: Final = "style/base.css"  # the others refine it
_LANGUAGES: Final = "words/languages.js"
_SPARE: Final = re.compile(r"^ *(?://.*|/\*.*\*/$)?| // .*", re.MULTILINE)
"""Indentation and comments, which browsers need not load. No code of the page contains " // "."""

_TYPES: Final = {".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml"}


@Endpoint("GET /", PUBLIC)  # the page asks for a key itself
async def get_page(request: web.Request) -> web.Response:
    """Return the page to browsers, and lead programs to the documentation."""
    prefix = request.app[PUBLIC_URL].path
    if "text/html" not in request.headers.get(hdrs.ACCEPT, ""):
        response = web.Response(status=302, headers={hdrs.LOCATION: f"{prefix}/docs"})
    elif not request.path.endswith("/"):  # addresses relative to it would lack the prefix
        response = web.Response(status=302, headers={hdrs.LOCATION: f"{prefix}/"})
    else:
        response = file_response(request, await asyncio.to_thread(_index), "text/html", REVALIDATE)
        response.headers["Content-Security-Policy"] = content_policy(request.app[SERVICES])
    response.headers[hdrs.VARY] = f"{hdrs.ACCEPT}, {hdrs.ACCEPT_ENCODING}"
    return response


def content_policy(services: Services) -> str:
    """Return the Content-Security-Policy of the page, which may load redirected pictures."""
    links = services.picture_links
    return page_policy(
        styles="'self'", pictures=f"{_PICTURES} {links.origin}" if links else _PICTURES
    )


@Endpoint("GET /page/{version}/{file:.+}", PUBLIC)
async def get_page_file(request: web.Request) -> web.Response:
    """Return a file of the page."""
    found = await asyncio.to_thread(_files)
    body = found.get(request.match_info["file"])
    if body is None:
        raise web.HTTPNotFound
    # During an update another replica may still serve the previous version.
    current = request.match_info["version"] == _version()
    content_type = _TYPES[PurePosixPath(request.match_info["file"]).suffix]
    return file_response(request, body, content_type, IMMUTABLE if current else REVALIDATE)


@cache
def _files() -> Mapping[str, bytes]:
    """Return what browsers load, by its path: the script, the style sheet, and other files."""
    sources = dict(_walk(files("photo_pipeline").joinpath("web", _FOLDER), ""))
    scripts = {path: _SPARE.sub("", text) for path, text in sources.items() if _is(path, ".js")}
    scripts[_LANGUAGES] = f"export const LANGUAGES = {_languages()};\n"
    sheets = [path for path in sources if _is(path, ".css") and path != _FIRST_SHEET]
    found = {path: text for path, text in sources.items() if _is(path, ".svg")}
    found[_SCRIPT] = join_modules(_SCRIPT, scripts)
    found[_STYLE] = "".join(_SPARE.sub("", sources[path]) for path in (_FIRST_SHEET, *sheets))
    return {path: text.encode() for path, text in found.items()}


def _is(path: str, suffix: str) -> bool:
    return PurePosixPath(path).suffix == suffix


def _languages() -> str:
    """Return the texts of all languages as JSON; of a label, the page needs only its name."""
    texts = {code: dict(each) for code, each in languages().items()}
    for code, each in texts.items():
        each[LABELS] = {label: label_names().name(code, label) for label in each.get(LABELS, ())}
    return json.dumps(texts, ensure_ascii=False, separators=(",", ":"))


def _walk(folder: Traversable, prefix: str) -> list[tuple[str, str]]:
    found = []
    for entry in folder.iterdir():
        if entry.is_dir():
            found += _walk(entry, f"{prefix}{entry.name}/")
        elif not entry.name.endswith(".json"):
            found.append((prefix + entry.name, entry.read_text(encoding="utf-8")))
    return sorted(found)


@cache
def _version() -> str:
    """Return the digest that stands in the addresses of the page's files."""
    return digest(b"\0".join(_files().values()))


@cache
def _index() -> bytes:
    """Return the page, with the current version in the addresses of its files."""
    page = read_file(f"{_FOLDER}/{_INDEX}").decode()
    return page.replace(f'"{_FOLDER}/', f'"{_FOLDER}/{_version()}/').encode()
