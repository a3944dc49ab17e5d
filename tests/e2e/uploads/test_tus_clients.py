"""Real tus clients on a bad connection, and many or large uploads. ``-s`` shows the figures."""

# ruff: noqa: T201

import asyncio
import io
import re
from collections.abc import AsyncIterator
from dataclasses import dataclass
from datetime import timedelta
from hashlib import sha256
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import pytest
from playwright.async_api import Page
from tusclient.client import TusClient as Tuspy

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.storage.mongo.client import open_database
from support.browser import drop, intercept, website
from support.node import esbuild
from support.owners import Caller
from support.servers.processes import Fleet, RoleProcess, Space
from support.tus import CAT, CuttingProxy, TusClient, padded_photo
from support.waiting import until

MB = 1_000_000
SIZE = 30 * MB
UPPY = """
import Uppy from "@uppy/core";
import Tus from "@uppy/tus";
window.send = async (endpoint, token) => {
  const uppy = new Uppy().use(Tus, {endpoint, headers: {Authorization: `Bearer ${token}`}});
  const [data] = document.querySelector("input").files;
  uppy.addFile({name: data.name, type: data.type, data});
  let id;  // Uppy resets the request after this event
  uppy.on("upload-success", (_, {body}) => (id = body.xhr.getResponseHeader("Photo-Id")));
  const {failed} = await uppy.upload();
  return id ?? failed[0].error;
};
"""


@pytest.fixture(params=["folder", "s3"])
def storage(request: pytest.FixtureRequest, space: Space) -> Space:
    return request.getfixturevalue("s3_space") if request.param == "s3" else space


@pytest.fixture
async def roles(storage: Space) -> AsyncIterator[Fleet]:
    async with Fleet(storage) as fleet:
        yield fleet


@dataclass
class BadConnection:
    """Two API processes behind a proxy that cuts every 5 MB; one of them is killed after 13 MB."""

    fleet: Fleet
    apis: list[RoleProcess]
    proxy: CuttingProxy
    file: Path

    @classmethod
    async def start(cls, fleet: Fleet, folder: Path, **environment: str) -> BadConnection:
        apis = [await fleet.start_api(environment=environment) for _ in "12"]
        proxy = CuttingProxy([api.url for api in apis], every=5 * MB)

        def kill(sent: int) -> None:
            if sent > 13 * MB and len(apis) == 2:
                apis.pop(proxy.current).kill()

        proxy.on_sent = kill
        (file := folder / "large.jpg").write_bytes(padded_photo(SIZE))
        return cls(fleet, apis, proxy, file)

    async def photos(self) -> Any:
        return (await Caller(self.fleet.http, self.apis[0].url).json("/photos"))["items"]

    async def check(self, photo_id: str, max_ratio: float = 1.3) -> None:
        print(f"sent {self.proxy.sent / SIZE:.3f} times the file, with {self.proxy.cuts} cuts")
        (survivor,) = self.apis
        assert [photo["id"] for photo in await self.photos()] == [photo_id]
        async with self.fleet.http.get(f"{survivor.url}/photos/{photo_id}/original") as response:
            original = await response.read()
        assert sha256(original).hexdigest() == sha256(self.file.read_bytes()).hexdigest()
        assert self.proxy.cuts >= 6
        assert self.proxy.sent <= max_ratio * SIZE


async def test_uppy_finishes_despite_cuts_and_a_kill(
    roles: Fleet, page: Page, tmp_path: Path
) -> None:
    async with website("<input type=file>") as origin:
        bad = await BadConnection.start(roles, tmp_path, PHOTO_ALLOWED_ORIGINS=origin)
        token = (await Caller(roles.http, bad.apis[0].url).token("ada")).secret
        await page.goto(origin)
        await page.add_script_tag(content=esbuild("--bundle", stdin=UPPY))
        await page.set_input_files("input", bad.file)
        async with bad.proxy.running():
            arguments = [f"{bad.proxy.url}/tus/", token]
            await bad.check(await page.evaluate("each => send(...each)", arguments))


async def test_tuspy_finishes_despite_cuts_and_a_kill(roles: Fleet, tmp_path: Path) -> None:
    bad = await BadConnection.start(roles, tmp_path)
    async with bad.proxy.running():
        file = io.BytesIO(bad.file.read_bytes())
        client = Tuspy(f"{bad.proxy.url}/tus/")
        uploader = client.uploader(file_stream=file, retries=20, retry_delay=0)
        await asyncio.to_thread(uploader.upload)
    # The last cut can take the last response, and tuspy keeps no header of its own HEAD.
    tus = TusClient(Caller(roles.http, bad.apis[0].url))
    finished = await tus.send("HEAD", urlsplit(uploader.url).path)
    await bad.check(finished.headers["Photo-Id"])


