"""What releases store since 1.0: shares, download links, ratings, and the history of decisions."""

import io
from collections.abc import AsyncIterator
from dataclasses import replace
from hashlib import sha256
from zipfile import ZipFile

import pytest
from aiohttp import ClientSession

from released.releases import after, latest_first
from released.responses import find_changes, hash_or_status
from released.stored import Stored
from support.owners import Caller
from support.servers.processes import Fleet
from support.waiting import until

pytestmark = pytest.mark.parametrize("stored", latest_first(after("7a24534")), indirect=True)

RESUME_AT = 1000


@pytest.fixture
async def back_end(stored: Stored, fleet: Fleet) -> AsyncIterator[Caller]:
    api = await fleet.start_api("api,reconcile", environment=stored.settings)
    async with ClientSession() as http:  # the fleet's client expects the fields of the full view
        yield Caller(http, api.url, stored.responses["key"])


async def test_shares_and_their_links_work_until_they_are_closed(
    stored: Stored, back_end: Caller
) -> None:
    shoot = stored.responses["shoot"]
    anybody = replace(back_end, secret="")
    shown = {"guest": {"pick", "public_pick", "outtake"}, "visitor": {"public_pick"}}
    for view, names in shown.items():
        page = await replace(anybody, secret=shoot[view]["token"]).json("/photos")
        assert find_changes(shoot[view]["list"], page, view) == []
        assert {item["id"] for item in page["items"]} == {stored.photos[n]["id"] for n in names}
    _, next_guest = await back_end.share("mary", "Smith wedding", view="guest")
    listed = {item["id"] for item in (await next_guest.json("/photos"))["items"]}
    assert listed == {stored.photos[name]["id"] for name in shown["guest"]}
    watermarked = _hash_of(stored, "pick", "800-watermarked")
    assert await hash_or_status(anybody, shoot["guest_url"]) == watermarked

    download = shoot["download"]
    async with anybody.request("GET", download["url"]) as response:
        assert response.headers["ETag"] == download["etag"]
        whole = await response.read()
    assert sha256(whole).hexdigest() == download["sha256"]
    with ZipFile(io.BytesIO(whole)) as archive:
        files = {name: sha256(archive.read(name)).hexdigest() for name in archive.namelist()}
    assert files == {f"{n}.jpg": _hash_of(stored, n, "delivery") for n in ("pick", "public_pick")}
    rest = {"Range": f"bytes={RESUME_AT}-"}  # without If-Range, as curl resumes
    async with anybody.request("GET", download["url"], headers=rest) as response:
        assert (response.status, await response.read()) == (206, whole[RESUME_AT:])

    assert await back_end.status(f"/shares/{shoot['share']}", "DELETE") == 204
    assert await replace(anybody, secret=shoot["guest"]["token"]).status("/photos") == 401
    assert await anybody.status(shoot["guest_url"]) == 403
    assert await anybody.status(download["url"]) == 404


def _hash_of(stored: Stored, photo: str, rendition: str) -> str:
    (found,) = (each for each in stored.photos[photo]["renditions"] if each["name"] == rendition)
    return found["sha256"]


async def test_ratings_and_keyword_paths_are_found(stored: Stored, back_end: Caller) -> None:
    pick = await back_end.json(f"/photos/{stored.photos['pick']['id']}")
    assert (pick["rating"], pick["details"]["keyword_paths"]) == (5, "Clients|Smith")

    async def search() -> list[str]:
        page = await back_end.json("/photos?rating=5&keyword=cake&q=Clients")
        return [item["id"] for item in page["items"]]

    assert await until(search) == [pick["id"]]  # words need their index


async def test_undo_brings_back_what_a_decision_has_replaced(
    stored: Stored, back_end: Caller
) -> None:
    async def undo(name: str) -> dict[str, str]:
        path = f"/photos/{stored.photos[name]['id']}"
        seen = {"If-Match": f'"{stored.photos[name]["revision"]}"'}
        review_path = f"/review/{stored.photos[name]['id']}"
        await back_end.json(review_path, "POST", json={"verdict": "undecided"}, headers=seen)
        return (await back_end.json(path))["moderation"]

    async def blocklist_labels() -> set[str]:
        return {entry["label"] for entry in (await back_end.json("/known"))["items"]}

    assert "advert" not in await blocklist_labels()
    moderation = await undo("appeal_approved")
    assert (moderation["verdict"], moderation["reason"]) == ("rejected", "an advert")
    assert "advert" in await blocklist_labels()
    appeals = await back_end.json("/review?cause=appeal")
    assert stored.photos["appeal_approved"]["id"] in {item["id"] for item in appeals["items"]}

    assert stored.photos["approval_undone"]["moderation"]["verdict"] == "rejected"
    assert (await undo("approval_undone"))["verdict"] == "passed"
