"""Many pictures in one ZIP file."""

import io
from collections.abc import AsyncGenerator, Callable
from copy import replace
from typing import Any, BinaryIO
from unittest.mock import AsyncMock, Mock
from zipfile import ZipFile

import pytest

from photo_pipeline.api.endpoints.pictures.caching import PRIVATE_CACHE
from photo_pipeline.api.endpoints.pictures.stored_file import StoredFile, original_file
from photo_pipeline.api.endpoints.pictures.zipping import contents
from photo_pipeline.api.services.search import photo_choice
from photo_pipeline.domain.photo import Photo, new_photo_id
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.errors import BlobUnavailableError, StorageDownError, WithheldError
from support.api import Client
from support.pipeline import World, make_photo

REMARKS = "missing photos.txt"


async def _finished(world: World, **fields: object) -> Photo:
    photo = make_photo(**fields)
    await world.accept(photo)
    await world.run()
    return await world.photos.get(photo.id)


async def _download(client: Client, photos: object, **more: str) -> dict[str, bytes]:
    """Return the files in the ZIP; it must be the same at a prepared URL."""
    body = {"photos": photos, **more}
    async with client.post("/photos/download", json=body) as response:
        assert (response.status, response.content_type) == (200, "application/zip")
        assert response.headers["Content-Disposition"].startswith('attachment; filename="photos-')
        sent = await response.read()
    with ZipFile(io.BytesIO(sent)) as files:
        assert files.testzip() is None
        found = {name: files.read(name) for name in files.namelist()}
    async with client.post("/downloads", json=body) as response:
        assert response.status == 201
        url = (await response.json())["url"]
    async with client.get(url) as response:
        with ZipFile(io.BytesIO(await response.read())) as files:
            assert files.namelist() == list(found)
    return found


@pytest.mark.mongodb
@pytest.mark.parametrize("kept", [0, contents.MAX_READ_AHEAD_BYTES])
async def test_zip_keeps_names_and_lists_missing_photos(
    world: World, client: Client, monkeypatch: pytest.MonkeyPatch, kept: int
) -> None:
    monkeypatch.setattr(contents, "MAX_READ_AHEAD_BYTES", kept)
    same = [await _finished(world, filename="Hafen.jpeg", folder="Island") for _ in range(2)]
    held = await _finished(world, filename="held.jpg")
    moderation = Moderation(gate=Gate.HOLD, verdict=Verdict.REJECTED)
    await world.photos.become(held.model_copy(update={"moderation": moderation}))
    lost, deleted = [await _finished(world, filename=f"{name}.jpg") for name in ("lost", "gone")]
    del world.blobs.data[lost.original]
    world.entomb(deleted.id)
    ids = [photo.id for photo in (*same, held, lost, deleted)]

    found = await _download(client, {"ids": [*ids, new_photo_id()]})
    remarks = found.pop(REMARKS).decode("utf-8-sig").splitlines()
    assert found == {"Island/Hafen.jpeg": b"photo", "Island/Hafen (2).jpeg": b"photo"}
    assert remarks[0] == "4 of 6 photos are missing here:"
    reasons = ("held.jpg: photo", "lost.jpg: ", "gone.jpg: photo", "")
    assert all(line.startswith(start) for line, start in zip(remarks[1:], reasons, strict=True))
    assert all(["is held" in remarks[1], "is missing" in remarks[2], "was deleted" in remarks[3]])

    found = await _download(client, {"folder": "Island"}, picture="one")
    assert {name.rpartition(".")[0] for name in found} == {"Island/Hafen", "Island/Hafen (2)"}
    assert b"photo" not in found.values()


@pytest.mark.mongodb
async def test_an_empty_zip_is_an_error(world: World, client: Client) -> None:
    photo = await _finished(world)
    cases = [
        ({"photos": {"ids": []}}, 404, "unknown_photo"),
        ({"photos": {"folder": "nowhere"}}, 404, "unknown_photo"),
        ({"photos": {"ids": [photo.id]}, "picture": "poster"}, 404, "unknown_rendition"),
        ({"photos": {"ids": [photo.id]}, "picture": "h600"}, 403, "invalid_signature"),
        ({"photos": {"lable": "cat"}}, 400, "invalid_request"),
        ({}, 400, "invalid_request"),
    ]
    for body, *expected in cases:
        for path in ("/photos/download", "/downloads"):
            async with client.post(path, json=body) as response:
                assert [response.status, (await response.json())["code"]] == expected, body
    async with client.get("/downloads/nothing") as response:
        assert (response.status, (await response.json())["code"]) == (404, "unknown_download")


