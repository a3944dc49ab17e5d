"""Autoscalers and disruption budgets: targets exist, numbers fit, queues match the code."""

import re
from math import ceil
from pathlib import Path
from typing import Final

import pytest

from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.pipeline.broker.topology import Names
from support.deployment.manifests import (
    ENCRYPTED,
    OVERLAYS,
    OWN_SERVERS,
    PRODUCTION,
    SINGLE_NODE,
    SMALL_SITE,
    claims,
    commands,
    environment,
    in_bytes,
    in_cores,
    mount_of,
    named,
    of_kind,
    render,
    roles,
    workloads,
)
from support.manual import page
from support.paths import ROOT

# What kind's own pods request, with room for what a kubelet reserves.
SYSTEM_CORES: Final = 1.0
SYSTEM_MEMORY: Final = "1Gi"

# The fields that KEDA documents for the trigger "rabbitmq"; its schema allows any.
KEDA_METADATA: Final = frozenset(
    {
        *("activationValue", "excludeUnacknowledged", "host", "hostFromEnv", "mode", "operation"),
        *("pageSize", "passwordFromEnv", "protocol", "queueName", "timeout", "unsafeSsl"),
        *("useRegex", "usernameFromEnv", "value", "vhostName"),
    }
)


def test_every_stage_scales_with_its_queue() -> None:
    scaled = of_kind(PRODUCTION, "ScaledObject")
    assert {s["metadata"]["name"] for s in scaled} == set(PIPELINE)
    for thing in scaled:
        name, spec = thing["metadata"]["name"], thing["spec"]
        assert spec["scaleTargetRef"] == {"name": name}
        assert name in roles(PRODUCTION)
        (trigger,) = spec["triggers"]
        assert trigger["type"] == "rabbitmq"
        assert set(trigger["metadata"]) <= KEDA_METADATA
        assert trigger["metadata"]["queueName"] == Names().stage_queue(name)
        # Over AMQP, KEDA can query only a queue's length, not a rate.
        assert trigger["metadata"]["protocol"] == "amqp"
        assert trigger["metadata"]["mode"] == "QueueLength"
        assert int(trigger["metadata"]["value"]) > 0


def test_one_busy_owner_scales_the_slow_stages(tmp_path: Path) -> None:
    """KEDA sees only the queues, and an owner's share is all that enters them."""
    (limit,) = {
        environment(PRODUCTION, roles(PRODUCTION)[role], tmp_path)["PHOTO_OWNER_MAX_QUEUED"]
        for role in ("api", "reconcile")
    }
    replicas = {}
    for thing in of_kind(PRODUCTION, "ScaledObject"):
        (trigger,) = thing["spec"]["triggers"]
        replicas[thing["metadata"]["name"]] = ceil(int(limit) / int(trigger["metadata"]["value"]))
    assert replicas["detect"] == 100  # above the limit of 80, so all, as the component says
    assert replicas["resize"] == 17


def test_keda_connects_as_the_roles_do() -> None:
    used = {
        trigger["authenticationRef"]["name"]
        for thing in of_kind(PRODUCTION, "ScaledObject")
        for trigger in thing["spec"]["triggers"]
    }
    (name,) = used
    (target,) = named(PRODUCTION, "TriggerAuthentication", name)["spec"]["secretTargetRef"]
    assert target["parameter"] == "host"
    for workload in roles(PRODUCTION).values():
        (volume,) = (v for v in workload.pod["volumes"] if v["name"] == "secrets")
        own = {
            (source["secret"]["name"], item["key"])
            for source in volume["projected"]["sources"]
            for item in source["secret"]["items"]
            if item["path"] == "amqp-url"
        }
        assert own == {(target["name"], target["key"])}


def test_keda_has_its_own_url_for_external_servers() -> None:
    """It takes one host, while the roles may have several."""
    spec = named(OWN_SERVERS, "TriggerAuthentication", "rabbitmq")["spec"]
    assert spec["secretTargetRef"] == [
        {"parameter": "host", "name": "photo-pipeline", "key": "keda-amqp-url"}
    ]
    assert "`keda-amqp-url`" in (ROOT / "docs" / "operations/kubernetes.md").read_text()


def test_keda_trusts_the_private_ca_too() -> None:
    spec = named(ENCRYPTED, "TriggerAuthentication", "rabbitmq")["spec"]
    values = {target["parameter"]: target for target in spec["configMapTargetRef"]}
    assert set(values) == {"tls", "ca"}
    switch = named(ENCRYPTED, "ConfigMap", values["tls"]["name"])
    assert switch["data"][values["tls"]["key"]] == "enable"
    for workload in roles(ENCRYPTED).values():
        (file,) = (v["value"] for v in workload.main["env"] if v["name"] == "SSL_CERT_FILE")
        assert file == f"{mount_of(workload, values['ca']['name'])}/{values['ca']['key']}"


