"""The archive, written by real role processes."""

import asyncio
import json
import re
from collections.abc import Iterable
from contextlib import suppress
from datetime import timedelta
from hashlib import sha256
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from photo_pipeline.runtime.finding import Severity
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.runtime.urls.signed_urls import without_signatures
from photo_pipeline.site.check import storages
from photo_pipeline.site.check.storages import check_archive
from support.archived import stored
from support.outcome_watcher import watching_outcomes
from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess, Space
from support.servers.quick_presets import space_with_quick_presets  # noqa: F401
from support.waiting import until

SMALL = SAMPLES / "cat-small.jpg"
OTHER = SAMPLES / "coffee-gps.jpg"


@pytest.fixture
def root(tmp_path: Path) -> Path:
    return tmp_path / "archive"


async def _start(fleet: Fleet, root: Path, *, ready: bool = True) -> RoleProcess:
    environment = {"PHOTO_ARCHIVE_URL": root.as_uri()}
    return await fleet.start("archive", environment=environment, ready=ready)


def _entry(root: Path, document: dict[str, Any]) -> Path:
    day = document["created_at"][:10].replace("-", "/")
    return root.joinpath(day, document["id"], f"outcome-{document['revision']:04}")


async def _until_archived(root: Path, documents: Iterable[dict[str, Any]]) -> None:
    def all_complete() -> bool:
        return all((_entry(root, d) / "status.json").exists() for d in documents)

    await until(all_complete)


async def _until_handled(fleet: Fleet, processes: Iterable[RoleProcess], events: int) -> None:
    """Wait until the *processes* together have handled *events* events, including repeats."""

    async def handled(process: RoleProcess) -> float:
        async with fleet.http.get(f"{process.url}/metrics") as response:
            text = await response.text()
        pattern = r'^photo_subscriber_events_total\{result="(?:handled|repeated)",.*\} (.*)$'
        return sum(map(float, re.findall(pattern, text, flags=re.MULTILINE)))

    async def all_handled() -> bool:
        return sum([await handled(process) for process in processes]) >= events

    await until(all_handled)


async def _check(fleet: Fleet, api: RoleProcess, root: Path, document: dict[str, Any]) -> None:
    """Compare an entry with the service, byte for byte. Only the service signs its URLs."""
    entry = _entry(root, document)
    unsigned = json.loads(without_signatures(json.dumps(document)))
    assert json.loads((entry / "status.json").read_bytes()) == unsigned
    (original,) = (entry.parent / "original").iterdir()
    pairs = {document["links"]["original"]: original}
    found = {path.stem: path for path in (entry / "renditions").glob("*")}
    pairs |= {r["url"]: found.pop(r["name"]) for r in document["renditions"]}
    assert not found, "files that the status document does not list"
    sums = {r["url"]: r["sha256"] for r in document["renditions"]}
    sums[document["links"]["original"]] = document["sha256"]
    for url, path in pairs.items():
        async with fleet.http.get(f"{api.url}{url}") as response:
            assert response.status == 200
            served = await response.read()
        assert path.read_bytes() == served
        assert sha256(served).hexdigest() == sums[url]


async def test_the_archive_is_complete_and_a_repeat_changes_no_file(
    fleet: Fleet, space: Space, root: Path, tmp_path: Path
) -> None:
    spoilt = tmp_path / "spoilt.jpg"
    spoilt.write_bytes(SMALL.read_bytes()[:20_000])
    async with watching_outcomes(space) as watcher:
        api = await fleet.start_api("api,workers")
        archive = await _start(fleet, root)
        paths = [OTHER, SAMPLES / "fig-cutout-alpha.png", SAMPLES / "galaxies.webp", spoilt]
        ids = [await fleet.upload(api, SMALL, preset="web")]  # with detection and other formats
        ids += await asyncio.gather(*(fleet.upload(api, path) for path in paths))
        documents = await fleet.outcomes(api, ids)
        assert documents[-1]["status"] == "failed"
        await _until_archived(root, documents)
        for document in documents:
            await _check(fleet, api, root, document)
        state = stored(root)
        assert len(state) == sum(2 + len(d["renditions"]) for d in documents)
        events = await watcher.wait_for(len(ids))
        assert await archive.terminate() == 0
        again = await _start(fleet, root)  # does not know what the first one did
        await watcher.publish(*events)
        await _until_handled(fleet, [again], len(events))
        assert stored(root) == state


async def _until_paused(fleet: Fleet, archive: RoleProcess, reason: str) -> None:
    async def paused() -> bool:
        with suppress(aiohttp.ClientError):  # while it starts
            async with fleet.http.get(f"{archive.url}/readyz") as response:
                check = (await response.json())["checks"].get("archive consumer", "")
                return response.status == 503 and "paused" in check and reason in check
        return False

    await until(paused, interval_s=0.25)


