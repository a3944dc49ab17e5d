"""Test ``photo-pipeline verify`` with a store in MongoDB and on disk."""

import hashlib
import io
import json
import subprocess
from collections.abc import AsyncIterator
from pathlib import Path
from random import Random
from typing import Any
from unittest.mock import ANY

import psutil
import pytest
from PIL import Image, ImageOps

from photo_pipeline.backup.verify.run import _photo_check
from photo_pipeline.detectors.models import chosen
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.imaging.content_credentials.certificate import read_certificate
from photo_pipeline.imaging.metadata.file_metadata import save_options
from photo_pipeline.runtime.settings import Settings, WorkSettings
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support import stored_photos
from support.certificates import make_certificate
from support.classifiers import colour_classifier, write_files
from support.pipeline import make_photo
from support.servers.commands import NO_UNDERSTANDING, run_command
from support.servers.processes import Space
from support.stored_photos import COPYRIGHT, RENDITIONS, finished_photo, replaced, small_photo

pytestmark = pytest.mark.usefixtures("no_detectors")

PHOTOS = 70  # of three renditions each: 210


@pytest.fixture
async def photos(settings: Settings) -> AsyncIterator[MongoPhotos]:
    async with open_database(settings.store.mongo_url) as database:
        yield MongoPhotos(database)


@pytest.fixture
def blobs(settings: Settings) -> Blobs:
    return open_blobs(settings.store.storage_url)


@pytest.fixture
async def stored(photos: MongoPhotos, blobs: Blobs, request: pytest.FixtureRequest) -> list[Photo]:
    count, chance = getattr(request, "param", 2), Random(5)  # noqa: S311  # the same every time
    return [await finished_photo(photos, blobs, small_photo(chance)) for _ in range(count)]


def environment(space: Space) -> dict[str, str]:
    return {**space.environment, **NO_UNDERSTANDING}


async def verify(space: Space, *arguments: str) -> tuple[int, dict[str, Any]]:
    """Run the command as an operator would; return its exit status and JSON output."""
    command = ("verify", "--json", *arguments)
    ended = await run_command(*command, environment=environment(space))
    return ended.status, json.loads(ended.output)


def encoded(image: Image.Image) -> bytes:
    out = io.BytesIO()
    image.save(out, "JPEG", quality=82, **save_options("jpeg", {"copyright": COPYRIGHT}))
    return out.getvalue()


async def bytes_of(photo: Photo, blobs: Blobs, name: str) -> bytes:
    rendition = photo.rendition(name)
    assert rendition is not None
    return await blobs.read(rendition.key)


@pytest.mark.parametrize("stored", [PHOTOS], indirect=True)
async def test_one_leak_and_one_inverted_rendition_among_200_are_reported(
    space: Space, photos: MongoPhotos, blobs: Blobs, stored: list[Photo], tmp_path: Path
) -> None:
    leaking, inverted = stored[11], stored[42]
    path = tmp_path / "rendition.jpg"
    path.write_bytes(await bytes_of(leaking, blobs, "80"))
    planting = ["exiftool", "-q", "-overwrite_original", "-EXIF:GPSLatitude=48.85", str(path)]
    subprocess.run(planting, check=True)
    await replaced(photos, blobs, leaking, "80", path.read_bytes())
    image = Image.open(io.BytesIO(await bytes_of(inverted, blobs, "160-watermarked")))
    await replaced(photos, blobs, inverted, "160-watermarked", encoded(ImageOps.invert(image)))

    status, report = await verify(space)

    assert status == 1
    assert report["photos"] == PHOTOS
    assert report["renditions"] == PHOTOS * RENDITIONS
    assert {(v["photo_id"], v["rendition"], v["what"]) for v in report["violations"]} == {
        (leaking.id, "80", "privacy"),
        (inverted.id, "160-watermarked", "fidelity"),
    }
    assert any(violation["value"].startswith("gps: ") for violation in report["violations"])


async def test_needs_neither_siglip_nor_the_nsfw_model(blobs: Blobs, tmp_path: Path) -> None:
    folder, before = tmp_path / "model", set(psutil.Process().children())
    work = WorkSettings(understanding="search", unsafe_model=str(folder), unsafe_labels=("red",))
    async with _photo_check(blobs, ANY, work, jobs=1):
        (child,) = set(psutil.Process().children()) - before
        assert '"understanding": "off"' in " ".join(child.cmdline())
        assert chosen(["unsafe"]) == {}
        write_files(folder, colour_classifier())
        assert chosen(["unsafe"]), "with the model, recipes match those of the workers"


async def test_an_intact_store_has_no_violation(
    space: Space, photos: MongoPhotos, stored: list[Photo]
) -> None:
    await photos.insert(make_photo())
    await photos.insert(make_photo(status=PhotoStatus.DELETED))
    status, report = await verify(space)
    assert status == 0
    assert report == {
        "photos": 2,
        "renditions": 2 * RENDITIONS,
        "older": 0,
        "changed": 0,
        "unknown": 0,
        "skipped": {"deleted": 1, "queued": 1},
        "violations": [],
    }


