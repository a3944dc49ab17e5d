"""Alerts and dashboard name metrics, labels and values that exist, and are scraped."""

import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import pytest
import yaml
from prometheus_client import Counter, Gauge, Histogram

from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.api.server.routes import routes
from photo_pipeline.domain.values.moderation import Verdict
from photo_pipeline.domain.values.pipeline import PIPELINE, SUBSCRIBERS
from photo_pipeline.errors import (
    BlobUnavailableError,
    OverloadedError,
    StorageFullError,
    StoreUnavailableError,
    error_class,
)
from photo_pipeline.pipeline.broker.topology import Names, build_topology
from photo_pipeline.roles import ROLES
from photo_pipeline.runtime.metrics import Metrics
from support.deployment.manifests import (
    COMPONENT,
    NAME,
    PIPELINE_POD,
    PRODUCTION,
    SITE,
    named,
    roles,
)
from support.deployment.promql import Matcher, groupings, selectors
from support.manual import blocks, page
from support.paths import ROOT

# RabbitMQ's own metrics, as its documentation names them: queues on /metrics/detailed (the
# families queue_coarse_metrics and queue_consumer_count), the rest on /metrics.
RABBITMQ: Final = {
    "rabbitmq_detailed_queue_messages": {"vhost", "queue"},
    "rabbitmq_detailed_queue_messages_ready": {"vhost", "queue"},
    "rabbitmq_detailed_queue_messages_unacked": {"vhost", "queue"},
    "rabbitmq_detailed_queue_consumers": {"vhost", "queue"},
    "rabbitmq_process_resident_memory_bytes": set(),
    "rabbitmq_resident_memory_limit_bytes": set(),
    "rabbitmq_disk_space_available_bytes": set(),
    "rabbitmq_disk_space_available_limit_bytes": set(),
}
KUBE_STATE_METRICS: Final = {
    f"kube_cronjob_{name}": {"cronjob"}
    for name in (
        *("info", "created", "status_active"),
        *("status_last_schedule_time", "status_last_successful_time"),
    )
}
# Labels that Prometheus and its operator add; `role` and `backup` are the PodMonitor's.
ADDED: Final = {"role", "backup", "namespace", "job", "instance"}
UPLOADS_REFUSED: Final = (
    *(BlobUnavailableError, OverloadedError),
    *(StorageFullError, StoreUnavailableError),
)
SEVERITIES: Final = {"critical", "warning"}


def _known() -> dict[str, set[str]]:
    """Return the label names of every series by its name."""
    metrics = Metrics()
    known = {name: set(labels) for name, labels in RABBITMQ.items()} | {"up": set()}
    known |= KUBE_STATE_METRICS
    for metric in vars(metrics).values():
        if isinstance(metric, Counter | Gauge | Histogram):
            labels = set(metric._labelnames)
            match metric:
                case Counter():
                    known[f"{metric._name}_total"] = labels
                case Histogram():
                    known |= {f"{metric._name}_{part}": labels for part in ("count", "sum")}
                    known[f"{metric._name}_bucket"] = labels | {"le"}
                case Gauge():
                    known[metric._name] = labels
    # Process metrics have no labels.
    samples = {s.name for family in metrics.registry.collect() for s in family.samples}
    return {name: set() for name in samples if name.startswith("process_")} | known


def _rules() -> list[Any]:
    groups = named(SITE, "PrometheusRule", "photo-pipeline")["spec"]["groups"]
    return [rule for group in groups for rule in group["rules"]]


def _dashboard() -> Any:
    data = named(PRODUCTION, "ConfigMap", "photo-pipeline-dashboard")["data"]
    return json.loads(data["photo-pipeline.json"])


def _expressions() -> dict[str, str]:
    panels = {
        f"{panel['title']} {target['refId']}": target["expr"]
        for panel in _dashboard()["panels"]
        for target in panel["targets"]
    }
    return {rule["alert"]: rule["expr"] for rule in _rules()} | panels


def _matchers(label: str) -> Iterator[tuple[str, Matcher]]:
    for expression in _expressions().values():
        for selector in selectors(expression):
            for matcher in selector.matchers:
                if matcher.label == label:
                    yield selector.metric, matcher


def test_metrics_and_labels_exist() -> None:
    known = _known()
    used = set()
    for where, expression in _expressions().items():
        found = list(selectors(expression))
        assert found, where
        labels = set().union(*(known[s.metric] for s in found)) | ADDED
        for selector in found:
            own = {matcher.label for matcher in selector.matchers}
            assert own <= known[selector.metric] | ADDED, (where, selector)
            used.add(selector.metric)
        # "queue" is what label_replace makes of "stage", to join the two.
        assert groupings(expression) <= labels | {"queue"}, where
    assert len(used) > 15


