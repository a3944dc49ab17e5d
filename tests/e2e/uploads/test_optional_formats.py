"""Formats that need LibRaw or imagecodecs, from the upload to the renditions, in real processes."""

import io
import re
from pathlib import Path
from typing import Any

import imagecodecs
import numpy as np
from PIL import Image

from photo_pipeline.imaging.metadata.file_metadata import read_metadata
from support.dng import SHORT, dng
from support.jpeg_xl import transcoded
from support.paths import SAMPLES
from support.pictures import save
from support.servers.processes import Fleet

PRESETS = """
[gated]
gate = "hold"
resize.sizes = [200]
watermark.renditions = ["original"]
"""


async def test_optional_formats_pass_every_stage(fleet: Fleet, tmp_path: Path) -> None:
    presets = tmp_path / "presets.toml"
    presets.write_text(PRESETS)
    environment = {"PHOTO_PRESETS_FILE": str(presets)}
    api = await fleet.start_api("api,resize,watermark,detect", environment=environment)
    with Image.open(SAMPLES / "cat-small.jpg") as file:
        cat = file.resize((300, 200))

    async def processed(name: str, data: bytes) -> dict[str, Any]:
        (tmp_path / name).write_bytes(data)
        return await fleet.outcome(api, await fleet.upload(api, tmp_path / name, preset="gated"))

    async def download(photo_id: str, name: str) -> tuple[str, bytes]:
        async with fleet.http.get(f"{api.url}/photos/{photo_id}/{name}") as response:
            assert response.ok, await response.text()
            return response.content_type, await response.read()

    raw = dng(cat, previews=[cat.reduce(4)], tags={274: (SHORT, [6])})
    exif = Image.Exif()
    exif[274] = 6
    exif.get_ifd(0x8769)[0x9003] = "2024:05:06 07:08:09"
    exif.get_ifd(0x8825)[1] = "N"
    for name, data, content_type, views in (
        ("a.dng", raw, "image/x-adobe-dng", ["preview_1"]),
        ("a.jxl", transcoded(cat, exif=exif), "image/jxl", []),
    ):
        photo = await processed(name, data)
        assert photo["status"] == "done", photo
        assert photo["taken_at"] == "2024-05-06T07:08:09"
        assert [view["name"] for view in photo["detection"].get("views", [])] == views
        assert await download(photo["id"], "original") == (content_type, data)
        for rendition, size in (("200", (133, 200)), ("original-watermarked", (200, 300))):
            _, copy = await download(photo["id"], rendition)
            assert Image.open(io.BytesIO(copy)).size == size
            assert "gps" not in read_metadata(copy).groups

    pq_values = 4 * np.asarray(cat, np.uint16)
    options = {"speed": 10, "bitspersample": 10, "primaries": 9, "transfer": 16}
    hdr = await processed("a.avif", imagecodecs.avif_encode(pq_values, **options))
    assert hdr["status"] == "done", hdr
    assert "hdr" in [view["name"] for view in hdr["detection"]["views"]]

    undecodable = dng(cat, previews=[save(cat, "JPEG")], sensor_tags={259: (SHORT, [52546])})
    held = await processed("b.dng", undecodable)
    assert held["moderation"]["reason"] == "detection did not check: sensor"
    assert not re.search("libraw|imagecodecs", Path(f"/proc/{api.pid}/maps").read_text())
