"""Warn if the backups would not restore the site, or keep erased photos."""

from typing import Final

from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.runtime.finding import Finding, Severity, ok, warning
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.installation.backups import (
    BucketCopies,
    LatestBackup,
    bucket_copies,
    latest_backup,
)

_RUN_DAILY: Final = "run photo-pipeline backup every day; this check cannot see other backup tools"


async def check_backup(settings: Settings) -> Finding:
    store = settings.store
    try:
        async with open_database(store.mongo_url) as database:
            latest = await latest_backup(database)
            copies = await bucket_copies(database)
    except StoreUnavailableError:
        return warning("unknown, because MongoDB is unavailable", "")
    findings = [_judge_latest(latest, copies)]
    if latest and latest.rival_snapshot:
        findings.append(rival_warning(latest.rival_snapshot))
    remedies = [each.remedy for each in findings if each.verdict is Severity.WARNING]
    text = "; ".join(each.text for each in findings)
    return warning(text, "; ".join(remedies)) if remedies else ok(text)


def _judge_latest(latest: LatestBackup | None, copies: BucketCopies) -> Finding:
    if latest is None:
        return warning("photo-pipeline backup has never succeeded", _RUN_DAILY)
    if latest.problem:
        return warning(str(latest), "run photo-pipeline backup, and read its errors")
    if latest.is_overdue and copies.current:
        return warning(f"{latest}, so {copies.current} may have erased photos", _RUN_DAILY)
    if latest.is_overdue:
        return warning(str(latest), _RUN_DAILY)
    return ok(str(latest))


def rival_warning(snapshot: str) -> Finding:
    return warning(
        f"an earlier server of this site has kept running, and has made snapshot {snapshot}",
        "shut down the server that is not the live site, and run photo-pipeline backup "
        "--take-over on the other: docs/operations/restore.md#two-servers",
    )
