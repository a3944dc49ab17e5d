"""Store the failing health checks of each process, for the API and for ``check``."""

from collections.abc import Mapping
from datetime import timedelta
from typing import Final, Literal

import pymongo

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.runtime.health.checks import FailedCheck
from photo_pipeline.storage.mongo.client import READINESS_S, Database, mongo_errors, upsert

LIFETIME: Final = timedelta(seconds=30)  # a killed process cannot remove its report

ReportKind = Literal["health", "detectors"]
"""A report lists the failing checks of ``/readyz``, or the detectors that lack their model."""


class MongoHealthReports:
    """One record in the collection ``installation`` for each process whose checks fail."""

    def __init__(self, database: Database, kind: ReportKind = "health") -> None:
        self._prefix = f"{kind} "
        self._reports = {"_id": {"$regex": f"^{self._prefix}"}}
        self._collection = database["installation"]

    async def ensure_indexes(self) -> None:
        """Do nothing: the records are found by their ids."""

    async def record(self, process: str, reasons: Mapping[str, str]) -> None:
        """Replace the report of *process* with *reasons* by check, and remove expired reports."""
        now = utc_now()
        # Store a list, because the name of a check may contain a dot.
        failures = [{"check": check, "reason": reason} for check, reason in reasons.items()]
        report = {"failures": failures, "expires_at": now + LIFETIME}
        await upsert(self._collection, self._prefix + process, {"$set": report})
        with mongo_errors():
            await self._collection.delete_many({**self._reports, "expires_at": {"$lte": now}})

    async def remove(self, process: str) -> None:
        with mongo_errors(), pymongo.timeout(READINESS_S):  # an outage must not delay a shutdown
            await self._collection.delete_one({"_id": self._prefix + process})

    async def failed_checks(self) -> list[FailedCheck]:
        """Return each check that fails in any process, with the first process's reason."""
        unexpired = {**self._reports, "expires_at": {"$gt": utc_now()}}
        with mongo_errors():
            reports = await self._collection.find(unexpired).sort("_id").to_list(None)
        checks_by_name: dict[str, FailedCheck] = {}
        for report in reports:
            process = report["_id"].removeprefix(self._prefix)
            for failure in report["failures"]:
                name = failure["check"]
                if name not in checks_by_name:
                    checks_by_name[name] = FailedCheck(**failure, processes=[])
                checks_by_name[name].processes.append(process)
        return list(checks_by_name.values())
