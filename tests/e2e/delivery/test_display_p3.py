"""A browser gets the Display P3 colours of a photo from real role processes."""

from base64 import b64encode
from pathlib import Path

import numpy as np
from PIL import Image
from playwright.async_api import Page

from support.paths import SAMPLES
from support.servers.processes import Fleet
from support.sizes import fetch_size
from support.wide_gamut import PATCHES, display_p3, patch_centres, patches

PRESETS = """
[default]
gate = "off"
resize.sizes = [640]
watermark = false
detect.detectors = []

[wide]
resize = { sizes = [800, 640], wide_gamut = true }
watermark.renditions = ["800"]
detect.detectors = []

[proof]
resize = { sizes = [800], wide_gamut = true }
watermark = { renditions = ["800"], unmarked = "withheld" }
detect = false
"""
READ_PIXELS = """async ([base64, points]) => {
  const image = new Image();
  image.src = `data:image/*;base64,${base64}`;
  await image.decode();
  const canvas = new OffscreenCanvas(image.width, image.height);
  const context = canvas.getContext("2d", {colorSpace: "display-p3"});
  context.drawImage(image, 0, 0);
  return points.map(([x, y]) => [...context.getImageData(x, y, 1, 1).data.slice(0, 3)]);
}"""


async def test_colours_reach_a_browser_and_the_blocklist_spans_presets(
    fleet: Fleet, page: Page, tmp_path: Path
) -> None:
    (presets := tmp_path / "presets.toml").write_text(PRESETS)
    environment = {"PHOTO_PRESETS_FILE": str(presets)}
    api = await fleet.start_api("api,resize,watermark,detect", environment=environment)

    async def upload(preset: str, path: Path) -> str:
        photo_id = await fleet.upload(api, path, preset=preset, focal_point="0.5,0.5")
        assert (await fleet.outcome(api, photo_id))["status"] == "done"
        return photo_id

    async def error(photo_id: str, name: str, size: tuple[int, int]) -> int:
        """Return by how many levels the browser's patches differ from the upload's."""
        data = await fetch_size(fleet.http, f"{api.url}/photos/{photo_id}/{name}")
        arguments = [b64encode(data).decode(), patch_centres(size)]
        return int(np.abs(np.array(await page.evaluate(READ_PIXELS, arguments)) - PATCHES).max())

    picture = patches()
    with Image.open(SAMPLES / "cat-small.jpg") as cat:
        picture.paste(cat.resize((800, 300)), (0, 300))
    picture.save(path := tmp_path / "photo.jpg", quality=95, icc_profile=display_p3())
    wide = await upload("wide", path)
    for extension in ("jpg", "webp", "avif", "png"):
        assert await error(wide, f"w480.{extension}", (480, 360)) <= 3, extension
    assert await error(wide, "800-watermarked", (800, 600)) <= 3
    assert await error(await upload("proof", path), "w480-1x1.png", (480, 480)) <= 3
    usual = await upload("default", path)
    assert await error(usual, "w480.png", (480, 360)) > 50

    # Each upload is another file, so that only the hashes of its pixels can match.
    for quality, listed, preset in ((90, wide, "default"), (85, usual, "wide")):
        verdict = {"verdict": "reject", "known": "spam", "by": "ada"}
        async with fleet.http.post(f"{api.url}/review/{listed}", json=verdict) as response:
            assert response.status == 200, await response.text()
        picture.save(path, quality=quality, icc_profile=display_p3())
        moderation = (await fleet.outcome(api, await upload(preset, path)))["moderation"]
        assert (moderation["verdict"], moderation["reason"]) == ("blocked", "known picture: spam")
        async with fleet.http.delete(f"{api.url}/known/{listed}") as response:
            assert response.status == 200
