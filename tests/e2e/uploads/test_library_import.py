"""Import exported libraries with the command line into a real service."""

import asyncio
import io
import json
import os
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple
from uuid import uuid4

import obstore
import pytest
from PIL import Image

from photo_pipeline.cli.submit.sources.files import PhotoFiles
from photo_pipeline.client import Client
from support.exports import RIGHTS, TAKEN, takeout_json, write_files
from support.servers.commands import run_command
from support.servers.processes import Fleet
from support.servers.s3 import S3Server

PHOTOS = int(os.environ.get("TEST_LIBRARY_PHOTOS", "200"))
LISTED_PHOTOS = int(os.environ.get("TEST_DRY_RUN_PHOTOS", "20000"))
ALBUM = 500
TRASHED = 10  # one in this many photos


class Run(NamedTuple):
    out: str
    peak_kib: int


def run_submit(*arguments: object) -> Run:
    # A child's peak memory starts at that of its parent, so a small process starts the command.
    measuring = (
        "import resource, subprocess, sys; status = subprocess.call(sys.argv[1:]);"
        "print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss); sys.exit(status)"
    )
    command = [sys.executable, "-m", "photo_pipeline", "submit", *map(str, arguments)]
    done = subprocess.run(
        [sys.executable, "-c", measuring, *command], capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout[-1000:] + done.stderr
    out, _, peak = done.stdout.rstrip().rpartition("\n")
    return Run(out, int(peak))


def write_takeout(folder: Path, count: int) -> Path:
    picture = io.BytesIO()
    Image.new("RGB", (64, 48), "teal").save(picture, "JPEG")
    for number in range(count):
        name = f"Google Photos/Album {number // ALBUM}/IMG_{number}.jpg"
        details = takeout_json(f"Ferry {number}", trashed=number % TRASHED == TRASHED - 1)
        content = picture.getvalue() + str(number).encode()
        write_files(folder, {name: content, f"{name}.supplemental-metadata.json": details})
    return folder


async def test_dry_run_predicts_the_import(fleet: Fleet, tmp_path: Path) -> None:
    api = await fleet.start_api("api,resize,watermark,detect")
    library, journal = write_takeout(tmp_path / "takeout", 2), tmp_path / "import.jsonl"
    album = library / "Google Photos/Album 0"
    write_files(album, {"IMG_0.xmp": RIGHTS, "@Recycle/a.jpg": "", "b.png": ""})
    command = library, "--url", api.url, "--exclude", "*.png", "--exclude", "*.gif"

    async def submit(*more: object) -> str:
        ended = await run_command("submit", *map(str, (*command, *more)))
        assert ended.status == 0, ended
        return ended.output

    async with Client(api.url) as client:
        assert (await submit("--dry-run", "--journal", journal)).splitlines()[2:] == [
            "new        Google Photos/Album 0/IMG_1.jpg (sidecar: caption, taken_at)",
            "skipped    Google Photos/Album 0/b.png (excluded)",
            "dry run: 2 new, 0 updated, 0 unchanged, 2 skipped, 0 failed",
        ]
        assert not journal.exists()
        assert (await client.call("GET", "photos"))["items"] == []

        assert "2 new, 0 updated, 0 unchanged, 2 skipped" in await submit("--journal", journal)
        written = journal.read_text()
        ids = {
            Path(each["source"]).name: each["id"]
            for each in map(json.loads, written.split("\n")[:-1])
        }
        write_files(album, {"IMG_0.jpg.supplemental-metadata.json": takeout_json("Corrected")})
        for more in ((), ("--journal", journal)):
            actions = [
                each["action"] for each in json.loads(await submit("--dry-run", "--json", *more))
            ]
            assert actions == ["skipped", "updated", "unchanged", "skipped"]
        assert journal.read_text() == written
        photo = await client.call("GET", "photos", ids["IMG_0.jpg"])
    assert (photo["caption"], photo["taken_at"]) == ("Ferry 0", TAKEN)
    assert photo["origin"]["source_type"] == "trainedAlgorithmicMedia"
    assert photo["details"] == dict.fromkeys(
        ("web_statement", "licence"), "https://example.org/terms"
    )
    assert photo["data_mining"]


async def test_sidecars_are_read_from_s3(s3: S3Server, monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in s3.environment.items():
        monkeypatch.setenv(name, value)
    folder, trashed = uuid4().hex, takeout_json(trashed=True)
    files = {
        "a.jpg": "a",
        "a.jpg.xmp": "",
        "a.xmp": RIGHTS,
        "a/b.jpg": "b",
        "a/b.jpg.json": trashed,
    }
    for name, text in files.items():
        await obstore.put_async(s3.store(folder), name, text.encode())
    for url in (s3.url(folder), s3.url(f"{folder}/a.jpg")):
        (photo,) = await asyncio.to_thread(list, PhotoFiles([url]))
        assert photo.sidecar["web_statement"] == "https://example.org/terms"


@pytest.mark.long
def test_dry_run_needs_flat_memory(tmp_path: Path, unused_tcp_port: int) -> None:
    peaks = []
    for count in (LISTED_PHOTOS // 10, LISTED_PHOTOS):
        library = write_takeout(tmp_path / str(count), count)
        run = run_submit(library, "--dry-run", "--url", f"http://127.0.0.1:{unused_tcp_port}")
        trashed = count // TRASHED
        assert run.out.endswith(
            f"dry run: {count - trashed} new, 0 updated, 0 unchanged, {trashed} skipped, 0 failed"
        )
        peaks.append(run.peak_kib)
    print(f"peak memory: {peaks} KiB")  # noqa: T201
    assert peaks[1] < peaks[0] * 1.05


@pytest.mark.long
@pytest.mark.timeout(120 + PHOTOS)
async def test_second_import_of_a_takeout_uploads_nothing(fleet: Fleet, tmp_path: Path) -> None:
    api = await fleet.start_api("api,resize,watermark,detect,reconcile")
    command = write_takeout(tmp_path / "takeout", PHOTOS), "--url", api.url, "--background"
    trashed = PHOTOS // TRASHED
    kept, rest = PHOTOS - trashed, f"{trashed} skipped, 0 failed"
    first = await asyncio.to_thread(run_submit, *command)
    second = await asyncio.to_thread(run_submit, *command)
    print(f"peak memory: {first.peak_kib} and {second.peak_kib} KiB")  # noqa: T201
    assert f"{kept} new, 0 updated, 0 unchanged, {rest}" in first.out
    assert f"0 new, 0 updated, {kept} unchanged, {rest}" in second.out
    async with Client(api.url) as client:
        assert len([photo async for photo in client.photos()]) == kept
