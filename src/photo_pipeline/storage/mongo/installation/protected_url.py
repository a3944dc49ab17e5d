"""Record the public URL at which a site requires keys.

An API that has lost its settings reads the record, and refuses to serve the site without keys.
"""

from typing import Final

from photo_pipeline.storage.mongo.client import Database

_RECORD: Final = {"_id": "access"}


async def record_protected_url(database: Database, url: str) -> None:
    await database["installation"].update_one(_RECORD, {"$set": {"url": url}}, upsert=True)


async def read_protected_url(database: Database) -> str | None:
    record = await database["installation"].find_one(_RECORD)
    return None if record is None else str(record["url"])
