"""Serve the health probes on the API's port, which unlike the probe port may be public."""

from typing import Final

from aiohttp import web

from photo_pipeline import errors
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import ACCESS, identify
from photo_pipeline.api.access.rules import OPERATE, PUBLIC
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import JSON, PROBES, TEXT, in_query
from photo_pipeline.api.contract.schemas import Json
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.runtime.health.server import HEALTH, metrics_response, readiness
from photo_pipeline.runtime.http.middleware import METRICS
from photo_pipeline.runtime.http.problems import json_response


@Endpoint("GET /healthz", PUBLIC, PROBES)  # load balancers and containers probe without a key
async def get_liveness(_: web.Request) -> web.Response:
    """Check liveness."""
    return json_response({"status": "ok"})


@Endpoint("GET /readyz", PUBLIC, PROBES)
async def get_readiness(request: web.Request) -> web.StreamResponse:
    """Check readiness.

    The response is the same as on the probe port, but only the ``operate`` scope sees reasons.
    """
    with_reasons = await _may_operate(request)
    return await readiness(request.app[HEALTH], with_reasons=with_reasons)


@Endpoint("GET /metrics", OPERATE, PROBES)  # the probe port serves them without a key
async def get_metrics(request: web.Request) -> web.StreamResponse:
    """Read metrics."""
    return await metrics_response(request.app[METRICS], request)


async def _may_operate(request: web.Request) -> bool:
    access = request.app[ACCESS]
    if not access.enabled and not access.keyless.protected.is_known:
        # `identify` would wait for MongoDB, but the response must say why MongoDB is unavailable.
        return access.keyless.accepts_host(request)
    try:
        caller = await identify(request)
    except errors.AccessError, errors.ForeignHostError, errors.StoreUnavailableError:
        return False
    return Scope.OPERATE in caller.scopes


def _health_schema(*statuses: str, **more: Json) -> dict[str, Json]:
    properties = {"status": {"type": "string", "enum": [*statuses]}, **more}
    optional = {"expires"}
    required = [name for name in properties if name not in optional]
    return {JSON: {"type": "object", "required": required, "properties": properties}}


_STRING_MAP: Final = {"type": "object", "additionalProperties": TEXT}
_READINESS: Final = _health_schema(
    "ready",
    "not ready",
    checks=_STRING_MAP,
    expires={
        **_STRING_MAP,
        "description": "When the process's certificates expire, if it has any.",
    },
)

API_DOCS[get_liveness] = EndpointDoc(
    "Return 200 as long as the process responds.",
    responses={200: Response("Alive.", _health_schema("ok"))},
)
API_DOCS[get_readiness] = EndpointDoc(
    "Check every connection and consumer of this process. The API is ready while MongoDB and the "
    "photo storage work: without RabbitMQ it accepts uploads and serves photos. It also stays "
    "ready while MongoDB has only secondaries, because it serves public pictures from them. "
    "`checks` shows these failures too.",
    responses={
        200: Response("Ready; `checks` has the state of RabbitMQ too.", _READINESS),
        503: Response("Not ready; `checks` has the reasons.", _READINESS),
    },
)
API_DOCS[get_metrics] = EndpointDoc(
    "Return the metrics in the Prometheus text format, or as OpenMetrics if `Accept` asks for it.",
    parameters=(
        in_query("name[]", "Only metrics with these names.", {"type": "array", "items": TEXT}),
    ),
    responses={
        200: Response("The metrics.", {"text/plain": TEXT, "application/openmetrics-text": TEXT})
    },
)
