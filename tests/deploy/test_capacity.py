"""docs/operations/capacity.md follows from its figures, and the manifests have room for it."""

import re
from math import ceil
from typing import Final

import pytest

from photo_pipeline.domain.pipeline import PIPELINE, SUBSCRIBERS
from support.deployment.manifests import PRODUCTION, named, of_kind, roles
from support.paths import ROOT

TEXT: Final = (ROOT / "docs" / "operations/capacity.md").read_text()
DAY_S: Final = 86_400
TARGET_WAIT_S: Final = 10.0
"""The autoscaler adds a replica for as many waiting photos as one processes in this time."""

Figures = dict[str, float]


def _figures() -> Figures:
    rows = re.findall(r"^\| ((?:\w+) of (?:\w+)) \| ([\d.]+) \|", TEXT, flags=re.MULTILINE)
    return {name: float(value) for name, value in rows}


def _assumption(name: str) -> float:
    (found,) = re.findall(rf"^\| {name} \| (\d+)", TEXT, flags=re.MULTILINE)
    return float(found)


PEAK: Final = _assumption("peak factor")
UTILISATION: Final = _assumption("utilisation") / 100
MINIMUM: Final = {
    "resize": _assumption("minimum of resize"),
    **dict.fromkeys(
        ("api", "watermark", "detect"), _assumption("minimum of api, watermark, detect")
    ),
}


def _others() -> int:
    (line,) = re.findall(r"^\| replicas of others \| (.*)$", TEXT, flags=re.MULTILINE)
    total, *each = (int(n) for n in re.findall(r"\d+", line))
    assert total == sum(each)
    return total


def _needs(photos_per_day: float) -> dict[str, float]:
    f = _figures()
    rate = photos_per_day / DAY_S * PEAK
    seconds = {role: f[f"time of {role}"] / 1000 for role in MINIMUM}
    replicas = {
        role: max(MINIMUM[role], ceil(rate * seconds[role] / UTILISATION)) for role in MINIMUM
    }
    memory = sum(replicas[role] * f[f"memory of {role}"] for role in MINIMUM)
    memory += _others() * f["memory of others"]
    published = f["messages of work"] + f["messages of outcome"] + f["messages of status"]
    delivered = f["messages of work"] + f["messages of outcome"] * 3
    delivered += f["messages of status"] * replicas["api"]
    return {
        "rate": rate,
        **{f"replicas of {role}": replicas[role] for role in MINIMUM},
        "cores": rate * sum(seconds.values()) / UTILISATION,
        "memory": memory / 1024,
        "disk": photos_per_day * (f["size of original"] + f["size of renditions"]) / 1000,
        "documents": photos_per_day * f["size of document"] / 1e6,
        "published": rate * published,
        "delivered": rate * delivered,
        "writes": rate * f["writes of MongoDB"],
        **{server: rate * f[f"cpu of {server}"] / 1000 for server in ("rabbitmq", "mongodb")},
    }


def _table() -> dict[str, list[str]]:
    needs, _, _ = TEXT.partition("## Assumptions")
    rows = re.findall(
        r"^\| ([\w ]+) \| ([\d. ]+) \| ([\d. ]+) \| ([\d. ]+) \|", needs, flags=re.MULTILINE
    )
    return {name: values for name, *values in rows}


def _shown(value: float) -> str:
    """Format a number as the table does: three significant digits, grouped thousands."""
    if value == int(value) and value < 1000:
        return str(int(value))
    digits = 2 if value < 1 else 1 if value < 100 else 0
    return f"{value:,.{digits}f}".replace(",", " ")


def _columns() -> list[float]:
    (header,) = re.findall(r"^\| need \|(.*)\| unit \|$", TEXT, flags=re.MULTILINE)
    return [float(re.sub(r"\D", "", cell)) for cell in header.split("|")]


@pytest.mark.parametrize("column", range(3))
def test_the_table_follows_from_the_figures(column: int) -> None:
    needs = _needs(_columns()[column])
    shown = {name: values[column] for name, values in _table().items()}
    assert shown == {name: _shown(value) for name, value in needs.items()}


def test_stage_times_match_the_benchmarks() -> None:
    measured = (ROOT / "docs" / "internals/performance.md").read_text()
    (messages,) = re.findall(
        r"^\| messages and status writes only .*\n.*\n\| ours, separate \| [\d.]+ \| ([\d.]+) \|$",
        measured,
        flags=re.MULTILINE,
    )
    for stage in PIPELINE:
        (cpu,) = re.findall(rf"^\| `{stage}`.*\| (\d+) ms \|$", measured, flags=re.MULTILINE)
        expected = int(cpu) + round(float(messages) / len(PIPELINE))
        assert _figures()[f"time of {stage}"] == expected


def test_subscribers_and_minimum_match_the_manifests() -> None:
    assert set(SUBSCRIBERS) <= {"notify", "archive", "monitor"}
    usual = {name: w.manifest["spec"]["replicas"] for name, w in roles("base").items()}
    assert {role: usual[role] for role in MINIMUM} == MINIMUM
    others = [w for name, w in roles(PRODUCTION).items() if name not in {*MINIMUM, "search"}]
    assert sum(w.manifest["spec"]["replicas"] for w in others) == _others()


def test_largest_column_fits_the_replica_limits() -> None:
    needs = _needs(max(_columns()))
    for thing in of_kind(PRODUCTION, "ScaledObject"):
        name = thing["metadata"]["name"]
        assert thing["spec"]["maxReplicaCount"] >= needs[f"replicas of {name}"]
    (autoscaler,) = of_kind(PRODUCTION, "HorizontalPodAutoscaler")
    assert autoscaler["spec"]["maxReplicas"] >= needs["replicas of api"]


@pytest.mark.parametrize("stage", PIPELINE)
def test_queue_length_per_replica_is_ten_seconds_of_work(stage: str) -> None:
    (trigger,) = named(PRODUCTION, "ScaledObject", stage)["spec"]["triggers"]
    seconds = int(trigger["metadata"]["value"]) * _figures()[f"time of {stage}"] / 1000
    assert 0.75 * TARGET_WAIT_S <= seconds <= TARGET_WAIT_S


def test_usual_photos_fit_the_requests() -> None:
    figures = _figures()
    for name, workload in roles("base").items():
        used = figures.get(f"memory of {name}", figures["memory of others"])
        request = workload.main["resources"]["requests"]["memory"]
        assert int(request.removesuffix("Mi")) >= 1.5 * used, name
