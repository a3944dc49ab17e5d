"""The published benchmark figures match the results, and the no-op stages fit the pipeline."""

import json
import os
import subprocess
import sys

import pytest
from aiohttp import web
from pytest_aiohttp import AiohttpServer

from bench import photos
from bench.load import Load, View
from bench.rate_curve import match_score
from bench.report import compared, ratio_in_rounds
from bench.run import PARTS, conditions
from bench.table import BLOCKS, PAGES, RESULTS, relative, rounded, with_results
from bench.turns import ServerTimes, Turn
from photo_pipeline.imaging.gain_map.picture import read_gain_map
from support.paths import ROOT

BENCH = ROOT / "tests" / "bench"


def test_manual_and_readme_show_the_last_results() -> None:
    results, texts = json.loads(RESULTS.read_text()), [page.read_text() for page in PAGES]
    assert [with_results(text, results) for text in texts] == texts
    assert [name for name in BLOCKS if f"<!--measured:{name}-->" not in "".join(texts)] == []
    assert list(results) == list(PARTS)


def test_idle_load_of_the_servers_is_not_charged_to_photos() -> None:
    idle = ServerTimes(seconds=5, broker_ms=50, database_ms=200)
    turn = ServerTimes(seconds=20, broker_ms=300, database_ms=1000)
    assert turn.per_photo(10, idle) == ServerTimes(seconds=2, broker_ms=10, database_ms=20)


def test_parts_of_different_runs_name_their_own_conditions() -> None:
    results = json.loads(RESULTS.read_text())
    results["feed"]["conditions"] = conditions("model name\t: Other") | {"date": "2020-01-02"}
    text = " ".join(BLOCKS["conditions"](results).split())
    assert "`make bench` measured `feed` on 2020-01-02, with " in text
    assert "cores (Other, without VNNI)" in text
    assert "all figures" not in text


def test_complete_run_has_one_date() -> None:
    results = json.loads(RESULTS.read_text())
    for part in results.values():
        part["conditions"] = conditions("") | {"date": "2020-01-02"}
    assert BLOCKS["conditions"](results).startswith(
        "`make bench` measured all figures on 2020-01-02"
    )


@pytest.mark.parametrize(
    ("cpuinfo", "kind"),
    [
        ("flags\t: avx2 avx512f", "without VNNI"),
        ("flags\t: avx2 avx512_vnni", "with VNNI"),
        ("flags\t: avx_vnni avx2", "with VNNI"),
        ("Features\t: asimd asimddp", "with VNNI"),
    ],
)
def test_conditions_name_the_kind_of_processor(cpuinfo: str, kind: str) -> None:
    results = json.loads(RESULTS.read_text())
    for part in results.values():
        part["conditions"] = conditions(cpuinfo)
    for block in ("conditions", "headlines", "stages"):
        assert f", {kind}" in " ".join(BLOCKS[block](results).split())


def test_figures_show_no_difference_within_the_noise() -> None:
    assert [rounded(each) for each in (6.65, 23.07, 207.8, 1234)] == ["6.7", "23", "210", "1,200"]
    assert {relative(each) for each in (0.85, 1, 1.15)} == {"about the same"}
    assert [relative(each) for each in (0.47, 1.44, 12.8)] == ["0.5 times", "1.4 times", "13 times"]


@pytest.mark.parametrize(("ours", "ratio"), [([20, 20, 20, 30, 5], 2), ([20, 20, 20, 5, 5], 1)])
def test_rounds_that_disagree_give_no_ranking(ours: list[float], ratio: float) -> None:
    assert ratio_in_rounds(ours, [10] * 5) == ratio


@pytest.mark.slow
def test_share_of_the_photos_has_a_gain_map(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(photos, "SOURCES", ("cat-small.jpg",))
    monkeypatch.setitem(photos.SETS, "S", photos.PhotoSet(120, 80, 85, 3.0))
    made = photos.make_photos("S", 6, hdr_share=0.5)
    assert [read_gain_map(data, 30) is not None for data in made] == [False, True] * 3


@pytest.mark.parametrize("quality", [30, 63, 64, 71, 95])
async def test_bytes_at_equal_score_are_interpolated(quality: int) -> None:
    async def probe(quality: int) -> tuple[int, float]:
        return round(5000 * 1.03**quality), 100 - 70 * 0.982**quality

    size, score = await probe(quality)
    match = await match_score(probe, score)
    assert match.quality == pytest.approx(quality, abs=1)
    assert match.bytes == pytest.approx(size, rel=0.04)


async def test_unreachable_score_gives_about_the_largest_file() -> None:
    async def probe(quality: int) -> tuple[int, float]:
        return 1000 * quality, 70 + quality / 1000

    match = await match_score(probe, 80)
    assert match.quality == 100
    assert 100_000 <= match.bytes < 130_000


@pytest.mark.parametrize(("status", "body"), [(503, b"picture"), (200, b"another")])
async def test_load_fails_on_a_wrong_response(
    aiohttp_server: AiohttpServer, status: int, body: bytes
) -> None:
    async def respond(_: web.Request) -> web.Response:
        return web.Response(status=status, body=body)

    app = web.Application()
    app.router.add_get("/", respond)
    url = str((await aiohttp_server(app)).make_url("/"))
    assert (await Load([os.getpid()], [View(url, body, status=status)]).turn(3)).server_ms > 0
    with pytest.RaisesGroup(pytest.RaisesExc(RuntimeError, match="wrong response")):
        await Load([os.getpid()], [View(url, b"picture")]).turn(1)


def test_busy_machine_is_compared_by_cpu_time_and_idle_by_wall_time() -> None:
    turns = {
        "Celery": [Turn(10, 100), Turn(20, 100), Turn(40, 100)],
        "ours, fused": [Turn(5, 125), Turn(16, 125), Turn(8, 125)],
    }
    quiet, busy = (compared(turns, [0, load, load]) for load in (0.01, 0.5))
    assert quiet["times_the_cpu"]["ours, fused"]["Celery"] == 1.25
    assert quiet["ways"]["ours, fused"]["photos_per_s"] == 8
    assert busy["ways"]["ours, fused"]["photos_per_s"] == 16


@pytest.mark.slow
def test_idle_stages_make_nothing_and_leave_the_presets_valid() -> None:
    program = """
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.pipeline.stages import load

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
