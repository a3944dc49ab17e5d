"""A download link needs no key, resumes, and has only what its share still shows."""

import asyncio
import io
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import replace
from datetime import timedelta
from typing import Any
from unittest.mock import patch
from zipfile import ZipFile

import pytest
from aiohttp import ClientPayloadError

from photo_pipeline.api.access.end_users.owner_slots import Limit
from photo_pipeline.api.endpoints.pictures import download_links
from photo_pipeline.client import Client, RefusedError, SyncClient
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.storage.mongo.access import credentials
from support import restricted_site
from support.shoots import FOLDER, NAMES, RESIZE, Shoot, new_shoot, shared_shoot  # noqa: F401
from support.watermarked_site import WatermarkedSite, grey_photo

pytestmark = [pytest.mark.mongodb, pytest.mark.slow_variants]

COVER = {"regions": [[0, 0, 0.5, 0.5]]}


async def test_link_needs_no_key_and_has_the_delivered_files(shoot: Shoot) -> None:
    prepared = await shoot.prepare(filename='Für "Smith"')

    status, headers, data = await shoot.get(prepared["url"])

    assert (status, prepared["photos"]) == (200, 3)
    assert prepared["expires_at"] == shoot.share["expires_at"]
    assert headers["Content-Length"] == str(len(data))
    assert (headers["Accept-Ranges"], headers["Cache-Control"]) == ("bytes", "private, no-store")
    assert headers["Content-Disposition"].endswith("UTF-8''F%C3%BCr%20_Smith_.zip")
    files = ZipFile(io.BytesIO(data))
    assert files.namelist() == NAMES
    for photo_id, name in zip(shoot.ids, NAMES, strict=True):
        async with shoot.site.key.request("GET", f"/photos/{photo_id}/delivery") as response:
            assert files.read(name) == await response.read()
    async with shoot.site.visitor.request("HEAD", prepared["url"]) as head:
        for name in ("Content-Length", "ETag", "Accept-Ranges", "Cache-Control"):
            assert head.headers[name] == headers[name]
    assert (await shoot.get(prepared["url"], If_None_Match=headers["ETag"]))[0] == 304


async def test_both_python_clients_make_links(shoot: Shoot) -> None:
    key = shoot.site.key
    client = Client(key.url, key.secret)
    share_id = shoot.share["id"]

    picks = await client.create_download_link(share_id, ids=shoot.ids[:2], zip_name="picks.zip")
    by_name = await client.create_download_link(share_id, filename="c.jpg")
    with SyncClient(key.url, key.secret) as blocking:
        whole = await asyncio.to_thread(blocking.create_download_link, share_id, confirm=True)

    assert await shoot.names(picks.url) == NAMES[:2]
    assert await shoot.names(by_name.url) == ["c.jpg"]
    assert whole.photos == len(NAMES)
    assert whole.url not in repr(whole)
    with pytest.raises(RefusedError, match="no photo matches"):
        await client.create_download_link(share_id, ids=[], confirm=True)


async def test_only_the_secret_in_the_query_opens_it(shoot: Shoot) -> None:
    url = await shoot.link()
    path, _, secret = url.partition("?secret=")
    link_id = path.split("/")[2]
    prepared = await shoot.site.key.json(
        "/downloads", "POST", 201, json={"photos": {"owner": "ada"}}
    )
    ada = await shoot.site.key.token("ada")

    for wrong in (path, f"{url}0", f"{path}?secret={link_id}", f"{prepared['url']}/zip"):
        assert await shoot.site.visitor.status(wrong) == 404, wrong
    for caller in (shoot.site.key, ada):
        assert await caller.status(f"/downloads/{link_id}") == 404
    stored = await shoot.site.services.stores.downloads.find(link_id)
    assert stored
    assert secret not in stored.model_dump_json()


async def test_only_a_key_makes_a_link(shoot: Shoot) -> None:
    key = shoot.site.key
    body = {"share": shoot.share["id"], "photos": {"ids": shoot.ids}}
    guest = replace(key, secret=shoot.share["token"])

    for caller, expected in (
        (guest, 403),
        (await key.token("ada"), 403),
        (shoot.site.visitor, 401),
    ):
        assert await caller.status("/downloads", "POST", json=body) == expected
    assert await key.status("/downloads?view=visitor", "POST", json=body) == 403
    assert await key.status("/photos/download", "POST", json=body) == 400


async def test_guest_gets_the_file_in_no_other_way(shoot: Shoot) -> None:
    guest = replace(shoot.site.key, secret=shoot.share["token"])
    page = await guest.json("/photos")
    (rendition,) = page["items"][0]["renditions"]

    assert "delivery" not in str(page)
    assert await shoot.site.visitor.status(rendition["url"].replace("/64?", "/delivery?")) == 403
    assert await guest.status(f"/photos/{shoot.ids[0]}/delivery") == 403


