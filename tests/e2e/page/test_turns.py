"""The photo view says that a photo waits for its turn."""

from playwright.async_api import Page, expect

from photo_pipeline.domain.photo import StageSlot
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.status import PhotoStatus
from support.gallery import gallery

DEFERRED = {
    "status": PhotoStatus.QUEUED,
    "background": True,
    "deferred": True,
    "finished_at": None,
    "stages": dict.fromkeys(PIPELINE, StageSlot()),
}


async def test_deferred_photo_waits_for_earlier_uploads(page: Page) -> None:
    states = page.locator(".results li > span")
    async with gallery(1, changes={0: DEFERRED}) as service:
        await page.goto(f"{service.url}/#/photos/{service.ids[0]}")
        await expect(states).to_have_text(["Waiting for earlier uploads", "Waiting", "Waiting"])
        await service.change(service.ids[0], background=False)
        await page.reload()
        await expect(states).to_have_text(["Waiting"] * 3)
