"""Check RabbitMQ and MongoDB."""

import re
from typing import Final, NamedTuple

from photo_pipeline.clock import MAX_SKEW_S
from photo_pipeline.errors import BrokerUnavailableError, StoreUnavailableError
from photo_pipeline.pipeline.broker.inspection import BrokerState, inspect_broker
from photo_pipeline.pipeline.broker.topology import Names, build_topology
from photo_pipeline.roles.resources import installed_subscribers
from photo_pipeline.runtime.finding import Finding, failed, ok, warning
from photo_pipeline.runtime.settings import BrokerSettings, StoreSettings, each_host
from photo_pipeline.runtime.text.connection_errors import ConnectionProblem, connection_problem
from photo_pipeline.site.check.settings_list import hosts_of
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.installation.inspection import inspect_database
from photo_pipeline.storage.mongo.server_time import measure_skew

# The oldest versions that we support. docs/internals/development.md says when their makers stop.
SUPPORTED_RABBITMQ: Final = (4, 2)
SUPPORTED_MONGODB: Final = (7, 0)

# An embedded server is the system's, if there is one, and a data folder keeps its series.
_REPLACE_EMBEDDED_RABBITMQ: Final = (
    "; with make run or --embedded, stop the service, remove the system's package rabbitmq-server, "
    "and move the folder rabbitmq out of the data folder, which loses dead letters and undelivered "
    "events, but no photo. The next start then downloads a newer RabbitMQ"
)


class _Remedy(NamedTuple):
    """How to correct an error; *lasting* if waiting does not help."""

    text: str
    lasting: bool = False


_START: Final = _Remedy("start {server}, or correct {variable}")
_OTHER_REFUSAL: Final = _Remedy("correct that in {server} or in {variable}; its log says more")
_ANY_SERVER: Final[dict[ConnectionProblem | None, _Remedy]] = {
    ConnectionProblem.REFUSED: _START,
    ConnectionProblem.NO_ROUTE: _START,
    ConnectionProblem.UNKNOWN_HOST: _START,
    ConnectionProblem.TIMEOUT: _START,
    ConnectionProblem.NO_TLS: _Remedy(
        "turn on TLS in {server}, or correct the port or TLS in {variable}"
    ),
    ConnectionProblem.CLOSED: _Remedy(
        "correct the port or TLS in {variable}; the log of {server} says more"
    ),
    ConnectionProblem.UNKNOWN_AUTHORITY: _Remedy(
        "set SSL_CERT_FILE to the CA certificate; see docs/operations/running.md#tls", lasting=True
    ),
    ConnectionProblem.WRONG_CERTIFICATE: _Remedy(
        "correct the host in {variable}, or the certificate", lasting=True
    ),
    ConnectionProblem.EXPIRED_CERTIFICATE: _Remedy("renew the certificate", lasting=True),
}
_RABBITMQ: Final = {
    ConnectionProblem.WRONG_LOGIN: _Remedy(
        "change them in PHOTO_AMQP_URL; but if they are right, as after a full disk, restart "
        "RabbitMQ, which `./photo-pipeline up` does on a site"
    ),
    ConnectionProblem.VIRTUAL_HOST_DENIED: _Remedy(
        "create it with `rabbitmqctl add_vhost` and `set_permissions`, or correct the end of "
        "PHOTO_AMQP_URL; RabbitMQ's log names the reason, which may also be a connection limit"
    ),
}
_AMQP_REPLY_CODES: Final = {
    "ACCESS_REFUSED": _Remedy(
        "grant the user full access: rabbitmqctl set_permissions -p VHOST USER '.*' '.*' '.*'"
    ),
    "PRECONDITION_FAILED": _Remedy(
        "this queue exists with other arguments: change PHOTO_TOPOLOGY_PREFIX, or delete the "
        "queue once it is empty",
        lasting=True,
    ),
}
_MONGODB: Final = {
    ConnectionProblem.WRONG_LOGIN: _Remedy(
        "change them in PHOTO_MONGO_URL; a user of another database needs ?authSource=NAME"
    ),
    ConnectionProblem.NO_LOGIN: _Remedy("add a user and password to PHOTO_MONGO_URL", lasting=True),
    ConnectionProblem.DATABASE_DENIED: _Remedy(
        "grant the user the readWrite role on this database"
    ),
}
# These match the start of the error, because its end lists the errors of all members.
_MONGODB_TOPOLOGIES: Final = {
    "No replica set members available for replica set|.*replica set named": _Remedy(
        "correct the hosts or replicaSet in PHOTO_MONGO_URL; a new replica set needs rs.initiate()"
    ),
    "No replica set members match|No primary available|No servers match|not primary": _Remedy(
        "MongoDB has no primary: start a majority of its members, and list them in "
        "PHOTO_MONGO_URL; a new replica set needs rs.initiate()"
    ),
    "No .* found yet": _Remedy("start MongoDB, or correct PHOTO_MONGO_URL"),
}


