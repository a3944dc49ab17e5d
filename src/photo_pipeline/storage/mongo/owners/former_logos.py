"""Keep the logos that an owner has replaced, while photos still show them.

A crop of a watermarked rendition may be made later, and must show the same logo as the rendition.
"""

from base64 import b64encode
from typing import Final

from bson import Regex

from photo_pipeline.domain.values.owners import owner_hash
from photo_pipeline.domain.values.pictures.personal_watermark import logo_digest
from photo_pipeline.domain.values.status import TERMINAL
from photo_pipeline.storage.mongo import client

_DRAWN_LOGO: Final = "stages.watermark.facts.owner_logo"
_DRAWN_LOGOS: Final = (
    _DRAWN_LOGO,
    f"trash.fields.{_DRAWN_LOGO}",
    f"trash.fields.candidate.{_DRAWN_LOGO}",  # a replacement resumes after a restore
)
_MAY_DRAW: Final[client.Document] = {"status": {"$nin": sorted(TERMINAL)}}


class FormerLogos:
    """Logos in base64, by their owner and their ``logo_digest``."""

    def __init__(self, database: client.Database) -> None:
        self._collection = database["former_logos"]
        self._photos = database["photos"]

    async def add(self, owner: str, logo: bytes) -> None:
        encoded = b64encode(logo).decode()
        logo_id = _logo_id(owner, logo_digest(encoded))
        await client.upsert(self._collection, logo_id, {"$set": {"logo": encoded}})

    async def get(self, owner: str, digest: str) -> str | None:
        found = await client.find_one(self._collection, {"_id": _logo_id(owner, digest)})
        return found["logo"] if found else None

    async def remove_unused(self, owner: str) -> None:
        """Remove the logos that no photo shows. Do nothing while a run may be drawing one."""
        if await client.find_one(self._photos, {"owner": owner, **_MAY_DRAW}, ["_id"]):
            return
        with client.mongo_errors():
            used_ids = []
            for path in _DRAWN_LOGOS:
                digests = await self._photos.distinct(path, {"owner": owner})
                used_ids += [_logo_id(owner, digest) for digest in digests]
            unused = {"_id": {"$in": [_id_pattern(owner)], "$nin": used_ids}}
            await self._collection.delete_many(unused)

    async def erase(self, owner: str) -> None:
        with client.mongo_errors():
            await self._collection.delete_many({"_id": _id_pattern(owner)})


def _logo_id(owner: str, digest: str) -> str:
    return f"{owner_hash(owner)} {digest}"


def _id_pattern(owner: str) -> Regex[str]:
    return client.starts_with(_logo_id(owner, ""))
