from aiohttp import web

from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.api.server.routes import routes
from photo_pipeline.runtime.http.path_prefix import with_slashes


async def _handler(_: web.Request) -> web.Response:
    return web.Response()


def test_every_route_exists_with_and_without_a_slash() -> None:
    table = with_slashes(
        [
            web.get("/a", _handler, allow_head=False),
            web.post("/b/{id}", _handler),
            web.get("/", _handler),
        ]
    )
    assert [(r.method, r.path) for r in table] == [
        ("GET", "/a"),
        ("GET", "/a/"),
        ("POST", "/b/{id}"),
        ("POST", "/b/{id}/"),
        ("GET", "/"),
    ]
    assert table[1].kwargs["allow_head"] is False
    assert all(route.handler is _handler for route in table)


def test_routes_are_unique() -> None:
    table = routes(all_endpoints())
    paths = [(route.method, route.path) for route in table]
    assert len(paths) == len(set(paths))
    web.Application().add_routes(table)
