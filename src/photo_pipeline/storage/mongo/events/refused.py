"""Remember the outcome events that a listener's queue has refused."""

from dataclasses import asdict, dataclass
from typing import Final

from pymongo import ASCENDING

from photo_pipeline.storage.mongo import client

_LEASE: Final = "refused events"


@dataclass(frozen=True, slots=True)
class RefusedEvent:
    """An event's ids. The record has no content, so a deletion or an erasure can ignore it."""

    photo_id: str
    revision: int
    event_id: str


class MongoRefusedEvents:
    """The collection ``refused_events``. Each record is only an ``_id``, which sorts by field."""

    def __init__(self, database: client.Database) -> None:
        self._events = database["refused_events"]
        self._installation = database["installation"]

    async def add(self, event: RefusedEvent) -> None:
        await client.insert(self._events, {"_id": asdict(event)})

    async def first(self, limit: int) -> list[RefusedEvent]:
        """Return the events of the oldest photos, and each photo's events in their order."""
        found = await client.find_all(self._events, {}, sort=[("_id", ASCENDING)], limit=limit)
        return [RefusedEvent(**each["_id"]) for each in found]

    async def remove(self, event: RefusedEvent) -> None:
        await client.delete_one(self._events, {"_id": asdict(event)})

    async def lead(self, process: str, for_s: float) -> bool:
        """Take or renew the lease for sending; return False if another process has it."""
        return await client.take_lease(self._installation, _LEASE, process, for_s)
