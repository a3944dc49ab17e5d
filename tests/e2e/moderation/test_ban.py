"""After a ban, nothing that the user does with an earlier token makes a photo public."""

import asyncio
import io
from dataclasses import replace
from pathlib import Path

import pytest

from support.backups import Library
from support.guides import API_SCRIPT, Reader
from support.manual import blocks, page
from support.owners import OPERATOR, Caller, http_session
from support.pictures import gaussian_noise, save
from support.servers.processes import Fleet, Space
from support.sites import configured
from support.waiting import until

PICTURE = save(gaussian_noise((200, 180), 40, 99), "PNG")
TUS = {"Tus-Resumable": "1.0.0"}
JUGGLED = [f"juggled {number}" for number in range(6)]
# Without a ban, the owner's tokens keep working, and so compete with the job.
DELETE_ALL = """
BAN=$(./api website /jobs -d '{"action": "delete", "photos": {"owner": "bob"}}' | jq -r .id)
until [ "$(./api website /jobs/$BAN | jq -r .state)" = done ]; do sleep 1; done
./api website "/photos?owner=bob" | jq '.items | length'
"""
UNDO_DELETION = """
JOB=$(./api website /jobs -d '{"action": "restore", "photos": {"deleted_by_job": "'$BAN'"}}' |
  jq -r .id)
until [ "$(./api website /jobs/$JOB | jq -r .state)" = done ]; do sleep 1; done
"""


def commands(part: str, url: str) -> str:
    """Return the block of the guide or its setup that has *part*, for the API at *url*."""
    guide = API_SCRIPT + page("guides/handle-incidents")
    (block,) = (each for each in blocks("sh", guide) if part in each)
    return f"PHOTO_URL={url}\n" + block.replace("example-bob", "bob")


async def send_chunk(user: Caller, path: str, start: int, stop: int | None = None) -> int:
    content_type = "application/offset+octet-stream"
    headers = TUS | {"Upload-Offset": str(start), "Content-Type": content_type}
    return await user.status(path, "PATCH", headers=headers, data=PICTURE[start:stop])


async def begin_upload(user: Caller) -> str:
    """Send all of a resumable upload but its last byte; return its path."""
    headers = TUS | {"Upload-Length": str(len(PICTURE))}
    async with user.request("POST", "/tus/", headers=headers) as response:
        path = response.headers["Location"]
    assert await send_chunk(user, path, 0, -1) == 204
    return path


async def juggle(user: Caller, photo_id: str, ban: asyncio.Task[str]) -> None:
    """Delete and restore a photo, until the restore is refused."""
    while True:
        is_banned = ban.done()
        await user.status(f"/photos/{photo_id}", "DELETE")
        await asyncio.sleep(0.05)  # a photo allows only 500 changes
        status = await user.status(f"/photos/{photo_id}/restore", "POST")
        if status != 202:
            assert status == 410
            return
        assert not is_banned


async def public_names(photos: Library) -> set[str]:
    return {
        name for name, (status, _) in (await photos.seen_by_visitors()).items() if status == 200
    }


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    folder = tmp_path / "reader"
    (folder / "data/keys").mkdir(parents=True)
    (folder / "data/keys/website.key").write_text(OPERATOR)
    return folder


async def test_guide_hides_all_photos_and_destroys_none(space: Space, folder: Path) -> None:
    space = configured(space, PHOTO_TRASH_S="7d")
    async with Fleet(space) as fleet, http_session() as http:
        api = await fleet.start_api("api,resize,reconcile")
        operator = Caller(http, api.url, OPERATOR)
        bob = await operator.token("bob")
        own = Library(bob, {})
        await own.upload("public", "trashed")
        await own.upload("draft", private="true")
        await own.remove("/photos/{trashed}")
        unfinished = await begin_upload(bob)
        photos = replace(own, api=operator)
        reader = Reader(fleet, folder)
        await reader.run(commands("cat > api", api.url))

        assert (await reader.run(commands("BAN=", api.url))).split() == ["0", "true"]

        assert await send_chunk(bob, unfinished, len(PICTURE) - 1) == 401
        assert await bob.status(f"/photos/{photos.ids['trashed']}?erase=true", "DELETE") == 401
        await photos.restore("trashed")
        new_token = await operator.token("bob")
        assert await new_token.status(f"/photos/{photos.ids['public']}?erase=true", "DELETE") == 403
        await photos.upload("forwarded", owner="bob")
        assert not await public_names(photos)

        await reader.run(commands("hidden_by_job", api.url))

        assert await public_names(photos) == {"public", "trashed"}
        assert (await (await operator.token("bob")).upload(PICTURE))[0] == 202


async def test_owner_cannot_undo_the_deletion_of_a_job(space: Space, folder: Path) -> None:
    async with Fleet(configured(space, PHOTO_TRASH_S="7d")) as fleet, http_session() as http:
        api = await fleet.start_api("api,resize")
        operator = Caller(http, api.url, OPERATOR)
        bob = await operator.token("bob")
        photos = Library(bob, {})
        await photos.upload("public", "trashed", "restored", "deleted later", *JUGGLED)
        await photos.upload("draft", private="true")
        await photos.remove("/photos/{trashed}")
        await photos.remove("/photos/{restored}")
        reader = Reader(fleet, folder)
        await reader.run(commands("cat > api", api.url))

        async def has_job() -> bool:
            return bool((await operator.json("/jobs"))["items"])

        async with asyncio.TaskGroup() as group:
            ban = group.create_task(reader.run(DELETE_ALL))
            for name in JUGGLED:
                group.create_task(juggle(bob, photos.ids[name], ban))
            await until(has_job)
            await photos.restore("restored")  # the job has yet to reach it
            await fleet.start("reconcile")
        assert ban.result().split() == ["0"]

        for photo_id in photos.ids.values():
            path = f"/photos/{photo_id}"
            await bob.status(path, "PATCH", json={"private": False})
            assert await bob.status(path, "PATCH", json={"edit": {"rotate": 90}}) == 410
            form = {"file": io.BytesIO(PICTURE)}
            assert await bob.status(f"{path}/original", "PUT", data=form) == 410
            assert await bob.status(f"{path}/restore", "POST") == 410
            assert await bob.status(f"/trash/{photo_id}/thumbnail") == 410
        await photos.remove("/photos/{deleted later}")
        await photos.restore("deleted later", 410)
        assert not await public_names(photos)
        assert (await operator.json("/photos?owner=bob"))["items"] == []

        await reader.run(UNDO_DELETION)

        # Bob has also deleted the juggled photos, before the job or after it.
        assert await public_names(photos) - {*JUGGLED} == {"public", "restored", "draft"}
        assert (await replace(photos, api=operator).status("trashed"))["status"] == "deleted"
