"""A job fills in the texts of photos that an earlier release has stored, without encoding them."""

import json
from pathlib import Path

import pytest
from PIL import ExifTags, Image

from photo_pipeline.storage.mongo.client import open_database
from support.servers.commands import run_command
from support.servers.processes import Fleet, Space

ADDED = (
    "embedded",
    "text_layers",
    "title",
    "creator",
    "copyright",
    "taken_at",
    "camera",
    "details",
)


@pytest.mark.usefixtures("photos_in_files")
async def test_job_fills_the_fields_and_writes_no_rendition(
    fleet: Fleet, space: Space, tmp_path: Path
) -> None:
    exif = Image.Exif()
    exif[ExifTags.Base.Artist], exif[ExifTags.Base.Make] = "Ada Example", "Nikon"
    exif.get_ifd(ExifTags.IFD.Exif)[ExifTags.Base.DateTimeOriginal] = "2009:06:15 23:50:00"
    exif.get_ifd(ExifTags.IFD.Exif)[ExifTags.Base.ISOSpeedRatings] = 400
    Image.new("RGB", (400, 300), "teal").save(path := tmp_path / "a.jpg", exif=exif)
    api = await fleet.start_api("api,workers,reconcile")
    uploaded = await fleet.outcome(api, await fleet.upload(api, path, copyright="Museum"))
    assert (uploaded["taken_at"], uploaded["creator"]) == ("2009-06-15T23:50:00", "Ada Example")

    async def forget() -> None:
        async with open_database(space.environment["PHOTO_MONGO_URL"]) as database:
            await database["photos"].update_many({}, {"$unset": dict.fromkeys(ADDED, "")})
        assert (await fleet.status(api, uploaded["id"]))["taken_at"] is None

    def files() -> dict[str, object]:
        return {str(file): (file.stat().st_ino, file.stat().st_mtime_ns) for file in space.files()}

    async def run_job(*arguments: str) -> tuple[int, int]:
        ended = await run_command(*arguments, "--url", api.url, "--json")
        job = json.loads(ended.output)
        return job["done"], job["skipped"]

    before = files()
    await forget()
    assert await run_job("read-metadata") == (1, 0)
    filled = await fleet.status(api, uploaded["id"])
    changed = {name for name in uploaded if uploaded[name] != filled[name]}
    assert changed == {"revision", "updated_at", "timeline"}
    assert files() == before
    assert len(before) > len(uploaded["renditions"]) > 0
    terms = ("--taken-from", "2009-06-15", "--taken-to", "2009-06-15", "--creator", "ada example")
    assert await run_job("read-metadata", *terms) == (0, 1)

    await forget()
    assert await run_job("reprocess") == (1, 0)
    again = await fleet.status(api, uploaded["id"])
    assert (again["taken_at"], again["copyright"]) == (uploaded["taken_at"], "Museum")
    assert files() == before

    Image.new("RGB", (40, 30), "red").save(path := tmp_path / "IMG-20240203-WA0001.jpg")
    named = await fleet.outcome(api, await fleet.upload(api, path))
    assert named["taken_at"] == "2024-02-03T00:00:00"
    async with open_database(space.environment["PHOTO_MONGO_URL"]) as database:
        await database["photos"].update_one({"_id": named["id"]}, {"$set": {"taken_at": None}})
    assert await run_job("read-metadata") == (1, 1)
    assert (await fleet.status(api, named["id"]))["taken_at"] == named["taken_at"]

    # Stored photos may have no exposure, or have lost it from `camera` by an edit of a text.
    for fields in (["camera.iso", "embedded.iso"], ["camera.iso"]):
        async with open_database(space.environment["PHOTO_MONGO_URL"]) as database:
            await database["photos"].update_many({}, {"$unset": dict.fromkeys(fields, "")})
        assert await run_job("read-metadata") == (1, 1)
        assert (await fleet.status(api, uploaded["id"]))["camera"]["iso"] == 400
