"""The web UI's actions for many photos confirm their jobs, and publish no hidden text."""

import re
from io import BytesIO

import aiohttp
import pytest
from PIL import Image
from playwright.async_api import Page, expect

from support.backups import ROLES
from support.browser import intercept
from support.owners import OPERATOR, Caller, http_session
from support.paths import SAMPLES
from support.servers.processes import Fleet, Space
from support.sites import configured
from support.waiting import until

CAT = (SAMPLES / "cat-small.jpg").read_bytes()
BLURRED = """
[blurred]
gate = "off"
resize.sizes = [320]
watermark = false
detect = { detectors = ["faces"], blur_faces = ["320"] }
"""
FACE_TAG = b"""<x:xmpmeta xmlns:x="adobe:ns:meta/">
<rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">
<rdf:Description xmlns:dc="http://purl.org/dc/elements/1.1/">
<dc:subject><rdf:Bag><rdf:li>Surname</rdf:li></rdf:Bag></dc:subject>
</rdf:Description></rdf:RDF></x:xmpmeta>"""


async def without_delay(route) -> None:
    await route.continue_(post_data=route.request.post_data_json | {"begins_in_s": 0.1})


@pytest.mark.parametrize(
    ("count", "job_count"), [(3, 2), pytest.param(201, 6, marks=pytest.mark.long)]
)
async def test_all_photos_are_hidden_deleted_restored_and_removed(
    space: Space, page: Page, count: int, job_count: int
) -> None:
    """The trash always uses jobs, and the gallery only if it has not loaded all photos."""
    space = configured(space, PHOTO_TRASH_S="1d")
    async with Fleet(space) as fleet, http_session() as http:
        api = await fleet.start_api(ROLES)
        key = Caller(http, api.url, OPERATOR)

        async def expect_count(terms: str, total: int) -> None:
            async def is_reached() -> bool:
                return (await key.json(f"/photos?{terms}&count=true&limit=1"))["total"] == total

            await until(is_reached)

        async def choose(name: str) -> None:
            await page.get_by_role("dialog").get_by_role("button", name=name).click()

        async def delete_all() -> None:
            await for_all("Delete")
            if count > 200:  # a few photos go to the trash without a question
                await choose("Delete")
            await expect_count("restorable=true", count)

        async def open_view(path: str) -> None:
            await page.goto(f"{api.url}/#/{path}")
            await page.reload()

        async def for_all(shortcut: str) -> None:
            await open_view("photos")
            await expect(page.locator("a.tile").first).to_be_visible()
            await page.locator("a.tile").first.press("x")
            await page.get_by_role("button", name=f"Select all {count}").click()
            await expect(page.get_by_text(f"{count} selected")).to_be_visible()
            await page.keyboard.press(shortcut)

        for _ in range(count):
            _, photo = await key.upload(CAT)
        await key.json(f"/status/{photo['id']}?wait=60")
        await expect_count("status=done", count)
        await page.request.post(f"{api.url}/session", headers=key.headers)
        await intercept(page, "**/jobs", without_delay)

        await for_all("v")
        await choose("Make private")
        await expect_count("public=true", 0)
        await expect(page.locator("a.tile img").first).to_have_attribute("src", re.compile("sig="))
        await for_all("v")
        await choose("Publish")
        await expect_count("public=true", count)
        await delete_all()
        await open_view("trash")
        await page.get_by_role("button", name="Restore all").click()
        await choose("Restore")
        await expect_count("public=true", count)
        await delete_all()
        await open_view("trash")
        await page.get_by_role("button", name="Empty the trash").click()
        await choose("Delete for good")
        await expect_count("restorable=true", 0)

        jobs = (await key.json("/jobs"))["items"]
        assert [job["total"] for job in jobs] == [count] * job_count
        assert not any("ids" in job["photos"] for job in jobs)


async def test_added_keyword_publishes_no_name_of_a_blurred_face(space: Space, page: Page) -> None:
    space = configured(space)
    (space.storage.parent / "presets.toml").write_text(BLURRED)
    file = BytesIO()
    with Image.open(SAMPLES / "astronaut.jpg") as portrait:
        portrait.save(file, "JPEG", xmp=FACE_TAG)
    async with Fleet(space) as fleet, aiohttp.ClientSession() as http:
        api = await fleet.start_api(ROLES)
        key = Caller(http, api.url, OPERATOR)
        await page.request.post(f"{api.url}/session", headers=key.headers)

        async def add_keyword(photo_count: int) -> None:
            await page.goto("about:blank")
            await page.goto(api.url)
            await expect(page.locator("a.tile:visible")).to_have_count(photo_count)
            await page.keyboard.press("Control+a")
            await page.keyboard.press("k")
            await page.get_by_label("Add keywords").fill("space")
            await page.get_by_role("button", name="Save").click()

        _, tagged = await key.upload(file.getvalue(), preset="blurred")

        async def is_resized() -> bool:
            return (await key.json(f"/status/{tagged['id']}"))["stages"][0]["status"] == "done"

        await until(is_resized)
        await add_keyword(1)
        await expect(page.locator("#toast")).to_contain_text("1 photo could not be updated")

        await fleet.start("detect")
        _, typed = await key.upload(file.getvalue(), preset="blurred", keywords="typed")
        for photo in (tagged, typed):
            await key.json(f"/status/{photo['id']}?wait=60")
        await add_keyword(2)

        await expect(page.locator("#toast")).to_contain_text("or plates that are blurred")
        items = (await key.json("/photos?view=visitor"))["items"]
        assert [item["keywords"] for item in items] == [["typed", "space"], []]

        async def is_indexed() -> bool:
            return len((await key.json("/photos?q=surname"))["items"]) == 1

        await until(is_indexed)
        assert (await key.json("/photos?q=surname&view=visitor"))["items"] == []
