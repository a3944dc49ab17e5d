"""The published benchmark figures match the results, and the no-op stages fit the pipeline."""

import json
import os
import subprocess
import sys

import pytest

from bench.report import compared
from bench.table import PAGE, table, tables_in
from bench.turns import Turn
from support.paths import ROOT

BENCH = ROOT / "tests" / "bench"


def test_docs_show_the_last_results() -> None:
    found = json.loads((BENCH / "results.json").read_text())
    assert tables_in(PAGE.read_text()) == table(found)


def test_busy_machine_is_compared_by_cpu_time_and_idle_by_wall_time() -> None:
    turns = {
        "floor, fused": [Turn(10, 100), Turn(20, 100), Turn(40, 100)],
        "ours, fused": [Turn(5, 125), Turn(16, 125), Turn(8, 125)],
    }
    quiet, busy = (compared(turns, [0, load, load]) for load in (0.01, 0.5))
    assert quiet["times_as_fast"]["ours, fused"]["floor, fused"] == 0.5
    assert quiet["times_the_cpu"]["ours, fused"]["floor, fused"] == 1.25
    assert quiet["ways"]["ours, fused"]["photos_per_s"] == 8
    assert busy["ways"]["ours, fused"]["of_floor"] == 0.8
    assert busy["ways"]["ours, fused"]["photos_per_s"] == 16


@pytest.mark.slow
def test_idle_stages_make_nothing_and_leave_the_presets_valid() -> None:
    program = """
from photo_pipeline.domain.pipeline import PIPELINE
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.settings import read_settings
from photo_pipeline.stages import load

presets = read_plans(read_settings({})).presets
for name in PIPELINE:
    stage = load(name)
    parameters = stage.parameters.model_validate(presets.named("default").stages.get(name, {}))
    print(stage.reads(parameters), stage.transform({}, parameters).pictures)
"""
    environment = {**os.environ, "PYTHONPATH": f"{BENCH / 'noop'}:{ROOT / 'src'}"}
    command = [sys.executable, "-c", program]
    result = subprocess.run(command, env=environment, capture_output=True, text=True, check=True)
    assert result.stdout.splitlines() == ["('original',) ()"] * 3
