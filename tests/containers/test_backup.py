"""The manual's commands back up and restore Compose, with and without small.yml."""

from pathlib import Path
from typing import Any

from support.manual import blocks, page
from support.paths import SAMPLES
from support.servers.compose_stack import Stack, show
from support.servers.processes import Fleet
from support.waiting import until

PHOTO = SAMPLES / "rocket-adobe-rgb.jpg"
SLOW_S = 300
BACK_UP, RESTORE_ARCHIVE, RESTORE = (
    block.replace("NAME", "default")
    for block in blocks("sh", page("operations/containers"))
    if ".tar" in block
)


def _is_archived(stack: Stack, photo_id: str) -> bool:
    find = ("run", "--rm", "--no-deps", "--entrypoint", "find", "archive")
    folder = "/var/lib/photo-pipeline/archive"
    return photo_id in stack.compose(*find, folder, "-ignore_readdir_race", "-name", "status.json")


async def _archived_photo(stack: Stack, client: Fleet) -> dict[str, Any]:
    photo = await client.outcome(stack, await client.upload(stack, PHOTO), SLOW_S)
    await until(lambda: _is_archived(stack, photo["id"]), within_s=SLOW_S)
    return photo


async def _picture_status(stack: Stack, client: Fleet, photo: dict[str, Any]) -> int:
    async with client.http.get(stack.url + photo["renditions"][0]["url"]) as response:
        return response.status


async def test_restore_into_new_volumes(each_stack: Stack, client: Fleet, tmp_path: Path) -> None:
    stack = each_stack
    photo = await _archived_photo(stack, client)
    stack.shell(BACK_UP, tmp_path)
    stack.compose("down", "--volumes")

    show(stack.shell(RESTORE_ARCHIVE + RESTORE, tmp_path))
    stack.up(within_s=SLOW_S)

    assert (await client.status(stack, photo["id"]))["renditions"] == photo["renditions"]
    assert await _picture_status(stack, client, photo) == 200
    assert _is_archived(stack, photo["id"])
    assert (await _archived_photo(stack, client))["status"] == "done"


async def test_restore_keeps_later_uploads_and_deletions(
    each_stack: Stack, client: Fleet, tmp_path: Path
) -> None:
    stack = each_stack
    kept = await _archived_photo(stack, client)
    deleted = await _archived_photo(stack, client)
    stack.shell(BACK_UP, tmp_path)
    later = await _archived_photo(stack, client)
    async with client.http.delete(f"{stack.url}/photos/{deleted['id']}") as response:
        assert response.status == 202

    show(stack.shell(RESTORE, tmp_path))
    stack.up(within_s=SLOW_S)

    assert await _picture_status(stack, client, kept) == 200
    assert await _picture_status(stack, client, deleted) == 410
    assert (await client.outcome(stack, later["id"], SLOW_S))["status"] == "done"
