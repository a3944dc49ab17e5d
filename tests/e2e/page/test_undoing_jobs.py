"""The web UI undoes jobs, and says which photos stay as they are, and why."""

from dataclasses import dataclass
from typing import Any

import pytest
from playwright.async_api import Locator, Page, Route, expect

from photo_pipeline.client import Client
from support.browser import intercept, violations
from support.paths import SAMPLES
from support.servers.processes import Fleet

ROLES = "api,resize,watermark,detect,reconcile"
TILES = ".tile.ready .caption"


@dataclass(frozen=True, slots=True)
class Site:
    """A service with a trash, the photos a.jpg, b.jpg and c.jpg, and a browser."""

    url: str
    client: Client
    ids: list[str]
    page: Page

    async def run_job(self, action: str, ids: list[str], **fields: Any) -> str:
        """Return the id of a new job. Wait for its end, unless it has further *fields*."""
        body = {"action": action, "photos": {"ids": ids}, **fields}
        job = await self.client.call("POST", "jobs", body=body)
        if not fields:
            await self.client.wait_for_job(job["id"])
        return str(job["id"])

    def row(self, job_id: str) -> Locator:
        return self.page.locator(".jobs li", has_text=f"Job {job_id} ·")

    async def undo(self, job_id: str, question: str, confirmation: str) -> None:
        await self.row(job_id).get_by_role("button", name="Undo").click()
        dialog = self.page.get_by_role("dialog", name=question)
        await expect(dialog).to_be_visible()
        await dialog.get_by_role("button", name=confirmation).click()


@pytest.fixture
async def site(fleet: Fleet, light_preset: dict[str, str], page: Page) -> Site:
    api = await fleet.start_api(ROLES, environment=light_preset | {"PHOTO_TRASH_S": "7d"})
    client = Client(api.url)
    names = ("a.jpg", "b.jpg", "c.jpg")
    ids = [(await client.upload(SAMPLES / "cat-small.jpg", name=name)).id for name in names]
    for photo_id in ids:
        await client.wait(photo_id)
    return Site(api.url, client, ids, page)


async def test_undo_of_hiding_publishes_only_what_nobody_else_has_hidden(
    site: Site, page: Page
) -> None:
    a, b, _ = site.ids
    await site.client.call("PATCH", "photos", a, body={"private": True})
    mistake = await site.run_job("hide", site.ids)
    other = await site.run_job("hide", [b])
    await page.goto(f"{site.url}/#/photos?hidden_by_job={other}")
    await expect(page.locator(".tile .caption")).to_have_text(["b.jpg"])
    await expect(page.get_by_text(f"Hidden by job {other}")).to_be_visible()

    await page.get_by_role("link", name="Operations").click()
    await site.undo(mistake, f"Undo job {mistake}?", "Undo")
    toast = page.locator("#toast")
    await expect(toast).to_contain_text("1 photo is no longer private")
    kept = "2 photos stay private, because they were also hidden by "
    await expect(toast).to_contain_text(f"{kept}job {other} (1 photo) and an API key (1 photo).")
    undo = page.locator(".jobs li").first
    await expect(undo).to_contain_text(f"Publish: 3 photos, Hidden by job {mistake}")
    await expect(undo).to_contain_text(kept)
    await expect(undo.get_by_role("link")).to_have_count(0)
    assert await violations(page) == []
    assert [(await site.client.status(each)).private for each in site.ids] == [True, True, False]


async def test_overlapping_deletions_are_undone_one_after_the_other(site: Site, page: Page) -> None:
    first = await site.run_job("delete", site.ids[:2])
    second = await site.run_job("delete", site.ids[:1])  # it finds its photo in the trash
    await page.goto(f"{site.url}/#/operations")
    toast = page.locator("#toast")
    await site.undo(second, f"Undo job {second}?", "Undo")
    await expect(toast).to_have_text(
        f"1 photo stays deleted, because it was also deleted by job {first}."
    )
    await site.undo(first, "Restore 2 photos?", "Restore")
    await expect(toast).to_have_text("2 photos restored.")


async def test_emptying_names_the_restore_that_keeps_photos(site: Site, page: Page) -> None:
    await site.run_job("delete", site.ids)
    restore = await site.run_job("restore", site.ids[:2], state="paused")
    await page.goto(f"{site.url}/#/trash")
    await page.get_by_role("button", name="Empty the trash").click()
    await page.get_by_role("dialog").get_by_role("button", name="Delete for good").click()
    kept = f"2 photos stay in the trash, to be restored by job {restore}."
    await expect(page.locator("#toast")).to_have_text(f"1 photo deleted for good. {kept}")
    await page.get_by_role("link", name="Operations").click()
    await expect(page.locator(".jobs li").first).to_contain_text(kept)


async def test_job_names_the_job_that_it_waits_for(site: Site, page: Page) -> None:
    async def add_waiting(route: Route) -> None:
        """A real job waits only for moments here, because the earlier job has so few photos."""
        body = await (await route.fetch()).json()
        for job in body.get("items", [body]):
            job |= {"state": "running", "left": job["total"], "finished_at": None, "waits_for": "7"}
        await route.fulfill(json=body)

    await site.client.delete(site.ids[0])
    await intercept(page, "**/jobs?*", add_waiting)
    await intercept(page, "**/jobs/*", add_waiting)
    await page.goto(f"{site.url}/#/trash")
    await page.get_by_role("button", name="Empty the trash").click()
    await page.get_by_role("dialog").get_by_role("button", name="Delete for good").click()
    await expect(page.locator(".toast.work")).to_contain_text("waiting for job 7")
    await page.get_by_role("link", name="Operations").click()
    await expect(page.locator(".jobs li")).to_contain_text("waiting for job 7")
