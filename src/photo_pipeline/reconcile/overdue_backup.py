"""Notice that ``photo-pipeline backup`` has stopped working."""

from typing import Final, Never

from photo_pipeline.errors import RetryableError
from photo_pipeline.runtime.periodic import repeat
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.installation.backups import LatestBackup, latest_backup

INTERVAL_S: Final = 30.0


class OverdueBackup:
    """A health check that passes until the first backup, because a site may use another tool."""

    def __init__(self, database: Database) -> None:
        self._database = database
        self._latest: LatestBackup | None = None

    async def check(self) -> None:
        if self._latest and self._latest.needs_attention:
            raise RetryableError(f"{self._latest}; run photo-pipeline backup, and read its errors")

    async def watch(self) -> Never:
        await repeat("backup", self._read, INTERVAL_S)

    async def _read(self) -> None:
        self._latest = await latest_backup(self._database)
