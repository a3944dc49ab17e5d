"""With the shard key of the manual, requests have the same results and costs as without it."""

import asyncio
import subprocess
from contextlib import AsyncExitStack, ExitStack
from datetime import UTC, datetime, timedelta

import pymongo
import pytest
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.api.services.pictures.served_photos import ServedPhotos
from photo_pipeline.domain.rules.shares import Share
from photo_pipeline.embedded.mongod import MONGOD
from photo_pipeline.embedded.ports import LOOPBACK, free_ports
from photo_pipeline.embedded.programs import choose_program
from photo_pipeline.errors import UnknownPhotoError
from photo_pipeline.storage import estimates
from photo_pipeline.storage.mongo.access.credentials import MongoShares
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.picture_records import MongoPictureRecords
from photo_pipeline.storage.mongo.queries import horizon
from support import many_photos
from support.pipeline import make_photo
from support.servers.cluster import embedded_replica_set

PATHS = (
    *("/counts", "/review", "/days", "/days?by=taken&limit=3"),
    *("/photos?count=true", "/photos?order=taken&color=red", "/photos?owner=owner-3&label=tag-1"),
    *("/photos?q=harb", "/photos?q=tag-1", "/photos?q=j", "/photos?q=1", "/photos?q=absent"),
    *("/photos?match=all&color=red&color=green&faces=1&q=jpg", "/labels?prefix=tag-1"),
    *("/photos?q=jpg&count=true", "/photos?q=jpg&color=red", "/photos?q=jpg&order=taken"),
    "/days?q=jpg",
)


def run_cluster(mongod, folder, stack):
    """Start two shards, their config server and mongos; return the port of mongos."""

    def start(port, *command):
        options = ("--port", str(port), "--bind_ip", LOOPBACK, "--nounixsocket")
        process = stack.enter_context(
            subprocess.Popen([*command, *options], stdout=subprocess.DEVNULL)
        )
        stack.callback(process.kill)
        client = pymongo.MongoClient(LOOPBACK, port, directConnection=True, timeoutMS=120_000)
        return stack.enter_context(client).admin

    router_port, *ports = free_ports(4)
    members = {}
    for name, port in zip(("config", "a", "b"), ports, strict=True):
        (folder / name).mkdir()
        kind = "--configsvr" if name == "config" else "--shardsvr"
        admin = start(port, mongod, kind, "--replSet", name, "--dbpath", folder / name)
        host = f"{LOOPBACK}:{port}"
        admin.command("replSetInitiate", {"_id": name, "members": [{"_id": 0, "host": host}]})
        members[name] = f"{name}/{host}"
    router = start(router_port, mongod.with_name("mongos"), "--configdb", members.pop("config"))
    for member in members.values():
        router.command("addShard", member)
    router.command("shardCollection", "sharded.photos", key={"_id": "hashed"})
    return router_port


@pytest.fixture
async def sharded(tmp_path):
    with ExitStack() as stack:
        port = await asyncio.to_thread(run_cluster, await choose_program(MONGOD), tmp_path, stack)
        async with open_database(f"mongodb://{LOOPBACK}:{port}/sharded") as database:
            yield database


@pytest.fixture
async def shards(sharded):
    """Yield the database on each shard, without mongos."""
    async with AsyncExitStack() as stack:
        hosts = [
            each["host"].partition("/")[2] async for each in sharded.client.config.shards.find()
        ]
        urls = [f"mongodb://{host}/{sharded.name}?directConnection=true" for host in hosts]
        yield [await stack.enter_async_context(open_database(url)) for url in urls]


async def documents_read(servers, request):
    """Return the result of *request*, and how many photos the *servers* read for it."""
    for server in servers:
        await server.command("profile", 2)
    result, read = await request, 0
    for server in servers:
        await server.command("profile", 0)
        profile = server.get_collection("system.profile", write_concern=pymongo.WriteConcern(w=1))
        queries = profile.find({"ns": f"{server.name}.photos"}, ["docsExamined"])
        read += sum([query.get("docsExamined", 0) async for query in queries])
        await profile.drop()
    return result, read


