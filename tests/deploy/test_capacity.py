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

PAGES: Final = capacity.read_pages()
TEXT: Final = PAGES[capacity.PAGE]
PROSE: Final = " ".join(TEXT.split())
GIVEN: Final = capacity.on_processor(capacity.inputs(PAGES), capacity.WITHOUT_VNNI)


def test_table_follows_from_the_inputs() -> None:
    measured = capacity.measured(json.loads(capacity.RESULTS.read_bytes()))
    assert capacity.updated(PAGES, measured) == PAGES, "run python tests/bench/capacity.py"
    assert f"| Uploads a day | {' | '.join(f'{n:,}' for n in capacity.COLUMNS)} |" in TEXT


@pytest.mark.parametrize(
    ("vnni", "cells"),
    [(True, ["300 ms", "600 ms, estimated"]), (False, ["150 ms, estimated", "300 ms"])],
)
def test_other_kind_of_processor_is_estimated(vnni: bool, cells: list[str]) -> None:
    results = json.loads(capacity.RESULTS.read_bytes())
    results["stages"]["conditions"]["vnni"] = vnni
    for name in ("detect: and its models", "detect: and its models, HDR"):
        results["stages"]["M"]["cpu_ms"][name] = 300
    results["messages"]["ways"]["ours, separate"]["cpu_ms"] = 0
    pages = capacity.updated(PAGES, capacity.measured(results))
    times = pages[capacity.TIMES_PAGE]
    assert re.findall(r"\| `detect` per photo, with\w* VNNI \| (.*) \|", times) == cells
    assert f" | {'25 / 50' if vnni else '13 / 25'} |\n| `api` processes" in pages[capacity.PAGE]


def test_stage_times_include_the_share_of_hdr_photos(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(capacity, "HDR_SHARE", 0.25)
    results = json.loads(capacity.RESULTS.read_bytes())
    results["stages"]["M"]["cpu_ms"] |= {"resize": 100, "resize, HDR": 200}
    results["messages"]["ways"]["ours, separate"]["cpu_ms"] = 0
    cells = capacity.measured(results)
    assert (cells["HDR photos"], cells["`resize` per photo"]) == ("25%", "125 ms")


def test_server_times_include_the_upload() -> None:
    results = json.loads(capacity.RESULTS.read_bytes())
    photo = results["models"]["ways"]["ours, separate, tags"]
    photo |= {"broker_ms": 10, "upload_broker_ms": 3, "database_ms": 20, "upload_database_ms": 4}
    cells = capacity.measured(results)
    assert (cells["RabbitMQ per photo"], cells["MongoDB per photo"]) == ("13 ms", "24 ms")


def test_first_views_need_resize_processes() -> None:
    given = GIVEN | {"Peak factor": 1, "Utilization": 50}
    given |= {"`resize` per photo": 100, "`resize` per size": 200}
    processes = [
        capacity.needs(given | {"Sizes per upload": n}, 100 * capacity.DAY_S)["`resize` processes"]
        for n in (0, 2)
    ]
    assert processes == [20, 100]


def test_slots_wait_for_s3_and_every_api_reads_all_hints() -> None:
    given = GIVEN | {"Peak factor": 1, "Utilization": 100, "Picture requests per upload": 0}
    given |= {"`watermark` per photo": 20, "S3 latency": 30}
    given |= {"`api` per photo": 30, "Hints in each `api` per photo": 5}
    needs = capacity.needs(given, 100 * capacity.DAY_S)
    assert (needs["`watermark` processes"], needs["`watermark` processes with S3"]) == (2, 8)
    assert needs["`api` processes"] == 6


def test_only_uncached_views_cost_anything() -> None:
    given = GIVEN | {"Peak factor": 2, "Utilization": 50, "Picture requests per upload": 1000}
    given |= {"MongoDB per photo": 10, "MongoDB per picture request": 0.5}
    cores = [
        capacity.needs(given | {"Cache hit rate": rate}, capacity.DAY_S)["MongoDB cores"]
        for rate in (0, 90, 100)
    ]
    assert cores == pytest.approx([2.04, 0.24, 0.04])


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


def test_largest_column_fits_the_replica_limits() -> None:
    needs = capacity.needs(GIVEN, max(capacity.COLUMNS))
    most = {s: named(PRODUCTION, "ScaledObject", s)["spec"]["maxReplicaCount"] for s in PIPELINE}
    for stage, replicas in most.items():
        assert replicas >= needs[f"`{stage}` processes"]
    (autoscaler,) = of_kind(PRODUCTION, "HorizontalPodAutoscaler")
    most["api"] = autoscaler["spec"]["maxReplicas"]
    variables = {each["name"]: each for each in roles(PRODUCTION)["api"].main["env"]}
    assert most["api"] * int(variables["PHOTO_API_PROCESSES"]["value"]) >= needs["`api` processes"]


@pytest.mark.parametrize("stage", PIPELINE)
def test_queue_length_per_replica_is_ten_seconds_of_work(stage: str) -> None:
    (trigger,) = named(PRODUCTION, "ScaledObject", stage)["spec"]["triggers"]
    seconds = int(trigger["metadata"]["value"]) * GIVEN[f"`{stage}` per photo"] / 1000
    assert 0.75 * capacity.TARGET_WAIT_S <= seconds <= capacity.TARGET_WAIT_S


def test_listeners_are_planned_for_the_deployed_limits() -> None:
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
