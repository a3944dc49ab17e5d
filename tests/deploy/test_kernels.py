"""Every deployment sets the workaround for the kernels on which MongoDB 8 fails."""

from pathlib import Path

from photo_pipeline.embedded.mongod import plan
from support.deployment.containers import read_compose
from support.deployment.manifests import PRODUCTION, SINGLE_NODE, of_kind, workloads
from support.paths import ROOT

NAME, VALUE = "GLIBC_TUNABLES", "glibc.pthread.rseq=1"


def test_mongod_in_compose_has_no_per_cpu_caches() -> None:
    assert read_compose(ROOT / "compose.yml")["services"]["mongo"]["environment"][NAME] == VALUE


def test_mongod_in_both_overlays_has_no_per_cpu_caches() -> None:
    (single,) = (workload.main for workload in workloads(SINGLE_NODE) if workload.name == "mongodb")
    (community,) = of_kind(PRODUCTION, "MongoDBCommunity")
    pod = community["spec"]["statefulSet"]["spec"]["template"]["spec"]
    (member,) = (container for container in pod["containers"] if container["name"] == "mongod")
    for container in (single, member):
        assert {"name": NAME, "value": VALUE} in container["env"]


def test_embedded_mongod_has_no_per_cpu_caches(tmp_path: Path) -> None:
    assert plan(Path("mongod"), tmp_path, [27017]).environment[NAME] == VALUE
