"""Every place for everybody: screen readers, small windows, zoom, both colours, each language."""

from pathlib import Path
from typing import Any, NamedTuple

import pytest
from playwright.async_api import Browser, Page, expect

from support.browser import watch
from support.paths import ROOT, SAMPLES
from support.servers.processes import Fleet, RoleProcess

AXE = ROOT / "tests" / "support" / "axe" / "axe.min.js"
PRESETS = """\
[careful]
gate = "hold"
detect = { review = 0.1, block = 0.9 }
"""
PLACED = ("color-contrast", "scrollable-region-focusable", "target-size")
"""The rules whose result depends on where things are, and not only on what is shown."""
WIDTHS = (320, 390, 640, 1280, 1920)
"""The third is a window of 1280 pixels at a zoom of 200 %."""
DARK = "dark"
GO_TO = """address => new Promise(shown => {
  addEventListener("hashchange", () => shown(), {once: true});
  location.hash = `#/${address}`;
})"""

Checks = dict[str, dict[int | str, tuple[str, ...] | None]]
"""By language and width (or in the dark) the rules to check; None for all."""
MAX_TELLING: Checks = {
    "en-GB": {320: None, 1280: PLACED, DARK: ("color-contrast",)},
    "es-MX": {320: PLACED, 640: PLACED},
}
ALL: Checks = {language: dict.fromkeys((*WIDTHS, DARK)) for language in MAX_TELLING}


class Place(NamedTuple):
    """An address, keys to press there, and a heading that shows in English when all is there."""

    address: str
    heading: str
    keys: str = ""


async def _fill(fleet: Fleet, api: RoleProcess, folder: Path) -> list[Place]:
    """Upload a photo for each state; return every place."""
    damaged = folder / "damaged.jpg"
    damaged.write_bytes((SAMPLES / "coffee-gps.jpg").read_bytes()[:30_000])
    ready = await fleet.upload(api, SAMPLES / "astronaut.jpg", batch="order-7")
    also_ready = await fleet.upload(api, SAMPLES / "cat-small.jpg", batch="order-7")
    failed = await fleet.upload(api, damaged, batch="order-7")
    held = await fleet.upload(api, SAMPLES / "drum-orientation-5.jpg", preset="careful")
    rejected = await fleet.upload(api, SAMPLES / "galaxies.webp", preset="careful")
    await fleet.outcomes(api, [ready, also_ready, failed, held, rejected])
    job = {"action": "reprocess", "photos": {"preset": "default"}, "state": "paused"}
    async with fleet.http.post(f"{api.url}/jobs", json=job) as answer:
        assert answer.ok
    verdict = {"verdict": "reject", "by": "ada", "reason": "advertising"}
    async with fleet.http.post(f"{api.url}/review/{rejected}", json=verdict) as answer:
        assert answer.ok
    select = "x Shift+ArrowRight"
    return [
        Place("photos", "Today"),
        Place("photos", "Today", "/ c"),
        Place("photos", "Keys", "?"),
        Place("photos", "Today", select),
        Place("photos", "Links to 2 photos", f"{select} l"),
        Place("photos", "Alt texts of 2 photos", f"{select} t"),
        Place("photos", "2 photos", f"{select} c"),
        Place("photos?color=pink&status=failed", "No photo matches"),
        Place(f"photos/{ready}", "Renditions"),
        Place(f"photos/{failed}", "The file is damaged"),
        Place(f"photos/{held}", "Waits for review"),
        Place("photos/unknown", "No such photo"),
        Place("uploads", "Latest uploads"),
        Place("uploads/order-7", "1 cannot be used"),
        Place("operations", "Jobs"),
        Place("review", "Why it is here"),
        Place("review/several", "looks harmless"),
        Place("review/decisions", "Decisions"),
        Place("sign-in", "Photo Pipeline"),
    ]


async def _open(page: Page, url: str, place: Place, language: str) -> None:
    """Go to *place*; load the page and axe-core again only after keys have changed its state."""
    if await page.evaluate("window.reusable && location.hash") not in (None, f"#/{place.address}"):
        await page.evaluate(GO_TO, place.address)
    else:
        await page.goto("about:blank")
        await page.goto(f"{url}/#/{place.address}")
        await page.add_script_tag(path=AXE)
    await page.evaluate("keys => { window.reusable = keys ? undefined : true }", place.keys)
    await expect(page.locator("main :is(h1, h2)").first).to_be_attached()
    await expect(page.locator(".skeleton")).to_have_count(0)
    if place.keys:
        if "x" in place.keys.split():
            await page.locator(".tile.ready").first.focus()
        for key in place.keys.split():
            await page.keyboard.press(key)
    if language.startswith("en"):
        await expect(page.get_by_role("heading", name=place.heading).first).to_be_visible()


async def _violations(page: Page, rules: tuple[str, ...] | None) -> list[str]:
    """Run axe-core with these rules; what has passed stays in the browser."""
    found = await page.evaluate(
        """async rules => {
          const options = {resultTypes: ["violations"], ...(rules && {runOnly: rules})};
          return (await axe.run(options)).violations;
        }""",
        rules,
    )
    return [_describe(violation) for violation in found]


def _describe(violation: dict[str, Any]) -> str:
    return f"{violation['id']}: {[node['target'] for node in violation['nodes']]}"


async def _beyond(page: Page) -> list[str]:
    """Return what does not fit: a page that scrolls sideways, and words of the page cut off."""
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


@pytest.mark.parametrize(
    "checks",
    [
        pytest.param(MAX_TELLING, id="most telling"),
        pytest.param(ALL, id="all", marks=[pytest.mark.long, pytest.mark.timeout(1800)]),
    ],
)
async def test_no_place_has_a_barrier(
    fleet: Fleet, browser: Browser, tmp_path: Path, checks: Checks
) -> None:
    presets = tmp_path / "presets.toml"
    presets.write_text(PRESETS)
    api = await fleet.start_api(
        "api,resize,watermark,detect,reconcile",
        environment={"PHOTO_PRESETS_FILE": str(presets)},
    )
    places = await _fill(fleet, api, tmp_path)
    found, complaints = [], []
    for language, rules_by_width in checks.items():
        # axe-core is added to the page as an inline script.
        async with await browser.new_context(
            locale=language, bypass_csp=True, reduced_motion="reduce"
        ) as context:
            page = await context.new_page()
            seen = watch(page)
            for place in places:
                await _open(page, api.url, place, language)
                for width, rules in rules_by_width.items():
                    if width == DARK:
                        await page.emulate_media(color_scheme="dark")
                    else:
                        await page.set_viewport_size({"width": int(width), "height": 800})
                    problems = [*await _violations(page, rules), *await _beyond(page)]
                    found += [
                        f"{place.address} {place.keys} in {language} at {width}: {each}"
                        for each in problems
                    ]
                await page.emulate_media(color_scheme="light")
            complaints += [text for text in seen.complaints if "404" not in text]
    assert found == []
    assert complaints == []
