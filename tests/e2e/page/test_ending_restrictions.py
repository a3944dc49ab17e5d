"""The web UI warns before an action ends a restriction, and says why one stays."""

import re

import pytest
from playwright.async_api import Page, expect

from support.browser import DEADLINE_MS
from support.owners import OPERATOR, Caller, http_session
from support.paths import SAMPLES
from support.servers.processes import Fleet, Space
from support.sites import configured

CAT = (SAMPLES / "cat-small.jpg").read_bytes()
MORE_THAN_A_PAGE = 201  # so that the gallery selects by terms, and starts a job
PRESETS = """
[default]
gate = "off"
resize.sizes = [320]
watermark = false
detect = false
[document]
serve = "signed"
"""


@pytest.fixture
def space(space: Space) -> Space:
    space = configured(space)
    (space.storage.parent / "presets.toml").write_text(PRESETS)
    return space


async def test_replacement_of_a_covered_photo_warns_and_leads_to_review(space, page: Page):
    async with Fleet(space) as fleet, http_session() as http:
        api = await fleet.start_api("api,resize")
        key = Caller(http, api.url, OPERATOR)
        await page.request.post(f"{api.url}/session", headers=key.headers)
        _, photo = await key.upload(CAT)
        status = f"/status/{photo['id']}?wait=60"
        await key.json(status)
        await key.json(f"/photos/{photo['id']}/cover", "POST", json={"regions": [[0, 0, 1, 0.3]]})
        await key.json(status)
        await page.goto(f"{api.url}/#/photos/{photo['id']}")

        async with page.expect_file_chooser() as chooser:
            await page.get_by_role("button", name="Replace").click()
        file = {"name": "brighter.jpg", "mimeType": "image/jpeg", "buffer": CAT + b"\0"}
        await (await chooser.value).set_files(file)

        dialog = page.get_by_role("dialog", name=re.compile("brighter"))
        await expect(dialog).to_contain_text("the new file gets no cover")
        await dialog.get_by_role("button", name="Replace").click()
        await expect(page.locator("#toast")).to_contain_text("was uploaded", timeout=DEADLINE_MS)
        assert (await key.json(status))["public"] is False
        await page.goto(f"{api.url}/#/review")
        await expect(page.get_by_text("had covered regions, and has lost them")).to_be_visible()


@pytest.mark.long
async def test_actions_for_all_photos_respect_a_ban_and_warn_of_signed_photos(space, page: Page):
    async with Fleet(space) as fleet, http_session() as http:
        api = await fleet.start_api("api,reconcile")  # the photos need no pictures
        key = Caller(http, api.url, OPERATOR)
        await page.request.post(f"{api.url}/session", headers=key.headers)
        await key.json("/owners/eve", "PUT", json={"max_per_day": 0})
        await key.upload(CAT, owner="sam", preset="document")
        for _ in range(MORE_THAN_A_PAGE - 2):
            await key.upload(CAT, private="true")
        _, banned = await key.upload(CAT, owner="eve")

        async def for_all(shortcut: str) -> None:
            await page.goto("about:blank")
            await page.goto(api.url)
            await page.locator("a.tile").first.press("x")
            await page.get_by_role("button", name=f"Select all {MORE_THAN_A_PAGE}").click()
            await page.keyboard.press(shortcut)

        await for_all("v")
        await page.get_by_role("dialog").get_by_role("button", name="Publish").click()
        kept = "1 photo stays private, because its owner is banned."
        await expect(page.locator("#toast")).to_contain_text(kept, timeout=DEADLINE_MS)

        await for_all("p")
        await page.get_by_role("dialog").get_by_label("Preset").select_option("default")
        await expect(page.get_by_role("dialog")).to_contain_text("publishes photos that their")
        async with page.expect_response(re.compile(r"/jobs/\d+$")) as confirmation:
            await page.get_by_role("dialog").get_by_role("button", name="Reprocess").click()
        # Chromium may not keep a body that the page has read as a stream.
        job = await key.json((await confirmation.value).url.removeprefix(api.url))
        assert job["state"] in ("running", "done")
        assert job["to"] == "default"

        await page.goto(f"{api.url}/#/photos/{banned['id']}")
        await page.get_by_role("button", name="Publish").click()
        await expect(page.get_by_text("the owner is banned")).to_be_visible()
