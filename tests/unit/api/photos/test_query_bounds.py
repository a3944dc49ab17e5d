"""Lists, jobs and the trash reach only the photos that they are meant for."""

from typing import Any

import pytest

from photo_pipeline.domain.photo import utc_now
from support.fakes.site import FakeSite, fake_site  # noqa: F401
from support.owners import Caller
from support.pipeline import make_photo

pytestmark = pytest.mark.mongodb


async def add_photo(site: FakeSite, **fields: Any) -> str:
    photo = make_photo(**fields)
    await site.world.accept(photo)
    await site.world.run()
    return photo.id


async def listed(caller: Caller, query: str = "") -> set[str]:
    page = await caller.json(f"/photos?{query}")
    return {item["id"] for item in page["items"]}


async def test_list_of_an_owner_has_no_other_photos(site: FakeSite) -> None:
    of_bob = await add_photo(site, owner="bob")
    await add_photo(site)

    assert await listed(site.owner) == {site.photo.id}
    assert await listed(site.operator, "owner=bob") == {of_bob}


async def test_id_selects_only_that_photo(site: FakeSite) -> None:
    other = await add_photo(site)
    assert await listed(site.operator, f"id={other}") == {other}

    await site.run_job("delete", {"id": other})

    assert await listed(site.operator) == {site.photo.id}


async def test_job_selects_only_its_folder_and_subfolders(site: FakeSite) -> None:
    inside = {await add_photo(site, folder=each) for each in ("trip", "trip/day-1")}
    outside = {await add_photo(site, folder=each) for each in ("trips", "old/trip")}
    assert await listed(site.operator, "folder=trip") == inside
    outside.add(await add_photo(site, folder="Trip"))  # only a list ignores the letter case

    await site.run_job("delete", {"folder": "trip"})

    assert await listed(site.operator) == {site.photo.id, *outside}


async def test_trash_of_a_token_lacks_what_a_key_has_deleted(site: FakeSite) -> None:
    by_key = await add_photo(site, owner="ada")
    assert await site.send(site.operator, "DELETE", f"/photos/{by_key}") == 202
    await site.delete(site.owner)

    assert await listed(site.owner, "status=deleted&restorable=true") == {site.photo.id}
    assert await listed(site.operator, "status=deleted&restorable=true") == {site.photo.id, by_key}


async def test_trash_keeps_a_photo_until_its_time_has_ended(site: FakeSite) -> None:
    await site.delete(site.owner)
    await site.empty_expired()
    assert site.has_original
    assert [each async for each in site.world.photos.retention.expired(utc_now())] == []

    site.end_time_in_trash()
    await site.empty_expired()
    assert not site.has_original
