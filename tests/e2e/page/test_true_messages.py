"""A message of the web UI says what has happened, and not what was intended."""

from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pytest
from playwright.async_api import Locator, Page, expect

from photo_pipeline.client import Client
from photo_pipeline.errors import UnreadableImageError
from support.browser import DEADLINE_MS, drop, expect_stream
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.page_service import picture
from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess

PRESETS = """\
[default]
gate = "hold"
resize.sizes = [320]
watermark = false
detect = { detectors = ["unsafe"], review = 0.98, block = 0.99 }

[checked]
gate = "hold"
resize.sizes = [320]
watermark = false
detect = { detectors = ["unsafe"], review_text = ["phone"] }
"""
HARMLESS = picture((600, 400))
DAMAGED = (SAMPLES / "coffee-gps.jpg").read_bytes()[:30_000]


@dataclass
class Site:
    """The API with the operator's key, and the web UI in a browser."""

    api: Caller
    page: Page

    @property
    def toast(self) -> Locator:
        return self.page.locator("#toast")

    async def upload(self, data: bytes = HARMLESS, **fields: Any) -> str:
        _, accepted = await self.api.upload(data, **fields)
        await Client(self.api.url, OPERATOR).wait(accepted["id"])
        return str(accepted["id"])

    async def open(self, route: str, caller: Caller | None = None) -> None:
        key = {"key": (caller or self.api).secret}
        assert (await self.page.request.post(f"{self.api.url}/session", data=key)).ok
        async with expect_stream(self.page):
            await self.page.goto(f"{self.api.url}/#/{route}")


@pytest.fixture(scope="module")
def shared_settings(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    presets = tmp_path_factory.mktemp("presets") / "gated.toml"
    presets.write_text(PRESETS)
    return {"PHOTO_PRESETS_FILE": str(presets), "PHOTO_API_KEYS": KEYS}


@pytest.fixture
async def site(shared_pipeline: RoleProcess, page: Page) -> AsyncIterator[Site]:
    async with http_session() as http:
        yield Site(Caller(http, shared_pipeline.url, OPERATOR), page)


@pytest.mark.parametrize(
    ("data", "private", "reason"),
    [(HARMLESS, "true", "it is private"), (DAMAGED, "false", "its processing has failed")],
    ids=["private", "failed"],
)
async def test_undone_rejection_says_why_the_photo_is_not_public(
    site: Site, page: Page, data: bytes, private: str, reason: str
) -> None:
    photo_id = await site.upload(data, private=private)
    await site.api.decide(photo_id, "reject")
    await site.open(f"review/decisions?id={photo_id}")

    await page.get_by_role("button", name="Undo the decision").click()

    for message in (site.toast, page.locator(".log li")):
        await expect(message).to_contain_text(f"1 photo is still not public: {reason}.")


async def test_undone_approval_of_an_appeal_is_no_new_rejection(site: Site, page: Page) -> None:
    photo_id = await site.upload()
    await site.api.decide(photo_id, "reject")
    await site.api.json(f"/photos/{photo_id}/reports", "POST", json={"kind": "appeal"})
    await site.api.decide(photo_id, "approve")
    await site.open(f"review/decisions?id={photo_id}")

    await page.get_by_role("button", name="Undo the decision").click()

    await expect(page.locator(".log li")).to_contain_text("its appeal is open")
    await page.goto(f"{site.api.url}/#/review/{photo_id}")
    await expect(page.locator(".known > ul li")).to_contain_text(["Rejected", "Approved", "Undone"])
    await page.goto(f"{site.api.url}/#/photos/{photo_id}")
    await expect(page.locator(".history b").first).to_have_text("Decision undone")


@pytest.mark.parametrize("is_owner", [False, True])
async def test_flagged_text_gets_a_note_at_its_field(
    site: Site, page: Page, *, is_owner: bool
) -> None:
    photo_id = await site.upload(owner="ada", preset="checked")
    await site.api.decide(photo_id, "approve")  # without the OCR model, it is held
    await site.open(f"photos/{photo_id}", await site.api.token("ada") if is_owner else None)
    await page.locator(".photo-texts .row button").click()

    await page.get_by_label("Caption").fill("Call +44 20 7946 0958")
    await page.keyboard.press("Enter")

    note = "Saved, but because of this text the photo is hidden until a moderator approves it."
    finding = "" if is_owner else " It contains a phone number."
    await expect(page.locator("#state-caption")).to_have_text(note + finding)
    await page.get_by_label("Headline").fill("A harmless headline")
    await page.keyboard.press("Enter")
    await expect(page.locator("#state-headline")).to_have_text("Saved")


async def test_zip_names_a_damaged_upload(site: Site, page: Page) -> None:
    await site.upload(batch="zip")
    await site.upload(DAMAGED, batch="zip", filename="damaged.jpg")
    await site.open("photos?batch=zip")
    await page.get_by_role("checkbox", name="Select 2 photos").check()
    await page.get_by_role("button", name="Download").click()

    async with page.expect_download() as saving:
        await page.get_by_role("dialog").get_by_role("button", name="Download").click()

    await expect(site.toast).to_contain_text("The ZIP file lacks 1 photo.")
    with ZipFile(await (await saving.value).path()) as files:
        remarks = files.read("missing photos.txt").decode()
    assert "1 of 2 photos are missing" in remarks
    assert f"has failed: {UnreadableImageError.meaning()[:-1]}" in remarks


async def test_refused_upload_names_the_limit_with_its_value(site: Site, page: Page) -> None:
    await site.api.json("/owners/grace", "PUT", json={"max_bytes": 2000})
    await site.open("photos", await site.api.token("grace"))

    await drop(page, [SAMPLES / "cat-small.jpg"])

    await page.get_by_role("link", name="1 not uploaded").click()
    await expect(page.locator(".refused-files")).to_contain_text("exceed the quota of 2 kB")


async def test_upload_is_checking_with_its_preview(
    fleet: Fleet, shared_settings: dict[str, str], page: Page, tmp_path: Path
) -> None:
    settings = {"PHOTO_PRESETS_FILE": shared_settings["PHOTO_PRESETS_FILE"]}
    api = await fleet.start_api("api,resize", environment=settings)  # detection never comes
    (file := tmp_path / "new.jpg").write_bytes(HARMLESS)
    async with expect_stream(page):
        await page.goto(api.url)

    await drop(page, [file])

    await expect(page.locator(".tile .badge")).to_have_text("Checking", timeout=DEADLINE_MS)
    await expect(page.locator(".tile img")).to_be_visible()
    await page.locator(".tile").click()
    await expect(page.locator(".visibility")).to_contain_text("unless moderation holds it")
    await expect(page.locator(".picture img")).to_be_visible()
