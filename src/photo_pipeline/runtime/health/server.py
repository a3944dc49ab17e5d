"""Serve liveness, readiness and metrics on the probe port of every role."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from typing import Any, Final

import structlog
from aiohttp import web
from prometheus_client.aiohttp import make_aiohttp_handler

from photo_pipeline.runtime.health.checks import Health
from photo_pipeline.runtime.http.listening import listen
from photo_pipeline.runtime.http.middleware import METRICS, observe, set_common_headers
from photo_pipeline.runtime.http.path_prefix import with_slashes
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.metrics import Metrics

log = structlog.get_logger()

HEALTH: Final = web.AppKey("health", Health)


async def get_healthz(_: web.Request) -> web.Response:
    """Return 200 as long as the event loop runs."""
    return json_response({"status": "ok"})


async def get_readyz(request: web.Request) -> web.Response:
    """Return 200 if the process is ready, else 503; always with the result of each check."""
    return await readiness(request.app[HEALTH])


async def readiness(health: Health, *, with_reasons: bool = True) -> web.Response:
    """Return the response to a readiness probe.

    Unless *with_reasons* is set, the response says only which checks fail, because reasons contain
    server addresses. With reasons, it also has the expiry times of certificates in ``expires``.
    """
    checks = dict(await health.report())
    ready = health.is_ready(checks)
    if not with_reasons:
        checks = {name: "ok" if result == "ok" else "failed" for name, result in checks.items()}
    report: dict[str, Any] = {"status": "ready" if ready else "not ready", "checks": checks}
    if with_reasons and health.expiries:
        report["expires"] = health.expiries
    return json_response(report, status=200 if ready else 503)


async def metrics_response(metrics: Metrics, request: web.Request) -> web.StreamResponse:
    """Return the metrics of this process, and of those that share its port."""
    registry = await metrics.gather() if metrics.gather else metrics.registry
    return await make_aiohttp_handler(registry)(request)


def health_routes(metrics: Metrics) -> list[web.RouteDef]:
    return [
        web.get("/healthz", get_healthz),
        web.get("/readyz", get_readyz),
        web.get("/metrics", partial(metrics_response, metrics)),
    ]


@asynccontextmanager
async def serving_probes(
    hosts: tuple[str, ...], port: int, health: Health, metrics: Metrics
) -> AsyncIterator[None]:
    """Serve probes and metrics while the block runs, unless *port* is 0."""
    if not port:
        yield
        return
    app = web.Application(middlewares=[observe])
    app[HEALTH] = health
    app[METRICS] = metrics
    app.add_routes(with_slashes(health_routes(metrics)))
    app.on_response_prepare.append(set_common_headers)
    runner = web.AppRunner(app, access_log=None)
    await runner.setup()
    try:
        await listen(runner, hosts, port)
        log.info("probes.listening", host=", ".join(hosts), port=port)
        yield
    finally:
        await runner.cleanup()