async def test_a_picture_that_changed_after_it_was_signed_is_named(
    space: Space, photos: MongoPhotos, blobs: Blobs, tmp_path: Path
) -> None:
    files = make_certificate(tmp_path)
    signer = read_certificate(files.chain, files.key)
    data = small_photo(Random(6))  # noqa: S311
    photo, torn = [await finished_photo(photos, blobs, data, signer) for _ in range(2)]
    assert await verify(space) == (0, ANY)
    picture = bytearray(await bytes_of(photo, blobs, "160"))
    picture[-20] ^= 1
    # As if somebody had changed file and document.
    await replaced(photos, blobs, photo, "160", bytes(picture))
    rendition = torn.rendition("80")
    assert rendition is not None
    assert rendition.credentials is not None
    assert rendition.credentials.key is not None
    await blobs.delete(rendition.credentials.key)
    status, report = await verify(space)
    assert status == 1
    found = [(v["photo_id"], v["rendition"], v["what"]) for v in report["violations"]]
    assert (photo.id, "160", "credentials") in found
    assert (torn.id, "80.c2pa", "missing_blob") in found
    assert {name for _, name, _ in found} == {"160", "80.c2pa"}


async def test_missing_and_damaged_files_are_reported(
    space: Space, blobs: Blobs, stored: list[Photo]
) -> None:
    gone, rotten = stored
    rendition = gone.rendition("80")
    assert rendition is not None
    await blobs.delete(rendition.key)
    original = bytearray(await blobs.read(rotten.original))
    original[40] ^= 1
    await blobs.delete(rotten.original)
    await blobs.write(rotten.original, bytes(original))
    status, report = await verify(space)
    assert status == 1
    assert {(v["photo_id"], v["rendition"], v["what"]) for v in report["violations"]} == {
        (gone.id, "80", "missing_blob"),
        (rotten.id, "original", "sha256"),
    }
    status, report = await verify(space, "--photo", gone.id)
    assert (status, report["photos"], len(report["violations"])) == (1, 1, 1)


async def test_quick_finds_missing_and_incomplete_files_without_reading_any(
    space: Space, blobs: Blobs, stored: list[Photo]
) -> None:
    gone, torn = stored
    rendition = torn.rendition("80")
    assert rendition is not None
    data = await blobs.read(rendition.key)
    await blobs.delete(gone.original)
    await blobs.delete(rendition.key)
    await blobs.write(rendition.key, data[:-1])
    changed = await blobs.read(torn.original)
    await blobs.delete(torn.original)
    await blobs.write(
        torn.original, bytes(len(changed))
    )  # the same size: only a full check sees it
    status, report = await verify(space, "--quick")
    assert (status, report["photos"], report["renditions"]) == (1, 2, 2 * RENDITIONS)
    assert {(v["photo_id"], v["rendition"], v["what"]) for v in report["violations"]} == {
        (gone.id, "original", "missing_blob"),
        (torn.id, "80", "bytes"),
    }


@pytest.mark.parametrize("gone", [True, False])
async def test_a_problem_with_one_rendition_hides_no_leak_of_another(
    space: Space, photos: MongoPhotos, blobs: Blobs, monkeypatch: pytest.MonkeyPatch, gone: bool
) -> None:
    both = {**stored_photos.PRESET, "watermark": {"renditions": ["160", "80"]}}
    monkeypatch.setattr(stored_photos, "PRESET", both)
    photo = await finished_photo(photos, blobs, small_photo(Random(5)))  # noqa: S311
    for name in ("80-watermarked", "160"):
        leaking = await bytes_of(photo, blobs, name) + b"more"
        await replaced(photos, blobs, photo, name, leaking)
        photo = await photos.get(photo.id)
    if gone:
        rendition = photo.rendition("160")
        assert rendition is not None
        await blobs.delete(rendition.key)
    _, report = await verify(space)
    assert {(v["rendition"], v["what"]) for v in report["violations"]} == {
        ("160", "missing_blob" if gone else "privacy"),
        ("80-watermarked", "privacy"),
    }


@pytest.mark.parametrize(
    ("planted", "named"),
    [("-EXIF:GPSLatitude=48.85", {"160", "160-watermarked"}), ("-XMP-dc:Rights=else", {"160"})],
)
async def test_a_leak_is_reported_only_for_the_renditions_that_have_it(
    space: Space,
    photos: MongoPhotos,
    blobs: Blobs,
    stored: list[Photo],
    tmp_path: Path,
    planted: str,
    named: set[str],
) -> None:
    photo, path = stored[0], tmp_path / "rendition.jpg"
    for name in named:
        path.write_bytes(await bytes_of(photo, blobs, name))
        subprocess.run(["exiftool", "-q", "-overwrite_original", planted, str(path)], check=True)
        await replaced(photos, blobs, photo, name, path.read_bytes())
        photo = await photos.get(photo.id)
    _, report = await verify(space, "--photo", photo.id)
    assert {(v["rendition"], v["what"]) for v in report["violations"]} == {
        (name, "privacy") for name in named
    }


