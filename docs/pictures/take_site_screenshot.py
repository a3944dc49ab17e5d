#!/usr/bin/env python3
"""Take site.webp: the feed of the example application, with the samples.

It starts an example of its own, and needs the packages for development and Chromium:
``.venv/bin/python docs/pictures/take_site_screenshot.py``.
"""

import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Final

from playwright.sync_api import sync_playwright
from take_screenshot import CHROMIUM, HERE, WITHIN_MS, save

PORT: Final = 3100
SERVICE_PORT: Final = 8100
SIZE: Final = (1280, 528)  # the first row of photos
SCALE: Final = 1.5  # sharp on a dense screen
IS_LOADED: Final = "() => [...document.images].slice(0, 8).every((image) => image.complete)"


def take() -> bytes:
    """Return a PNG of the top of the feed."""
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=["--no-sandbox"])
        width, height = SIZE
        page = browser.new_page(
            viewport={"width": width, "height": height}, device_scale_factor=SCALE
        )
        page.goto(f"http://localhost:{PORT}")
        page.wait_for_function(IS_LOADED, timeout=WITHIN_MS)
        return page.screenshot()


def main(target: Path) -> None:
    """Run the example for as long as the picture takes."""
    with tempfile.TemporaryDirectory() as folder:
        ports = f"--port={PORT}", f"--service-port={SERVICE_PORT}"
        command = sys.executable, HERE.parent / "example/run.py", folder, *ports
        with subprocess.Popen(command, stdout=subprocess.PIPE) as example:  # noqa: S603
            try:
                if not any(line.startswith(b"the site is on") for line in example.stdout or ()):
                    sys.exit("the example did not start")
                picture = take()
            finally:
                example.terminate()
    save(picture, target)


if __name__ == "__main__":
    main(Path(sys.argv[1]) if len(sys.argv) > 1 else HERE / "site.webp")
