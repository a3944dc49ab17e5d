"""Restore a backup of the database or of the photos that is older than the other half."""

import json
import os
import shutil
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from photo_pipeline.storage.mongo.client import open_database
from support.paths import SAMPLES
from support.servers.commands import NO_UNDERSTANDING, run_command
from support.servers.processes import Fleet, RoleProcess, Space
from support.servers.quick_presets import space_with_quick_presets  # noqa: F401
from support.waiting import until

pytestmark = pytest.mark.usefixtures("photos_in_files")

ROLES = "api,resize,watermark,detect,reconcile"
Backup = dict[str, list[Any]]


@asynccontextmanager
async def _running(
    fleet: Fleet, roles: str = ROLES, **environment: str
) -> AsyncIterator[RoleProcess]:
    api = await fleet.start_api(roles, environment=environment)
    yield api
    assert await api.terminate() == 0


async def _back_up(space: Space) -> Backup:
    """Copy all collections, as mongodump does."""
    async with open_database(space.environment["PHOTO_MONGO_URL"]) as database:
        names = await database.list_collection_names()
        return {name: await database[name].find().to_list(None) for name in names}


async def _restore(space: Space, backup: Backup) -> None:
    """Replace all collections, as mongorestore --drop does."""
    async with open_database(space.environment["PHOTO_MONGO_URL"]) as database:
        for name in await database.list_collection_names():
            await database[name].delete_many({})
        for name, documents in backup.items():
            if documents:
                await database[name].insert_many(documents)


async def _run(space: Space, *arguments: str, **environment: str) -> tuple[int, str]:
    settings = {**space.environment, **NO_UNDERSTANDING, **environment}
    ended = await run_command(*arguments, environment=settings)
    return ended.status, ended.output


async def _verify(space: Space) -> tuple[int, dict[str, Any]]:
    status, output = await _run(space, "verify", "--json")
    return status, json.loads(output)


def _age(space: Space) -> None:
    """Make all files an hour old, because ``verify`` ignores uploads in progress."""
    for path in space.files():
        os.utime(path, (time.time() - 3600,) * 2)


async def test_photos_that_are_newer_than_the_database_are_recovered(
    fleet: Fleet, space: Space
) -> None:
    async with _running(fleet) as api:
        early = await fleet.upload(api, SAMPLES / "cat-small.jpg")
        await fleet.outcome(api, early)
        backup = await _back_up(space)
        late = await fleet.upload(api, SAMPLES / "coffee-gps.jpg")
        before = await fleet.outcome(api, late)
    await _restore(space, backup)
    _age(space)

    status, report = await _verify(space)
    assert (status, report["photos"], report["unknown"]) == (1, 1, 1)
    assert await _run(space, "recover", "--preset", "default") == (
        0,
        f"{late}: published\nphotos published: 1\nstatus documents created: 1\n",
    )
    async with _running(fleet) as api:
        after = await fleet.outcome(api, late)
    assert after["status"] == "done"
    assert after["filename"] == before["filename"]
    created = [datetime.fromisoformat(photo["created_at"]) for photo in (before, after)]
    assert abs(created[1] - created[0]) < timedelta(seconds=1), "the id is made just before"
    assert [r["url"] for r in after["renditions"]] == [r["url"] for r in before["renditions"]]
    status, report = await _verify(space)
    assert (status, report["photos"], report["unknown"]) == (0, 2, 0)


async def test_photos_that_are_older_than_the_database_are_named(
    fleet: Fleet, space: Space, tmp_path: Path
) -> None:
    async with _running(fleet) as api:
        early = await fleet.upload(api, SAMPLES / "cat-small.jpg")
        await fleet.outcome(api, early)
        shutil.copytree(space.storage, tmp_path / "backup")
        late = await fleet.upload(api, SAMPLES / "coffee-gps.jpg")
        await fleet.outcome(api, late)
    shutil.rmtree(space.storage)
    shutil.copytree(tmp_path / "backup", space.storage)
    shutil.rmtree(space.storage / "renditions")

    status, report = await _verify(space)
    assert status == 1
    assert {v["what"] for v in report["violations"]} == {"missing_blob"}
    missing = {v["photo_id"] for v in report["violations"] if v["rendition"] == "original"}
    assert missing == {late}
    async with _running(fleet) as api:  # renditions can be made again
        async with fleet.http.post(f"{api.url}/photos/{early}/reprocess") as response:
            assert response.status == 202
        assert (await fleet.outcome(api, early))["status"] == "done"
    _, report = await _verify(space)
    assert {v["photo_id"] for v in report["violations"]} == {late}


async def test_missing_files_are_replaced_from_the_archive_and_by_another_run(
    fleet: Fleet, space: Space, tmp_path: Path
) -> None:
    archive = tmp_path / "archive"
    at = {"PHOTO_ARCHIVE_URL": archive.as_uri()}
    async with _running(fleet, f"{ROLES},archive", **at) as api:
        whole, gone, lost = [
            await fleet.upload(api, SAMPLES / name)
            for name in ("cat-small.jpg", "coffee-gps.jpg", "photographer-gray.jpg")
        ]
        before = [await fleet.outcome(api, photo) for photo in (whole, gone, lost)]

        def all_archived() -> bool:
            return len(list(archive.rglob("status.json"))) == len(before)

        await until(all_archived)
    for photo in (gone, lost):
        for folder in space.storage.glob(f"*/*/{photo}"):
            shutil.rmtree(folder)
    (damaged,) = archive.rglob("photographer-gray.jpg")
    damaged.write_bytes(b"damaged")

    status, report = await _run(space, "recover", **at)
    assert status == 1
    assert report == (
        "originals copied from the archive: 1\n"
        "photos to reprocess because renditions were missing: 1\n"
        "photos whose original is lost: 1\n"
    )
    async with _running(fleet) as api:
        after = await fleet.outcome(api, gone)
        assert after["status"] == "done"
        assert after["revision"] > before[1]["revision"]
        assert [r["sha256"] for r in after["renditions"]] == [
            r["sha256"] for r in before[1]["renditions"]
        ]
        assert (await fleet.outcome(api, whole))["revision"] == before[0]["revision"]
    _, report = await _verify(space)
    assert {v["photo_id"] for v in report["violations"]} == {lost}
