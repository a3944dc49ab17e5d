"""Search with its index in PostgreSQL, with real role processes and the real model."""

import json
import re
from dataclasses import dataclass

import pytest

from support.owners import Caller
from support.paths import SAMPLES
from support.readiness import until_readiness
from support.servers.commands import run_command
from support.servers.postgres import PASSWORD, fetch_value
from support.servers.processes import Fleet, Space
from support.waiting import until

PRESETS = """\
[no-cats]
gate = "hold"
detect.rules.cats = ["a striped cat"]
"""


@dataclass
class Site:
    """A service whose role search has yet to start, and an empty database at *url*."""

    fleet: Fleet
    space: Space
    api: Caller
    url: str

    async def add_cat(self, **fields):
        photo_id = await self.fleet.upload(self.api, SAMPLES / "cat-small.jpg", **fields)
        assert (await self.fleet.outcome(self.api, photo_id))["status"] == "done"
        return photo_id

    async def start_search(self, understanding="search"):
        environment = {"PHOTO_UNDERSTANDING": understanding, "PHOTO_SEARCH_URL": self.url}
        role = await self.fleet.start("search", environment=environment)
        await self.fleet.until_connected(role)
        return role

    async def found(self, path):
        page = await self.api.json(path)
        assert "incomplete" not in page
        return [item["id"] for item in page["items"]]

    async def check(self):
        environment = self.space.environment | {"PHOTO_SEARCH_URL": self.url}
        ended = await run_command("check", "--role", "search", "--json", environment=environment)
        assert PASSWORD not in ended.output + ended.errors
        return json.loads(ended.output)["checks"]["PostgreSQL"]

    async def metric(self, role, name):
        async with self.fleet.http.get(f"{role.url}/metrics") as response:
            text = await response.text()
        return float(re.search(f"^{name} (.+)", text, re.MULTILINE)[1])

    async def erase(self, owner):
        """Erase *owner* up to the point where only the index remains; return the job's URL."""
        job = f"/jobs/{(await self.api.json(f'/owners/{owner}', 'DELETE', 202))['id']}"

        async def waits_for_the_index():
            state = await self.api.json(job)
            assert state["state"] == "running"
            return state.get("search_owed")

        await until(waits_for_the_index)
        return job

    async def until_done(self, job):
        async def is_done():
            return (await self.api.json(job))["state"] == "done"

        await until(is_done)

    async def stored_ids(self):
        return await fetch_value(self.url, "SELECT array_agg(id ORDER BY id) FROM photo_vectors")


@pytest.fixture
async def site(fleet, space, postgres, tmp_path):
    presets = tmp_path / "presets.toml"
    presets.write_text(PRESETS)
    environment = {"PHOTO_UNDERSTANDING": "search", "PHOTO_PRESETS_FILE": str(presets)}
    process = await fleet.start_api("api,workers,reconcile", environment=environment)
    return Site(fleet, space, Caller(fleet.http, process.url), await postgres.new_database())


@pytest.mark.long
async def test_existing_library_moves_to_postgres_and_outlasts_an_outage(site, postgres):
    of_ada = await site.add_cat(owner="ada")
    of_bob = await site.add_cat(owner="bob")
    of_eve = await site.add_cat(owner="eve")
    assert "will create and fill the index" in (await site.check())["text"]
    search = await site.start_search()
    assert sorted(await site.found("/photos?about=a+striped+cat")) == [of_ada, of_bob, of_eve]
    assert await site.found("/photos?about=an+elephant+in+the+savanna") == []
    assert await site.found(f"/photos/{of_ada}/similar?owner=bob") == [of_bob]
    assert (await site.check())["text"].endswith("; 3 vectors")
    assert await site.metric(search, 'photo_search_vectors{state="indexed"}') == 3

    await postgres.kill()

    async def reports_the_outage():  # before that, the dying server may have closed a connection
        problem = await site.api.json("/photos?about=a+cat", "GET", 503)
        assert problem["code"] == "search_unavailable"
        return problem["detail"].endswith("PostgreSQL, which has the search index, is unavailable")

    await until(reports_the_outage)
    await until_readiness(
        site.fleet.http,
        search.url,
        lambda found: found.is_ready and found.reports("search index", "PostgreSQL"),
    )
    assert (await site.check())["verdict"] == "warning"
    lag_s = await site.metric(search, "photo_search_lag_seconds")
    held = await site.add_cat(preset="no-cats")  # its rule needs the role search
    assert "cats" in json.dumps((await site.api.json(f"/status/{held}"))["moderation"])
    jobs = [await site.erase("bob"), await site.erase("bob")]  # the second one has no photos
    assert await site.found("/photos?owner=bob") == []
    assert await site.metric(search, "photo_search_lag_seconds") > lag_s

    await postgres.start()
    for job in jobs:
        await site.until_done(job)
    assert await site.stored_ids() == [of_ada, of_eve, held]
    await site.fleet.until_connected(search)
    assert sorted(await site.found("/photos?about=a+striped+cat")) == [of_ada, of_eve]

    # Erasures reach the index even if searching is turned off.
    assert await search.terminate() == 0
    job = await site.erase("eve")
    search = await site.start_search(understanding="off")
    await site.until_done(job)
    assert await site.stored_ids() == [of_ada, held]

    # Without the setting, an erasure no longer waits for PostgreSQL.
    assert await search.terminate() == 0
    job = await site.erase("ada")
    await site.fleet.start("search")
    await site.until_done(job)