def test_the_numbers_of_replicas_fit() -> None:
    usual = {name: w.manifest["spec"]["replicas"] for name, w in roles("base").items()}
    for thing in of_kind(PRODUCTION, "ScaledObject"):
        spec, name = thing["spec"], thing["metadata"]["name"]
        assert usual[name] == spec["minReplicaCount"] < spec["maxReplicaCount"]
        assert spec["minReplicaCount"] <= spec["fallback"]["replicas"] <= spec["maxReplicaCount"]
    (autoscaler,) = of_kind(PRODUCTION, "HorizontalPodAutoscaler")
    spec = autoscaler["spec"]
    assert spec["scaleTargetRef"] == {"apiVersion": "apps/v1", "kind": "Deployment", "name": "api"}
    assert usual["api"] == spec["minReplicas"] < spec["maxReplicas"]
    (metric,) = spec["metrics"]
    assert metric["resource"]["name"] in roles(PRODUCTION)["api"].main["resources"]["requests"]


def test_autoscaled_deployments_set_no_replica_count() -> None:
    scaled = {"api", *PIPELINE}
    for name, workload in roles(PRODUCTION).items():
        # A number in the manifest would be restored at every apply.
        assert ("replicas" in workload.manifest["spec"]) is (name not in scaled)


@pytest.mark.parametrize("overlay", OVERLAYS)
def test_disruption_budgets_allow_draining(overlay: str) -> None:
    for budget in of_kind(overlay, "PodDisruptionBudget"):
        name, spec = budget["metadata"]["name"], budget["spec"]
        assert spec["maxUnavailable"] == 1
        if name in roles(overlay):
            labels = roles(overlay)[name].labels
            assert spec["selector"]["matchLabels"].items() <= labels.items()
            assert spec["selector"]["matchLabels"]["app.kubernetes.io/component"] == name
        else:
            assert name in {"rabbitmq", "mongodb"}
            server = named(
                overlay, {"rabbitmq": "RabbitmqCluster"}.get(name, "MongoDBCommunity"), name
            )
            assert (server["spec"].get("replicas") or server["spec"]["members"]) == 3


def test_replicated_workloads_have_disruption_budgets() -> None:
    assert {b["metadata"]["name"] for b in of_kind(PRODUCTION, "PodDisruptionBudget")} == {
        *("api", *PIPELINE),
        *("rabbitmq", "mongodb"),
    }
    assert not of_kind(SINGLE_NODE, "PodDisruptionBudget")


def test_single_node_needs_no_crds() -> None:
    plain = {"v1", "apps/v1", "networking.k8s.io/v1"}
    assert {thing["apiVersion"] for thing in render(SINGLE_NODE)} == plain
    for workload in roles(SINGLE_NODE).values():
        assert workload.manifest["spec"]["replicas"] == 1


def test_single_node_can_update_on_the_stated_machine() -> None:
    pattern = r"`single-node` needs (\d+) cores\D+(\d+) GiB\D+(\d+) GiB"
    cores, memory_gib, disk_gib = map(int, re.findall(pattern, page("operations/capacity"))[0])
    running = [w for w in workloads(SINGLE_NODE) if w.manifest["spec"]["replicas"]]
    additional = [*roles(SINGLE_NODE).values(), commands(SINGLE_NODE)]

    def requests(pods, resource):
        return [pod.main["resources"]["requests"][resource] for pod in pods]

    # CPU suffices for all new pods at once, and memory for one new pod at a time.
    cpu = sum(map(in_cores, requests([*running, *additional], "cpu")))
    assert cpu + SYSTEM_CORES <= cores
    memory = sum(map(in_bytes, requests(running, "memory")))
    largest_surge = max(map(in_bytes, requests(additional, "memory")))
    assert memory + largest_surge + in_bytes(SYSTEM_MEMORY) <= memory_gib << 30
    servers = [s["spec"]["volumeClaimTemplates"][0] for s in of_kind(SINGLE_NODE, "StatefulSet")]
    volumes = [*claims(SINGLE_NODE), *servers, *of_kind(SMALL_SITE, "PersistentVolumeClaim")]
    sizes = [each["spec"]["resources"]["requests"]["storage"] for each in volumes]
    assert sum(map(in_bytes, sizes)) == disk_gib << 30


@pytest.mark.parametrize("stage", PIPELINE)
def test_autoscaled_stage_requests_the_core_that_it_uses(stage: str) -> None:
    assert in_cores(roles(PRODUCTION)[stage].main["resources"]["requests"]["cpu"]) == 0.9
    assert "0.9 cores" in page("operations/kubernetes")


def test_guide_lists_the_replica_limits() -> None:
    guide = " ".join((ROOT / "docs" / "operations/kubernetes.md").read_text().split())
    (api,) = of_kind(PRODUCTION, "HorizontalPodAutoscaler")
    assert f"API scales from {api['spec']['minReplicas']} to {api['spec']['maxReplicas']} " in guide
    for thing in of_kind(PRODUCTION, "ScaledObject"):
        spec, name = thing["spec"], thing["metadata"]["name"]
        span = f"{spec['minReplicaCount']} to {spec['maxReplicaCount']}"
        assert re.search(rf"`{name}` from {span}\b", guide), name
