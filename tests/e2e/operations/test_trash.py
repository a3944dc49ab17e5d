"""Deleted photos wait in the trash, and replaced originals wait for the archive."""

import asyncio
import io
from contextlib import suppress
from dataclasses import replace
from hashlib import sha256
from pathlib import Path
from typing import Any
from uuid import uuid4

import pytest

from support.backups import ROLES, Library
from support.owners import OPERATOR, Caller, http_session
from support.pictures import gaussian_noise, save
from support.servers.processes import Fleet, Space
from support.sites import Site, all_files, configured, new_owner, running_site  # noqa: F401
from support.tus import CAT, TusClient
from support.waiting import until

CHANGING = {"revision", "updated_at", "timeline"}


async def test_restore_brings_back_the_same_photo(site: Site, owner: str) -> None:
    photos = site.library()
    await photos.upload("photo", owner=owner, title="Harbour", folder="a/b", metadata='{"n": 1}')
    await photos.change("photo", caption="numbat", edit={"rotate": 90})
    before, photo_id = await photos.status("photo"), photos.ids["photo"]

    deleted = await site.api.json(f"/photos/{photo_id}", "DELETE", 202)
    tombstone = await photos.status("photo")
    assert tombstone["restorable_until"] == deleted["restorable_until"]
    assert (tombstone["status"], tombstone["caption"]) == ("deleted", None)
    assert await photos.seen_by_visitors() == {"photo": (410, 0)}
    assert (await site.api.json(f"/owners/{owner}"))["photos"] == 0
    assert await site.listed("q=numbat") == set()
    assert await site.listed(f"restorable=true&owner={owner}") == {photo_id}

    after = await photos.restore("photo")
    assert {name for name in before | after if before.get(name) != after.get(name)} == CHANGING
    assert await photos.restore("photo") == after
    assert [await site.api.status(each["url"]) for each in before["renditions"]] == [200, 200]
    assert (await site.api.json(f"/owners/{owner}"))["photos"] == 1
    assert await site.listed("q=numbat&folder=a&metadata.n=1") == {photo_id}

    async def restored_event() -> Any:
        events = [each for each in await site.watcher.events() if each.photo_id == photo_id]
        return next((event for event in events if event.type == "photo.restored"), None)

    assert (await until(restored_event)).photo.caption == "numbat"


@pytest.mark.parametrize("end", ["expiry", "erasure", "erasure by token", "owner's erasure"])
async def test_nothing_remains_after_the_trash(site: Site, owner: str, end: str) -> None:
    photos, word = site.library(await site.api.token(owner)), uuid4().hex
    await photos.upload("photo", caption=word, folder=word, metadata=f'{{"a": "{word}"}}')
    photo_id = photos.ids["photo"]
    await until(lambda: any(file.name == "status.json" for file in site.files(photo_id)))
    files = set(site.files(photo_id))
    await photos.remove("/photos/{photo}")
    await until(lambda: site.database.photos.find_one({"_id": photo_id, "owed_since": None}))
    assert set(site.files(photo_id)) == files
    assert await site.has_word(word)

    if end == "expiry":
        await site.expire(photo_id)
    elif end == "owner's erasure":
        await replace(photos, api=site.api).remove(f"/owners/{owner}")
    else:
        caller = site.api if end == "erasure" else photos.api
        await caller.json(f"/photos/{photo_id}?erase=true", "DELETE", 202)
    assert (await replace(photos, api=site.api).restore("photo", 410))["code"] == "photo_deleted"
    await until(lambda: not site.files(photo_id))
    assert not await site.has_word(word)


async def test_restore_needs_room_in_the_quota(site: Site, owner: str) -> None:
    await site.api.json(f"/owners/{owner}", "PUT", json={"max_photos": 1})
    photos = site.library()
    await photos.upload("first", owner=owner)
    await photos.remove("/photos/{first}")
    await photos.upload("second", owner=owner)
    assert (await photos.restore("first", 403))["code"] == "quota_exceeded"
    job = await site.run_job("restore", owner=owner)
    assert job["failed"] == 1
    assert "max_photos is 1" in job["last_error"]
    await photos.remove("/photos/{second}")
    await photos.restore("first")


async def test_tus_keeps_the_bound_until_the_owner_empties_the_trash(
    site: Site, owner: str
) -> None:
    photos = site.library(await site.api.token(owner))
    await photos.upload("first", "second")
    tus = TusClient(photos.api)
    begun = await tus.create(len(CAT))
    for name in photos.ids:
        await photos.remove(f"/photos/{{{name}}}")
    await site.api.json(f"/owners/{owner}", "PUT", json={"max_photos": 1})
    for response in (await tus.patch(begun, 0, CAT), await tus.post(len(CAT))):
        assert response.status == 403
        assert "empty the trash" in (await response.json())["detail"]
    assert await site.listed("restorable=true", photos.api) == set(photos.ids.values())

    await photos.api.json(f"/photos/{photos.ids['first']}?erase=true", "DELETE", 202)
    responses = await asyncio.gather(*(tus.post(len(CAT)) for _ in range(3)))
    assert sorted(each.status for each in responses) == [201, 403, 403]
    await until(lambda: not site.files(photos.ids["first"]))


async def test_interrupted_runs_start_again(space: Space) -> None:
    data = save(gaussian_noise((200, 180), 40, 1), "PNG")
    async with Fleet(configured(space, PHOTO_TRASH_S="7d")) as fleet, http_session() as http:
        photos = Library(Caller(http, (await fleet.start_api()).url, OPERATOR), {})
        worker = await fleet.start("resize")
        await photos.upload("replaced")
        await worker.terminate()
        photos.ids["new"] = (await photos.api.upload(data))[1]["id"]
        path = f"/photos/{photos.ids['replaced']}/original"
        await photos.api.json(path, "PUT", 202, data={"file": io.BytesIO(data)})
        for name in photos.ids:
            await photos.remove(f"/photos/{{{name}}}")
            assert (await photos.restore(name))["status"] == "queued"
        await fleet.start("resize")
        assert await photos.seen_by_visitors() == {"replaced": (200, 200), "new": (200, 200)}


async def test_replaced_originals_wait_for_the_archive(space: Space, photos_in_files: None) -> None:
    space = configured(space)

    def checksums(folder: Path) -> set[str]:
        files = [each for each in all_files(space) if each.stem == "size-chart"]
        found = set()
        for file in files:
            with suppress(FileNotFoundError):
                if file.is_relative_to(folder):
                    found.add(sha256(file.read_bytes()).hexdigest())
        return found

    async with Fleet(space) as fleet, http_session() as http:
        photos = Library(Caller(http, (await fleet.start_api(ROLES)).url, OPERATOR), {})
        await photos.upload("size-chart")
        accepted = [(await photos.status("size-chart"))["sha256"]]
        for width in (200, 210):
            await photos.replace("size-chart", width, filename="size-chart.png")
            accepted.append((await photos.status("size-chart"))["sha256"])
        assert await photos.api.status(f"/photos/{photos.ids['size-chart']}/size-l") == 200
        assert checksums(space.storage) == set(accepted)
        await fleet.start("archive")
        await until(lambda: checksums(space.storage.with_name("archive")) == set(accepted))
        await until(lambda: checksums(space.storage) == {accepted[-1]})
