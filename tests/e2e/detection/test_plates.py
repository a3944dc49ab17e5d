"""Visitors get no licence plate: with the real model, and without it."""

import io
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from PIL import ExifTags, Image, ImageChops, ImageStat

from photo_pipeline.detectors.models import FACE_MODEL, LABEL_MODEL
from support.cars import NUMBER, SIZE, car, shows_number
from support.face_model import hub_face_file
from support.hdr_photos import stored_gain_map, with_gain_map
from support.ocr_model import ocr_model_folder
from support.owners import KEYS, OPERATOR, Caller
from support.paths import SAMPLES
from support.pictures import save
from support.plate_model import plate_model_folder
from support.servers.commands import NO_UNDERSTANDING, run_command
from support.servers.processes import Fleet, Space
from support.waiting import until

pytestmark = pytest.mark.long

PRESETS = """
[default]
gate = "off"

[cars]
resize.sizes = [1280]
resize.renditions = [
  { name = "tile", width = 400, height = 400, fit = "fill" },
  { name = "moving", longest_side = 640, format = "webp", animation = "all" },
]
resize.metadata.keep = ["caption"]
watermark.unmarked = "served"
detect.blur_plates = ["1280", "1280-watermarked", "tile", "moving"]
detect.review_words = ["4827"]

[faces]
resize.sizes = [640]
watermark = false
detect.blur_faces = ["640"]

[street]
resize.sizes = [640, 320]
watermark = false
detect = { blur_faces = ["640"], blur_plates = ["320"] }
"""
ROLES = "api,resize,watermark,detect,reconcile"
SIZES = ("w480", "w320-1x1")


@pytest.fixture
def space(space: Space, tmp_path: Path) -> Space:
    (presets := tmp_path / "presets.toml").write_text(PRESETS)
    settings = {
        "PHOTO_API_KEYS": KEYS,
        "PHOTO_PRESETS_FILE": str(presets),
        "PHOTO_CONCURRENCY": "1",
        "PHOTO_STAGE_TIMEOUT_S": "180",
        "PHOTO_RETRY_DELAYS_S": "1",
        **NO_UNDERSTANDING,
    }
    return replace(space, environment={**space.environment, **settings})


@pytest.fixture
async def http() -> AsyncIterator[aiohttp.ClientSession]:
    async with aiohttp.ClientSession() as session:
        yield session


async def _upload(caller: Caller, data: bytes, preset: str) -> str:
    status, body = await caller.upload(data, preset=preset)
    assert status == 202, body
    return body["id"]


async def _outcome(caller: Caller, photo_id: str) -> Any:
    async def ended() -> Any:
        document = await caller.json(f"/status/{photo_id}?wait=5")
        return document if document["status"] in ("done", "failed") else None

    document = await until(ended, within_s=240)
    assert document["status"] == "done", document["error"]
    return document


async def _public(caller: Caller, photo_id: str) -> dict[str, bytes]:
    """Return the pictures that a visitor gets, by name."""
    sources = ("1280", "1280-watermarked", "640", "320", "tile", "moving")
    pictures = {}
    for name in ("original", *sources, *(f"{each}-blurred" for each in sources), *SIZES):
        async with caller.http.get(f"{caller.url}/photos/{photo_id}/{name}") as response:
            if response.status == 200:
                pictures[name] = await response.read()
    return pictures


def _open(data: bytes) -> Image.Image:
    return Image.open(io.BytesIO(data))


def _files() -> dict[str, bytes]:
    exif = Image.Exif()
    exif[ExifTags.Base.Orientation] = 6
    exif[ExifTags.Base.ImageDescription] = f"Hatchback {NUMBER}"
    later_frame = ImageChops.offset(car(), 200, 100)
    return {
        "hdr": with_gain_map(car(), car().convert("L")),
        "rotated": save(car().rotate(90, expand=True), "JPEG", exif=exif),
        "animated": save(car(), "WEBP", save_all=True, append_images=[later_frame], duration=200),
    }


