"""A bookmark in memory."""

from dataclasses import dataclass
from datetime import timedelta


@dataclass(slots=True)
class FakeBookmark:
    """A bookmark whose next round is due whenever ``due`` is set."""

    position: str = ""
    due: bool = True

    async def take(self, pause: timedelta) -> str | None:
        return self.position if self.due else None

    async def move(self, position: str) -> None:
        self.position = position
