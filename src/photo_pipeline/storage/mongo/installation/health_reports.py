"""Store the failing health checks of each process, for the API and for ``check``."""

from collections.abc import Mapping
from datetime import timedelta
from typing import Final

import pymongo

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.running.health.checks import FailedCheck
from photo_pipeline.storage.mongo.client import READINESS_S, Database, mongo_errors, upsert

LIFETIME: Final = timedelta(seconds=30)  # a killed process cannot remove its report
_PREFIX: Final = "health "
_REPORTS: Final = {"_id": {"$regex": f"^{_PREFIX}"}}


class MongoHealthReports:
    """One record in the collection ``installation`` for each process whose checks fail."""

    def __init__(self, database: Database) -> None:
        self._collection = database["installation"]

    async def ensure_indexes(self) -> None:
        """Do nothing: the records are found by their ids."""

    async def record(self, process: str, reasons: Mapping[str, str]) -> None:
        """Replace the report of *process* with *reasons* by check, and remove expired reports."""
        now = utc_now()
        # Store a list, because the name of a check may contain a dot.
        failures = [{"check": check, "reason": reason} for check, reason in reasons.items()]
        report = {"failures": failures, "expires_at": now + LIFETIME}
        await upsert(self._collection, _PREFIX + process, {"$set": report})
        with mongo_errors():
            await self._collection.delete_many({**_REPORTS, "expires_at": {"$lte": now}})

    async def remove(self, process: str) -> None:
        with mongo_errors(), pymongo.timeout(READINESS_S):  # an outage must not delay a shutdown
            await self._collection.delete_one({"_id": _PREFIX + process})

    async def failed_checks(self) -> list[FailedCheck]:
        """Return each check that fails in any process, with the first process's reason."""
        unexpired = {**_REPORTS, "expires_at": {"$gt": utc_now()}}
        with mongo_errors():
            reports = await self._collection.find(unexpired).sort("_id").to_list(None)
        checks_by_name: dict[str, FailedCheck] = {}
        for report in reports:
            process = report["_id"].removeprefix(_PREFIX)
            for failure in report["failures"]:
                name = failure["check"]
                if name not in checks_by_name:
                    checks_by_name[name] = FailedCheck(**failure, processes=[])
                checks_by_name[name].processes.append(process)
        return list(checks_by_name.values())
