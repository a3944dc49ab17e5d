"""docs/operations/capacity.md follows from the benchmarks, and the manifests have room for it."""

import json
import re
import subprocess
import sys
from typing import Final

import pytest

from bench import capacity
from photo_pipeline.api.endpoints.photos.listing import MAX_HORIZONS
from photo_pipeline.api.services.search.ordered_pages import MAX_SEARCH_S
from photo_pipeline.domain.values.pipeline import PIPELINE, SUBSCRIBERS
from photo_pipeline.reconcile import orphaned_files
from photo_pipeline.storage.estimates import EXACT_UP_TO
from photo_pipeline.storage.mongo.queries.horizon import MAX_CANDIDATES
from support.deployment.manifests import PRODUCTION, named, of_kind, roles
from support.paths import ROOT

RESULTS: Final = json.loads(capacity.RESULTS.read_bytes())
TEXT: Final = capacity.PAGE.read_text()
PROSE: Final = " ".join(TEXT.split())
GIVEN: Final = capacity.on_processor(capacity.inputs(TEXT, RESULTS), capacity.WITHOUT_VNNI)


def test_table_follows_from_the_inputs() -> None:
    assert capacity.updated(TEXT, RESULTS) == TEXT, "run python tests/bench/capacity.py"
    assert f"| Uploads a day | {' | '.join(f'{n:,}' for n in capacity.COLUMNS)} |" in TEXT


def test_command_of_the_page_prints_a_plan() -> None:
    (command,) = re.findall(r"^python (.*)$", TEXT, flags=re.MULTILINE)
    plan = subprocess.check_output([sys.executable, *command.split()], cwd=ROOT, text=True)
    assert "57.9  Uncached picture requests per second" in plan


def test_subscribers_and_minimum_match_the_manifests() -> None:
    assert set(SUBSCRIBERS) <= {"notify", "archive", "monitor"}
    assert tuple(PIPELINE) == capacity.STAGES
    usual = {name: w.manifest["spec"]["replicas"] for name, w in roles("base").items()}
    assert {role: usual[role] for role in capacity.MINIMUM} == capacity.MINIMUM
    planned = {*capacity.MINIMUM, "search"}
    others = [w for name, w in roles(PRODUCTION).items() if name not in planned]
    assert sum(w.manifest["spec"]["replicas"] for w in others) == capacity.OTHERS


def test_plan_knows_the_replica_limits() -> None:
    most = {s: named(PRODUCTION, "ScaledObject", s)["spec"]["maxReplicaCount"] for s in PIPELINE}
    (autoscaler,) = of_kind(PRODUCTION, "HorizontalPodAutoscaler")
    variables = {each["name"]: each for each in roles(PRODUCTION)["api"].main["env"]}
    processes = int(variables["PHOTO_API_PROCESSES"]["value"])
    most["api"] = autoscaler["spec"]["maxReplicas"] * processes
    assert most == capacity.MAXIMUM


def test_plan_is_the_same_whether_the_benchmark_had_vnni() -> None:
    def times_ms(*, vnni: bool, factor: int) -> capacity.Figures:
        stages = RESULTS["stages"]["cpu_ms"]
        detect = {name: ms * factor for name, ms in stages.items() if name.startswith("detect")}
        part = {"cpu_ms": stages | detect, "conditions": {"vnni": vnni}}
        return capacity.times_ms(RESULTS | {"stages": part})

    assert times_ms(vnni=False, factor=3) == pytest.approx(times_ms(vnni=True, factor=1))


@pytest.mark.parametrize("stage", PIPELINE)
def test_queue_length_per_replica_is_ten_seconds_of_work(stage: str) -> None:
    (trigger,) = named(PRODUCTION, "ScaledObject", stage)["spec"]["triggers"]
    seconds = int(trigger["metadata"]["value"]) * GIVEN[f"`{stage}` per photo"] / 1000
    assert 0.75 * capacity.TARGET_WAIT_S <= seconds <= capacity.TARGET_WAIT_S


def test_stream_clients_are_planned_for_the_deployed_limits() -> None:
    compose = (ROOT / "compose.yml").read_text()
    compose_mib, compose_processes = capacity.API_LIMITS["Compose with separate stages"]
    assert f"${{API_MEMORY:-{compose_mib}m}}" in compose
    assert f"${{PHOTO_API_PROCESSES:-{compose_processes}}}" in compose
    api = roles("base")["api"].main
    mib, processes = capacity.API_LIMITS["Kubernetes manifests"]
    assert api["resources"]["limits"]["memory"] == f"{mib / 1024:g}Gi"
    assert {"name": "PHOTO_API_PROCESSES", "value": str(processes)} in api["env"]


def test_usual_photos_fit_the_requests() -> None:
    for name, workload in roles("base").items():
        used = capacity.MEMORY_MIB.get(name, capacity.MEMORY_MIB["others"])
        request = workload.main["resources"]["requests"]["memory"]
        assert int(request.removesuffix("Mi")) >= 1.5 * used, name


@pytest.mark.parametrize(
    ("resource", "manifest", "setting", "photo_bytes"),
    [
        (
            "photo volume",
            "overlays/production/volumes.yaml",
            "storage: {}Gi",
            {"Original": 1e6, "Renditions": 1e6},
        ),
        ("MongoDB cache", "overlays/production/servers/mongodb.yaml", "GB: {}\n", {"Indexes": 1e3}),
        (
            "MongoDB volume",
            "overlays/production/servers/mongodb.yaml",
            "storage: {}Gi",
            dict.fromkeys(("Status document", "Indexes", "Vector"), 1e3),
        ),
    ],
)
def test_overlay_holds_the_stated_photos(
    resource: str, manifest: str, setting: str, photo_bytes: dict[str, float]
) -> None:
    ((gib, photos),) = re.findall(rf"\| (\d+) GiB {resource} \|\D+([\d,]+)", TEXT)
    assert setting.format(gib) in (ROOT / "deploy" / manifest).read_text()
    each = sum(GIVEN[name] * unit for name, unit in photo_bytes.items())
    assert int(photos.replace(",", "")) == pytest.approx(int(gib) * 2**30 / each, rel=0.05)


def test_stated_bounds_are_those_of_the_code() -> None:
    assert f"Up to {EXACT_UP_TO:,} photos, counts are exact" in PROSE
    assert f"{MAX_CANDIDATES:,} photos per request, or {MAX_CANDIDATES * MAX_HORIZONS:,}" in PROSE
    assert f"stop filling a page after {MAX_SEARCH_S:g} seconds" in PROSE
    rounds = capacity.DAY_S / orphaned_files.MIN_PAUSE.total_seconds()
    assert 900_000 < rounds * orphaned_files.PHOTOS_PER_ROUND <= 1_000_000
