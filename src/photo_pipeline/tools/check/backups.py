"""Warn if the backups would not restore the site, or keep erased photos."""

from collections.abc import Iterator
from typing import Final

from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.settings import Settings
from photo_pipeline.settings.restic import BACKUP_FILE, BACKUP_PHOTOS, ELSEWHERE
from photo_pipeline.settings.s3_url import S3Url
from photo_pipeline.storage.backends import local_folder
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.installation.backups import (
    BucketCopies,
    LatestBackup,
    bucket_copies,
    latest_backup,
)
from photo_pipeline.storage.mongo.installation.state import archives_in_use
from photo_pipeline.tools.check.finding import Finding, Severity, ok, warning
from photo_pipeline.tools.site_folder import copy_folder_example

_RUN_DAILY: Final = "run photo-pipeline backup every day; this check cannot see other backup tools"


async def check_backup(settings: Settings) -> Finding:
    store = settings.store
    try:
        async with open_database(store.mongo_url) as database:
            latest = await latest_backup(database)
            copies = await bucket_copies(database)
            archives = await archives_in_use(database)  # only its own role may have the setting
    except StoreUnavailableError:
        return warning("unknown, because MongoDB is unavailable", "")
    if settings.archive.archive_url:
        archives.append(settings.archive.archive_url)
    has_archive = any(_bucket_of(url) != _bucket_of(store.storage_url) for url in archives)
    findings = [_judge_latest(latest, copies, has_archive=has_archive)]
    findings += further_warnings(copies, latest.rival_snapshot if latest else None)
    remedies = [each.remedy for each in findings if each.verdict is Severity.WARNING]
    text = "; ".join(each.text for each in findings)
    return warning(text, "; ".join(remedies)) if remedies else ok(text)


def _judge_latest(
    latest: LatestBackup | None, copies: BucketCopies, *, has_archive: bool
) -> Finding:
    if latest is None:
        return warning("photo-pipeline backup has never succeeded", _RUN_DAILY)
    if latest.problem:
        return warning(str(latest), "run photo-pipeline backup, and read its errors")
    if latest.is_overdue and copies.current:
        return warning(f"{latest}, so {copies.current} may have erased photos", _RUN_DAILY)
    if latest.is_overdue:
        return warning(str(latest), _RUN_DAILY)
    if latest.has_photos or copies.is_elsewhere or has_archive:
        return ok(str(latest))
    return warning(str(latest), how_to_copy_bucket())


def how_to_copy_bucket(disk: str = "a disk as large as the bucket") -> str:
    return (
        f"add {BACKUP_PHOTOS}={copy_folder_example()} to {BACKUP_FILE}, which needs {disk}, and as "
        f"much again during a rehearsal; or, if you copy the bucket yourself, add "
        f"{BACKUP_PHOTOS}={ELSEWHERE}. The next backup then ends this warning: "
        "docs/operations/backup.md#photos-in-s3"
    )


def further_warnings(copies: BucketCopies, rival_snapshot: str | None) -> Iterator[Finding]:
    """Yield the warnings that do not make a backup fail."""
    for folder in copies.outdated:
        yield warning(
            f"no backup updates the bucket's copy in {folder}, so no erasure reaches it",
            "delete that folder, and back up: docs/operations/backup.md#stop-copying-the-bucket",
        )
    if rival_snapshot:
        yield warning(
            f"an earlier server of this site has kept running, and has made snapshot "
            f"{rival_snapshot}",
            "shut down the server that is not the live site, and run photo-pipeline backup "
            "--take-over on the other: docs/operations/backup.md#two-servers",
        )


def _bucket_of(url: str) -> tuple[str | None, str] | None:
    """Return the server and the name of the bucket, or None for a folder."""
    if local_folder(url):
        return None
    parsed = S3Url.parse(url)
    return parsed.endpoint, parsed.bucket