@pytest.mark.parametrize("label", ["queue", "stage", "route", "result", "status", "verdict"])
def test_selected_label_values_exist(label: str) -> None:
    topology = build_topology(Names(), retry_delays_s=(5, 30, 120, 600))
    metrics = Metrics()
    help_text = metrics.stage_attempts._documentation + metrics.search_seconds._documentation
    existing = {
        "queue": {queue.name for queue in topology.queues},
        "stage": set(PIPELINE),
        "route": {route.path for route in routes(all_endpoints())},
        "status": {"done", "failed", "200", "404", "500", "503"},
        "verdict": {*Verdict, "incomplete"},
        "result": {"accepted", *(each.code for each in UPLOADS_REFUSED)}
        | set(re.findall(r"\w+", help_text.partition(": ")[2])),
    }[label]
    found = list(_matchers(label))
    assert found
    for metric, matcher in found:
        alternatives = matcher.value.split("|") if "~" in matcher.operator else [matcher.value]
        for alternative in alternatives:
            one = Matcher(label, "=~", alternative)
            assert any(one.matches(value) for value in existing), (metric, alternative)


def _job_of(metric: str) -> str:
    if metric.startswith("rabbitmq_detailed_"):
        return "photo-pipeline-queues"
    return "photo-pipeline-rabbitmq" if metric.startswith("rabbitmq_") else "photo-pipeline"


def test_every_query_selects_only_our_jobs() -> None:
    for where, expression in _expressions().items():
        for selector in selectors(expression):
            if selector.metric not in KUBE_STATE_METRICS:
                (job,) = (each for each in selector.matchers if each.label == "job")
                assert job.matches(_job_of(selector.metric)), where
                assert not job.matches("rabbitmq"), where


def test_every_alert_keeps_installations_apart_and_names_them() -> None:
    for rule in _rules():
        assert not re.search(r"\b(sum|min|max|count|group|absent|vector)\(", rule["expr"]), rule
        for labels in re.findall(r"\b(?:by|on) \((.*?)\)", rule["expr"]):
            assert "namespace" in labels.split(", "), rule
        assert "$labels.namespace" in rule["annotations"]["summary"], rule
        assert "-n photo-pipeline" not in rule["annotations"]["action"], rule


def test_every_panel_shows_the_chosen_installation() -> None:
    for panel in _dashboard()["panels"]:
        for target in panel["targets"]:
            for selector in selectors(target["expr"]):
                assert Matcher("namespace", "=", "$namespace") in selector.matchers, panel["title"]


def _fixed_labels(endpoint: Any) -> dict[str, str]:
    fixed = (each for each in endpoint["relabelings"] if "replacement" in each)
    return {each["targetLabel"]: each["replacement"] for each in fixed}


def test_manifests_and_manual_have_the_same_jobs() -> None:
    pods = named(PRODUCTION, "PodMonitor", "photo-pipeline")["spec"]["podMetricsEndpoints"]
    rabbitmq = named(PRODUCTION, "ServiceMonitor", "rabbitmq")["spec"]["endpoints"]
    in_cluster = {
        _fixed_labels(each)["job"]: (each["path"], each.get("params")) for each in pods + rabbitmq
    }
    static, _ = map(yaml.safe_load, blocks("yaml", page("operations/monitoring")))
    in_manual = {
        job["job_name"]: (job.get("metrics_path", "/metrics"), job.get("params"))
        for job in static["scrape_configs"]
    }
    assert in_cluster == in_manual
    assert set(in_cluster) == set(map(_job_of, _known()))


def test_job_for_compose_finds_every_role(tmp_path: Path) -> None:
    _, text = blocks("yaml", page("operations/monitoring"))
    (job,) = yaml.safe_load(text)["scrape_configs"]
    (discovery,) = job["dns_sd_configs"]
    assert job["job_name"] == _job_of("up")
    assert set(discovery["names"]) == set(ROLES)
    services = yaml.safe_load((ROOT / "compose.yml").read_text())["services"]
    for name in discovery["names"]:
        assert "inside" in services[name]["networks"]
        assert services[name]["environment"]["PHOTO_HEALTH_PORT"] == str(discovery["port"])
    (tmp_path / "prometheus.yml").write_text(text)
    subprocess.run(["promtool", "check", "config", tmp_path / "prometheus.yml"], check=True)


def test_alerts_on_work_queues_see_every_stage_and_no_dead_letters() -> None:
    queues = {rule["alert"]: next(selectors(rule["expr"])) for rule in _rules()}
    for alert in ("PhotoBacklog", "PhotoQueueStands", "PhotoNoConsumers"):
        conditions = [m for m in queues[alert].matchers if m.label == "queue"]
        for stage in PIPELINE:
            assert all(c.matches(Names().stage_queue(stage)) for c in conditions), (alert, stage)
            assert not all(c.matches(Names().dead_queue(stage)) for c in conditions)
    dead = [m for m in queues["PhotoDeadLetters"].matchers if m.label == "queue"]
    for key in (*PIPELINE, *(Names().subscriber_key(s) for s in SUBSCRIBERS)):
        assert all(m.matches(Names().dead_queue(key)) for m in dead)
    events = [m for m in queues["PhotoNoConsumers"].matchers if m.label == "queue"]
    for subscriber in SUBSCRIBERS:
        assert all(m.matches(Names().subscriber_queue(subscriber)) for m in events)


