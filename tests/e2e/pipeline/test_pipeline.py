"""The whole pipeline, with real role processes, servers and photos."""

import asyncio
import io
import json
import os
import shutil
from pathlib import Path
from typing import Any

from PIL import ExifTags, Image

from photo_pipeline.domain.values.pipeline import SUBSCRIBERS
from support.logs import unexpected_warnings
from support.outcome_watcher import watching_outcomes
from support.paths import ROOT, SAMPLES
from support.readiness import until_readiness
from support.servers.held_stage import held_at_work
from support.servers.processes import Fleet, RoleProcess, Space
from support.servers.quick_presets import QUICK_PRESETS
from support.waiting import until

STAGES = ("resize", "watermark", "detect")
MANIFEST = {entry["file"]: entry for entry in json.loads((SAMPLES / "MANIFEST.json").read_text())}
SMALL = SAMPLES / "cat-small.jpg"


async def test_every_sample_goes_through_a_process_for_each_role(
    fleet: Fleet, space: Space
) -> None:
    async with watching_outcomes(space) as watcher:
        api = await fleet.start_api()
        roles = (*STAGES, *SUBSCRIBERS, "reconcile")
        processes = await asyncio.gather(*(fleet.start(role) for role in roles))
        for process in (api, *processes):
            await _check_probes(fleet, process)
        paths = [SAMPLES / name for name in MANIFEST]
        waits = {"background": "true"}  # for every second one
        ids = await asyncio.gather(
            *(fleet.upload(api, path, **(waits if n % 2 else {})) for n, path in enumerate(paths))
        )
        documents = await fleet.outcomes(api, ids)
        for path, document in zip(paths, documents, strict=True):
            _check_document(document, MANIFEST[path.name])
            await _check_renditions(fleet, api, document)
        events = await watcher.wait_for(len(ids))
        assert sorted(e.photo_id for e in events) == sorted(ids)
        assert await watcher.left() == {}
        for process in (api, *processes):
            assert await process.terminate() == 0
    assert not [p for p in space.files() if p.parent.name == "tmp"]


async def test_a_preset_may_have_many_large_logos(fleet: Fleet, tmp_path: Path) -> None:
    lines = ["[logos]", "detect = false", "resize.sizes = []"]
    for n in range(14):
        image = Image.frombytes("RGB", (580, 580), os.urandom(580 * 580 * 3))
        image.save(tmp_path / f"{n}.png", compress_level=0)
        assert (tmp_path / f"{n}.png").stat().st_size > 1_000_000
        lines.append(f'[[logos.resize.renditions]]\nname = "r{n}"\nlongest_side = {300 + n}')
        lines.append(f'[[logos.watermark.renditions]]\nname = "r{n}"\nimage_file = "{n}.png"')
    path = tmp_path / "presets.toml"
    path.write_text("\n".join(lines))
    api = await fleet.start_api("api,workers", environment={"PHOTO_PRESETS_FILE": str(path)})
    ids = [await fleet.upload(api, SMALL, preset="logos") for _ in range(2)]
    for document in await fleet.outcomes(api, ids):
        assert document["status"] == "done", document["error"]
        assert len(document["renditions"]) == 28


async def _check_probes(fleet: Fleet, process: RoleProcess) -> None:
    async with fleet.http.get(f"{process.url}/healthz") as response:
        assert response.status == 200
    readiness = await until_readiness(fleet.http, process.url, lambda found: not found.failures)
    assert {"mongodb", "rabbitmq", "storage"} <= set(readiness.checks), process.log
    async with fleet.http.get(f"{process.url}/metrics") as response:
        assert "process_resident_memory_bytes" in await response.text()


def _check_document(document: dict[str, Any], sample: dict[str, Any]) -> None:
    assert document["status"] == "done", document["error"]
    assert [document["width"], document["height"]] == sample["displayed_size"]
    assert document["sha256"] == sample["sha256"]
    assert [s["status"] for s in document["stages"]] == ["done"] * 3
    assert [e["revision"] for e in document["timeline"]] == list(range(1, document["revision"] + 1))
    assert all(s["wait_ms"] is not None and s["work_ms"] > 0 for s in document["stages"])
    assert document["placeholder"].startswith("data:image/")
    assert document["detection"]["colours"]
    assert document["detection"]["unsafe"]["band"] in {"ok", "review"}
    assert document["detection"]["timings_ms"].keys() == {"labels", "faces", "unsafe", "codes"}
    assert document["srcset"]


