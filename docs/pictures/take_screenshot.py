#!/usr/bin/env python3
"""Take page.webp: the web UI with the samples, some of which are still being processed.

It starts a pipeline of its own, and needs the packages for development and Chromium:
``.venv/bin/python docs/pictures/take_screenshot.py``.
"""

import asyncio
import io
import os
import sys
import tempfile
from asyncio.subprocess import DEVNULL, PIPE
from pathlib import Path
from typing import Final

from PIL import Image
from playwright.async_api import async_playwright, expect

HERE: Final = Path(__file__).resolve().parent
SAMPLES: Final = HERE.parents[1] / "samples"
CHROMIUM: Final = "/usr/lib/chromium/chromium-headless-shell"
SIZE: Final = (1280, 740)
READY: Final = 4  # photos, when the picture is taken
WITHIN_MS: Final = 120_000
SETTINGS: Final = {
    "PHOTO_HTTP_PORT": "0",
    "PHOTO_HEALTH_PORT": "0",
    # A model may hold a sample, whose tile would then have no picture.
    "PHOTO_PRESETS_FILE": str(HERE.parents[1] / "tests/support/servers/no_gate.toml"),
    # With these two, the web UI looks as it does after `make run`.
    "PHOTO_UNDERSTANDING": "search",
}


async def take(url: str) -> bytes:
    """Upload the samples to the page at *url*, and return a PNG of it while it works."""
    files = [path for path in sorted(SAMPLES.iterdir()) if not path.name.startswith("MANIFEST")]
    async with async_playwright() as playwright:
        browser = await playwright.chromium.launch(executable_path=CHROMIUM, args=["--no-sandbox"])
        width, height = SIZE
        page = await browser.new_page(viewport={"width": width, "height": height})
        await page.goto(url)
        async with page.expect_file_chooser() as chooser:
            await page.get_by_role("button", name="Choose photos").click()
        await (await chooser.value).set_files(files)
        await expect(page.locator(".tile img")).to_have_count(len(files), timeout=WITHIN_MS)
        ready = page.locator(".tile.ready")
        await expect(ready.nth(READY - 1)).to_be_visible(timeout=WITHIN_MS)
        await page.mouse.move(0, 0)
        picture = await page.screenshot(animations="disabled")  # no label is half faded
        await browser.close()
    return picture


async def main(target: Path) -> None:
    """Run the whole pipeline for as long as the picture takes."""
    with tempfile.TemporaryDirectory() as folder:
        service = await asyncio.create_subprocess_exec(
            *(sys.executable, "-m", "photo_pipeline"),
            *("--role", "all", "--embedded", "--data", folder),
            env=os.environ | SETTINGS,
            stdout=PIPE,
            stderr=DEVNULL,
        )
        ready = await service.stdout.readline() if service.stdout else b""
        try:
            picture = await take(ready.decode().removeprefix("ready: ").strip())
        finally:
            service.terminate()
            await service.wait()
    Image.open(io.BytesIO(picture)).convert("RGB").save(target, quality=82, method=6)


if __name__ == "__main__":
    asyncio.run(main(Path(sys.argv[1]) if len(sys.argv) > 1 else HERE / "page.webp"))