async def test_events_wait_while_the_archive_is_unavailable(fleet: Fleet, root: Path) -> None:
    root.write_text("a file where a folder must be")
    api = await fleet.start_api("api,workers")
    archive = await _start(fleet, root, ready=False)
    document = await fleet.outcome(api, await fleet.upload(api, SMALL))
    await _until_paused(fleet, archive, "not a directory")
    root.unlink()
    await _until_archived(root, [document])
    await _check(fleet, api, root, document)


async def test_nothing_is_archived_while_the_volume_is_missing(
    fleet: Fleet, space: Space, root: Path
) -> None:
    api = await fleet.start_api("api,workers")
    archive = await _start(fleet, root)
    first = await fleet.outcome(api, await fleet.upload(api, SMALL))
    await _until_archived(root, [first])
    moved = root.rename(root.with_name("away"))
    root.mkdir(exist_ok=True)  # the mount point; measuring the free space also creates it
    await _until_paused(fleet, archive, f"{root.as_uri()} on ")
    second = await fleet.outcome(api, await fleet.upload(api, OTHER))
    settings = {**space.environment, "PHOTO_ARCHIVE_URL": root.as_uri()}
    finding = await check_archive(read_settings(settings))
    assert (finding.verdict, "missing volume" in finding.remedy) == (Severity.FAILED, True)
    assert list(root.iterdir()) == []
    root.rmdir()
    moved.rename(root)
    await _until_archived(root, [first, second])
    await fleet.until_ready(archive)


@pytest.mark.parametrize("which", ["originals", "renditions"])
async def test_a_corrupt_rendition_becomes_a_dead_letter(
    fleet: Fleet, space: Space, root: Path, which: str
) -> None:
    async with watching_outcomes(space) as watcher:  # declares the queue of the archive
        api = await fleet.start_api("api,workers")
        spoilt = await fleet.outcome(api, await fleet.upload(api, SMALL))
        victim = next(p for p in space.pictures() if which in p.parts)
        data = bytearray(victim.read_bytes())
        data[len(data) // 2] ^= 1
        victim.write_bytes(data)
        good = await fleet.outcome(api, await fleet.upload(api, OTHER))
        await _start(fleet, root)
        await _until_archived(root, [good])
        ((body, headers),) = await until(lambda: watcher.dead("processed_images.archive"))
        assert headers["x-error-code"] == "archive_corrupt"
        assert json.loads(body)["photo_id"] == spoilt["id"]
        assert not (_entry(root, spoilt) / "status.json").exists()
        assert not [p for p in root.rglob("*") if p.is_file() and p.parent.name == "tmp"]


async def test_two_processes_with_duplicate_events_write_the_same_archive(
    fleet: Fleet, space: Space, root: Path
) -> None:
    async with watching_outcomes(space) as watcher:
        api = await fleet.start_api("api,workers")
        documents = await fleet.outcomes(
            api, [await fleet.upload(api, path) for path in (SMALL, OTHER)]
        )
        events = await watcher.wait_for(2)
        await watcher.publish(*(events * 10))
        first, second = await asyncio.gather(_start(fleet, root), _start(fleet, root))
        await _until_handled(fleet, [first, second], len(events) * 11)
        for process in (first, second):
            assert await process.terminate() == 0
        for document in documents:
            await _check(fleet, api, root, document)
        assert len(stored(root)) == sum(2 + len(d["renditions"]) for d in documents)


async def test_without_a_url_the_archive_ignores_events(fleet: Fleet) -> None:
    api = await fleet.start_api("api,workers")
    archive = await fleet.start("archive")
    await fleet.outcome(api, await fleet.upload(api, SMALL))
    await _until_handled(fleet, [archive], 1)
    assert archive.log.read_text().count("archive.off") == 1


async def test_an_archive_that_is_switched_on_later_is_completed(
    fleet: Fleet, space: Space, root: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(storages, "SETTLED", timedelta(0))
    settings = read_settings({**space.environment, "PHOTO_ARCHIVE_URL": root.as_uri()})

    async def begin() -> tuple[int, dict[str, Any]]:
        body = {"action": "archive", "photos": {"status": "done,failed"}}
        async with fleet.http.post(f"{api.url}/jobs", json=body) as response:
            return response.status, await response.json()

    api = await fleet.start_api("api,workers")
    document = await fleet.outcome(api, await fleet.upload(api, SMALL))
    without = await fleet.start("archive")
    await _until_handled(fleet, [without], 1)
    assert (await begin())[0] == 400
    assert await without.terminate() == 0
    await _start(fleet, root)
    assert "archive --missing" in (await check_archive(settings)).remedy
    status, job = await begin()
    assert (status, job["total"]) == (202, 1)

    async def ended() -> dict[str, Any] | None:
        async with fleet.http.get(f"{api.url}/jobs/{job['id']}") as response:
            found: dict[str, Any] = await response.json()
        return found if found["state"] == "done" else None

    assert (await until(ended))["done"] == 1
    assert (await check_archive(settings)).verdict is Severity.OK
    await _check(fleet, api, root, document)
