"""Measure what a photo of 12 megapixels takes in the photo storage and in MongoDB.

A real service processes some photos with the default preset and all models. MongoDB's indexes are
measured with copies of their documents, each with its own id, checksum, hash, owner and time.
"""

import asyncio
import random
import sys
import tempfile
from pathlib import Path
from statistics import fmean
from typing import Final

import aiohttp
import bson
import pymongo

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.ours import in_space, outcome, upload
from bench.photos import photo_files
from bench.processes import running
from photo_pipeline.domain.photo import Photo, new_photo_id, utc_now
from photo_pipeline.domain.values.search.terms import bands
from photo_pipeline.embedded.servers import embedded_servers
from photo_pipeline.storage.mongo.client import Database, Document, open_database
from photo_pipeline.storage.mongo.photo_changes import search_fields
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.many_photos import FILLED_WITHIN_S

PHOTOS: Final = 6
COPIES: Final = 20_000


def copy_of(document: Document, chance: random.Random) -> Document:
    """Return *document* as that of another photo."""
    hash_, now = chance.randbytes(8).hex(), utc_now()
    copy = document | {
        "_id": new_photo_id(),
        "filename": f"IMG_{chance.randrange(10_000):04}.jpg",
        "sha256": chance.randbytes(32).hex(),
        "owner": f"user-{chance.randrange(COPIES // 100)}",
        "found": document["found"] | {"hash": hash_, "bands": bands(hash_)},
        "taken_at": now.isoformat(timespec="seconds"),
        **dict.fromkeys(("created_at", "updated_at", "finished_at"), now),
    }
    return copy | search_fields(copy)


async def sizes(database: Database) -> dict[str, float]:
    """Return the mean sizes for the photos in *database*."""
    documents = await database["photos"].find().to_list(None)
    vectors = await database["vectors"].find().to_list(None)
    photos, chance = [Photo.model_validate(each) for each in documents], random.Random(1)  # noqa: S311
    await MongoPhotos(database).ensure_indexes()
    with pymongo.timeout(FILLED_WITHIN_S):
        await database["photos"].insert_many(
            copy_of(chance.choice(documents), chance) for _ in range(COPIES)
        )
        await database.client.admin.command("fsync")
    stats = await database.command("collStats", "photos")
    return {
        "original, MB": fmean(photo.bytes for photo in photos) / 1e6,
        "renditions, MB": fmean(sum(r.bytes for r in photo.renditions) for photo in photos) / 1e6,
        "document, kB": fmean(len(bson.encode(each)) for each in documents) / 1e3,
        "vector, kB": fmean(len(bson.encode(each)) for each in vectors) / 1e3,
        "indexes, kB": stats["totalIndexSize"] / stats["count"] / 1e3,
    }


async def measure(folder: Path) -> dict[str, float]:
    """Process the photos, and return their sizes."""
    async with embedded_servers(folder / "servers") as servers, aiohttp.ClientSession() as http:
        environment = {**in_space(servers, folder, "sizes"), "PHOTO_UNDERSTANDING": "tags"}
        del environment["PHOTO_PRESETS_FILE"]
        async with running("api", environment, http) as api, running("workers", environment, http):
            for photo in photo_files("M", PHOTOS, folder):
                await outcome(api, await upload(api, photo, http), http)
        async with open_database(environment["PHOTO_MONGO_URL"]) as database:
            return await sizes(database)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        for name, size in asyncio.run(measure(Path(temporary))).items():
            print(f"{size:6.2f}  {name}")
