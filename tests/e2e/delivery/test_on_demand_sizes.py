"""On-demand sizes, made by real workers."""

import asyncio
from io import BytesIO
from pathlib import Path

from PIL import ExifTags, Image, ImageChops, ImageStat

from photo_pipeline.runtime.urls.signed_urls import Signer
from support.paths import SAMPLES
from support.servers.processes import DEBUG, Fleet, RoleProcess, Space
from support.sizes import fetch_size
from support.waiting import until

PHOTO = SAMPLES / "coffee-gps.jpg"
SECRET = "the-secret-of-this-test"  # noqa: S105
PRESETS = """
[default]
gate = "off"

[proof]
watermark = { renditions = ["1280"], text = "PROOF ONLY", scale = 0.5, unmarked = "withheld" }
[small]
resize.sizes = [200, 100]
watermark = false
detect = false
"""
CHROME = "image/avif,image/webp,image/apng,image/svg+xml,image/*,*/*;q=0.8"


async def test_on_demand_sizes_are_served_by_url(
    fleet: Fleet, space: Space, tmp_path: Path
) -> None:
    (presets := tmp_path / "presets.toml").write_text(PRESETS)
    environment = {"PHOTO_PRESETS_FILE": str(presets), "PHOTO_SIGNING_SECRETS": SECRET}
    api = await fleet.start_api("api,workers", environment=environment | DEBUG)

    async def fetch(url: str, accept: str = "*/*") -> tuple[bytes, Image.Image]:
        data = await fetch_size(fleet.http, api.url + url, accept)
        return data, Image.open(BytesIO(data))

    photo_id = await fleet.upload(api, PHOTO)
    document = await fleet.outcome(api, photo_id)
    (same,) = {
        data
        for data, _ in await asyncio.gather(*(fetch(f"/photos/{photo_id}/w240") for _ in range(9)))
    }
    _, small = await fetch(f"/photos/{photo_id}/w240", "image/webp")
    with Image.open(BytesIO(same)) as picture:
        assert (picture.format, small.format) == ("JPEG", "WEBP")
        assert (
            picture.size == small.size == (240, round(240 * document["height"] / document["width"]))
        )
    signer = Signer(secrets=(SECRET.encode(),))
    _, cropped = await fetch(signer.sign(f"/photos/{photo_id}/200x100", ""))
    assert cropped.size == (200, 100)

    await _sizes_outlast_their_clients(fleet, space, api, photo_id, signer)

    # If the clean pictures are withheld, a size is made from the watermarked one.
    photo_id = await fleet.upload(api, PHOTO, preset="proof")
    document = await fleet.outcome(api, photo_id)
    (watermarked,) = document["renditions"]
    _, found = await fetch(f"/photos/{photo_id}/w480.jpg")
    _, watermarked_image = await fetch(watermarked["url"])
    with Image.open(PHOTO) as without:
        assert _difference(found, watermarked_image) * 3 < _difference(found, without)

    # The largest AVIF is made of the original, with its edit and without its location.
    photo_id = await fleet.upload(api, PHOTO, preset="small")
    await fleet.outcome(api, photo_id)
    edit = {"edit": {"rotate": 90, "crop": [0, 0, 1, 0.5]}}
    async with fleet.http.patch(f"{api.url}/photos/{photo_id}", json=edit) as response:
        assert response.ok, await response.text()
    document = await fleet.outcome(api, photo_id)
    for url, width in (each.split() for each in document["srcset_auto"].split(", ")):
        (_, avif), (_, jpeg) = await fetch(url, CHROME), await fetch(url)
        assert (avif.format, jpeg.format, f"{avif.width}w") == ("AVIF", "JPEG", width)
        assert max(ImageStat.Stat(ImageChops.difference(avif, jpeg)).mean) < 8
        assert not avif.getexif().get_ifd(ExifTags.IFD.GPSInfo)

    photo_id = await fleet.upload(api, SAMPLES / "fig-cutout-alpha.png", preset="small")
    await fleet.outcome(api, photo_id)
    for accept, format_ in ((CHROME, "AVIF"), ("image/webp", "WEBP"), ("*/*", "PNG")):
        for width, expected in ((16, format_), (3840, format_.replace("AVIF", "WEBP"))):
            _, cutout = await fetch(f"/photos/{photo_id}/w{width}", accept)
            assert (cutout.format, cutout.mode) == (expected, "RGBA")


async def _sizes_outlast_their_clients(
    fleet: Fleet, space: Space, api: RoleProcess, photo_id: str, signer: Signer
) -> None:
    """Request 24 sizes at once, and stall the worker until every client has its fallback."""
    names = {f"h{height}.jpg" for height in range(10, 34)}
    (child,) = api.sandbox()
    child.suspend()
    try:
        urls = (api.url + signer.sign(f"/photos/{photo_id}/{name}", "") for name in names)
        for response in await asyncio.gather(*map(fleet.http.get, urls)):
            async with response:
                assert "no-store" in response.headers["Cache-Control"]
    finally:
        child.resume()

    def are_stored() -> bool:
        return names <= {file.name for file in space.files()}

    await until(are_stored)


def _difference(found: Image.Image, source: Image.Image) -> float:
    """Return the mean difference where the watermark is."""
    width, height = found.size
    corner = (width * 3 // 4, height * 9 // 10, width, height)
    resized = source.convert("L").resize(found.size, Image.Resampling.LANCZOS)
    difference = ImageChops.difference(found.convert("L"), resized).crop(corner)
    return ImageStat.Stat(difference).mean[0]
