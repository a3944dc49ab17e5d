"""Public crops, made by a worker that runs only the stage ``resize``."""

from base64 import b64encode
from functools import partial
from io import BytesIO
from itertools import groupby
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from PIL import Image

from support.hdr_photos import phone_photo, stored_gain_map
from support.pictures import gaussian_noise, save
from support.servers.processes import Fleet, RoleProcess

PRESETS = "".join(
    f"""
    [{unmarked}]
    resize.sizes = [900]
    detect = false
    [{unmarked}.watermark]
    unmarked = "{unmarked}"
    text = "{{owner}}"
    owner_logo = true
    opacity = 1
    contrast = 1
    """
    for unmarked in ("served", "withheld")
)
PRESETS += """
    [tiled]
    resize.sizes = [900]
    detect = false
    watermark = {unmarked = "withheld", owner_logo = true, opacity = 1, tile = {angle = 0}}
    """
MAGENTA, GREEN, RED, BLUE = (255, 0, 255), (0, 255, 0), (255, 0, 0), (0, 0, 255)


def logo(colour: tuple[int, int, int]) -> dict[str, str]:
    return {"logo": b64encode(save(Image.new("RGB", (200, 50), colour))).decode()}


def extent(data: bytes, colour: tuple[int, int, int]) -> tuple[int, int] | None:
    """Return the size of the box around all pixels of *colour*."""
    pixels = np.asarray(Image.open(BytesIO(data)).convert("RGB"), int)
    box = Image.fromarray(np.abs(pixels - colour).max(axis=2) < 60).getbbox()
    return box and (box[2] - box[0], box[3] - box[1])


def has_one_whole_logo(data: bytes) -> bool:
    width, height = extent(data, MAGENTA) or (0, 1)
    return width / height == pytest.approx(4, rel=0.15)


async def fetch_crop(fleet: Fleet, api: RoleProcess, photo_id: str, name: str) -> bytes:
    version = (await fleet.outcome(api, photo_id))["picture_version"]
    while True:  # a busy machine may need longer than the API waits
        async with fleet.http.get(f"{api.url}/photos/{photo_id}/{name}?v={version}") as got:
            if "no-store" not in got.headers["Cache-Control"]:  # a stand-in, or 503
                assert "immutable" in got.headers["Cache-Control"], await got.text()
                return await got.read()
            assert got.status in {200, 503}, await got.text()


async def test_crops_follow_the_focal_point_and_show_a_whole_watermark(
    fleet: Fleet, tmp_path: Path
) -> None:
    (tmp_path / "presets.toml").write_text(PRESETS)
    environment = {"PHOTO_PRESETS_FILE": str(tmp_path / "presets.toml")}
    await fleet.start("resize", environment=environment)
    api = await fleet.start_api("api,watermark", environment=environment)

    async def send(method: str, path: str, body: dict[str, Any]) -> None:
        async with fleet.http.request(method, api.url + path, json=body) as response:
            assert response.ok, await response.text()

    crop = partial(fetch_crop, fleet, api)

    # The red patch is at the left edge, and the blue one lies hidden under the watermark.
    picture = gaussian_noise((900, 600), 10).convert("RGB")
    picture.paste(RED, (0, 200, 100, 300))
    picture.paste(BLUE, (685, 550, 705, 570))
    picture.save(path := tmp_path / "photo.jpg", quality=90)
    await send("PUT", "/owners/ada", logo(MAGENTA))
    for preset in ("served", "withheld"):
        photo_id = await fleet.upload(api, path, preset=preset, owner="ada", focal_point="0.5,0.5")
        for name, size in (("w640-16x9", (640, 360)), ("w3840-1x1.png", (600, 600))):
            data = await crop(photo_id, name)
            assert Image.open(BytesIO(data)).size == size
            assert has_one_whole_logo(data), (preset, name)
            assert preset == "served" or not extent(data, BLUE)

    before = (await fleet.outcome(api, photo_id))["picture_version"]
    await send("POST", f"/photos/{photo_id}/reprocess", {})
    assert (await fleet.outcome(api, photo_id))["picture_version"] == before
    for x, shows_red in ((1, False), (0, True)):
        await send("PATCH", f"/photos/{photo_id}", {"focal_point": [x, 0.5]})
        data = await crop(photo_id, "w480-1x1")
        assert (bool(extent(data, RED)), has_one_whole_logo(data)) == (shows_red, True)

    # No run has drawn the new logo, so no moderator has seen it.
    await send("PUT", "/owners/ada", logo(GREEN))
    data = await crop(photo_id, "w320-1x1")
    assert (bool(extent(data, GREEN)), has_one_whole_logo(data)) == (False, True)

    # The tiles of a panorama are so wide that a square cannot show both ends of one.
    ends = Image.new("RGB", (200, 50), GREEN)
    ends.paste(MAGENTA, (0, 0, 40, 50))
    ends.paste(BLUE, (160, 0, 200, 50))
    await send("PUT", "/owners/ada", {"logo": b64encode(save(ends)).decode()})
    gaussian_noise((900, 100), 10).convert("RGB").save(path, quality=90)
    photo_id = await fleet.upload(api, path, preset="tiled", owner="ada", focal_point="0.5,0.5")
    data = await crop(photo_id, "w128-1x1.png")
    assert (bool(extent(data, MAGENTA)), bool(extent(data, BLUE))) == (True, True)

    (path := tmp_path / "hdr.jpg").write_bytes(phone_photo())
    photo_id = await fleet.upload(api, path, preset="withheld", focal_point="0.5,0")
    assert stored_gain_map(await crop(photo_id, "w640-16x9"))


async def test_crop_keeps_the_lines_of_a_text_with_a_phone_number(
    fleet: Fleet, tmp_path: Path
) -> None:
    (tmp_path / "presets.toml").write_text(
        r"""
        [default]
        resize.sizes = [900]
        detect = false
        watermark = {text = "SHOP\n{creator}\n{owner}", opacity = 1}
        """
    )
    environment = {"PHOTO_PRESETS_FILE": str(tmp_path / "presets.toml")}
    api = await fleet.start_api("api,resize,watermark", environment=environment)
    name = "רכב \u202a03 555\u202c"
    marked = "רכב \u200e03 555"
    async with fleet.http.put(f"{api.url}/owners/shop", json={"name": name}) as response:
        assert response.ok
    Image.new("RGB", (900, 600)).save(path := tmp_path / "black.jpg")
    photo_id = await fleet.upload(api, path, owner="shop", creator=name, focal_point="0,0")
    document = await fleet.outcome(api, photo_id)
    assert document["facts"]["watermark"]["text"] == f"SHOP\n{marked}\n{marked}"

    for creator in (name, marked):
        async with fleet.http.get(f"{api.url}/photos", params={"creator": creator}) as response:
            assert photo_id in await response.text()

    data = await fetch_crop(fleet, api, photo_id, "w480-1x1")
    has_ink = np.asarray(Image.open(BytesIO(data)).convert("L")).max(axis=1) > 128
    assert sum(is_line for is_line, _ in groupby(has_ink)) == 3
