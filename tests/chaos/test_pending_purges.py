"""A cache is down for longer than all retries, and RabbitMQ loses its disk meanwhile."""

import shutil
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from photo_pipeline.embedded.servers import EmbeddedServers, embedded_servers
from support.owners import Caller
from support.paths import SAMPLES
from support.purge_api import purge_api
from support.servers.processes import Fleet
from support.waiting import until


@pytest.fixture
async def servers(data_folder: Path) -> AsyncIterator[EmbeddedServers]:
    """Servers for this test alone, because it wipes one."""
    async with embedded_servers(data_folder) as servers:
        yield servers


@pytest.mark.long
async def test_every_pending_purge_arrives(
    fleet: Fleet, servers: EmbeddedServers, data_folder: Path
) -> None:
    async with purge_api() as cdn:
        cdn.down, purging = True, {"PHOTO_PURGE_URLS": cdn.url}
        api = Caller(fleet.http, (await fleet.start_api("api,reconcile")).url)
        notify = await fleet.start("notify", environment=purging)
        rejected, deleted, _, unseen = ids = [
            await fleet.upload(api, SAMPLES / "cat-small.jpg", owner=owner) for owner in "aaba"
        ]
        await api.json(f"/review/{rejected}", "POST", json={"verdict": "reject", "by": "ada"})
        await api.json(f"/photos/{deleted}", "DELETE", 202)
        job = f"/jobs/{(await api.json('/owners/b', 'DELETE', 202))['id']}"

        async def outlasted_the_retries() -> bool:
            return cdn.refused > 8 and (await api.json(job))["purges_owed"] == 1

        await until(outlasted_the_retries)
        assert (await api.json(job))["state"] == "running"
        assert (await api.json("/owners/b", "DELETE", 202))["state"] == "running"
        purges = (await api.json("/queues"))["purges"]
        assert (purges["owed"], "returned 500" in purges["error"]) == (3, True)
        notify.kill()
        await api.json(f"/photos/{unseen}", "DELETE", 202)  # its event is lost with the others
        await servers.rabbitmq.kill()
        shutil.rmtree(data_folder / "rabbitmq" / "mnesia")
        await servers.rabbitmq.start()
        cdn.down = False
        await fleet.start("notify", environment=purging)

        async def is_done() -> bool:
            return (await api.json(job))["state"] == "done" and cdn.purged == set(ids)

        await until(is_done)
        assert (await api.json("/dead"))["items"] == []
