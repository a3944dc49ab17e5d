"""Held photos are decided by keyboard, and decisions are undone."""

from pathlib import Path

from playwright.async_api import Page, expect

from support.browser import Seen
from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess
from support.waiting import until

PRESETS = """\
[careful]
gate = "hold"
detect = { review = 0.1, block = 0.9 }
"""
FLAGGED = SAMPLES / "drum-orientation-5.jpg"
"""Harmless: a false alarm of the detector."""
NAMES = ["first.jpg", "second.jpg"]


async def _verdict(fleet: Fleet, api: RoleProcess, photo_id: str, expected: str) -> None:
    async def decided() -> bool:
        return (await fleet.status(api, photo_id))["moderation"]["verdict"] == expected

    await until(decided)


async def _shown(page: Page, name: str) -> None:
    """Wait until a photo can be judged."""
    await expect(page.get_by_alt_text(name)).to_be_visible()
    approve = page.get_by_role("button", name="Approve", exact=True)
    await expect(approve).to_have_attribute("aria-disabled", "false")


async def test_held_photos_are_approved_and_rejected_by_keyboard(
    fleet: Fleet, page: Page, seen: Seen, tmp_path: Path
) -> None:
    presets = tmp_path / "presets.toml"
    presets.write_text(PRESETS)
    api = await fleet.start_api(
        "api,resize,watermark,detect", environment={"PHOTO_PRESETS_FILE": str(presets)}
    )
    ids = []
    for name in NAMES:
        (tmp_path / name).write_bytes(FLAGGED.read_bytes())
        ids.append(await fleet.upload(api, tmp_path / name, preset="careful"))
    await fleet.outcomes(api, ids)

    await page.goto(api.url)
    await expect(page.locator(".tile.held")).to_have_count(2)
    await expect(page.locator(".gallery img")).to_have_count(0)
    await page.keyboard.press("g")
    await page.keyboard.press("r")
    await expect(page.get_by_role("heading", name="2 photos to review")).to_be_visible()
    await expect(page.get_by_alt_text("Hidden picture")).to_be_visible()
    await page.keyboard.press("Space")
    await _shown(page, NAMES[0])

    await page.keyboard.press("a")
    await _shown(page, NAMES[1])
    await page.keyboard.press("z")
    await _shown(page, NAMES[0])
    await page.keyboard.press("a")
    await _shown(page, NAMES[1])
    for key in "rk4":
        await page.keyboard.press(key)
    await expect(page.get_by_role("heading", name="No photos to review")).to_be_visible()
    await _verdict(fleet, api, ids[0], "approved")
    await _verdict(fleet, api, ids[1], "rejected")
    assert (await fleet.status(api, ids[1]))["moderation"]["reason"] == "Privacy violation"

    async def blocklist() -> list[str]:
        async with fleet.http.get(f"{api.url}/known") as response:
            return [each["label"] for each in (await response.json())["items"]]

    assert await until(blocklist) == ["Privacy violation"]  # the entry follows the verdict

    await page.keyboard.press("g")
    await page.keyboard.press("p")
    await expect(page.locator(".tile.ready img")).to_have_count(1)
    await expect(page.locator(".tile.held")).to_contain_text("Rejected")
    assert seen.complaints == []