@pytest.mark.mongodb
async def test_a_search_that_finds_too_much_is_refused(
    world: World, client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(photo_choice, "MAX_IDS", 1)
    for _ in range(2):
        await _finished(world)
    async with client.post("/photos/download", json={"photos": {}, "all": True}) as response:
        assert response.status == 400
        assert "more than 1 photos match" in (await response.json())["detail"]


async def test_a_short_failure_of_the_storage_does_no_harm(
    world: World, client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    photo, open_file, attempts = await _finished(world), world.blobs.open, 0

    async def unsteady(key: str) -> BinaryIO:
        nonlocal attempts
        attempts += 1
        if attempts % contents.MAX_ATTEMPTS:
            raise BlobUnavailableError
        return await open_file(key)

    monkeypatch.setattr(world.blobs, "open", unsteady)
    monkeypatch.setattr(contents, "backoff_s", lambda _: 0)
    assert await _download(client, {"ids": [photo.id]}) == {"photo.jpg": b"photo"}
    assert attempts == 2 * contents.MAX_ATTEMPTS


async def test_a_download_ends_without_a_zip_if_the_storage_is_down(
    world: World, client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    photos = [await _finished(world) for _ in range(2)]

    async def down(*_: object) -> BinaryIO:
        raise StorageDownError

    monkeypatch.setattr(world.blobs, "open", down)
    monkeypatch.setattr(contents, "backoff_s", lambda _: 0)
    body = {"photos": {"ids": [photo.id for photo in photos]}}
    async with client.post("/photos/download", json=body) as response:
        assert (response.status, (await response.json())["code"]) == (503, "storage_unavailable")


def _after_first_header(monkeypatch: pytest.MonkeyPatch, change: Callable[[], Any]) -> None:
    """Await *change* when the header of the first file is sent, as if the reader paused there."""
    stream = contents.Zip.stream

    async def paused(self: contents.Zip) -> AsyncGenerator[bytes]:
        chunks = stream(self)
        yield await anext(chunks)
        await change()
        async for chunk in chunks:
            yield chunk

    monkeypatch.setattr(contents.Zip, "stream", paused)


@pytest.mark.parametrize("kept", [0, contents.MAX_READ_AHEAD_BYTES], ids=["large", "small"])
async def test_access_is_checked_per_file_and_a_started_file_completes(
    world: World, client: Client, monkeypatch: pytest.MonkeyPatch, kept: int
) -> None:
    names = ("begun", "deleted", "rejected", "withheld", "last")
    photos = [await _finished(world, filename=f"{name}.jpg") for name in names]
    begun, deleted, rejected, withheld, _ = photos

    async def change() -> None:
        for photo in (begun, deleted):
            world.entomb(photo.id)
            world.erase(photo.id)
        moderation = Moderation(gate=Gate.HOLD, verdict=Verdict.REJECTED)
        await world.photos.become(rejected.model_copy(update={"moderation": moderation}))
        preset = withheld.preset.model_copy(update={"withheld": ("original",)})
        await world.photos.become(withheld.model_copy(update={"preset": preset}))

    monkeypatch.setattr(contents, "MAX_READ_AHEAD_BYTES", kept)
    _after_first_header(monkeypatch, change)
    body = {"photos": {"ids": [photo.id for photo in photos]}}
    async with client.post("/photos/download", json=body) as sent:
        files = ZipFile(io.BytesIO(await sent.read()))
    assert files.namelist() == ["begun.jpg", "last.jpg", REMARKS]
    assert files.read("begun.jpg") == b"photo"
    assert files.read(REMARKS).decode("utf-8-sig").startswith("3 of 5 photos are missing")


async def test_zip_reads_the_documents_once_for_each_file(world: World) -> None:
    ids = [(await _finished(world)).id for _ in range(contents.MAX_READ_AHEAD + 2)]
    photos = Mock(get_all=AsyncMock(wraps=world.photos.get_all))

    async def find(photo: Photo) -> StoredFile:
        return original_file(photo, PRIVATE_CACHE)

    chunks = contents.Zip(photos=photos, blobs=world.blobs, photo_ids=ids, find=find).stream()
    files = ZipFile(io.BytesIO(b"".join([chunk async for chunk in chunks])))

    assert len(files.namelist()) == len(ids)
    assert len(photos.mock_calls) == 1 + len(ids)


async def test_size_is_found_again_only_if_its_photo_has_changed(world: World) -> None:
    first, unchanged, hidden = photos = [await _finished(world) for _ in range(3)]
    found: list[str] = []

    async def find(photo: Photo) -> StoredFile:
        found.append(photo.id)
        if photo.private:
            raise WithheldError
        return replace(original_file(photo, PRIVATE_CACHE), is_stand_in=True)

    ids = [photo.id for photo in photos]
    chunks = contents.Zip(photos=world.photos, blobs=world.blobs, photo_ids=ids, find=find).stream()
    header = await anext(chunks)
    await world.photos.become(hidden.model_copy(update={"private": True}))
    files = ZipFile(io.BytesIO(b"".join([header, *[chunk async for chunk in chunks]])))

    assert found == [first.id, unchanged.id, hidden.id, hidden.id]
    assert files.read(REMARKS).decode("utf-8-sig").startswith("1 of 3 photos are missing")


async def test_abandoned_zip_closes_the_files_that_it_has_opened_ahead(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    ids = [(await _finished(world)).id for _ in range(contents.MAX_READ_AHEAD + 2)]
    opened: list[io.BytesIO] = []

    async def open_file(key: str) -> io.BytesIO:
        opened.append(io.BytesIO(world.blobs.data[key]))
        return opened[-1]

    async def find(photo: Photo) -> StoredFile:
        return original_file(photo, PRIVATE_CACHE)

    monkeypatch.setattr(world.blobs, "open", open_file)
    chunks = contents.Zip(photos=world.photos, blobs=world.blobs, photo_ids=ids, find=find).stream()
    await anext(chunks)
    assert len(opened) == contents.MAX_READ_AHEAD + 1

    await chunks.aclose()

    assert all(each.closed for each in opened)
