"""The Python client, and the commands for the trash, against a real service."""

from datetime import UTC, datetime, timedelta, timezone
from pathlib import Path

import pytest

from photo_pipeline.api.access.api_keys.keys import key_line, make_key
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.client import Client, RefusedError
from support.paths import SAMPLES
from support.servers.commands import run_command
from support.servers.processes import Fleet
from support.waiting import until

KEY = make_key()
CAT = SAMPLES / "cat-small.jpg"


async def test_life_of_an_owner(fleet: Fleet, tmp_path: Path) -> None:
    environment = {"PHOTO_API_KEYS": key_line("site", Scope, KEY), "PHOTO_UNDERSTANDING": "tags"}
    api = await fleet.start_api("api,workers,search,reconcile", environment=environment)
    client, album = Client(api.url, KEY), {"album": "Iceland"}
    turned = (await client.upload(str(CAT), owner="ada", metadata=album)).id
    await client.wait(turned)
    await client.update(turned, edit={"rotate": 90})
    await client.wait(turned)
    assert [each.id async for each in client.photos(owner="ada", metadata=album)] == [turned]

    logo = (SAMPLES / "fig-cutout-alpha.png").read_bytes()
    await client.set_owner("ada", name="Ada", logo=logo, max_photos=1, max_per_day=50)
    ada = await client.set_owner("ada", max_photos=None)
    assert (ada.name, ada.logo, ada.max_photos, ada.photos) == ("Ada", True, None, 1)
    assert ada.max_per_day == 50
    assert [each async for each in client.owners()] == [await client.owner("ada")] == [ada]
    assert (await client.create_upload_url(owner="ada", max_bytes=5)).max_bytes == 5

    browser = Client(api.url, (await client.create_token("ada", lifetime_s=600)).token)
    taken_at = datetime(2019, 7, 14, tzinfo=timezone(timedelta(hours=13)))
    photo = await browser.wait((await browser.upload(CAT, taken_at=taken_at)).id)
    assert (photo.owner, photo.taken_at) == ("ada", taken_at.isoformat())
    assert (await client.status(turned)).width == photo.height
    await browser.save(photo.renditions[0], tmp_path / "saved")
    assert (tmp_path / "saved").stat().st_size == photo.renditions[0].bytes
    similar = await until(lambda: client.similar(photo.id, limit=5))
    assert [each.id for each in similar] == [turned]

    await client.delete(turned, erase=True)
    job = await client.wait_for_job((await client.erase_owner("ada")).id)
    assert (job.action, job.state, job.failed) == ("erase", "done", 0)
    with pytest.raises(RefusedError):
        await client.owner("ada")


async def test_client_and_commands_restore_from_the_trash(fleet: Fleet) -> None:
    api = await fleet.start_api("api,reconcile", environment={"PHOTO_TRASH_S": "7d"})
    client = Client(api.url)
    ada = (await client.upload(CAT, owner="ada", caption="Asleep")).id
    grace = (await client.upload(CAT, owner="grace")).id

    async def trash() -> set[str]:
        return {photo.id async for photo in client.photos(restorable=True)}

    start = datetime.now(UTC)
    until_time = (await client.delete(ada)).restorable_until
    assert until_time is not None
    assert until_time > start + timedelta(days=6)
    assert (await client.restore(ada)).caption == "Asleep"

    await client.delete(ada)
    await client.delete(grace)
    job = await client.restore_all(owner="ada", deleted_from=start)
    assert (await client.wait_for_job(job.id)).done == 1
    assert await trash() == {grace}

    status, _, messages = await run_command("delete", "--yes", "--url", api.url)
    assert status == 0
    assert "1 photo; deleted photos go to the trash\nrestorable until " in messages
    assert await trash() == {ada, grace}
    suggested = messages.rpartition("photo-pipeline ")[2].split()
    status, result, _ = await run_command(*suggested, "--yes", "--url", api.url)
    assert (status, result) == (0, "1 done, 0 failed, 0 skipped, 0 left\n")
    assert await trash() == {grace}

    status, _, messages = await run_command("restore", "--label", "cat", "--yes", "--url", api.url)
    assert status == 2
    assert "--label: the trash has only the terms" in messages
    assert (await client.delete(grace, erase=True)).restorable_until is None
    with pytest.raises(RefusedError) as refused:
        await client.restore(grace)
    assert refused.value.problem_code == "photo_deleted"
