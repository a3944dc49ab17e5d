"""The manual's commands copy the archive of Compose. test_going_live.py restores the rest."""

from pathlib import Path

from support.manual import blocks, page, section
from support.paths import SAMPLES
from support.servers.compose_stack import Stack
from support.servers.processes import Fleet
from support.waiting import until

PHOTO = SAMPLES / "rocket-adobe-rgb.jpg"
SLOW_S = 300
(BACK_UP,) = blocks("sh", section(page("operations/archive"), "Copy it"))
(RESTORE,) = blocks("sh", section(page("operations/restore"), "Restore the archive"))


def _is_archived(stack: Stack, photo_id: str) -> bool:
    find = ("run", "--rm", "--no-deps", "--entrypoint", "find", "archive")
    folder = "/var/lib/photo-pipeline/archive"
    return photo_id in stack.compose(*find, folder, "-ignore_readdir_race", "-name", "status.json")


async def test_archive_is_restored_into_a_new_volume(
    each_stack: Stack, client: Fleet, tmp_path: Path
) -> None:
    stack = each_stack
    photo_id = await client.upload(stack, PHOTO)
    await until(lambda: _is_archived(stack, photo_id), within_s=SLOW_S)
    stack.shell(BACK_UP, tmp_path)
    stack.compose("down", "--volumes")
    assert not _is_archived(stack, photo_id)

    stack.shell(RESTORE, tmp_path)

    assert _is_archived(stack, photo_id)
