"""Serving files that change, vanish or fail mid-response; with fakes and real HTTP."""

import aiohttp
import pytest

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.errors import BlobUnavailableError
from photo_pipeline.storage.blobs import CHUNK_BYTES, Fetched
from support.api import Client
from support.fakes.blobs import FakeBlobs
from support.pipeline import STAGES, World


def _changed() -> Preset:
    return Preset(name="other", stages={name: {"suffix": "!"} for name in STAGES})


async def test_every_response_has_its_request_id(client: Client, photo: Photo) -> None:
    for path in (f"/photos/{photo.id}/one", f"/status/{photo.id}", "/nothing"):
        async with client.get(path, headers={"X-Request-ID": "mine"}) as response:
            assert response.headers["X-Request-ID"] == "mine"
            assert response.headers["X-Content-Type-Options"] == "nosniff"


async def test_head_matches_get(client: Client, photo: Photo) -> None:
    path = f"/photos/{photo.id}/original"
    async with client.get(path) as got, client.head(path) as head:
        assert await got.read() == b"photo"
        assert await head.read() == b""
        for name in ("Content-Length", "Content-Type", "ETag", "Cache-Control"):
            assert head.headers[name] == got.headers[name]


async def test_rendition_replaced_meanwhile_is_served_in_its_new_version(
    client: Client, photo: Photo, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    read = FakeBlobs.read
    old = photo.rendition("one")
    assert old is not None

    async def just_then(self: FakeBlobs, key: str) -> bytes:
        monkeypatch.setattr(FakeBlobs, "read", read)
        await world.reprocess(photo.id, _changed())
        await world.run()
        return await read(self, key)

    monkeypatch.setattr(FakeBlobs, "read", just_then)
    async with client.get(f"/photos/{photo.id}/one", params={"v": old.sha256[:16]}) as response:
        assert response.status == 200
        assert await response.read() == b"otohp!"
        assert response.headers["Cache-Control"] == "no-cache, max-age=0"


async def test_rendition_deleted_meanwhile_is_gone(
    client: Client, photo: Photo, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    read = FakeBlobs.read

    async def just_then(self: FakeBlobs, key: str) -> bytes:
        world.entomb(photo.id)
        world.erase(photo.id)
        return await read(self, key)

    monkeypatch.setattr(FakeBlobs, "read", just_then)
    async with client.get(f"/photos/{photo.id}/one") as response:
        assert response.status == 410
        assert (await response.json())["code"] == "photo_deleted"


async def test_lost_rendition_returns_a_problem(client: Client, photo: Photo, world: World) -> None:
    world.blobs.data[photo.original] = b"torn!!"
    async with client.get(f"/photos/{photo.id}/original") as response:
        assert response.status == 404
        assert (await response.json())["code"] == "missing_blob"
        assert "ETag" not in response.headers


async def test_failure_mid_response_aborts_the_connection(
    client: Client, photo: Photo, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A problem document in the middle of a picture would be taken for picture data."""

    async def tears() -> Fetched:
        yield b"ph", len(b"photo")
        raise BlobUnavailableError("EIO")

    monkeypatch.setattr(FakeBlobs, "fetch", lambda *_: tears())
    async with client.get(f"/photos/{photo.id}/original") as response:
        assert response.status == 200
        with pytest.raises(aiohttp.ClientPayloadError):
            await response.read()
    monkeypatch.undo()
    async with client.get(f"/photos/{photo.id}/original") as response:
        assert await response.read() == b"photo"


async def test_a_range_over_several_chunks(client: Client, photo: Photo, world: World) -> None:
    data = bytes(range(256)) * (3 * CHUNK_BYTES // 256)
    world.blobs.data[photo.original] = data
    world.photos._documents[photo.id]["bytes"] = len(data)
    first, last = CHUNK_BYTES - 3, 2 * CHUNK_BYTES + 3
    path = f"/photos/{photo.id}/original"
    async with client.get(path, headers={"Range": f"bytes={first}-{last}"}) as response:
        assert response.status == 206
        assert response.headers["Content-Range"] == f"bytes {first}-{last}/{len(data)}"
        assert await response.read() == data[first : last + 1]
