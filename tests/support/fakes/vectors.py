"""The vectors in memory."""

from collections.abc import AsyncIterator, Mapping, Sequence
from datetime import UTC, datetime
from typing import NamedTuple


class _Entry(NamedTuple):
    run: int
    at: datetime
    vector: bytes | None
    recipe: str | None


class FakeVectors:
    """The vectors in memory."""

    def __init__(self) -> None:
        self.entries: dict[str, _Entry] = {}

    async def put(
        self, photo_id: str, run: int, vector: bytes | None, *, recipe: str | None
    ) -> None:
        if photo_id not in self.entries or self.entries[photo_id].run <= run:
            self.entries[photo_id] = _Entry(run, datetime.now(UTC), vector, recipe)

    async def remove(self, photo_id: str, run: int) -> None:
        await self.put(photo_id, run, None, recipe=None)

    async def get_all(self, photo_ids: Sequence[str]) -> Mapping[str, bytes]:
        return {id_: e.vector for id_, e in self.entries.items() if id_ in photo_ids and e.vector}

    async def recipes(self, photo_ids: Sequence[str]) -> Mapping[str, str | None]:
        return {id_: self.entries[id_].recipe for id_ in await self.get_all(photo_ids)}

    async def estimate_count(self) -> int:
        return len(self.entries)

    async def changes(self, since: datetime | None) -> AsyncIterator[Mapping[str, datetime]]:
        entries = sorted(self.entries.items(), key=lambda item: item[1].at)
        if changed := {id_: e.at for id_, e in entries if since is None or e.at >= since}:
            yield changed
