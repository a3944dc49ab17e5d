"""The Python client against a real service."""

from datetime import datetime, timedelta, timezone
from pathlib import Path

import pytest

from photo_pipeline.api.access.api_keys.keys import key_line, make_key
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.client import Client, RefusedError
from support.paths import SAMPLES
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
