"""Serve each route with a trailing slash, and below the path of the public URL too.

Some proxies remove this path from a request, others leave it there. The API accepts both.
"""

from collections.abc import Iterable, Iterator
from typing import Any, Final, Never, override

from aiohttp import web
from yarl import URL

from photo_pipeline.runtime.urls.public_url import UNKNOWN, PublicUrl

PUBLIC_URL: Final = web.AppKey("public_url", PublicUrl)


def public_path(request: web.Request) -> str:
    """Return the path of *request* as its client knows it."""
    prefix = request.app.get(PUBLIC_URL, UNKNOWN).path
    path = request.rel_url.raw_path
    has_prefix = path == prefix or path.startswith(f"{prefix}/")  # /photos is not below /photo
    return path if has_prefix else prefix + path


class PrefixedRoutes(web.AbstractResource):
    """A second copy of all routes, below *prefix*.

    Handlers and middlewares see the same route as without the prefix. Register this resource before
    the plain routes. Otherwise, with the prefix ``/photos``, the route ``/photos/{id}`` would
    capture ``/photos/queues``.
    """

    def __init__(self, prefix: str, routes: list[web.RouteDef]) -> None:
        super().__init__()
        self._prefix = prefix
        self._router = web.UrlDispatcher()
        self._router.add_routes(routes)
        self._prefix_is_a_route = any(each.raw_match(prefix) for each in self._router.resources())

    @property
    @override
    def canonical(self) -> str:
        """The percent-decoded prefix, under which aiohttp looks up this resource."""
        return URL.build(path=self._prefix, encoded=True).path_safe

    @override
    async def resolve(
        self, request: web.Request
    ) -> tuple[web.UrlMappingMatchInfo | None, set[str]]:
        """Return the route of *request*, or None and the methods that its path allows."""
        path = request.rel_url.raw_path.removeprefix(self._prefix) or "/"
        if path == "/" and self._prefix_is_a_route:
            return None, set()  # the plain route, such as /photos, takes precedence
        inner = request.clone(rel_url=request.rel_url.with_path(path, encoded=True))
        found = await self._router.resolve(inner)
        match found.http_exception:
            case None:
                return found, set()
            case web.HTTPMethodNotAllowed(allowed_methods=methods):
                return None, methods
            case _:
                return None, set()

    @override
    def freeze(self) -> None:
        self._router.freeze()

    @override
    def raw_match(self, path: str) -> bool:  # the signature of aiohttp
        """Return False, so that aiohttp never adds a route to this resource."""
        return False

    @override
    def get_info(self) -> Any:
        return {"prefix": self._prefix}

    @override
    def url_for(self, **_: str) -> Never:
        """Not supported, because each route has its own URL."""
        raise NotImplementedError

    @override
    def add_prefix(self, prefix: str) -> Never:
        """Not supported, because the API cannot be a sub-application."""
        raise NotImplementedError

    @override
    def __len__(self) -> int:
        return len(self._router.routes())

    @override
    def __iter__(self) -> Iterator[web.AbstractRoute]:
        return iter(self._router.routes())


def with_slashes(routes: Iterable[web.RouteDef]) -> list[web.RouteDef]:
    """Return *routes*, each also with a trailing slash.

    A redirect would make the client send the body of an upload twice.
    """
    table = []
    for route in routes:
        table.append(route)
        if not route.path.endswith("/"):
            slashed = f"{route.path}/"
            table.append(web.RouteDef(route.method, slashed, route.handler, route.kwargs))
    return table