async def test_web_ui_finishes_despite_cuts_a_kill_and_a_reload(
    fleet: Fleet, page: Page, tmp_path: Path
) -> None:
    bad = await BadConnection.start(fleet, tmp_path)

    def is_under_way() -> bool:
        return bad.proxy.sent > 20 * MB

    async with bad.proxy.running():
        page.on("dialog", lambda dialog: dialog.accept())
        await page.goto(bad.proxy.url)
        await page.get_by_role("button", name="Choose photos").wait_for()
        await drop(page, [bad.file])
        await until(is_under_way)
        await page.reload()
        await bad.check((await until(bad.photos))[0]["id"], 1.6)  # the reload loses a chunk too


async def test_web_ui_uses_tus_for_large_files(fleet: Fleet, page: Page, tmp_path: Path) -> None:
    api = await fleet.start_api()
    (large := tmp_path / "large.jpg").write_bytes(padded_photo(5 * MB))
    await page.goto(api.url)
    await page.get_by_role("button", name="Choose photos").wait_for()
    assert await page.evaluate("!('tus' in window)")
    async with page.expect_response(lambda each: "photo-id" in each.headers) as completing:
        await drop(page, [large])
    photo = await fleet.status(api, (await completing.value).headers["photo-id"])
    assert (photo["filename"], bool(photo["batch"])) == ("large.jpg", True)


async def test_web_ui_ends_an_upload_that_it_gives_up(
    fleet: Fleet, page: Page, tmp_path: Path
) -> None:
    (large := tmp_path / "large.jpg").write_bytes(padded_photo(5 * MB))
    await page.goto((await fleet.start_api()).url)
    await page.get_by_role("button", name="Choose photos").wait_for()

    async def refuse_chunks(route) -> None:  # as a proxy
        if route.request.method == "PATCH":
            await route.fulfill(status=413)
        else:
            await route.continue_()

    # With `times=1`, a request can hang if it starts while Playwright removes the route.
    await intercept(page, re.compile("/tus/."), refuse_chunks)
    async with page.expect_response(lambda each: each.request.method == "DELETE") as ending:
        await drop(page, [large])
    assert (await ending.value).status == 204


@pytest.mark.long
async def test_memory_does_not_grow_with_the_file(roles: Fleet) -> None:
    api = await roles.start_api(environment={"PHOTO_MAX_UPLOAD_BYTES": str(400 * MB)})
    tus, peaks = TusClient(Caller(roles.http, api.url)), []

    async def chunks(size: int) -> AsyncIterator[bytes]:
        for n in range(size // MB):
            yield bytes(MB) if n else padded_photo(MB)

    for size in (SIZE, SIZE, 400 * MB):
        response = await tus.patch(await tus.create(size), 0, chunks(size))
        assert "Photo-Id" in response.headers
        status = Path(f"/proc/{api.pid}/status").read_text()
        peaks.append(int(status.partition("VmHWM:")[2].split()[0]) * 1024 // MB)
    print("peak memory in MB after files of 30, 30 and 400 MB:", peaks)
    assert peaks[-1] - peaks[1] < 60  # allocators keep some of the buffers of their threads


@pytest.mark.long
async def test_abandoned_uploads_leave_nothing(roles: Fleet, storage: Space) -> None:
    back_end = Caller(roles.http, (await roles.start_api()).url)
    await back_end.json("/owners/ada", "PUT", json={"max_photos": 1000})
    tus = TusClient(await back_end.token("ada"))
    for _ in range(125):
        await asyncio.gather(*(tus.create(len(CAT), CAT[:1000]) for _ in range(8)))
    assert (await back_end.json("/owners/ada"))["reserved_photos"] == 1000

    def parts() -> int:
        return sum("tus-" in file.name for file in storage.files())

    assert parts() == 1000
    async with open_database(storage.environment["PHOTO_MONGO_URL"]) as database:
        uploads = database["resumable_uploads"]
        await uploads.update_many({}, {"$set": {"expires_at": utc_now() - timedelta(seconds=1)}})
        await roles.start("reconcile")

        async def are_gone() -> bool:
            return not await uploads.count_documents({})

        await until(are_gone, within_s=240, interval_s=1)
        assert (await database["owners"].find_one({"_id": "ada"}))["holds"] == []
    assert parts() == 0
