"""Serve the web UI: ``/`` and the files below ``/page``.

All URLs are relative, so that a proxy may serve the UI below a path prefix. Each file's URL has a
digest of all files, so that caches may keep it forever. Scripts and style sheets are bundled,
because on a slow network a request costs more than its bytes.
"""

import asyncio
import json
from collections.abc import Mapping
from functools import cache
from importlib.resources import files
from importlib.resources.abc import Traversable
from pathlib import PurePosixPath
from typing import Final

from aiohttp import hdrs, web

from photo_pipeline.api.access.rules import PUBLIC
from photo_pipeline.api.contract.endpoint import Endpoint
from photo_pipeline.api.http.script_bundle import join_modules, minify_script, minify_style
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

_FOLDER: Final = "page"
_INDEX: Final = "index.html"
_SCRIPT: Final = "app.js"
_STYLE: Final = "app.css"
_FIRST_SHEET: Final = "style/base.css"  # the other style sheets override it
_LANGUAGES: Final = "parts/languages.js"
_PREACT: Final = ("vendor/preact/preact.umd.js", "vendor/preact/hooks.umd.js")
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
    sources = dict(_walk(files("photo_pipeline").joinpath("web", _FOLDER), ""))
    scripts = {path: minify_script(text) for path, text in sources.items() if path.endswith(".js")}
    scripts[_LANGUAGES] = f"export const LANGUAGES = {_languages()};\n"
    sheets = [path for path in sources if path.endswith(".css") and path != _FIRST_SHEET]
    served_files = {path: text for path, text in sources.items() if path.endswith(".svg")}
    served_files[_SCRIPT] = _preact() + join_modules(_SCRIPT, scripts)
    # The web UI uses tus for large uploads.
    served_files["tus.js"] = read_file("vendor/tus-js-client/tus.min.js").decode()
    served_files[_STYLE] = "".join(minify_style(sources[path]) for path in (_FIRST_SHEET, *sheets))
    return {path: text.encode() for path, text in served_files.items()}


def _preact() -> str:
    """Return Preact and its hooks, without the links to source maps that are not served."""
    scripts = [read_file(path).decode() for path in _PREACT]
    code = "".join(script.partition("//# sourceMappingURL=")[0] for script in scripts)
    # The hooks find Preact through `this`, which is undefined in a module.
    return f"(function () {{\n{code}}}).call(globalThis);\n"


def _languages() -> str:
    """Return all locales as JSON, with only the displayed translation of each label."""
    texts = {code: dict(locale) for code, locale in languages().items()}
    for code, locale in texts.items():
        labels = locale.get(LABELS, ())
        locale[LABELS] = {label: label_names().name(code, label) for label in labels}
    return json.dumps(texts, ensure_ascii=False, separators=(",", ":"))


def _walk(folder: Traversable, prefix: str) -> list[tuple[str, str]]:
    sources = []
    for entry in folder.iterdir():
        if entry.is_dir():
            sources += _walk(entry, f"{prefix}{entry.name}/")
        elif not entry.name.endswith(".json"):  # the locales come from _languages
            sources.append((prefix + entry.name, entry.read_text(encoding="utf-8")))
    return sorted(sources)


@cache
def _version() -> str:
    return digest(b"\0".join(_files().values()))


@cache
def _index() -> bytes:
    """Return index.html, with the current version in the URLs of its files."""
    page = read_file(f"{_FOLDER}/{_INDEX}").decode()
    return page.replace(f'"{_FOLDER}/', f'"{_FOLDER}/{_version()}/').encode()
