"""What serving a picture reads from MongoDB, and how many requests it sends to S3."""

import time
from collections.abc import AsyncIterator
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import timedelta
from pathlib import Path
from random import Random

import pytest
from aiohttp import web
from aiohttp.test_utils import TestClient, TestServer
from pymongo.server_type import SERVER_TYPE

from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.rules.shares import Share
from photo_pipeline.domain.rules.sizes.on_demand import Size, negotiated_picture, sized_picture
from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.storage.backends import open_blobs, open_picture_links
from photo_pipeline.storage.blobs import CHUNK_BYTES, size_key
from photo_pipeline.storage.mongo import picture_records
from photo_pipeline.storage.mongo.access.credentials import MongoShares
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.picture_records import MongoPictureRecords
from support.api import Client, api_over
from support.fakes.blobs import FakeBlobs
from support.pipeline import World, make_photo, resizable_photo
from support.servers.cluster import lone_member
from support.servers.s3 import CREDENTIALS
from support.stored_photos import finished_photo, small_photo
from support.waiting import until


async def test_a_record_gives_the_same_pictures_as_the_whole_document(database: Database) -> None:
    photos, records = MongoPhotos(database), MongoPictureRecords(database)
    data = small_photo(Random(1))  # noqa: S311
    photo_id = (await finished_photo(photos, FakeBlobs(), data)).id
    faces = {"focal_point": [0.2, 0.4], "stages.detect.facts.faces": [{"box": [0, 0, 0.5, 0.5]}]}
    more = {"width": 240, "height": 160, "stages.watermark.facts.marks": {"a": {"text": "b"}}}
    await database.photos.update_one({"_id": photo_id}, {"$set": faces | more})
    (record,) = (await records.read([photo_id, "unknown"])).values()
    whole, part = await photos.get(photo_id), records.decode(record)

    assert [r.model_copy(update={"receipt": None}) for r in whole.renditions] == [*part.renditions]
    assert (part.preset, part.timeline) == (whole.preset, ())
    assert part.facts("watermark") == whole.facts("watermark")  # they affect the choice of format
    for size in (Size(48), Size(40, 40), Size(2560)):
        ours, theirs = (negotiated_picture(each, size, ("avif", "jpeg")) for each in (part, whole))
        assert ours
        assert theirs
        assert size_key(ours) == size_key(theirs)
    with pytest.raises(StoreUnavailableError, match="no secondary"):
        await records.read([photo_id], secondary=True)


async def test_one_read_also_returns_the_unexpired_shares(database: Database) -> None:
    records = MongoPictureRecords(database)
    photo = make_photo()
    await MongoPhotos(database).insert(photo)
    now = utc_now()
    fields = {"owner": "ada", "folder": "Smith", "view": "guest", "issuer": None, "created_at": now}
    open_share = Share(id="1" * 32, expires_at=now + timedelta(days=1), **fields)
    expired = Share(id="2" * 32, expires_at=now, **fields)
    for share in (open_share, expired):
        await MongoShares(database).add(share)

    found = dict(await records.read([photo.id], share_ids=[open_share.id, expired.id, "3" * 32]))
    assert records.decode_share(found.pop(open_share.id)) == open_share
    assert found == await records.read([photo.id])


@pytest.mark.parametrize("replicated", [False, True])
async def test_a_slow_server_is_waited_for(
    database: Database, monkeypatch: pytest.MonkeyPatch, *, replicated: bool
) -> None:
    if replicated:
        monkeypatch.setattr(picture_records, "_REACH_SECONDARIES", (SERVER_TYPE.Standalone,))
    delay_ms = 1000 * (picture_records.FIRST_TRY_S + picture_records.PING_S)
    slow = {"body": f"function() {{ sleep({delay_ms}); return true }}", "args": [], "lang": "js"}
    await database.stored.insert_one({"_id": "a"})
    pipeline = [{"$match": {"$expr": {"$function": slow}}}]
    await database.create_collection("photos", viewOn="stored", pipeline=pipeline)
    assert list(await MongoPictureRecords(database).read(["a"])) == ["a"]


async def test_a_lone_secondary_is_read_only_while_its_last_write_is_recent(tmp_path: Path) -> None:
    async with lone_member(tmp_path) as url, open_database(url) as database:
        now = time.time()
        await database.photos.insert_one({"_id": "a"})
        await database.client.admin.command("replSetStepDown", 3600, force=True)
        records = MongoPictureRecords(database, clock=lambda: now)

        async def read() -> list[str]:
            with suppress(StoreUnavailableError):  # until the driver has noticed the step-down
                return list(await records.read(["a"], secondary=True))
            return []

        assert await until(read) == ["a"]
        now = time.time() + picture_records.MAX_WRITE_AGE_S + 1
        with pytest.raises(StoreUnavailableError, match="has had no write"):
            await records.read(["a"], secondary=True)


