"""Build the web application and serve it."""

import asyncio
from collections.abc import AsyncIterator, Collection, Sequence
from contextlib import asynccontextmanager, suppress
from socket import socket
from typing import Any, Final, override

import structlog
from aiohttp import web

from photo_pipeline.api.access.control import ACCESS, AccessControl, authorize
from photo_pipeline.api.access.credential_polls import CREDENTIAL_POLLS, CredentialPolls
from photo_pipeline.api.access.end_users.owner_slots import OWNER_SLOTS, OwnerSlots, limit_end_users
from photo_pipeline.api.access.end_users.owner_tokens import IS_BANNED, TOKENS
from photo_pipeline.api.access.end_users.upload_urls import KEYRING, UPLOAD_URLS
from photo_pipeline.api.access.rules import RULES
from photo_pipeline.api.access.shares import SHARES
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.api.endpoints.pictures.zipping.member_cache import MEMBER_CACHE, MemberCache
from photo_pipeline.api.endpoints.uploads.tus import set_tus_headers
from photo_pipeline.api.http.opening_queue import OPENING_QUEUE, OpeningQueue
from photo_pipeline.api.http.origins import CrossOriginRules
from photo_pipeline.api.server.connections import Connections, RequestTracker, abort_stalled
from photo_pipeline.api.server.listener_middleware import queue_listeners
from photo_pipeline.api.server.picture_middlewares import bypass_lookups, prefer_renditions
from photo_pipeline.api.server.recovery_guard import require_recovery
from photo_pipeline.api.server.routes import routes, rules
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.api.uploading.admission import UPLOAD_LIMITER, UploadLimiter
from photo_pipeline.runtime.health.server import HEALTH
from photo_pipeline.runtime.http.addresses import local_url
from photo_pipeline.runtime.http.cache_policy import make_private_by_default, set_tag_headers
from photo_pipeline.runtime.http.listening import listen
from photo_pipeline.runtime.http.middleware import METRICS, observe, set_common_headers
from photo_pipeline.runtime.http.path_prefix import PUBLIC_URL, PrefixedRoutes
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.runtime.urls.public_url import UNKNOWN, PublicUrl

log = structlog.get_logger()

ABORT_TIMEOUT_S: Final = 1.0  # must not be 0, which aiohttp treats as unlimited
"""How long aiohttp waits for the remaining requests, both before and after it cancels them."""

MAX_URL_BYTES: Final = 64 * 1024
"""Searches with many terms exceed aiohttp's default of 8 kB. Longer URLs get a plain-text error."""
MAX_HEADER_BYTES: Final = 32 * 1024  # tus sends all fields of an upload in one header


def make_app(
    services: Services,
    access: AccessControl,
    *,
    public_url: PublicUrl = UNKNOWN,
    allowed_origins: Collection[str] = (),
) -> web.Application:
    origins = CrossOriginRules(allowed_origins, public_url.origin)
    app = web.Application(
        middlewares=[
            observe,
            origins.check,  # before authorize, because CORS preflights have no key
            queue_listeners,
            require_recovery,
            prefer_renditions,
            bypass_lookups,
            authorize,
            limit_end_users,
        ],
        client_max_size=services.settings.http.max_upload_bytes,
    )
    app[PUBLIC_URL] = public_url
    app[ACCESS] = access
    app[UPLOAD_URLS] = services.stores.upload_urls
    app[KEYRING] = app[ACCESS].keyring
    app[TOKENS] = services.stores.tokens
    app[SHARES] = services.stores.shares
    app[IS_BANNED] = services.all_stores.owners.is_banned
    app[CREDENTIAL_POLLS] = CredentialPolls(access.keyring, access.sessions, services.all_stores)
    app[SERVICES] = services
    # Report this process's own changes to the photo cache directly, which works without RabbitMQ.
    services.all_stores.photos.on_change(services.served.note_change)
    app[UPLOAD_LIMITER] = UploadLimiter(services.settings.http, services.blobs)
    app[OWNER_SLOTS] = OwnerSlots()
    app[MEMBER_CACHE] = MemberCache(services.all_stores.photos)
    app[OPENING_QUEUE] = OpeningQueue()
    app[HEALTH] = services.health
    app[METRICS] = services.metrics
    endpoints = all_endpoints()
    app[RULES] = rules(endpoints)
    route_table = routes(endpoints)
    if public_url.path:
        app.router.register_resource(PrefixedRoutes(public_url.path, route_table))
    app.add_routes(route_table)
    app.on_response_prepare.extend([set_common_headers, origins.set_headers])
    app.on_response_prepare.extend([set_tag_headers, set_tus_headers])
    app.on_shutdown.append(_end_streams)
    app.on_cleanup.append(_cancel_picture_tasks)
    return app


async def _end_streams(app: web.Application) -> None:
    app[SERVICES].stopping.set()


async def _cancel_picture_tasks(app: web.Application) -> None:
    for task in app[SERVICES].pending_sizes.values():
        task.cancel()
    await app[SERVICES].served.close()


@asynccontextmanager
async def serving(
    app: web.Application,
    hosts: tuple[str, ...],
    port: int,
    grace_s: float,
    listeners: Sequence[socket] = (),
) -> AsyncIterator[str]:
    """Serve *app* while the block runs, and yield its URL; port 0 picks a free port.

    Pass *listeners* if their sockets are already open.

    At the end, refuse new connections, and give the requests and background tasks in progress
    *grace_s* seconds altogether.
    """
    background = app[SERVICES].background
    requests = RequestTracker()
    connections = Connections()
    app.middlewares[:0] = [connections.track, requests.track]  # insert before all others
    runner = ApiRunner(
        app,
        access_log=None,
        max_line_size=MAX_URL_BYTES,
        max_field_size=MAX_HEADER_BYTES,
        shutdown_timeout=grace_s,
        lingering_time=0,  # the class Connections reads leftover request bodies instead
    )
    await runner.setup()
    try:
        bound_port = await listen(runner, hosts, port, listeners)
        log.info("api.listening", host=", ".join(hosts), port=bound_port)
        async with (
            run_in_background(connections.close_unused(runner)),
            run_in_background(abort_stalled(runner)),
        ):
            yield local_url(hosts, bound_port)
    finally:
        connections.stop_draining()
        with suppress(TimeoutError):
            async with asyncio.timeout(grace_s):
                for listener in runner.sites:
                    await listener.stop()
                await app.shutdown()  # ends the streams
                await requests.drained()
                await runner.cleanup()
                await background.drain(grace_s)
        if runner.server is not None:  # the time is up: abort the remaining requests
            await runner.server.shutdown(ABORT_TIMEOUT_S)
        await background.drain(0)  # cancels the remaining tasks


class _PrivateErrorsHandler(web.RequestHandler):
    __slots__ = ()

    @override
    def handle_error(self, *args: Any, **kwargs: Any) -> web.StreamResponse:
        response = super().handle_error(*args, **kwargs)
        make_private_by_default(response)
        return response


class _Server(web.Server):
    @override
    def __call__(self) -> web.RequestHandler:
        return _PrivateErrorsHandler(self, loop=asyncio.get_running_loop(), **self._kwargs)


class ApiRunner(web.AppRunner):
    """An AppRunner whose parser errors have ``Cache-Control``.

    aiohttp responds to a request that it cannot parse without calling the application or its
    signals, and has no setting for the headers of that response.
    """

    @override
    async def _make_server(self) -> web.Server:
        server = await super()._make_server()
        return _Server(
            server.request_handler, request_factory=server.request_factory, **self._kwargs
        )
