#!/usr/bin/env python3
"""Take page.webp and review.webp of the web UI, and proofs.webp of a share, with the samples.

It starts a pipeline of its own, and needs the packages for development and Chromium:
``.venv/bin/python docs/pictures/take_screenshot.py``.
"""

import asyncio
import io
import os
import sys
import tempfile
from asyncio.subprocess import DEVNULL, PIPE
from html import escape
from pathlib import Path
from typing import Final

from PIL import Image
from playwright.async_api import Page, async_playwright, expect

from photo_pipeline.client import Client

HERE: Final = Path(__file__).resolve().parent
SAMPLES: Final = HERE.parents[1] / "samples"
CHROMIUM: Final = "/usr/lib/chromium/chromium-headless-shell"
SIZE: Final = (1280, 740)
READY: Final = 4  # photos, when the gallery's picture is taken
WITHIN_MS: Final = 120_000
ARE_LOADED: Final = "() => [...document.images].every((image) => image.complete)"
SETTINGS: Final = {
    "PHOTO_HTTP_PORT": "0",
    "PHOTO_HEALTH_PORT": "0",
    "PHOTO_UNDERSTANDING": "search",  # as in `make run`
}
# A model may hold a harmless sample, which would then have no picture.
PRESETS: Final = """
[default]
gate = "off"

[shoot]
watermark.text = "© {creator}"

[no-pets]
gate = "hold"
detect.rules.pet = ["a cat", "a dog"]
"""
OWNER: Final = "example-aitzol"
FOLDER: Final = "Summer in the mountains"
SHOOT: Final = {
    "Summer-1.jpg": "dogs-orientation-6.jpg",
    "Summer-2.jpg": "mountains-orientation-3.jpg",
}
PROOFS_STYLE: Final = """
body { width: fit-content; margin: 0; padding: 24px 32px; font: 15px system-ui }
h1 { margin: 0 0 20px; font: 28px serif }
figure { display: inline-block; margin: 0 12px 0 0; color: #555 }
img { display: block; height: 450px; margin-bottom: 8px }
"""


def save(png: bytes, target: Path) -> None:
    """Save the screenshot *png* as a WebP."""
    Image.open(io.BytesIO(png)).convert("RGB").save(target, quality=80, method=6)


async def take_gallery(page: Page, url: str) -> bytes:
    """Upload the samples in the web UI, and return a PNG of it while they are being processed."""
    files = [path for path in sorted(SAMPLES.iterdir()) if not path.name.startswith("MANIFEST")]
    await page.goto(url)
    async with page.expect_file_chooser() as chooser:
        await page.get_by_role("button", name="Choose photos").click()
    await (await chooser.value).set_files(files)
    await expect(page.locator(".tile img")).to_have_count(len(files), timeout=WITHIN_MS)
    ready = page.locator(".tile.ready")
    await expect(ready.nth(READY - 1)).to_be_visible(timeout=WITHIN_MS)
    await page.mouse.move(0, 0)
    picture = await page.screenshot(animations="disabled")  # no label is half faded
    await expect(ready).to_have_count(len(files), timeout=WITHIN_MS)
    return picture


async def take_review(page: Page, url: str, client: Client) -> bytes:
    """Return a PNG of the screen Review, with a photo that a rule holds."""
    uploaded = await client.upload(SAMPLES / "dogs-orientation-6.jpg", preset="no-pets")
    await client.wait(uploaded.id)
    await page.goto(f"{url}/#/review")
    await page.reload()  # ends the report of the uploads
    await page.get_by_role("button", name="Show the picture").click()
    await page.mouse.move(0, 0)
    await page.wait_for_function(ARE_LOADED)
    return await page.screenshot(animations="disabled")


async def take_proofs(page: Page, url: str, client: Client) -> bytes:
    """Return a PNG of a plain page with the photos that a guest of a share gets."""
    for name, sample in SHOOT.items():
        uploaded = await client.upload(
            SAMPLES / sample, name=name, owner=OWNER, folder=FOLDER, preset="shoot", private=True
        )
        await client.wait(uploaded.id)
    share = await client.create_share(OWNER, FOLDER, view="guest")
    response = await page.request.get(f"{url}/photos", params={"token": share.token})
    figures = "".join(
        f'<figure><img srcset="{escape(photo["srcset_auto"])}">{photo["filename"]}</figure>'
        for photo in (await response.json())["items"]
    )
    html = f"<!doctype html><style>{PROOFS_STYLE}</style><h1>{FOLDER}</h1>{figures}"
    await page.route(
        f"{url}/proofs", lambda route: route.fulfill(body=html, content_type="text/html")
    )
    await page.goto(f"{url}/proofs")  # the pictures' URLs are relative to the API
    return await page.locator("body").screenshot()


async def take_all(url: str, target: Path) -> None:
    """Save the pictures of the service at *url* in the folder *target*."""
    async with async_playwright() as playwright, Client(url) as client:
        browser = await playwright.chromium.launch(executable_path=CHROMIUM, args=["--no-sandbox"])
        width, height = SIZE
        page = await browser.new_page(viewport={"width": width, "height": height})
        save(await take_gallery(page, url), target / "page.webp")
        save(await take_review(page, url, client), target / "review.webp")
        save(await take_proofs(page, url, client), target / "proofs.webp")
        await browser.close()


async def main(target: Path) -> None:
    """Run the whole pipeline for as long as the pictures take."""
    with tempfile.TemporaryDirectory() as folder:
        presets = Path(folder, "presets.toml")
        await asyncio.to_thread(presets.write_text, PRESETS)
        service = await asyncio.create_subprocess_exec(
            *(sys.executable, "-m", "photo_pipeline"),
            *("--role", "all", "--embedded", "--data", folder),
            env=os.environ | SETTINGS | {"PHOTO_PRESETS_FILE": str(presets)},
            stdout=PIPE,
            stderr=DEVNULL,
        )
        ready = await service.stdout.readline() if service.stdout else b""
        try:
            await take_all(ready.decode().removeprefix("ready: ").strip().rstrip("/"), target)
        finally:
            service.terminate()
            await service.wait()


if __name__ == "__main__":
    asyncio.run(main(Path(sys.argv[1]) if len(sys.argv) > 1 else HERE))
