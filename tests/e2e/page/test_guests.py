"""The photo's view says that guests cannot see a photo, and has the way back."""

from playwright.async_api import Page, expect

from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess


async def test_photo_is_shown_to_guests_again(
    fleet: Fleet, shared_api: RoleProcess, page: Page
) -> None:
    photo_id = await fleet.upload(shared_api, SAMPLES / "cat-small.jpg", private="true")
    await fleet.outcome(shared_api, photo_id)
    url = f"{shared_api.url}/photos/{photo_id}"
    async with fleet.http.patch(url, json={"private": True}) as response:
        assert (await response.json())["hidden_from_guests"]
    await page.goto(f"{shared_api.url}/#/photos/{photo_id}")
    section = page.locator(".visibility")

    await section.get_by_role("button", name="Show to guests").click()

    await expect(section).not_to_contain_text("guests")
    await expect(section.get_by_role("heading")).to_have_text("Private")
