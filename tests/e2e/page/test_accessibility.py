"""Accessibility of every view: screen readers, small windows, zoom, both themes, each language."""

from pathlib import Path
from typing import NamedTuple

import pytest
from playwright.async_api import Browser, Page, expect

from support.browser import violations, watch
from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess

PRESETS = """\
[careful]
gate = "hold"
detect = { review = 0.1, block = 0.9 }
"""
LANGUAGES = ("en-GB", "es-MX")
WIDTHS = (320, 390, 640, 1280, 1920)
"""The third is a window of 1280 pixels at a zoom of 200 %."""
DARK = "dark"
DIALOG = "dialog[open]"
GO_TO = """route => new Promise(shown => {
  addEventListener("hashchange", () => shown(), {once: true});
  location.hash = `#/${route}`;
})"""


class View(NamedTuple):
    """A route, keys to press there, and an English heading that appears once it has loaded.

    The keys continue from the view before. The key ``unfold`` opens all folded sections.
    Its element ``shows`` appears in every language.
    """

    route: str
    heading: str
    keys: str = ""
    shows: str = "main"


async def _fill(fleet: Fleet, api: RoleProcess, folder: Path) -> list[View]:
    """Upload a photo for each state; return every view."""
    damaged = folder / "damaged.jpg"
    damaged.write_bytes((SAMPLES / "coffee-gps.jpg").read_bytes()[:30_000])
    ready = await fleet.upload(api, SAMPLES / "astronaut.jpg", batch="order-7")
    also_ready = await fleet.upload(api, SAMPLES / "cat-small.jpg", batch="order-7")
    failed = await fleet.upload(api, damaged, batch="order-7")
    held = await fleet.upload(api, SAMPLES / "drum-orientation-5.jpg", preset="careful")
    rejected = await fleet.upload(api, SAMPLES / "galaxies.webp", preset="careful")
    await fleet.outcomes(api, [ready, also_ready, failed, held, rejected])
    job = {"action": "reprocess", "photos": {"preset": "default"}, "state": "paused"}
    async with fleet.http.post(f"{api.url}/jobs", json=job) as response:
        assert response.ok
    verdict = {"verdict": "reject", "by": "ada", "reason": "advertising", "known": "spam"}
    async with fleet.http.post(f"{api.url}/review/{rejected}", json=verdict) as response:
        assert response.ok
    return [
        View("photos?color=pink&status=failed", "No matching photos"),
        View(f"photos/{ready}", "Renditions", shows=".collapsible.time"),
        View(f"photos/{ready}", "Copy as HTML", "h", DIALOG),
        View(f"photos/{ready}", "Texts", "Escape t unfold", ".facts:has(#text-title) .time[open]"),
        View(f"photos/{failed}", "The file is damaged"),
        View(f"photos/{held}", "Awaiting review"),
        View("photos/unknown", "Photo not found"),
        View("uploads", "Latest uploads"),
        View("uploads/order-7", "1 file could not be used"),
        View("operations", "Jobs"),
        View("review", "Why it is held"),
        View("review/several", "looks harmless"),
        View("review/decisions", "Decisions"),
        View("review/blocklist", "Blocklist", shows=".log li"),
        View("photos", "Today"),
        View("photos", "Keyboard shortcuts", "?", DIALOG),
        View("photos", "Today", "Escape x Shift+ArrowRight", "[type=checkbox]:checked"),
        View("photos", "Links to 2 photos", "l", DIALOG),
        View("photos", "Alt text for 2 photos", "Escape t", DIALOG),
        View("photos", "Tag and credit 2 photos", "Escape k", DIALOG),
        View("photos", "2 photos", "Escape c", DIALOG),
        View("photos", "Today", "Escape Escape / c", "#suggestions [role=option]"),
        View("sign-in", "Photo Pipeline"),
    ]


async def _open(page: Page, url: str, view: View, language: str) -> None:
    """Go to *view* without loading the web UI and axe-core again."""
    if page.url == "about:blank":
        await page.goto(f"{url}/#/{view.route}")
    elif not view.keys:
        await page.evaluate(GO_TO, view.route)
    await expect(page.locator("main :is(h1, h2)").first).to_be_attached()
    await expect(page.locator(".skeleton")).to_have_count(0)
    for key in view.keys.split():
        if key == "unfold":
            for summary in await page.locator(".collapsible summary").all():
                await summary.click()
            continue
        if key == "x":
            await page.locator(".tile.ready").first.focus()
        await page.keyboard.press(key)
        if key == "Escape":
            await expect(page.locator(DIALOG)).to_have_count(0)
    await expect(page.locator(view.shows).first).to_be_attached()
    if language.startswith("en"):
        await expect(page.get_by_role("heading", name=view.heading).first).to_be_visible()


async def _overflows(page: Page) -> list[str]:
    """Return what overflows: a page that scrolls sideways, and truncated texts."""
    found: list[str] = await page.evaluate(
        """() => {
          const wide = document.documentElement.scrollWidth - innerWidth;
          const cut = [...document.querySelectorAll("button, .button, label, th, dt, h1, h2, h3")]
            .filter(node => node.checkVisibility({visibilityProperty: true, opacityProperty: true}))
            .flatMap(node => [node, ...node.querySelectorAll("span, b")])
            .filter(node => !node.closest("[title], .unseen, .name, .tile, .picture, .photos-of"))
            .filter(node => getComputedStyle(node).overflowX === "hidden")
            .filter(node => node.scrollWidth > node.clientWidth + 1)
            .map(node => `cut off: ${node.textContent}`);
          return [...(wide > 0 ? [`scrolls sideways by ${wide}`] : []), ...cut];
        }"""
    )
    return found


@pytest.mark.long
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("language", LANGUAGES)
async def test_all_views_are_accessible(
    fleet: Fleet, browser: Browser, tmp_path: Path, language: str
) -> None:
    presets = tmp_path / "presets.toml"
    presets.write_text(PRESETS)
    api = await fleet.start_api(
        "api,resize,watermark,detect,reconcile",
        environment={"PHOTO_PRESETS_FILE": str(presets)},
    )
    views = await _fill(fleet, api, tmp_path)
    found = []
    async with await browser.new_context(locale=language, reduced_motion="reduce") as context:
        page = await context.new_page()
        seen = watch(page)
        for view in views:
            await _open(page, api.url, view, language)
            for width in (*WIDTHS, DARK):
                if width == DARK:
                    await page.emulate_media(color_scheme="dark")
                else:
                    await page.set_viewport_size({"width": int(width), "height": 800})
                problems = [*await violations(page), *await _overflows(page)]
                found += [f"{view.route} {view.keys} at {width}: {each}" for each in problems]
            await page.emulate_media(color_scheme="light")
        complaints = [text for text in seen.complaints if "404" not in text]
    assert found == []
    assert complaints == []