async def _check_renditions(fleet: Fleet, api: RoleProcess, document: dict[str, Any]) -> None:
    names = {r["name"] for r in document["renditions"]}
    assert names == {"2048", "1280", "640", "320", "2048-watermarked", "1280-watermarked"}
    for rendition in document["renditions"]:
        async with fleet.http.get(f"{api.url}{rendition['url']}") as response:
            data = await response.read()
            assert response.status == 200
            assert response.content_type == rendition["content_type"]
        image = Image.open(io.BytesIO(data))
        image.load()
        assert image.size == (rendition["width"], rendition["height"])
        size = int(rendition["name"].split("-")[0])
        assert max(image.size) == min(size, max(document["width"], document["height"]))
        assert (image.width > image.height) == (document["width"] > document["height"])
        assert set(image.getexif()) <= {ExifTags.Base.Artist, ExifTags.Base.Copyright}
        assert "icc_profile" not in image.info


async def test_another_process_finishes_what_a_killed_one_began(fleet: Fleet) -> None:
    api = await fleet.start_api("api,watermark,detect", environment=QUICK_PRESETS)
    victim, ids, _ = await held_at_work(fleet, api, 3)
    await fleet.start("resize")
    victim.kill()
    documents = await fleet.outcomes(api, ids)
    assert [d["status"] for d in documents] == ["done"] * 3


async def test_startup_logs_no_warnings(fleet: Fleet) -> None:
    process = await fleet.start("all")
    assert await process.terminate() == 0
    records = [json.loads(line) for line in process.log.read_text().splitlines()]
    assert records
    assert unexpected_warnings(process.log) == []


async def test_usage_error_exits_with_2(fleet: Fleet) -> None:
    process = await fleet.start("resise", ready=False)
    assert await asyncio.wait_for(process.process.wait(), 30) == 2
    assert "unknown role: resise" in process.log.read_text()
    process = await fleet.start("api", environment={"PHOTO_HTTP_PORT": "high"}, ready=False)
    assert await asyncio.wait_for(process.process.wait(), 30) == 2
    assert "PHOTO_HTTP_PORT" in process.log.read_text()


async def test_a_port_in_use_ends_the_process_with_its_reason(fleet: Fleet) -> None:
    api = await fleet.start_api()
    port = api.url.rsplit(":", 1)[1]
    second = await fleet.start("api", environment={"PHOTO_HTTP_PORT": port}, ready=False)
    assert await asyncio.wait_for(second.process.wait(), 30) == 1
    assert f"port {port} is in use: set PHOTO_HTTP_PORT" in second.log.read_text()


TINY_STAGE = '''
"""Count the bytes: the smallest stage there can be."""

from photo_pipeline.domain.values.stage import ORIGINAL, Output, Parameters, Stage


class Nothing(Parameters):
    """No parameters."""


def count(inputs, parameters):
    return Output(facts={"bytes": len(inputs[ORIGINAL])})


STAGE = Stage(version=1, parameters=Nothing, transform=count, reads=lambda _: (ORIGINAL,))
'''


async def test_adding_a_stage_is_one_file_and_one_line(
    fleet: Fleet, space: Space, tmp_path: Path
) -> None:
    """Role, queues, status slot, forwarding and API follow from the new name."""
    source = tmp_path / "src"
    package = source / "photo_pipeline"
    await asyncio.to_thread(_copy_package, package)
    (package / "pipeline" / "stages" / "tiny.py").write_text(TINY_STAGE)
    registry = package / "domain" / "values" / "pipeline.py"
    registry.write_text(
        registry.read_text().replace('    "detect",\n', '    "detect",\n    "tiny",\n')
    )
    api = await fleet.start_api("api,resize,watermark,detect", source=source)
    tiny = await fleet.start("tiny", source=source)
    photo_id = await fleet.upload(api, SMALL)
    document = await fleet.outcome(api, photo_id)
    assert [(s["name"], s["status"]) for s in document["stages"]][-1] == ("tiny", "done")
    assert document["facts"]["tiny"] == {"bytes": SMALL.stat().st_size}

    async def counted() -> bool:
        async with fleet.http.get(f"{tiny.url}/metrics") as response:
            wanted = 'photo_stage_attempts_total{result="done",stage="tiny"} 1.0'
            return wanted in await response.text()

    await until(counted)


def _copy_package(target: Path) -> None:
    shutil.copytree(ROOT / "src" / "photo_pipeline", target)


async def test_event_loop_stays_responsive_during_processing(fleet: Fleet) -> None:
    stage, _, _ = await held_at_work(fleet, await fleet.start_api(), 1)
    async with fleet.http.get(f"{stage.url}/healthz") as response:
        assert response.status == 200
    async with fleet.http.get(f"{stage.url}/metrics") as response:
        assert "photo_stage_attempts_total{" not in await response.text(), "the work has ended"