def _rabbitmq_remedy(error: BrokerUnavailableError) -> _Remedy:
    driver_error = str(error.__cause__) or type(error.__cause__).__name__  # a timeout has no text
    problem = connection_problem(driver_error)
    if problem in _RABBITMQ:
        return _RABBITMQ[problem]
    for reply_code, remedy in _AMQP_REPLY_CODES.items():
        if reply_code in driver_error:
            return remedy
    return _connection_remedy(problem, "RabbitMQ", "PHOTO_AMQP_URL")


def _mongodb_remedy(error: StoreUnavailableError) -> _Remedy:
    driver_error = str(error.__cause__)
    problem = connection_problem(driver_error)
    if problem in _MONGODB:
        return _MONGODB[problem]
    for pattern, remedy in _MONGODB_TOPOLOGIES.items():
        if re.match(pattern, driver_error):
            return remedy
    return _connection_remedy(problem, "MongoDB", "PHOTO_MONGO_URL")


def _connection_remedy(problem: ConnectionProblem | None, server: str, variable: str) -> _Remedy:
    remedy = _ANY_SERVER.get(problem, _OTHER_REFUSAL)
    return remedy._replace(text=remedy.text.format(server=server, variable=variable))


async def check_rabbitmq(settings: BrokerSettings, *, optional: bool = False) -> Finding:
    """Try every node; one that responds is enough. With *optional*, an outage is a warning."""
    topology = build_topology(
        Names(settings.topology_prefix),
        retry_delays_s=settings.retry_delays_s,
        subscribers=installed_subscribers(settings),
    )
    reachable_nodes: list[BrokerState] = []
    remedy_by_error: dict[str, _Remedy] = {}
    for url in each_host(settings.amqp_url):
        try:
            reachable_nodes.append(await inspect_broker(url, topology))
        except BrokerUnavailableError as error:
            remedy_by_error[f"{hosts_of(url)}: {error.message}"] = _rabbitmq_remedy(error)
    error_text = "; ".join(remedy_by_error)
    first_remedy = next((each.text for each in remedy_by_error.values()), "")
    if not reachable_nodes and optional:
        return warning(f"{error_text}; uploads are accepted but not processed", first_remedy)
    if not reachable_nodes:
        lasting = all(each.lasting for each in remedy_by_error.values())
        return failed(error_text, first_remedy, lasting=lasting)
    state = reachable_nodes[0]
    text = f"{state.version} at {hosts_of(settings.amqp_url)}"
    text += "; the roles will declare the queues" if state.missing else "; the queues exist"
    if remedy_by_error:
        return warning(f"{text}; but {error_text}", first_remedy)
    return _check_version(state.version, SUPPORTED_RABBITMQ, text, _REPLACE_EMBEDDED_RABBITMQ)


async def check_mongodb(settings: StoreSettings) -> Finding:
    hosts = hosts_of(settings.mongo_url)
    try:
        async with open_database(settings.mongo_url) as database:
            state = await inspect_database(database)
            if state.pipeline_refusal is not None:
                return failed(
                    f"{hosts}: refuses updates with a pipeline and $$NOW: {state.pipeline_refusal}",
                    "use MongoDB itself; Amazon DocumentDB, for example, does not work",
                    lasting=True,
                )
            skew_range = await measure_skew(database)
    except StoreUnavailableError as error:
        reason = error.message.removeprefix("MongoDB: ")
        remedy = _mongodb_remedy(error)
        mentions_host = re.match(r"\S+:\d+: ", reason)
        text = reason if mentions_host else f"{hosts}: {reason}"
        return failed(text, remedy.text, lasting=remedy.lasting)
    kind = f"replica set {state.replica_set}" if state.replica_set else "a single server"
    skew_s = skew_range.nearest(0)  # the smallest possible skew: a slow response is no skew
    text = f"{state.version} at {hosts}, {kind}; clock skew {abs(skew_s):.1f} s"
    if abs(skew_s) > MAX_SKEW_S:
        direction = "ahead" if skew_s > 0 else "behind"
        advice = "synchronize the clocks of this machine and of MongoDB's machines with NTP"
        return warning(f"{text}: this machine is {direction}", advice)
    return _check_version(state.version, SUPPORTED_MONGODB, text)


def _check_version(version: str, supported: tuple[int, int], text: str, how: str = "") -> Finding:
    numbers = re.match(r"(?P<major>\d+)\.(?P<minor>\d+)", version)
    if numbers and (int(numbers["major"]), int(numbers["minor"])) < supported:
        major, minor = supported
        remedy = f"upgrade to {major}.{minor} or newer{how}"
        return warning(f"{text}; this version is no longer supported", remedy)
    return ok(text)
