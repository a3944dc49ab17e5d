"""Measure the web UI in a browser: the first picture, 10,000 photos, and 1000 uploads at once.

Run ``python tests/bench/web_ui.py`` on an idle machine with Chromium. Frames are times between two
repaints in milliseconds.
"""

import asyncio
import json
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping
from datetime import timedelta
from itertools import cycle, islice
from pathlib import Path
from typing import Any, Final
from uuid import UUID

import aiohttp
from PIL import Image

sys.path.insert(0, str(Path(__file__).parents[1]))

from playwright.async_api import Page

from bench.ours import in_space, outcome, upload
from bench.photos import SAMPLES
from bench.processes import running
from bench.turns import open_database
from photo_pipeline.embedded.servers import embedded_servers
from support.browser import chromium, drop

GALLERY: Final = 10_000
APART: Final = timedelta(minutes=4)
UPLOADS: Final = 1000
SCROLL_S: Final = 20
STEPS: Final = {"scrolling": 60, "jumping": 900}  # pixels a frame

MEASURE: Final = """() => {
  window.frames_ = [];
  let last = performance.now();
  const frame = (now) => { frames_.push(now - last); last = now; requestAnimationFrame(frame); };
  requestAnimationFrame(frame);
}"""
SCROLL: Final = """async ([step, seconds]) => {
  const end = performance.now() + seconds * 1000;
  while (performance.now() < end) {
    await new Promise(requestAnimationFrame);
    scrollBy(0, step);
  }
  return scrollY;
}"""


async def frames(page: Page) -> dict[str, float]:
    """Return the frames since the last call."""
    found = sorted(await page.evaluate("frames_.splice(0)"))
    return {
        "p50": round(found[len(found) // 2]),
        "p99": round(found[len(found) * 99 // 100]),
        "slowest": round(found[-1]),
    }


def _copies(documents: list[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    """Yield copies of *documents*, each older than the one before; they share their files."""
    at = min(document["created_at"] for document in documents)
    for number, document in enumerate(cycle(documents)):
        at -= APART
        milliseconds = int(at.timestamp() * 1000)
        own = UUID(int=milliseconds << 80 | 7 << 76 | 2 << 62 | number)
        yield {**document, "_id": str(own), "created_at": at, "updated_at": at}


async def fill(environment: Mapping[str, str], http: aiohttp.ClientSession) -> None:
    """Process the samples, and multiply them."""
    samples = [path for path in SAMPLES.iterdir() if not path.name.startswith("MANIFEST")]
    async with running("api", environment, http) as api, running("workers", environment, http):
        for sample in samples:
            await outcome(api, await upload(api, sample, http), http)
    photos = open_database(environment["PHOTO_MONGO_URL"])["photos"]
    documents = await photos.find().to_list(None)
    await photos.insert_many(list(islice(_copies(documents), GALLERY)))


async def first_picture(page: Page) -> float:
    """Return the time from a drop to its first picture (ms)."""
    before = time.monotonic()
    await drop(page, [SAMPLES / "coffee-gps.jpg"])
    await page.wait_for_selector(".tile.moving img, .tile img[src^=blob]")
    return round((time.monotonic() - before) * 1000)


async def many_uploads(page: Page, folder: Path) -> dict[str, Any]:
    """Drop very many files at once, and return the frames after the first second."""
    with Image.open(SAMPLES / "coffee-gps.jpg") as image:
        for number in range(UPLOADS):
            image.crop((0, 0, 400 + number % 200, 400)).save(folder / f"{number:04}.jpg")
    await drop(page, sorted(folder.iterdir()))
    await page.wait_for_selector(".dock")
    await page.wait_for_timeout(1000)
    await frames(page)
    await page.wait_for_timeout(SCROLL_S * 1000)
    heap = await page.evaluate("performance.memory.usedJSHeapSize / 1e6")
    return {**await frames(page), "heap_mb": round(heap)}


async def main() -> None:
    """Print the results as JSON."""
    results: dict[str, Any] = {}
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "uploads").mkdir()
        async with (
            embedded_servers(folder / "servers") as servers,
            aiohttp.ClientSession() as http,
            chromium() as browser,
        ):
            environment = in_space(servers, folder, "page")
            await fill(environment, http)
            async with running("api", environment, http) as api:
                page = await browser.new_page(viewport={"width": 1280, "height": 800})
                await page.goto(api.url)
                await page.wait_for_selector(".tile img")
                await page.evaluate(MEASURE)
                results["first_picture_ms"] = await first_picture(page)
                for way, step in STEPS.items():
                    await frames(page)
                    reached = await page.evaluate(SCROLL, [step, SCROLL_S])
                    tiles = await page.locator(".tile").count()
                    results[way] = {**await frames(page), "pixels": reached, "tiles": tiles}
                    await page.evaluate("scrollTo(0, 0)")
                results["uploads"] = await many_uploads(page, folder / "uploads")
    print(json.dumps(results, indent=2))


if __name__ == "__main__":
    asyncio.run(main())
