"""Serve the API's documentation: ``/docs``, ``/openapi.json`` and ``/asyncapi.json``.

All files of Swagger UI come from the package, so that browsers contact no other host.
"""

import asyncio
from dataclasses import replace
from functools import cache, partial
from pathlib import PurePosixPath
from typing import Final

from aiohttp import web

from photo_pipeline.api.access.control import ACCESS
from photo_pipeline.api.access.rules import PUBLIC
from photo_pipeline.api.contract.asyncapi.document import asyncapi_document
from photo_pipeline.api.contract.endpoint import Endpoint
from photo_pipeline.api.contract.openapi.document import openapi_document
from photo_pipeline.api.contract.openapi.visitor_document import visitor_document
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.api.http.static_files import (
    IMMUTABLE,
    REVALIDATE,
    digest,
    file_response,
    page_policy,
    read_file,
)
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.search.visitor_search import REFUSED_TERMS, ViewQuery
from photo_pipeline.runtime.http.path_prefix import PUBLIC_URL
from photo_pipeline.runtime.http.validation import read_query

CSP: Final = page_policy(
    styles="'self' 'unsafe-inline'",  # Swagger UI sets style attributes
    pictures="'self' data: blob:",  # icons in the style sheet; fetched pictures
)

_PAGE: Final = "docs/index.html"
_FILES: Final = {
    "init.js": "docs/init.js",
    "swagger-ui-bundle.js": "vendor/swagger-ui/swagger-ui-bundle.js",
    "swagger-ui.css": "vendor/swagger-ui/swagger-ui.css",
    "favicon-32x32.png": "vendor/swagger-ui/favicon-32x32.png",
}
"""Maps the name in the URL to the file's path below ``web/`` in the package."""
_TYPES: Final = {".js": "text/javascript", ".css": "text/css", ".png": "image/png"}


@Endpoint("GET /docs", PUBLIC)
async def get_docs(request: web.Request) -> web.StreamResponse:
    """Return Swagger UI; its URLs are relative, so that they work behind any proxy."""
    root = "../" if request.path.endswith("/") else ""
    page = await asyncio.to_thread(_page, root)
    response = file_response(request, page, "text/html", REVALIDATE)
    response.headers["Content-Security-Policy"] = CSP
    return response


@Endpoint("GET /docs/{asset}", PUBLIC)
async def get_docs_asset(request: web.Request) -> web.StreamResponse:
    """Return a file of Swagger UI; caches may keep it forever if the URL has its digest."""
    path = _FILES.get(request.match_info["asset"])
    if path is None:
        raise web.HTTPNotFound
    body = await asyncio.to_thread(read_file, path)
    policy = IMMUTABLE if request.query.get("v") == digest(body) else REVALIDATE
    return file_response(request, body, _TYPES[PurePosixPath(path).suffix], policy)


@Endpoint("GET /openapi.json", PUBLIC)
async def get_openapi(request: web.Request) -> web.StreamResponse:
    public_url = request.app[PUBLIC_URL]
    with_keys = request.app[ACCESS].enabled
    if read_query(request, ViewQuery).view:
        describe = partial(visitor_document, all_endpoints(), REFUSED_TERMS)
    else:
        describe = partial(openapi_document, all_endpoints())
    document = await asyncio.to_thread(describe, public_url, with_keys=with_keys)
    return file_response(request, document.encode(), "application/json", REVALIDATE)


@Endpoint("GET /asyncapi.json", PUBLIC)
async def get_asyncapi(request: web.Request) -> web.StreamResponse:
    services = request.app[SERVICES]
    public_url = request.app[PUBLIC_URL]
    topology = replace(services.topology, stages=services.plans.pipeline)  # in pipeline order
    document = await asyncio.to_thread(
        asyncapi_document, all_endpoints(), services.names, topology, public_url
    )
    return file_response(request, document.encode(), "application/json", REVALIDATE)


@cache
def _page(root: str) -> bytes:
    """Return the HTML with relative URLs; *root* is the relative path to the root of the API.

    Each file's digest is in its URL, so that a new version has a new URL.
    """
    page = read_file(_PAGE).decode()
    for name, path in _FILES.items():
        page = page.replace(f"docs/{name}", f"docs/{name}?v={digest(read_file(path))}")
    return page.replace('="/', f'="{root}').encode()  # makes each href="/…" and src="/…" relative
