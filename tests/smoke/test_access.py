"""The rules of access that depend on MongoDB or on a process's settings."""

import asyncio
import json

import pytest

from photo_pipeline.client import Client, RefusedError
from photo_pipeline.roles.resources import open_resources
from photo_pipeline.runtime.settings import read_settings
from support.backups import ROLES
from support.outcome_watcher import watching_outcomes
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.paths import SAMPLES
from support.servers.commands import run_command
from support.servers.processes import Fleet, Space
from support.sites import configured
from support.waiting import DEADLINE_S, until

CAT = (SAMPLES / "cat-small.jpg").read_bytes()
URL = "https://photos.example"
SITE = {"PHOTO_API_KEYS": KEYS, "PHOTO_PUBLIC_URL": URL}
CHECK = ("check", "--role", "api", "--json")


async def protected_url(space: Space, settings: dict[str, str]) -> str | None:
    """Start as every role does, and return the URL that then needs keys."""
    async with open_resources(read_settings(space.environment | settings)) as resources:
        await resources.protected_url.wait()
        return resources.protected_url.url


async def test_only_a_public_site_with_keys_is_remembered(space: Space) -> None:
    for change in (
        {"PHOTO_API_KEYS": ""},
        {"PHOTO_PUBLIC_URL": "http://localhost:8000"},
    ):
        assert await protected_url(space, SITE | change) is None, change

    assert await protected_url(space, SITE) == URL
    assert await protected_url(space, {}) == URL


async def test_api_that_has_lost_its_keys_does_not_start(fleet: Fleet, space: Space) -> None:
    await protected_url(space, SITE)

    api = await fleet.start_api(environment={"PHOTO_OPEN_TO_EVERYBODY": "yes"}, ready=False)
    checked = await run_command(*CHECK, environment=space.environment)

    assert await asyncio.wait_for(api.process.wait(), DEADLINE_S) == 2
    assert URL in api.log.read_text().splitlines()[-1]
    assert json.loads(checked.output)["checks"]["access"]["verdict"] == "failed"


async def test_ban_and_its_end_publish_no_draft(space: Space) -> None:
    space = configured(space)
    async with watching_outcomes(space) as watcher, Fleet(space) as fleet, http_session() as http:
        api = await fleet.start_api(ROLES)
        back_end = Caller(http, api.url, OPERATOR)
        client = Client(api.url, key=OPERATOR)
        ada = await back_end.token("ada")
        tab = await ada.session()
        upload_url = await back_end.json("/uploads", "POST", 201, json={"owner": "ada"})
        for name, private in (("shown.jpg", "false"), ("draft.jpg", "true")):
            _, photo = await ada.upload(CAT, filename=name, private=private)
            await client.wait(photo["id"])

        async def public_names() -> set[str]:
            page = await back_end.json("/photos?public=true")
            return {item["filename"] for item in page["items"]}

        for reader, has_links in [(ada, True), (back_end, False)] * 2:  # they share a cache
            assert ("sig=" in str(await reader.json("/photos"))) is has_links

        await client.set_owner("ada", max_per_day=0)
        ban = await client.hide_all(owner="ada")
        await client.wait_for_job(ban.id)
        assert await ada.status("/photos") == await tab.status("/photos") == 401
        status, _ = await Caller(http, api.url).upload(CAT, path=upload_url["url"])
        assert status == 404
        assert await public_names() == set()

        with pytest.raises(RefusedError, match=r"hidden_by_job.*confirm=True"):
            await client.unhide_all(owner="ada")
        undo = await client.unhide_all(hidden_by_job=ban.id)
        await client.wait_for_job(undo.id)
        assert await public_names() == {"shown.jpg"}

        async def events() -> str | None:
            text = str([event.model_dump_json() for event in await watcher.events()])
            return text if "photo.unhidden" in text else None

        assert "sig=" not in await until(events)

        await client.set_owner("ada", max_per_day=None)
        confirmed = await client.unhide_all(owner="ada", confirm=True)
        await client.wait_for_job(confirmed.id)
        assert await public_names() == {"shown.jpg", "draft.jpg"}
        assert (await client.empty_trash(confirm=True)).state == "done"  # it has no photos
        environment = {"PHOTO_URL": api.url, "PHOTO_API_KEY": OPERATOR}
        assert (await run_command("hide", "--yes", environment=environment)).status == 0
        assert await public_names() == set()
