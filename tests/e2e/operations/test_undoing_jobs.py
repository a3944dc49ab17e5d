"""Undo a mistaken deletion job with the printed command, or with a backup."""

import asyncio
import re
from dataclasses import replace
from functools import partial

import pytest

from support.backups import ROLES, Library, Terminal, terminal_for_each_storage  # noqa: F401
from support.owners import OPERATOR, Caller, http_session
from support.servers.processes import Fleet

pytestmark = pytest.mark.parametrize("terminal", ["local"], indirect=True)

CONCURRENT_UPLOADS = 10
EARLIER = 3  # photos that their owner deletes before the job


async def upload(api: Caller, count: int) -> list[str]:
    photos = Library(api, {})
    names = [str(number) for number in range(count)]
    shares = (names[start::CONCURRENT_UPLOADS] for start in range(CONCURRENT_UPLOADS))
    await asyncio.gather(*(photos.upload(*share, owner="ada") for share in shares))
    return list(photos.ids.values())


async def delete(caller: Caller, photo_ids: list[str]) -> None:
    for photo_id in photo_ids:
        await caller.json(f"/photos/{photo_id}", "DELETE", 202)


async def served(api: Caller, photo_ids: list[str]) -> set[str]:
    visitor = replace(api, secret="")
    return {each for each in photo_ids if await visitor.status(f"/photos/{each}/160") == 200}


def command(api: Caller, arguments: str) -> str:
    return f"PHOTO_API_KEY={api.secret} photo-pipeline {arguments} --yes --url {api.url} 2>&1"


@pytest.mark.timeout(3600)
@pytest.mark.parametrize(
    ("source", "trash", "count", "on_purpose"),
    [
        ("trash", "7d", 12, 4),
        ("backup", "0", 12, 4),
        pytest.param("trash", "7d", 1000, 50, marks=pytest.mark.long),
        pytest.param("backup", "7d", 1000, 50, marks=pytest.mark.long),
    ],
)
async def test_undoing_a_job_brings_back_only_its_own_deletions(
    terminal: Terminal, source: str, trash: str, count: int, on_purpose: int
) -> None:
    environment = {**terminal.space.environment, "PHOTO_TRASH_S": trash}
    terminal = replace(terminal, space=replace(terminal.space, environment=environment))
    back_up, restore, _ = terminal.steps()
    run = partial(terminal.run, within_s=900)
    async with Fleet(terminal.space) as fleet, http_session() as http:
        service = await fleet.start_api(ROLES)
        api = Caller(http, service.url, OPERATOR)
        owner = await api.token("ada")
        all_ids = await upload(api, EARLIER + count)
        earlier, of_job = all_ids[:EARLIER], all_ids[EARLIER:]
        meant, mistaken = of_job[:on_purpose], set(of_job[on_purpose:])
        if source == "backup":
            await run(back_up)

        await delete(owner, earlier)
        messages = await run(command(api, "delete --owner ada"))
        assert f"{count:,} done" in messages
        await delete(owner, meant[::2])
        await delete(api, meant[1::2])
        assert await served(api, all_ids) == set()

        if source == "trash":
            (suggested,) = re.findall("photo-pipeline (restore .*)", messages)
            assert f"{len(mistaken):,} done" in await run(command(api, suggested))
        else:
            assert await service.terminate() == 0
            await run(restore)
            report = await run("photo-pipeline recover --dry-run")
            (job_id,) = re.findall(r"job (\d+), created", report)
            output = await run(f"photo-pipeline recover --skip-job {job_id}")
            assert set(re.findall(r"(\S+): brought back", output)) == mistaken
            assert "; 0 violations" in await run("photo-pipeline verify --quick")
            api = replace(api, url=(await fleet.start_api(ROLES)).url)

        assert await served(api, all_ids) == mistaken
