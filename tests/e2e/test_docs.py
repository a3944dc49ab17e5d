"""The commands of the manual, run as written."""

import asyncio
import json
import os
import re
import shutil
import sys
from pathlib import Path

from aiohttp import web
from aiohttp.test_utils import TestServer
from PIL import Image

from support.paths import ROOT, SAMPLES
from support.servers.processes import Fleet

README = (ROOT / "README.md").read_text()
QUICKSTART = (ROOT / "docs" / "start/quickstart.md").read_text()
LIBRARIES = (ROOT / "docs" / "guides/import-a-library.md").read_text()
HTTP_API = (ROOT / "docs" / "reference/http-api.md").read_text()


async def _run(*command: str, cwd: Path) -> str:
    process = await asyncio.create_subprocess_exec(
        *command,
        cwd=cwd,
        env=os.environ | {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"},
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.PIPE,
    )
    out, err = await asyncio.wait_for(process.communicate(), 90)
    assert process.returncode == 0, (command, out, err)
    return out.decode()


async def _run_blocks(text: str, url: str, folder: Path, calls: str = "curl") -> str:
    """Run all shell examples in *text* that call the service; return what they print."""
    if not (samples := folder / "samples").exists():
        samples.symlink_to(ROOT / "samples")
    blocks = re.findall(r"```sh\n(.*?)```", text, flags=re.DOTALL)
    script = "\n".join(block for block in blocks if calls in block)
    assert script
    script = f"export PHOTO_URL={url}\n{script.replace('http://localhost:8000', url)}"
    return await _run("bash", "-euo", "pipefail", "-c", script, cwd=folder)


def _section(text: str, heading: str) -> str:
    return text.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]


async def test_the_walk_through_works_as_written(fleet: Fleet, tmp_path: Path) -> None:
    api = await fleet.start_api("api,workers,subscribers")
    walk = _section(QUICKSTART, "Send a photo through the pipeline")
    out = await _run_blocks(walk, api.url, tmp_path)
    statuses = re.findall(r'"id":"[^"]+","status":"(\w+)"', out)
    listed = ["done"] * 2
    assert statuses == ["queued", "done", *listed, "queued", "done", "deleted"], out
    assert '"stages":[{"stage":"resize"' in out
    with Image.open(tmp_path / "watermarked.jpg") as image:
        assert image.size == (600, 400)
    original = (tmp_path / "original.jpg").read_bytes()
    assert original == (ROOT / "samples" / "coffee-gps.jpg").read_bytes()

    (program,) = re.findall(r"```python\n(.*?)```", HTTP_API, flags=re.DOTALL)
    *_, photo_id = re.findall(r'"id":"([^"]+)"', out)
    url = f"{api.url.replace('http', 'ws')}/ws/{photo_id}?since=0"
    frames = (await _run(sys.executable, "-c", program, url, cwd=tmp_path)).splitlines()
    assert '"photo.queued"' in frames[0]
    assert len([frame for frame in frames if '"photo.done"' in frame]) == 2
    assert '"photo.deleted"' in frames[-1]

    (submit,) = re.findall(
        r"^\.venv/bin/(photo-pipeline submit samples --save finished)$", QUICKSTART, re.MULTILINE
    )
    out = await _run(*submit.split(), "--url", api.url, cwd=tmp_path)
    assert "12 done" in out
    with Image.open(tmp_path / "finished" / "coffee-gps-320.jpg") as image:
        assert image.size == (320, 213)


async def test_the_import_of_a_library_works_as_written(fleet: Fleet, tmp_path: Path) -> None:
    api = await fleet.start_api()
    text = _section(LIBRARIES, "Import")
    blocks = re.findall(r"```sh\n(.*?)```", text, flags=re.DOTALL)
    commands = [line for block in blocks for line in block.splitlines() if "s3://" not in line]
    (tmp_path / "library").mkdir()
    for name in ("cat-small.jpg", "coffee-gps.jpg"):
        shutil.copy(ROOT / "samples" / name, tmp_path / "library" / name)
    site = web.Application()
    site.router.add_static("/", ROOT / "samples")
    async with TestServer(site) as server:
        (table,) = re.findall(r"```csv\n(.*?)```", text, flags=re.DOTALL)
        table = table.replace("https://old.example/7.jpg", str(server.make_url("/cat-small.jpg")))
        (tmp_path / "addresses.csv").write_text(table)
        for command in commands * 2:
            await _run(*command.split(), "--url", api.url, cwd=tmp_path)
    lines = (tmp_path / "import.jsonl").read_text().splitlines()
    imported = [json.loads(line)["id"] for line in lines]
    async with fleet.http.get(f"{api.url}/photos") as response:
        listed = [photo["id"] for photo in (await response.json())["items"]]
    assert sorted(imported) == sorted(listed)
    assert len(listed) == 3
    async with fleet.http.get(f"{api.url}/status/{imported[-1]}") as response:
        photo = await response.json()
    assert (photo["filename"], photo["metadata"]) == ("harbour.jpg", {"old_id": "7"})
    assert photo["keywords"] == ["harbour", "ships"]


async def test_the_first_commands_of_the_readme_work(fleet: Fleet, tmp_path: Path) -> None:
    api = await fleet.start_api("api,workers,subscribers")
    out = await _run_blocks(_section(README, "Try it"), api.url, tmp_path)
    assert re.findall(r'"id":"[^"]+","status":"(\w+)"', out) == ["done", "done", "deleted"], out
    with Image.open(tmp_path / "watermarked.jpg") as image:
        assert image.size == (600, 400)


async def test_the_examples_of_the_http_api_work(fleet: Fleet, tmp_path: Path) -> None:
    api = await fleet.start_api("api,workers,subscribers")
    out = await _run_blocks(HTTP_API, api.url, tmp_path)
    first, repeat = re.findall(r'"id":"([^"]+)","status":"queued"', out)[:2]
    assert first == repeat
    assert re.findall(r'^data: {"type": ?"([\w.]+)"', out, re.MULTILINE)[-1] == "photo.done"


async def test_the_commands_for_many_photos_work(fleet: Fleet, tmp_path: Path) -> None:
    presets = tmp_path / "presets.toml"
    presets.write_text("[web]\nresize.sizes = [320]\n")
    archive = (tmp_path / "archive").as_uri()
    environment = {"PHOTO_PRESETS_FILE": str(presets), "PHOTO_ARCHIVE_URL": archive}
    api = await fleet.start_api("api,workers,subscribers,reconcile", environment=environment)
    ids = []
    for fields in ({"preset": "web"}, {"folder": "library/1890"}, {"metadata": '{"owner": 7}'}):
        ids.append(await fleet.upload(api, SAMPLES / "cat-small.jpg", **fields))
        await fleet.outcome(api, ids[-1])
    jobs = _section(LIBRARIES, "Jobs")
    out = await _run_blocks(jobs, api.url, tmp_path, "photo-pipeline")
    *others, read, missing = [line for line in out.splitlines() if line.endswith(" 0 left")]
    assert others == ["1 done, 0 failed, 0 skipped, 0 left"] * 3, out
    assert read == "0 done, 0 failed, 2 skipped, 0 left"  # new photos have their metadata
    assert " 0 failed, " in missing  # the archive may have copied the photos already
    documents = [await fleet.status(api, photo_id) for photo_id in ids]
    assert [(each["status"], each["preset"]) for each in documents] == [
        *[("done", "web")] * 2,
        ("deleted", "default"),
    ]
    assert '"total":1' in await _run_blocks(jobs, api.url, tmp_path)
