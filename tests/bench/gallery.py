"""Measure the gallery with 10,000 photos: scrolling, a jump to its end, selecting all of them.

Run ``python tests/bench/gallery.py``. The numbers are milliseconds of CPU time of the browser's
main thread, from a trace: the longest task, which no frame can be faster than, and all tasks for
each 1000 pixels. So they hardly depend on what else the machine does. The API keeps its photos in
memory.
"""

import asyncio
import json
import sys
from collections.abc import Awaitable, Callable
from datetime import timedelta
from pathlib import Path
from typing import Any, Final

sys.path.insert(0, str(Path(__file__).parents[1]))

from playwright.async_api import Browser, Page

from bench.web_ui import SCROLL
from support.browser import chromium
from support.gallery import gallery

PHOTOS: Final = 10_000
APART: Final = timedelta(minutes=30)
SCROLL_S: Final = 8
STEPS: Final = {"scrolling": 60, "fast": 300, "jumping": 900}  # pixels a frame
TASK: Final = "RunTask"


async def tasks(browser: Browser, page: Page, act: Callable[[], Awaitable[Any]]) -> list[float]:
    """Return the CPU times of the main thread's tasks while *act* runs, the longest first."""
    await browser.start_tracing(page=page, categories=["devtools.timeline", "toplevel"])
    await act()
    events = json.loads(await browser.stop_tracing())["traceEvents"]
    names = {(e["pid"], e["tid"]): e["args"]["name"] for e in events if e["name"] == "thread_name"}
    main = {thread for thread, name in names.items() if name == "CrRendererMain"}
    found = [e for e in events if e["name"].endswith(TASK) and (e["pid"], e["tid"]) in main]
    return sorted((e.get("tdur", 0) / 1000 for e in found), reverse=True)


async def main() -> None:
    """Print the results as JSON."""
    results: dict[str, Any] = {}
    async with gallery(PHOTOS, apart=APART) as service, chromium() as browser:
        page = await browser.new_page(viewport={"width": 1280, "height": 800})
        await page.goto(service.url)
        await page.wait_for_selector(".tile img")
        for way, step in STEPS.items():
            times = await tasks(browser, page, lambda n=step: page.evaluate(SCROLL, [n, SCROLL_S]))
            pixels = await page.evaluate("scrollY")
            results[way] = {
                "longest": round(times[0]),
                "per 1000 px": round(sum(times) / pixels * 1000, 1),
                "pixels": round(pixels),
            }
            await page.evaluate("scrollTo(0, 0)")

        async def jump() -> None:
            days = page.get_by_role("navigation", name="Days").get_by_role("link")
            await days.last.click()
            await page.wait_for_timeout(3000)

        async def read_all() -> None:
            oldest = page.locator(f".tile[href='#/photos/{service.ids[-1]}']")
            while not await oldest.count():
                await page.evaluate("scrollTo(0, document.documentElement.scrollHeight)")
                await page.wait_for_timeout(50)

        for way, act in {
            "read all": read_all,
            "scrolling in all": lambda: page.evaluate(SCROLL, [-60, SCROLL_S]),
            "select all": lambda: page.keyboard.press("Control+a"),
            "last day": jump,
        }.items():
            if act is jump:
                await page.reload()  # with the first photos only
                await page.get_by_role("navigation", name="Days").wait_for()
            results[way] = {"longest": round((await tasks(browser, page, act))[0])}
    print(json.dumps(results, indent=2))


if __name__ == "__main__":
    asyncio.run(main())
