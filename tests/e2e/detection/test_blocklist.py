"""Real role processes hold a blocked picture when it is uploaded again."""

from pathlib import Path
from typing import Any

from PIL import Image

from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess

PHOTO = SAMPLES / "cat-small.jpg"
HELD = ("off", "blocked", "known picture: spam")


async def _moderation(fleet: Fleet, api: RoleProcess, photo_id: str) -> Any:
    found = (await fleet.outcome(api, photo_id))["moderation"]
    return found and (found["gate"], found["verdict"], found["reason"])


async def test_blocked_picture_is_held_in_any_form(fleet: Fleet, tmp_path: Path) -> None:
    presets = tmp_path / "presets.toml"
    presets.write_text('[default]\ngate = "off"\n[gated]\ngate = "hold"\n')
    environment = {"PHOTO_PRESETS_FILE": str(presets)}
    api = await fleet.start_api("api,resize,watermark", environment=environment)
    detect = await fleet.start("detect", environment=environment)
    first = await fleet.upload(api, PHOTO, preset="gated")
    assert await _moderation(fleet, api, first) == ("hold", "passed", None)
    verdict = {"verdict": "reject", "known": "spam", "by": "ada"}
    async with fleet.http.post(f"{api.url}/review/{first}", json=verdict) as response:
        assert response.status == 200

    smaller = tmp_path / "smaller.webp"
    with Image.open(PHOTO) as image:
        image.reduce(2).save(smaller, quality=60)
    assert await _moderation(fleet, api, await fleet.upload(api, smaller)) == HELD
    other = await fleet.upload(api, SAMPLES / "coffee-gps.jpg")
    assert await _moderation(fleet, api, other) is None

    await detect.terminate()  # without it, only the same file is recognized
    again = await fleet.upload(api, PHOTO)
    assert (await fleet.status(api, again))["moderation"]["verdict"] == "blocked"
    async with fleet.http.delete(f"{api.url}/known/{first}") as response:
        assert response.status == 200
    await fleet.start("detect", environment=environment)
    assert await _moderation(fleet, api, again) is None  # the picture was unblocked meanwhile
