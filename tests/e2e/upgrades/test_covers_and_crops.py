"""Today's decoders put a cover and a crop where the preceding release has put them."""

import io
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from photo_pipeline.client import Client
from released.releases import RELEASES, source_of
from support.heif_files import clap, rebuilt
from support.paths import SAMPLES
from support.pictures import save
from support.servers.processes import Fleet

pytestmark = pytest.mark.usefixtures("photos_in_files")

PRESETS = """
["*"]
watermark = false
detect = false

[default]
resize.renditions = [{ name = "lossless", longest_side = 400, format = "png" }]

[larger]
resize.renditions = [{ name = "lossless", longest_side = 401, format = "png" }]
"""
"""Both presets keep the pixels of a small photo, but their results are not reused."""
DAMAGED_MAKE = b"\x0f\x01\2\0\6\0\0\0\xff\xff\0\0"
SIDEWAYS = b"\x12\x01\3\0\1\0\0\0\6\0\0\0"


def files() -> dict[str, bytes]:
    cat = Image.open(SAMPLES / "cat-small.jpg").resize((360, 240))
    return {
        "sideways.jpg": save(cat, "JPEG", exif=exif(SIDEWAYS)),
        "damaged.jpg": save(cat, "JPEG", exif=exif(DAMAGED_MAKE, SIDEWAYS)),
        "cropped.avif": rebuilt(save(cat, "AVIF", speed=10), clap(200, 160, right=40)),
        "xmp.jp2": save(cat, "JPEG2000", xmp=b'<rdf:Description tiff:Orientation="3"/>'),
    }


def exif(*entries: bytes) -> bytes:
    return b"Exif\0\0II*\0\x08\0\0\0" + bytes([len(entries), 0]) + b"".join(entries) + bytes(4)


async def pixels(client: Client, photo_id: str) -> np.ndarray:
    assert (await client.wait(photo_id)).status == "done"
    return np.asarray(Image.open(io.BytesIO(await client.picture(photo_id, "lossless"))))


async def test_reprocessing_keeps_cover_and_crop_in_place(fleet: Fleet, tmp_path: Path) -> None:
    (presets := tmp_path / "presets.toml").write_text(PRESETS)
    environment = {"PHOTO_PRESETS_FILE": str(presets)}
    source = source_of(RELEASES[-1].name, tmp_path / "released")
    old = await fleet.start_api("api,resize", source=source, environment=environment)
    client = Client(old.url)
    stored = {}
    for name, data in files().items():
        photo = await client.wait((await client.upload(data, name=name)).id)
        await client.cover(photo.id, [(0.3, 0.2, 0.2, 0.3)])
        await client.wait(photo.id)
        await client.call("PATCH", "photos", photo.id, body={"edit": {"crop": [0.1, 0, 0.6, 0.7]}})
        stored[photo.id] = await pixels(client, photo.id)
    await old.terminate()

    new = await fleet.start_api("api,resize", environment=environment)
    client = Client(new.url)
    assert (await client.search(outdated=True)).items == []
    for photo_id, before in stored.items():
        await client.reprocess(photo_id, preset="larger")
        assert np.array_equal(await pixels(client, photo_id), before)
        assert (await client.status(photo_id)).preset == "larger"