def test_alerts_on_503_match_the_upload_refusals() -> None:
    (rule,) = (rule for rule in _rules() if rule["alert"] == "PhotoUploadsRefused")
    matchers = [matcher for selector in selectors(rule["expr"]) for matcher in selector.matchers]
    results = [matcher.value for matcher in matchers if matcher.label == "result"]
    codes = {code for result in results for code in result.split("|")}
    assert codes == {each.code for each in UPLOADS_REFUSED}
    for code in codes:
        cls = error_class(code)
        assert cls is not None
        assert cls.http_status == 503


def test_every_alert_has_a_remedy() -> None:
    names = [rule["alert"] for rule in _rules()]
    assert len(names) == len(set(names)) >= 10
    for rule in _rules():
        assert set(rule) == {"alert", "expr", "for", "labels", "annotations"}
        assert rule["labels"]["severity"] in SEVERITIES
        assert re.fullmatch(r"\d+m", rule["for"])
        assert set(rule["annotations"]) == {"summary", "description", "action"}
        assert rule["expr"].count("(") == rule["expr"].count(")")


def test_alert_on_backups_needs_their_component() -> None:
    assert "PhotoBackupFails" in {rule["alert"] for rule in _rules()}
    assert "PhotoBackupFails" not in str(named(PRODUCTION, "PrometheusRule", "photo-pipeline"))
    for folder, expected in ((SITE, "nightly"), (PRODUCTION, None)):
        (endpoint,) = named(folder, "PodMonitor", "photo-pipeline")["spec"]["podMetricsEndpoints"]
        assert _fixed_labels(endpoint).get("backup") == expected


@pytest.mark.parametrize(
    ("folder", "file"),
    [
        (PRODUCTION, "alert_cases.yaml"),
        pytest.param(SITE, "backup_alert_cases.yaml", marks=pytest.mark.long),
    ],
)
def test_alerts_pass_the_tests_of_promtool(tmp_path: Path, folder: str, file: str) -> None:
    rules = named(folder, "PrometheusRule", "photo-pipeline")["spec"]
    (tmp_path / "rules.json").write_text(json.dumps(rules))
    cases = tmp_path / file
    cases.write_text(Path(__file__).with_name(cases.name).read_text())
    call = ["promtool", "test", "rules", cases]
    result = subprocess.run(call, check=False, capture_output=True, text=True)
    assert result.returncode == 0, result.stdout + result.stderr


def test_dashboard_shows_the_waiting_photos_of_every_stage() -> None:
    targets = [target for panel in _dashboard()["panels"] for target in panel["targets"]]
    shown = {each.metric: each for target in targets for each in selectors(target["expr"])}
    assert {each.label for each in shown["photo_queue_wait_seconds"].matchers} == {
        "job",
        "namespace",
    }
    assert "photo_background_photos" in shown


def test_dashboard_is_complete() -> None:
    dashboard = _dashboard()
    panels = dashboard["panels"]
    assert (
        len({panel["id"] for panel in panels}) == len({p["title"] for p in panels}) == len(panels)
    )
    assert {v["name"] for v in dashboard["templating"]["list"]} == {"datasource", "namespace"}
    corners = {(p["gridPos"]["x"], p["gridPos"]["y"]) for p in panels}
    assert len(corners) == len(panels)
    for panel in panels:
        assert panel["datasource"]["uid"] == "${datasource}"
    labels = named(PRODUCTION, "ConfigMap", "photo-pipeline-dashboard")["metadata"]["labels"]
    assert labels["grafana_dashboard"] == "1"


def test_every_role_is_scraped() -> None:
    spec = named(PRODUCTION, "PodMonitor", "photo-pipeline")["spec"]
    assert spec["selector"]["matchLabels"] == PIPELINE_POD
    (endpoint,) = spec["podMetricsEndpoints"]
    assert endpoint["path"] == "/metrics"
    for workload in roles(PRODUCTION).values():
        assert endpoint["port"] in {p["name"] for p in workload.main["ports"]}
    relabel, *_ = endpoint["relabelings"]
    label = re.sub(r"[./-]", "_", COMPONENT)
    assert relabel == {
        "sourceLabels": [f"__meta_kubernetes_pod_label_{label}"],
        "targetLabel": "role",
    }


def test_rabbitmq_is_scraped_with_the_families_that_are_used() -> None:
    spec = named(PRODUCTION, "ServiceMonitor", "rabbitmq")["spec"]
    assert spec["selector"]["matchLabels"] == {NAME: "rabbitmq"}
    paths = {e["path"]: e.get("params", {}).get("family") for e in spec["endpoints"]}
    assert paths == {
        "/metrics": None,
        "/metrics/detailed": ["queue_coarse_metrics", "queue_consumer_count"],
    }
    assert {e["port"] for e in spec["endpoints"]} == {"prometheus"}