async def test_nothing_is_left_out_silently(shoot: Shoot) -> None:
    cases = [
        (await shoot.add(folder=f"{FOLDER}/rejects"), 404, "unknown_photo"),
        (await shoot.add(owner="bob"), 404, "unknown_photo"),
        ("no id", 404, "unknown_photo"),
        (await shoot.add(preset="without"), 404, "unknown_rendition"),
        (await shoot.add(preset="proof"), 403, "withheld"),
    ]
    for photo_id, status, code in cases:
        assert (await shoot.prepare(status, photos={"ids": [*shoot.ids, photo_id]}))["code"] == code
    assert (await shoot.prepare(400, picture="original"))["code"] == "invalid_request"
    assert (await shoot.prepare(404, share=""))["code"] == "unknown_share"
    assert "the whole share" in (await shoot.prepare(400, photos={}))["detail"]


async def test_a_pick_that_the_share_lacks_is_named(shoot: Shoot) -> None:
    await shoot.add(folder=f"{FOLDER}/rejects", filename="d.jpg")
    problem = await shoot.prepare(404, photos={"filename": ["A.JPG", "d.jpg"]})
    assert problem["detail"] == "no selected photo of the share is called 'd.jpg'"
    assert await shoot.names(await shoot.link(photos={"filename": ["A.JPG"]})) == ["a.jpg"]


async def test_terms_select_within_the_share(shoot: Shoot) -> None:
    await shoot.add(folder=f"{FOLDER}/rejects", caption="cake")
    await shoot.add(owner="bob", caption="cake")
    await shoot.add(filename="cake.jpg", caption="cake")

    everything = await shoot.link(photos={}, all=True, picture="delivery")

    assert sorted(await shoot.names(everything)) == [*NAMES, "cake.jpg"]
    assert await shoot.names(await shoot.link(photos={"q": "cake"})) == ["cake.jpg"]
    assert (await shoot.prepare(404, photos={"owner": "bob"}))["code"] == "unknown_photo"


async def test_visitors_get_no_file_names(shoot: Shoot) -> None:
    for _ in range(2):
        await shoot.add(private="false", filename="Mary Smith.jpg")
    share = await shoot.new_share("visitor")

    url = await shoot.link(share=share["id"], photos={}, all=True)

    assert await shoot.names(url) == ["photo.jpg", "photo (2).jpg"]


async def test_every_range_has_the_bytes_of_the_whole_file(shoot: Shoot) -> None:
    url = await shoot.link()
    _, _, whole = await shoot.get(url)
    second = ZipFile(io.BytesIO(whole)).infolist()[1].header_offset
    edges = [0, 1, second - 1, second, second + 35, second + 99, len(whole) - 22, len(whole) - 1]

    for index, first in enumerate(edges):
        for last in edges[index:]:
            status, headers, part = await shoot.get(url, Range=f"bytes={first}-{last}")
            assert (status, part) == (206, whole[first : last + 1])
            assert headers["Content-Range"] == f"bytes {first}-{last}/{len(whole)}"
    assert (await shoot.get(url, Range=f"bytes={len(whole)}-"))[0] == 416


async def test_resuming_reads_only_the_remaining_bytes(
    shoot: Shoot, monkeypatch: pytest.MonkeyPatch
) -> None:
    url = await shoot.link()
    _, _, whole = await shoot.get(url)
    directory = whole.index(b"PK\1\2")
    last = (await shoot.site.services.stores.photos.get(shoot.ids[2])).delivery
    assert last
    blobs = shoot.site.world.blobs
    fetch = blobs.fetch
    reads = []
    monkeypatch.setattr(blobs, "fetch", lambda *read: reads.append(read) or fetch(*read))

    _, _, rest = await shoot.get(url, Range=f"bytes={directory - 10}-")

    assert rest == whole[directory - 10 :]
    assert reads == [(last.key, last.bytes - 10, last.bytes)]


async def test_resuming_decodes_only_the_changed_status_documents(shoot: Shoot) -> None:
    url = await shoot.link()
    await shoot.get(url)
    await shoot.call("PATCH", "/photos/{id}", private=True)
    photos = shoot.site.world.photos

    with patch.object(photos, "decode", wraps=photos.decode) as decode:
        assert await shoot.site.visitor.status(url, "HEAD") == 200

    assert decode.call_count == 1


