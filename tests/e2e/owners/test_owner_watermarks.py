"""One preset gives each photographer their own watermark, in real processes."""

import json
from base64 import b64encode
from io import BytesIO
from pathlib import Path
from typing import Any

from PIL import Image, ImageStat

from photo_pipeline.runtime.urls.signed_urls import Signer
from support import noto
from support.pictures import save
from support.servers.commands import NO_UNDERSTANDING, run_command
from support.servers.processes import Fleet, Space
from support.waiting import until

SECRET = "the-secret-of-this-test"  # noqa: S105
PRESETS = f"""
[community]
detect = false
resize.sizes = [640]
resize.renditions = [{{ name = "motion", width = 200, format = "webp", animation = "all" }}]
[community.watermark]
renditions = ["640", "motion"]
text = "© {{year}} {{creator}}"
fallback_text = "© Community"
owner_logo = true
opacity = 1
position = "centre"
font_files = ["{noto.font_file("Devanagari")}"]
unmarked = "withheld"

[agency]
detect = false
resize.sizes = [640, 320]
watermark = {{ renditions = ["320"], unmarked = "signed" }}
"""


def logo(colour: str) -> str:
    return b64encode(save(Image.new("RGB", (60, 60), colour), "PNG")).decode()


def centre_colours(data: bytes) -> set[str]:
    """Return the channel that dominates the centre of each frame."""
    picture, found = Image.open(BytesIO(data)), set()
    for frame in range(getattr(picture, "n_frames", 1)):
        picture.seek(frame)
        x, y = picture.width // 2, picture.height // 2
        mean = ImageStat.Stat(picture.convert("RGB").crop((x - 4, y - 4, x + 4, y + 4))).mean
        found.add("RGB"[mean.index(max(mean))] if max(mean) - min(mean) > 100 else "grey")
    return found


async def test_each_owner_gets_their_own_watermark(  # noqa: PLR0915  # one service for all
    fleet: Fleet, space: Space, tmp_path: Path
) -> None:
    presets = tmp_path / "presets.toml"
    presets.write_text("# none yet")
    environment = {"PHOTO_PRESETS_FILE": str(presets), "PHOTO_SIGNING_SECRETS": SECRET}
    api = await fleet.start_api("api,resize,watermark", environment=environment)

    async def call(method: str, path: str, body: object = None) -> Any:
        async with fleet.http.request(method, api.url + path, json=body) as response:
            assert response.ok, await response.text()
            is_json = response.content_type == "application/json"
            return await (response.json() if is_json else response.read())

    async def drawn(photo_id: str) -> str | None:
        document = await fleet.outcome(api, photo_id)
        assert document["status"] == "done", document
        text: str | None = document["facts"]["watermark"]["text"]
        return text

    async def reprocessed(photo_id: str) -> str | None:
        await call("POST", f"/photos/{photo_id}/reprocess", {})
        return await drawn(photo_id)

    async def has_presets() -> bool:
        return "community" in [each["name"] for each in (await call("GET", "/presets"))["presets"]]

    presets.write_text(PRESETS)
    await until(has_presets)

    still, moving, exif = tmp_path / "still.jpg", tmp_path / "moving.gif", Image.Exif()
    exif[0x013B] = "Cy Camera"  # Artist
    exif.get_ifd(0x8769)[0x9003] = "2019:07:14 00:30:00"  # DateTimeOriginal
    frames = [Image.new("RGB", (640, 480), (grey,) * 3) for grey in (90, 120)]
    frames[0].save(still, exif=exif)
    frames[0].save(moving, save_all=True, append_images=frames[1:], duration=100)

    # The same bytes, and another watermark for each.
    await call("PUT", "/owners/priya", {"name": noto.HINDI})
    await call("PUT", "/owners/ada", {"name": "Ada", "logo": logo("red")})
    await call("PUT", "/owners/emoji", {"name": "🎞"})
    expected = [
        ({}, "© 2019 Cy Camera"),
        ({"owner": "unregistered"}, "© 2019 Cy Camera"),
        ({"owner": "emoji"}, "© Community"),
        ({"owner": "ada"}, None),
        ({"owner": "priya", "creator": "Ann", "taken_at": "2001-02-03T04:05:06"}, "© 2001 Ann"),
        ({"owner": "priya"}, f"© 2019 {noto.HINDI}"),
    ]
    for fields, text in expected:
        photo_id = await fleet.upload(api, still, preset="community", **fields)
        assert await drawn(photo_id) == text

    async def verify() -> dict[str, Any]:
        settings = space.environment | NO_UNDERSTANDING
        verified = await run_command("verify", "--json", environment=settings)
        assert verified.status == 0, verified
        return dict(json.loads(verified.output))

    await call("PUT", "/owners/priya", {"name": "Priya Rao"})
    assert (await verify())["older"] == 2, "only the copies with the earlier name are not compared"
    assert await reprocessed(photo_id) == "© 2019 Priya Rao"
    assert centre_colours(await call("GET", f"/photos/{photo_id}/w320")) == {"grey"}
    await call("PATCH", f"/photos/{photo_id}", {"owner": "ada"})
    assert await drawn(photo_id) is None
    assert centre_colours(await call("GET", f"/photos/{photo_id}/w320")) == {"R"}

    photo_id = await fleet.upload(api, moving, preset="community", owner="ada")
    assert await drawn(photo_id) is None
    assert centre_colours(await call("GET", f"/photos/{photo_id}/motion-watermarked")) == {"R"}
    await call("PUT", "/owners/ada", {"logo": logo("blue")})
    assert await reprocessed(photo_id) is None
    assert centre_colours(await call("GET", f"/photos/{photo_id}/motion-watermarked")) == {"B"}

    await call("DELETE", f"/photos/{photo_id}")
    assert not (await call("GET", f"/status/{photo_id}")).get("facts", {}).get("watermark")

    # A signed width is a preview too, and its response names the clean picture.
    photo_id = await fleet.upload(api, still, preset="agency")
    await drawn(photo_id)
    sign, path = Signer(secrets=(SECRET.encode(),)).sign, f"/photos/{photo_id}"
    async with fleet.http.get(api.url + sign(f"{path}/w640", "")) as response:
        assert (response.status, response.headers["Reserved-Rendition"]) == (200, "640")
    for url in (f"{path}/w640.webp", sign(f"{path}/w320.webp", "")):
        async with fleet.http.get(api.url + url) as response:
            assert "Reserved-Rendition" not in response.headers
    for url in (f"{path}/w640.webp", *(sign(f"{path}/w{w}.webp", "") for w in (320, 640))):
        assert await call("GET", url) == await call("GET", f"{path}/320-watermarked")
