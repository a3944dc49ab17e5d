"""The quickstart's retry, dead letter and replay, with workers that no other page shares."""

import re
from pathlib import Path

from support.guides import QUICKSTART, reading
from support.manual import blocks, section
from support.servers.processes import Fleet
from support.waiting import until

RETRY = section(QUICKSTART, "Watch a retry")
RESTART = "```sh\nmake run\n```"


async def test_photo_is_retried_fails_and_is_replayed(fleet: Fleet, tmp_path: Path) -> None:
    """A reader's ``make run`` restarts only the API, so the test restarts the workers."""
    failure, replay = RETRY.split(RESTART)
    settings = dict(re.findall(r"(\w+)=(\S+) make run", failure))
    (follow,) = blocks("python", section(QUICKSTART, "Follow it by WebSocket"))
    (tmp_path / "follow.py").write_text(follow)
    hasty = await fleet.start("resize,reconcile", environment=settings)
    async with reading(fleet, tmp_path) as reader:
        await reader.follow(failure)

        async def has_dead_letter() -> bool:
            return "stage_timeout" in await reader.run("./photo-pipeline dead list")

        await until(has_dead_letter)
        await hasty.terminate()
        await fleet.start("workers,reconcile")
        await reader.follow(replay)