async def test_changed_zip_resumes_only_with_its_own_etag(shoot: Shoot) -> None:
    url = await shoot.link()
    _, first_headers, first = await shoot.get(url)
    await shoot.call("DELETE", "/photos/{id}")

    for start in (100, len(first) - 1):  # wget takes 416 for a complete download
        assert (await shoot.get(url, Range=f"bytes={start}-"))[0] == 412
    status, headers, changed = await shoot.get(
        url, Range="bytes=100-", If_Range=first_headers["ETag"]
    )

    assert status == 200
    assert b"b.jpg" not in changed
    assert (await shoot.get(url, Range="bytes=0-"))[2] == changed
    resumed = await shoot.get(url, Range="bytes=100-", If_Range=headers["ETag"])
    assert (resumed[0], resumed[2]) == (206, changed[100:])
    assert (await shoot.get(url, Range="bytes=100-"))[0] == 412  # it may be a part of either
    await shoot.call("POST", "/photos/{id}/restore")
    await shoot.run()
    assert (await shoot.get(url, Range="bytes=100-"))[0] == 412


@pytest.mark.parametrize("start", [{}, {"Range": "bytes=0-"}], ids=["plain", "range"])
async def test_link_resumes_only_after_a_fetch_from_its_start(
    shoot: Shoot, start: dict[str, str]
) -> None:
    url = await shoot.link()
    await shoot.call("DELETE", "/photos/{id}")  # nobody has a part of the former ZIP
    assert await shoot.site.visitor.status(url, "HEAD") == 200

    for part_of_other_link in ("100-", "100-", "999999-", "-22"):
        assert (await shoot.get(url, Range=f"bytes={part_of_other_link}"))[0] == 412
    _, _, whole = await shoot.get(url, **start)

    assert (await shoot.get(url, Range="bytes=100-"))[::2] == (206, whole[100:])


async def test_changed_zip_resumes_with_if_match_as_in_firefox(shoot: Shoot) -> None:
    url = await shoot.link()
    _, first_headers, _ = await shoot.get(url)
    await shoot.call("DELETE", "/photos/{id}")
    _, headers, changed = await shoot.get(url)

    status, _, rest = await shoot.get(url, Range="bytes=100-", If_Match=headers["ETag"])

    assert (status, rest) == (206, changed[100:])
    assert (await shoot.get(url, Range="bytes=100-", If_Match=first_headers["ETag"]))[0] == 412
    for vague in ("*", f"{first_headers['ETag']}, {headers['ETag']}"):
        assert (await shoot.get(url, Range="bytes=100-", If_Match=vague))[0] == 412


async def test_link_without_any_photo_is_an_error(shoot: Shoot) -> None:
    url = await shoot.link(photos={"ids": [shoot.ids[1]]})
    await shoot.call("DELETE", "/photos/{id}")

    assert (await shoot.site.visitor.json(url, status=404))["code"] == "unknown_photo"


async def replace_original(shoot: Shoot) -> None:
    assert await shoot.site.key.replace_file(shoot.ids[1], grey_photo((200, 300))) == 202
    await shoot.run()


async def expire(shoot: Shoot) -> None:
    past = {"$set": {"expires_at": utc_now() - timedelta(seconds=1)}}
    await shoot.site.world.photos.database["shares"].update_many({}, past)


async def remove_key(shoot: Shoot) -> None:
    former_key = {"$set": {"issuer": "removed"}}
    await shoot.site.world.photos.database["shares"].update_many({}, former_key)


Event = Callable[[Shoot], Awaitable[None]]


def request(method: str, path: str, **body: Any) -> Event:
    return lambda shoot: shoot.call(method, path, **body)


WITHOUT_SECOND = ["a.jpg", "c.jpg"]
ENDED = "unknown_download"
NOT_READY = "download_not_ready"
EVENTS: dict[str, tuple[Event, list[str] | str]] = {
    "report": (request("POST", "/photos/{id}/reports", hold=True), WITHOUT_SECOND),
    "rejection": (request("POST", "/review/{id}", verdict="reject"), WITHOUT_SECOND),
    "hiding": (request("PATCH", "/photos/{id}", private=True), WITHOUT_SECOND),
    "trash": (request("DELETE", "/photos/{id}"), WITHOUT_SECOND),
    "move": (request("PATCH", "/photos/{id}", folder="rejects"), WITHOUT_SECOND),
    "transfer": (request("PATCH", "/photos/{id}", owner="bob"), WITHOUT_SECOND),
    "cover": (request("POST", "/photos/{id}/cover", **COVER), NOT_READY),
    "crop": (request("PATCH", "/photos/{id}", edit={"crop": [0, 0, 0.5, 0.5]}), NOT_READY),
    "stricter preset": (request("POST", "/photos/{id}/reprocess", preset="proof"), NOT_READY),
    "replacement": (replace_original, ["a.jpg", "new.jpg", "c.jpg"]),
    "closing": (request("DELETE", "/shares/{share}"), ENDED),
    "expiry": (expire, ENDED),
    "ban": (request("PUT", "/owners/ada", max_per_day=0), ENDED),
    "erasure": (request("DELETE", "/owners/ada"), ENDED),
    "removed key": (remove_key, ENDED),
    "recover": (lambda shoot: shoot.site.services.stores.shares.remove_all(), ENDED),
}
"""What ends access, and the files that the link has afterwards, or the code of its error."""


