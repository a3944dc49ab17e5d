"""A real Prometheus watches two installations and another team's targets."""

import json
import math
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from photo_pipeline.embedded.ports import LOOPBACK
from support.owners import Caller
from support.paths import ROOT, SAMPLES
from support.servers.memory_folder import memory_folder
from support.servers.ports import own_ports
from support.servers.processes import Fleet, RoleProcess, Space, new_space
from support.servers.prometheus import Prometheus, running_prometheus, servers_with_metrics
from support.waiting import until
from support.webhook_receiver import Receiver

DASHBOARD = json.loads((ROOT / "deploy/components/monitoring/dashboard.json").read_text())
QUERIES = {
    (panel["title"], target["legendFormat"]): target["expr"]
    .replace("$namespace", "production")
    .replace("$__rate_interval", "1h")
    for panel in DASHBOARD["panels"]
    for target in panel["targets"]
}
PRESETS = """\
[default]
gate = "off"
resize = { sizes = [], renditions = [{ name = "160", longest_side = 160, format = "jpeg" }] }
watermark = { renditions = ["160"], unmarked = "served" }
detect = { rendition = "160", detectors = [] }

[held]
gate = "hold"
resize = { sizes = [320] }
watermark = { renditions = ["320"] }
detect = { rendition = "320", detectors = ["unsafe"], review = 0 }
"""
PHOTO = SAMPLES / "cat-small.jpg"
HELD = 20
OF_THE_MACHINE = {
    *("PhotoSlow", "PhotoUploadSlow", "PhotoEventLoopLate"),
    *("PhotoStorageLow", "PhotoBrokerNearAlarm"),
}
"""These alerts may fire on a slow or small machine."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Site:
    """The installation "production", without its workers at first, and the roles of "staging"."""

    space: Space
    fleet: Fleet
    api: Caller
    workers_port: int
    staging: dict[str, RoleProcess]
    prometheus: Prometheus
    collector: Receiver

    async def panel(self, title: str, legend: str) -> dict[str | None, float]:
        return await self.prometheus.values(QUERIES[title, legend], by=legend.strip("{}"))

    async def alerts(self) -> set[tuple[str, str, str | None]]:
        """Return the name, installation and role of each alert, whose summary must agree."""
        found = set()
        for alert in (await self.prometheus.get("alerts"))["alerts"]:
            labels = alert["labels"]
            assert alert["state"] == "firing"
            assert alert["annotations"]["summary"].startswith(f"{labels['namespace']}: ")
            if labels["alertname"] not in OF_THE_MACHINE:
                found.add((labels["alertname"], labels["namespace"], labels.get("role")))
        return found

    def run_spans(self) -> list[dict[str, Any]]:
        """Return the root span of each trace."""
        requests = (json.loads(call.body) for call in self.collector.calls)
        return [each["resourceSpans"][0]["scopeSpans"][0]["spans"][0] for each in requests]

    def log(self) -> list[dict[str, Any]]:
        files = self.space.storage.parent.glob("*.log")
        return [json.loads(line) for file in files for line in file.read_text().splitlines()]


def _target(port: int | str, namespace: str, **labels: str) -> dict[str, Any]:
    return {"targets": [f"{LOOPBACK}:{port}"], "labels": {"namespace": namespace, **labels}}


def _target_of(role: RoleProcess, namespace: str) -> dict[str, Any]:
    return _target(role.url.rpartition(":")[2], namespace, role=role.roles)


@pytest.fixture
async def site(tmp_path: Path, receiver: Receiver, closed_port: int) -> AsyncIterator[Site]:
    ports = own_ports()
    rabbitmq_port, workers_port = next(ports), next(ports)
    (tmp_path / "presets.toml").write_text(PRESETS)
    async with AsyncExitStack() as stack:
        enter = stack.enter_async_context
        folder = stack.enter_context(memory_folder(tmp_path / "servers"))
        servers = await enter(servers_with_metrics(folder, rabbitmq_port))
        space = new_space(servers, tmp_path / "production")
        space.environment.update(
            PHOTO_TOPOLOGY_PREFIX="",  # the queries have the default names of the queues
            PHOTO_PRESETS_FILE=str(tmp_path / "presets.toml"),
            PHOTO_SUBSCRIBERS="monitor",
            PHOTO_OWNER_MAX_QUEUED="8",
            PHOTO_TRACES_URL=receiver.url,
        )
        fleet = await enter(Fleet(space))
        api = await fleet.start_api("api,search", environment={"PHOTO_UNDERSTANDING": "tags"})
        others = [await fleet.start(roles) for roles in ("reconcile", "reconcile,monitor")]
        other_fleet = await enter(Fleet(new_space(servers, tmp_path / "staging")))
        staging = {role: await other_fleet.start(role) for role in ("monitor", "reconcile")}
        targets = {
            "photo-pipeline": [
                _target(workers_port, "production", role="workers"),
                *(_target_of(role, "production") for role in (api, *others)),
                *(_target_of(role, "staging") for role in staging.values()),
            ],
            "photo-pipeline-rabbitmq": [_target(rabbitmq_port, "production")],
            "photo-pipeline-queues": [_target(rabbitmq_port, "production")],
            "another-team": [
                _target(closed_port, "databases", role="postgres-primary"),
                _target_of(others[0], "staging"),  # it even has our metrics and a role "reconcile"
            ],
        }
        yield Site(
            space=space,
            fleet=fleet,
            api=Caller(fleet.http, api.url),
            workers_port=workers_port,
            staging=staging,
            prometheus=await enter(running_prometheus(tmp_path / "prometheus", targets)),
            collector=receiver,
        )


async def test_prometheus_shows_each_installation_truly(site: Site) -> None:
    """One test has all steps, because they share a costly start."""
    passed_id, failed_id = await _run_with_holds_a_report_and_a_failure(site)
    await _check_review_gauges(site)
    await _check_time_to_outcome(site)
    await _check_way_from_failure_to_trace(site, failed_id)
    await _check_every_query_has_data(site, passed_id)
    await _check_alerts_for_stopped_roles(site)


async def _run_with_holds_a_report_and_a_failure(site: Site) -> tuple[str, str]:
    fleet, api = site.fleet, site.api
    await until(lambda: site.panel("Photos that reached their outcome", "{{status}}"))
    failed_id = await fleet.upload(api, PHOTO)
    for file in site.space.files():
        file.unlink()
    passed_id = await fleet.upload(api, PHOTO)
    held_ids = [await fleet.upload(api, PHOTO, preset="held", owner="ada") for _ in range(HELD)]
    assert (await fleet.status(api, held_ids[-1]))["waits_for"]  # for its owner's turn
    await until(lambda: site.panel("Waiting photos by queue", "{{queue}}"))

    on_scraped_port = {"PHOTO_HEALTH_PORT": str(site.workers_port)}
    await fleet.start("workers", environment=on_scraped_port, ready=False)
    await fleet.outcomes(api, [failed_id, passed_id, *held_ids])
    await api.json(f"/photos/{passed_id}/reports", "POST", json={})
    return passed_id, failed_id


async def _check_review_gauges(site: Site) -> None:
    async def both_processes_agree() -> bool:
        query = 'sum by (role) (photo_review_photos{namespace="production"})'
        review = (await site.api.json("/counts"))["review"]
        totals = await site.prometheus.values(query, by="role")
        return list(totals.values()) == [review, review] == [HELD + 1, HELD + 1]

    await until(both_processes_agree, interval_s=0.5)
    photos = await site.panel("Photos that wait for a moderator", "{{cause}}")
    assert photos == {"detection": HELD, "report": 1, "appeal": 0}
    waits = await site.panel("Longest wait for a moderator", "{{cause}}")
    assert waits["detection"] > waits["appeal"] == 0


async def _check_time_to_outcome(site: Site) -> None:
    async def all_are_recorded() -> bool:
        query = 'photo_outcome_seconds_count{namespace="production", status="done"}'
        counted = await site.prometheus.values(query)
        return counted == {None: HELD + 1} and len(site.run_spans()) == HELD + 2

    await until(all_are_recorded, interval_s=0.5)
    done = (span for span in site.run_spans() if "message" not in span["status"])
    traced_s = sorted(
        (int(span["endTimeUnixNano"]) - int(span["startTimeUnixNano"])) / 1e9 for span in done
    )
    for legend, share in (("p50", 0.5), ("p95", 0.95)):
        (shown_s,) = (await site.panel("Upload to outcome", legend)).values()
        assert shown_s == pytest.approx(traced_s[math.floor(share * len(traced_s))], rel=0.1)


async def _check_way_from_failure_to_trace(site: Site, failed_id: str) -> None:
    failures = QUERIES["Failures by error code in the last 10 minutes", "{{stage}} {{code}}"]
    shown = await until(lambda: site.prometheus.values(failures, by="code"), interval_s=0.5)
    log = site.log()
    (filed,) = (line for line in log if line["event"] == "dead_letter.filed")
    assert shown == {filed["code"]: 1}
    (span,) = (span for span in site.run_spans() if span["traceId"] == filed["trace_id"])
    assert span["status"]["message"].startswith(filed["code"])

    about_failure = [line for line in log if line.get("photo_id") == failed_id]
    assert {line["trace_id"] for line in about_failure} == {filed["trace_id"]}
    without_trace = {line["event"] for line in log if "photo_id" in line and "trace_id" not in line}
    assert without_trace == {"photo.reported"}  # which is about no run
    consumed = {line["queue"] for line in log if line["event"] == "consumer.started"}
    assert consumed >= {"resize", "watermark", "detect"}


async def _check_every_query_has_data(site: Site, passed_id: str) -> None:
    (variable,) = (each for each in DASHBOARD["templating"]["list"] if each["name"] == "namespace")
    selector = variable["query"].removeprefix("label_values(").removesuffix(", namespace)")
    offered = await site.prometheus.get("label/namespace/values", **{"match[]": selector})
    assert offered == ["production", "staging"]

    without_data = dict(QUERIES)

    async def all_have_data() -> bool:
        # A percentile needs traffic between two scrapes.
        await site.api.json(f"/photos/{passed_id}/similar")
        await site.fleet.upload(site.api, PHOTO)
        for name, query in list(without_data.items()):
            if await site.prometheus.has_data(query):
                del without_data[name]
        return not without_data

    try:
        await until(all_have_data, interval_s=1)
    finally:
        assert not without_data


async def _check_alerts_for_stopped_roles(site: Site) -> None:
    async def until_alerts_are(expected: set[tuple[str, str, str | None]]) -> None:
        async def are_equal() -> bool:
            return await site.alerts() == expected

        try:
            await until(are_equal, interval_s=0.5)
        finally:
            assert await site.alerts() == expected

    expected: set[tuple[str, str, str | None]] = {("PhotoDeadLetters", "production", None)}
    await until_alerts_are(expected)

    await site.staging["monitor"].terminate()
    expected.add(("PhotoRoleDown", "staging", "monitor"))
    await until_alerts_are(expected)

    await site.staging["reconcile"].terminate()
    expected |= {("PhotoRoleDown", "staging", "reconcile"), ("PhotoReconcileAway", "staging", None)}
    await until_alerts_are(expected)