@dataclass
class Bucket:
    """A stand-in for S3 that has the files of *world*, and notes the method of each request."""

    world: World
    requests: list[str] = field(default_factory=list)

    async def respond(self, request: web.Request) -> web.Response:
        self.requests.append(request.method)
        if (data := self.world.blobs.data.get(request.match_info["key"])) is None:
            return web.Response(status=404)
        if "Range" not in request.headers:
            return web.Response(body=data)
        start, stop, _ = request.http_range.indices(len(data))
        headers = {"Content-Range": f"bytes {start}-{stop - 1}/{len(data)}"}
        return web.Response(status=206, body=data[start:stop], headers=headers)


@pytest.fixture
def bucket() -> Bucket:
    return Bucket(World())


@pytest.fixture
async def photo(bucket: Bucket) -> Photo:
    """A photo with the on-demand size ``w320``, and an original of several chunks."""
    world, original = bucket.world, bytes(2 * CHUNK_BYTES + 1)
    photo = (await resizable_photo(world)).model_copy(update={"bytes": len(original)})
    await world.photos.become(photo)
    made = sized_picture(photo, Size(320), "jpeg")
    assert made
    await world.blobs.write_all({size_key(made): b"made", photo.original: original})
    return photo


@pytest.fixture
def redirects() -> bool:
    return False


@pytest.fixture
async def client(
    bucket: Bucket, monkeypatch: pytest.MonkeyPatch, *, redirects: bool
) -> AsyncIterator[Client]:
    for name, value in CREDENTIALS.items():
        monkeypatch.setenv(name, value)
    s3 = web.Application()
    s3.router.add_get("/photos/{key:.*}", bucket.respond)
    async with TestServer(s3) as server:
        url = f"s3://photos?endpoint=http://127.0.0.1:{server.port}&path_style=true"
        app, links = api_over(bucket.world), open_picture_links(url) if redirects else None
        app[SERVICES] = replace(app[SERVICES], blobs=open_blobs(url), picture_links=links)
        async with TestClient(TestServer(app)) as client:
            yield client


async def _cost(
    client: Client, bucket: Bucket, path: str, method: str = "GET", **headers: str
) -> tuple[int, int, list[str]]:
    """Return status and length of the response, and the requests to S3."""
    bucket.requests = []
    async with client.request(method, path, headers=headers, allow_redirects=False) as response:
        length = len(await response.read()) if response.ok else 0
        return response.status, length, bucket.requests


async def test_a_picture_takes_one_request_and_a_304_none(
    client: Client, bucket: Bucket, photo: Photo
) -> None:
    for name, length in (("one", 5), ("w320", 4), ("original", photo.bytes)):
        path = f"/photos/{photo.id}/{name}"
        assert await _cost(client, bucket, path) == (200, length, ["GET"])
        assert await _cost(client, bucket, path, "HEAD") == (200, 0, ["HEAD"])
        async with client.head(path) as response:
            assert response.content_length == length
            cached = {"If-None-Match": response.headers["ETag"]}
        assert await _cost(client, bucket, path, **cached) == (304, 0, [])
    base = f"/photos/{photo.id}"
    assert await _cost(client, bucket, f"{base}/one", Range="bytes=1-2") == (206, 2, ["GET"])
    assert (await _cost(client, bucket, f"{base}/w320", Range="bytes=-3"))[:2] == (206, 3)


@pytest.mark.parametrize("redirects", [True])
async def test_a_redirect_takes_no_request_unless_the_size_may_not_exist(
    client: Client, bucket: Bucket, photo: Photo
) -> None:
    assert await _cost(client, bucket, f"/photos/{photo.id}/one") == (302, 0, [])
    assert await _cost(client, bucket, f"/photos/{photo.id}/w320") == (302, 0, ["HEAD"])


@pytest.mark.parametrize("stored", [None, b"torn", b"too long"])
async def test_a_missing_or_incomplete_file_is_not_served(
    client: Client, bucket: Bucket, photo: Photo, stored: bytes | None
) -> None:
    key = next(photo.renditions).key
    await (bucket.world.blobs.write(key, stored) if stored else bucket.world.blobs.delete(key))
    path = f"/photos/{photo.id}/one"
    for method, headers in (("GET", {}), ("GET", {"Range": "bytes=0-1"}), ("HEAD", {})):
        assert (await _cost(client, bucket, path, method, **headers))[0] == 404
