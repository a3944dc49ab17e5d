"""The web UI of an API that needs keys."""

from pathlib import Path

import pytest
from playwright.async_api import Page, expect

from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import key_line, make_key
from photo_pipeline.api.access.caller import Scope
from support.browser import DEADLINE_MS, Seen, drop
from support.paths import SAMPLES
from support.servers.processes import Fleet


async def test_sign_in_shows_only_what_the_scopes_allow(
    fleet: Fleet, page: Page, seen: Seen
) -> None:
    key = make_key()
    lines = key_line("reader", [Scope.READ, Scope.UPLOAD], key)
    api = await fleet.start_api(environment={"PHOTO_API_KEYS": lines})
    await page.goto(f"{api.url}/#/photos?color=blue")
    field = page.get_by_label("API key")
    await field.fill("photo_wrong")
    await page.get_by_role("button", name="Continue").click()
    await expect(page.get_by_text("This key is invalid or has been revoked.")).to_be_visible()
    await field.fill(f" {key} ")
    await page.keyboard.press("Enter")
    await expect(page.get_by_role("heading", name="No matching photos")).to_be_visible()
    await expect(page.get_by_role("button", name="Upload", exact=True)).to_be_visible()
    await expect(page.get_by_role("link", name="Photos", exact=True)).to_be_visible()
    await expect(page.get_by_role("link", name="Operations")).to_be_hidden()
    await expect(page.get_by_role("link", name="Review")).to_be_hidden()
    assert key not in await page.evaluate("JSON.stringify([document.cookie, {...localStorage}])")

    await page.reload()
    await expect(page.get_by_role("heading", name="No matching photos")).to_be_visible()
    # The session ends while a photo is open: several requests are refused at once.
    await page.goto(f"{api.url}/#/photos/unknown")
    await page.context.clear_cookies()
    await page.evaluate("for (const _ of 'abc') dispatchEvent(new Event('hashchange'))")
    await field.fill(key)
    await page.keyboard.press("Enter")
    await expect(page.get_by_role("heading", name="Photo not found")).to_be_visible()
    await page.get_by_role("banner").get_by_role("button", name="Account: reader").click()
    await expect(page.get_by_role("dialog")).to_contain_text("Signed in as reader.")
    await page.get_by_role("button", name="Sign out").click()
    await expect(field).to_be_visible()
    assert [text for text in seen.complaints if "401" not in text and "404" not in text] == []


async def test_sign_in_does_not_claim_to_reconnect(fleet: Fleet, page: Page) -> None:
    """A revoked key loses its stream, and only another key can open a new stream."""
    api = await fleet.start_api()
    await page.route_web_socket("**/ws?*", lambda socket: socket.close())
    await page.goto(api.url)
    await expect(page.get_by_text("Reconnecting")).to_be_visible()
    await page.goto(f"{api.url}/#/sign-in")
    await expect(page.get_by_label("API key")).to_be_visible()
    await expect(page.get_by_text("Reconnecting")).to_be_hidden()


@pytest.mark.usefixtures("same_utc_day")
async def test_uploads_within_the_limits_of_a_key(fleet: Fleet, page: Page) -> None:
    key = make_key()
    limits = KeyLimits(preset="web", max_per_day=1)
    lines = key_line("guests", [Scope.UPLOAD], key, limits)
    api = await fleet.start_api(environment={"PHOTO_API_KEYS": lines})
    streams: list[str] = []
    page.on("websocket", lambda socket: streams.append(socket.url))
    await page.goto(api.url)
    await page.get_by_label("API key").fill(key)
    await page.keyboard.press("Enter")
    await expect(page.get_by_role("heading", name="Drop photos anywhere")).to_be_visible()
    await expect(page.get_by_text("needs the scope “read”")).to_be_visible()
    await drop(page, [SAMPLES / "cat-small.jpg"])
    await expect(page.locator("a.tile")).to_contain_text("Uploaded")
    uploads = page.get_by_role("region", name="Uploads")
    await expect(uploads).to_contain_text("1 photo uploaded")
    await drop(page, [SAMPLES / "galaxies.webp"])
    await expect(uploads).to_contain_text("1 not uploaded")
    await uploads.get_by_role("link").click()
    refused = "galaxies.webp: the daily limit of uploads and edits (1) is reached"
    await expect(page.get_by_text(refused)).to_be_visible()
    assert streams == []  # the API would refuse them


async def test_a_reader_sees_why_a_photo_failed(
    fleet: Fleet, page: Page, seen: Seen, tmp_path: Path
) -> None:
    key = make_key()
    lines = key_line("reader", [Scope.READ, Scope.UPLOAD], key)
    api = await fleet.start_api("api,workers", environment={"PHOTO_API_KEYS": lines})
    damaged = tmp_path / "damaged.jpg"
    damaged.write_bytes((SAMPLES / "coffee-gps.jpg").read_bytes()[:30_000])
    await page.goto(api.url)
    await page.get_by_label("API key").fill(key)
    await page.keyboard.press("Enter")
    await expect(page.get_by_role("heading", name="Drop photos anywhere")).to_be_visible()
    await drop(page, [damaged])
    await page.locator(".tile.failed").click(timeout=DEADLINE_MS)
    await page.get_by_text("Details").click()
    await expect(page.get_by_text("unreadable_image", exact=True)).to_be_visible()
    await page.goto(f"{api.url}/#/operations")
    await expect(page.get_by_text("Your API key does not allow this.")).to_be_visible()
    assert [text for text in seen.complaints if "Failed to load resource" not in text] == []