async def test_no_picture_or_text_has_the_number(fleet: Fleet, http: aiohttp.ClientSession) -> None:
    models = {
        "PHOTO_PLATE_MODEL": str(plate_model_folder()),
        "PHOTO_OCR_MODEL": str(ocr_model_folder()),
    }
    api = await fleet.start_api(ROLES, environment=models)
    operator = Caller(http, api.url, OPERATOR)
    owner = await operator.token("seller", preset="cars")
    assert shows_number(car().reduce(4))
    served = {}
    for kind, data in _files().items():
        photo_id = await _upload(owner, data, "cars")
        document = await _outcome(owner, photo_id)
        assert document["detection"]["plates"][0].keys() == {"box", "score"}
        assert "text" not in document["detection"]
        assert document["placeholder"] is None
        served[kind] = await _public(owner, photo_id)
        assert served[kind].keys() == {*SIZES, *(each["name"] for each in document["renditions"])}
        for name, picture in served[kind].items():
            assert not shows_number(_open(picture)), (kind, name)
            assert NUMBER.encode() not in picture

    assert not shows_number(stored_gain_map(served["hdr"]["1280-blurred"]).resize(SIZE))
    assert _open(served["animated"]["moving-blurred"]).n_frames == 1
    difference = ImageChops.difference(_open(served["rotated"]["1280-blurred"]), car())
    changed = difference.convert("L").point(lambda level: level > 24)
    assert ImageStat.Stat(changed).mean[0] < 0.05  # the car stays sharp

    listed = await operator.json("/photos?view=visitor")
    assert len(listed["items"]) == 3
    assert NUMBER not in str(listed)
    assert len((await operator.json("/photos?q=4827"))["items"]) == 1  # the file's caption
    assert (await operator.json("/photos?view=visitor&q=4827"))["items"] == []

    through_the_plate = {"crop": [0, 0.4, 0.55, 0.4]}
    await owner.json(f"/photos/{photo_id}", "PATCH", json={"edit": through_the_plate})
    await _outcome(owner, photo_id)
    assert shows_number(car().crop((0, 384, 704, 768)))
    assert not shows_number(_open((await _public(owner, photo_id))["1280-blurred"]))


async def test_photo_waits_unpublished_until_the_model_arrives(
    fleet: Fleet, space: Space, http: aiohttp.ClientSession, tmp_path: Path
) -> None:
    (folder := tmp_path / "models").mkdir()
    (folder / LABEL_MODEL.stored_name).symlink_to(LABEL_MODEL.path())
    (folder / FACE_MODEL.file).write_bytes(hub_face_file())
    offline = {"PHOTO_MODELS_DIR": str(folder), "HF_HUB_OFFLINE": "1"}
    plate_model_folder()  # fills the hub's cache, which only the command gets
    api = await fleet.start_api(ROLES, environment=offline | {"HF_HUB_CACHE": str(tmp_path)})
    operator = Caller(http, api.url, OPERATOR)
    picture = car()
    picture.paste(Image.open(SAMPLES / "astronaut.jpg").reduce(2))
    photo_id = await _upload(operator, save(picture, "JPEG"), "faces")
    await _outcome(operator, photo_id)
    assert shows_number(_open((await _public(operator, photo_id))["640-blurred"]))
    assert "owlvit" not in api.log.read_text()

    await operator.json(f"/photos/{photo_id}/reprocess", "POST", 202, json={"preset": "street"})
    await until(lambda: api.log.read_text().count("download-models --plates") > 3, within_s=60)
    assert await _public(operator, photo_id) == {}

    ended = await run_command("download-models", "--plates", environment=offline | NO_UNDERSTANDING)
    assert ended.status == 0, ended
    document = await _outcome(operator, photo_id)
    assert all(document["detection"]["blurred"][name] for name in ("640", "320"))
    served = await _public(operator, photo_id)
    assert served.keys() == {"640-blurred", "320-blurred", *SIZES}
    assert not any(shows_number(_open(each)) for each in served.values())
    ended = await run_command("verify", environment=space.environment | offline)
    assert ended.status == 0, ended