async def outcomes(database, servers, paths):
    """Return the results of *paths* and of two more counts, and the documents read for each."""
    photos = MongoPhotos(database)
    now = datetime.now(UTC)
    counts = {
        "batch": photos.counts.of_batches(["import"]),
        "ended": photos.counts.ended(now - timedelta(days=1), now),
    }
    found = {name: await documents_read(servers, count) for name, count in counts.items()}
    async with TestClient(TestServer(many_photos.api_of(photos))) as client:

        async def get(path):
            return await (await client.get(path, raise_for_status=True)).json()

        return found | {path: await documents_read(servers, get(path)) for path in paths}


@pytest.mark.long
@pytest.mark.usefixtures("no_recent_changes")
async def test_sharding_changes_neither_responses_nor_documents_read(
    database, sharded, shards, monkeypatch
):
    rare = await many_photos.fill(database, 2000, rare=2, history=False)
    with pymongo.timeout(120):
        await database["photos"].update_many({}, {"$set": {"batch": "import"}})
        await sharded["photos"].insert_many(await database["photos"].find().to_list(None))
    for each in (database, sharded):
        await MongoPhotos(each).ensure_indexes()
    assert [await shard["photos"].count_documents({}) > 500 for shard in shards] == [True, True]

    async def compare(paths):
        single = await outcomes(database, [database], paths)
        both = await outcomes(sharded, shards, paths)
        read = {name: (single[name][1], both[name][1]) for name in single}
        assert {name: both[name][0] for name in both} == {name: single[name][0] for name in single}
        # Each shard fills a page of its own, and looks up a few words.
        assert not {name: (one, two) for name, (one, two) in read.items() if two > 2 * one + 200}

    await compare((*PATHS, f"/photos/{rare.id}/duplicates", f"/status/{rare.id}"))

    # A large library limits its counts, and its searches pause.
    monkeypatch.setattr(estimates, "EXACT_UP_TO", 100)
    monkeypatch.setattr(horizon, "MAX_CANDIDATES", 500)
    await compare([f"{path}&partial=true" for path in PATHS if path.startswith("/photos")])


async def check_reads_for_guests(database):
    """Read photos with their shares, with the API's read concern and read preference."""
    photos = [make_photo() for _ in range(40)]
    for photo in photos:
        await MongoPhotos(database).insert(photo)
    now = datetime.now(UTC).replace(microsecond=0)
    fields = {"owner": "ada", "folder": "Smith", "view": "guest", "issuer": None, "created_at": now}
    share = Share(id="1" * 32, expires_at=now + timedelta(days=1), **fields)
    expired = Share(id="2" * 32, expires_at=now, **fields)
    shares = MongoShares(database)
    served = ServedPhotos(MongoPictureRecords(database))

    async def read_all(share_id):
        found = await asyncio.gather(*(served.get(photo.id, share_id) for photo in photos))
        assert [each.photo.id for each in found] == [photo.id for photo in photos]
        assert not any(each.stale for each in found)
        return {each.share for each in found}

    async with AsyncExitStack() as stack:
        stack.push_async_callback(served.close)
        assert await read_all(share.id) == {None}  # their collection does not exist yet
        await shares.add(share)
        await shares.add(expired)
        assert await read_all(share.id) == {share}
        assert await read_all(expired.id) == {None}
        for photo in photos:  # alone, a photo is read from one shard, which may lack the shares
            assert (await served.get(photo.id, share.id)).share == share
        with pytest.raises(UnknownPhotoError):
            await served.get("unknown", share.id)
        await shares.remove(share.id)
        assert await read_all(share.id) == {None}


@pytest.mark.long
async def test_a_share_is_read_with_the_photos_of_each_shard(sharded, shards):
    await check_reads_for_guests(sharded)
    assert all([await shard["photos"].count_documents({}) for shard in shards])


@pytest.mark.long
async def test_a_share_is_read_with_its_photos_from_a_replica_set(tmp_path):
    async with embedded_replica_set(tmp_path) as (url, _), open_database(url) as database:
        await check_reads_for_guests(database)
