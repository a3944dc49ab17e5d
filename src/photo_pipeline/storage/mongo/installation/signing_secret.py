"""Keep the secret for signed URLs in MongoDB, for a site without PHOTO_SIGNING_SECRETS.

The record has a list, as the setting does. It outlives the deletion of its secrets, so that
``import_secrets`` cannot bring back a secret that was replaced.
"""

from collections.abc import Sequence
from secrets import token_hex
from typing import Final

from photo_pipeline.storage.mongo.client import Database, find_acknowledged, insert, upsert

_ID: Final = "signing secret"
_SECRET_BYTES: Final = 32


async def read_or_create_secrets(database: Database) -> list[str]:
    """Return the stored secrets. If there are none, all concurrent callers get the same new one."""
    record = await find_acknowledged(database["installation"], {"_id": _ID})
    if record is None or "secrets" not in record:
        unless_stored = {"$ifNull": ["$secrets", [token_hex(_SECRET_BYTES)]]}
        record = await upsert(database["installation"], _ID, [{"$set": {"secrets": unless_stored}}])
    return list(record["secrets"])


async def import_secrets(database: Database, secrets: Sequence[str]) -> None:
    """Store *secrets*, unless the database has or had others."""
    await insert(database["installation"], {"_id": _ID, "secrets": list(secrets)})


async def delete_secrets(database: Database) -> None:
    await upsert(database["installation"], _ID, {"$unset": {"secrets": ""}})