async def test_an_unreadable_original_is_reported_and_does_not_stop_the_check(
    space: Space, photos: MongoPhotos, blobs: Blobs, stored: list[Photo]
) -> None:
    data = b"no picture at all"
    broken = stored[0].model_copy(
        update={"bytes": len(data), "sha256": hashlib.sha256(data).hexdigest()}
    )
    await blobs.delete(broken.original)
    await blobs.write(broken.original, data)
    await photos.remove(broken.id)
    assert await photos.insert(broken)
    status, report = await verify(space)
    assert status == 1
    assert {(v["photo_id"], v["rendition"], v["what"]) for v in report["violations"]} == {
        (broken.id, "160", "unreadable_image"),
        (broken.id, "80", "unreadable_image"),
    }


async def test_renditions_of_an_older_version_are_checked_for_metadata_only(
    space: Space, photos: MongoPhotos, blobs: Blobs, stored: list[Photo]
) -> None:
    photo = stored[0]
    slot = photo.stages["resize"].model_copy(update={"recipe": "0" * 32})
    old = photo.model_copy(update={"stages": {**photo.stages, "resize": slot}})
    await photos.remove(photo.id)
    assert await photos.insert(old)
    status, report = await verify(space, "--photo", photo.id)
    assert (status, report["older"]) == (0, 2)


async def test_a_database_without_finished_photos_is_not_called_intact(
    space: Space, photos: MongoPhotos, blobs: Blobs
) -> None:
    assert (await verify(space))[0] == 2
    photo = make_photo()
    await blobs.write(photo.original, bytes(photo.bytes))
    await photos.insert(photo)
    status, report = await verify(space)
    assert (status, report["photos"], report["skipped"]) == (2, 0, {"queued": 1})


@pytest.mark.parametrize(
    ("stage", "name", "older"), [("resize", "80", 2), ("watermark", "original-watermarked", 1)]
)
async def test_an_older_version_may_have_read_other_texts_to_keep(
    space: Space,
    photos: MongoPhotos,
    blobs: Blobs,
    monkeypatch: pytest.MonkeyPatch,
    stage: str,
    name: str,
    older: int,
) -> None:
    """It may have read Windows-1252 as Latin-1, for example."""
    preset = {**stored_photos.PRESET, "watermark": {"renditions": ["original"]}}
    monkeypatch.setattr(stored_photos, "PRESET", preset)
    photo = await finished_photo(photos, blobs, small_photo(Random(1)))  # noqa: S311
    out = io.BytesIO()
    image = Image.open(io.BytesIO(await bytes_of(photo, blobs, name)))
    image.save(out, "JPEG", quality=90, **save_options("jpeg", {"copyright": "(c) E ample"}))
    await replaced(photos, blobs, photo, name, out.getvalue())
    status, report = await verify(space, "--photo", photo.id)
    assert {(v["rendition"], v["what"]) for v in report["violations"]} == {(name, "privacy")}
    photo = await photos.get(photo.id)
    slot = photo.stages[stage].model_copy(update={"recipe": "0" * 32})
    await photos.remove(photo.id)
    assert await photos.insert(photo.model_copy(update={"stages": {**photo.stages, stage: slot}}))
    status, report = await verify(space, "--photo", photo.id)
    assert (status, report["older"]) == (0, older)


async def test_alt_text_of_an_upload_may_equal_the_embedded_one(
    space: Space, photos: MongoPhotos, blobs: Blobs, monkeypatch: pytest.MonkeyPatch
) -> None:
    resize = {**stored_photos.PRESET["resize"], "metadata": {"keep": ["alt_text"]}}
    monkeypatch.setattr(stored_photos, "PRESET", {**stored_photos.PRESET, "resize": resize})
    text, out = "Two cats", io.BytesIO()
    image = Image.open(io.BytesIO(small_photo(Random(1))))  # noqa: S311
    image.save(out, "JPEG", **save_options("jpeg", {"alt_text": text}))
    photo = await finished_photo(photos, blobs, out.getvalue(), alt_text=text)
    assert photo.stages["resize"].facts["alt_text"] == text
    status, report = await verify(space)
    assert (status, report["photos"], report["older"]) == (0, 1, 0)


async def test_an_unknown_photo_is_reported(space: Space) -> None:
    ended = await run_command("verify", "--photo", "nothing", environment=environment(space))
    assert ended == (1, "", "photo-pipeline: no photo nothing\n")