@pytest.mark.parametrize("name", EVENTS)
async def test_takedown_breaks_a_download_before_the_next_file(
    shoot: Shoot, monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    await check_download_breaks(shoot, monkeypatch, *EVENTS[name])


@pytest.mark.parametrize(
    ("action", "fields", "remaining"),
    [
        ("hide", {}, WITHOUT_SECOND),
        ("reprocess", {"to": "strict"}, NOT_READY),
        ("reprocess", {"to": "blurred"}, WITHOUT_SECOND),
    ],
    ids=["hide", "gate", "blur"],
)
async def test_job_breaks_a_download_before_the_next_file(
    monkeypatch: pytest.MonkeyPatch, action: str, fields: dict[str, str], remaining: list[str] | str
) -> None:
    presets = {name: table | {"resize": RESIZE} for name, table in restricted_site.PRESETS.items()}
    plans = Plans(make_presets(presets, restricted_site.STAGES), restricted_site.STAGES)
    async with restricted_site.restricted_site(monkeypatch, plans=plans) as site:

        async def run_job(shoot: Shoot) -> None:
            await site.key.start_job(action, {"ids": [shoot.ids[1]]}, **fields)
            await site.settle()

        shoot = await new_shoot(WatermarkedSite(site.world, site.services, site.key))
        await check_download_breaks(shoot, monkeypatch, run_job, remaining)


async def check_download_breaks(
    shoot: Shoot, monkeypatch: pytest.MonkeyPatch, event: Event, remaining: list[str] | str
) -> None:
    """Let *event* happen after the first file of a download has been read."""
    url = await shoot.link()
    _, _, whole = await shoot.get(url)
    blobs = shoot.site.world.blobs
    fetch = blobs.fetch
    happening: list[asyncio.Future[None]] = []

    async def fetch_and_take_down(*read: Any) -> AsyncIterator[tuple[bytes, int]]:
        monkeypatch.setattr(blobs, "fetch", fetch)
        async for chunk in fetch(*read):
            yield chunk
        happening.append(asyncio.ensure_future(event(shoot)))
        await happening[0]

    monkeypatch.setattr(blobs, "fetch", fetch_and_take_down)
    received = bytearray()
    async with shoot.site.visitor.request("GET", url) as response:
        with pytest.raises(ClientPayloadError):  # noqa: PT012
            async for chunk in response.content.iter_any():
                received += chunk

    await happening[0]  # its failure would break the connection too
    second_file = ZipFile(io.BytesIO(whole)).infolist()[1]
    assert whole[: second_file.header_offset].startswith(received)
    if isinstance(remaining, str):
        status = 404 if remaining == ENDED else 503
        assert (await shoot.site.visitor.json(url, status=status))["code"] == remaining
    else:
        assert await shoot.names(url) == remaining


async def test_covered_photo_returns_without_its_name(shoot: Shoot) -> None:
    url = await shoot.link()

    await shoot.call("POST", "/photos/{id}/cover", **COVER)
    await shoot.run()

    assert await shoot.names(url) == ["a.jpg", "photo.jpg", "c.jpg"]


async def test_links_and_prepared_downloads_do_not_displace_each_other(
    shoot: Shoot, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(credentials, "MAX_DOWNLOADS_PER_OWNER", 1)
    ada = await shoot.site.key.token("ada")
    links = [await shoot.link(), await shoot.link()]

    prepared = await ada.json("/downloads", "POST", 201, json={"photos": {}, "filename": "mine"})

    for url in links:
        assert await shoot.names(url) == NAMES
    async with ada.request("GET", prepared["url"]) as response:
        assert response.content_disposition.filename == "mine.zip"


async def test_link_counts_among_the_streams_of_its_owner(
    shoot: Shoot, monkeypatch: pytest.MonkeyPatch
) -> None:
    url = await shoot.link()
    monkeypatch.setattr(download_links, "STREAMS", Limit("streams and downloads", 0))

    assert (await shoot.site.visitor.json(url, status=503))["code"] == "overloaded"
