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
from bench.report import compared
from bench.run import conditions
from bench.table import BLOCKS, PAGES, RESULTS, quality_headlines, with_results
from bench.turns import ServerTimes, Turn
from photo_pipeline.imaging.gain_map.picture import read_gain_map
from support.paths import ROOT

BENCH = ROOT / "tests" / "bench"


def test_manual_and_readme_show_the_last_results() -> None:
    results, texts = json.loads(RESULTS.read_text()), [page.read_text() for page in PAGES]
    assert [with_results(text, results) for text in texts] == texts
    assert [name for name in BLOCKS if f"<!--measured:{name}-->" not in "".join(texts)] == []


def test_idle_load_of_the_servers_is_not_charged_to_photos() -> None:
    idle = ServerTimes(seconds=5, broker_ms=50, database_ms=200)
    turn = ServerTimes(seconds=20, broker_ms=300, database_ms=1000)
    assert turn.per_photo(10, idle) == ServerTimes(seconds=2, broker_ms=10, database_ms=20)


def test_parts_of_different_runs_name_their_own_conditions() -> None:
    results = json.loads(RESULTS.read_text())
    results["s3"]["conditions"] = {"date": "2020-01-02", "machine": "another machine", "vnni": True}
    text = " ".join(BLOCKS["conditions"](results).split())
    assert "`make bench` measured `s3` on 2020-01-02, with another machine, with VNNI." in text
    assert "its figures" not in text


def test_date_of_a_complete_run_covers_only_its_own_figures() -> None:
    results = json.loads(RESULTS.read_text())
    for part in results.values():
        part["conditions"] = {"date": "2020-01-02", "machine": "one machine", "vnni": True}
    text = BLOCKS["conditions"](results)
    assert text.startswith("`make bench` measured its figures on 2020-01-02, with one machine")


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
    assert f", {kind}." in " ".join(BLOCKS["conditions"](results).split())


def test_headline_for_serving_is_that_of_the_large_library() -> None:
    results = json.loads(RESULTS.read_text())
    results["delivery"]["library"] = 5000
    results["delivery"]["cases"]["library"]["ours"]["cpu_ms"] = 7.5
    assert "among 5,000 photos | 7.5 ms of CPU |" in BLOCKS["headlines"](results)


@pytest.mark.slow
def test_share_of_the_photos_has_a_gain_map(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(photos, "SOURCES", ("cat-small.jpg",))
    monkeypatch.setitem(photos.SETS, "S", photos.PhotoSet(120, 80, 85, 3.0))
    made = photos.make_photos("S", 6, hdr_share=0.5)
    assert [read_gain_map(data, 30) is not None for data in made] == [False, True] * 3


def test_quality_headlines_copy_recall_and_false_alarms() -> None:
    page = (
        "| rules for 57 other things | 7 % of 70 | 8 % of 80 | |\n"
        "| the same 57 with `parts` | 1 % of 10 | 0.2 % of 2,000; at worst 9 % | 9 % of 90 |\n"
        "| Text: contact details in 10 fonts | 3 % of 30 | 4 % of 40 | small text |\n"
        "| mirrored and cropped by 3 to 30 % | 5 % of 50 (1 blocked) | 6 % of 60 | |\n"
    )
    rows = quality_headlines(page).splitlines()[2:]
    assert [row.partition(" | ")[2] for row in rows] == [
        "7 % of 70 | 8 % of 80 |",
        "1 % of 10 | 0.2 % of 2,000 |",
        "3 % of 30 | 4 % of 40 |",
        "5 % of 50 | 6 % of 60 |",
    ]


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
