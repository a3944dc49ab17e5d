"""The licence, the credit and the time of publication in the web UI."""

from playwright.async_api import Page, expect

from photo_pipeline.client import Client
from support.browser import Seen, expect_stream, violations
from support.page_service import picture
from support.servers.processes import RoleProcess

CC_BY = "https://creativecommons.org/licenses/by/4.0/"
NAMES = ".gallery .tile .caption"


async def _upload(
    client: Client, name: str, size: tuple[int, int], *, private: bool = False
) -> str:
    accepted = await client.upload(picture(size), name=name, private=private)
    return (await client.wait(accepted.id)).id


async def test_licence_and_credit_are_edited_shown_and_searched(
    shared_api: RoleProcess, page: Page, seen: Seen
) -> None:
    client = Client(shared_api.url)
    photo_id = await _upload(client, "licensed.jpg", (600, 400))
    await _upload(client, "upright.jpg", (400, 600))
    await page.goto(f"{shared_api.url}/#/photos/{photo_id}")
    await page.locator(".photo-texts .row button").click()
    await page.get_by_label("Credit", exact=True).fill("Ada / Example Press")
    await page.get_by_label("Licence", exact=True).fill("javascript:alert(1)")
    await page.keyboard.press("Enter")
    await expect(page.locator("#state-licence")).to_contain_text("begins with https://")
    await page.get_by_role("button", name="CC BY 4.0").click()
    await expect(page.locator("#state-licence")).to_have_text("Saved")
    assert await violations(page) == []
    await page.get_by_role("button", name="Done").click()

    await expect(page.locator(".credits")).to_contain_text("Ada / Example Press")
    await expect(page.get_by_role("link", name="CC BY 4.0")).to_have_attribute("href", CC_BY)
    await page.get_by_role("link", name="Photos with this licence").click()
    await expect(page.locator(NAMES)).to_have_text(["licensed.jpg"])
    await page.get_by_role("button", name="Remove filter: CC BY 4.0").click()
    await page.locator("#search").fill("portrait")
    await page.get_by_role("option", name="Portrait format").click()
    await expect(page.locator(NAMES)).to_have_text(["upright.jpg"])
    assert [text for text in seen.complaints if "status of 400" not in text] == []


async def test_published_draft_leads_the_order_of_publication(
    shared_api: RoleProcess, page: Page
) -> None:
    client = Client(shared_api.url)
    draft = await _upload(client, "draft.jpg", (600, 400), private=True)
    await _upload(client, "public.jpg", (600, 400))
    async with expect_stream(page):
        await page.goto(shared_api.url)
    await page.get_by_label("Sort order").select_option("Last published")
    await expect(page.locator(NAMES)).to_have_text(["public.jpg"])

    await client.update(draft, private=False)

    await expect(page.locator(NAMES)).to_have_text(["draft.jpg", "public.jpg"])
    await page.get_by_role("link", name="draft.jpg").click()
    await expect(page.locator(".visibility")).to_contain_text("First published on")
    await page.get_by_role("link", name="Older photo").click()
    await expect(page.get_by_role("heading", name="public.jpg")).to_be_visible()
