"""Check the photos of a store, several at a time."""

import asyncio
import json
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from contextlib import AsyncExitStack, aclosing, asynccontextmanager
from functools import partial
from typing import Final

from rich.console import Console
from rich.progress import Progress, SpinnerColumn, TextColumn, TimeElapsedColumn

from photo_pipeline.backup.recovery.missing_records import MissingRecords
from photo_pipeline.backup.verify.photo_check import PhotoCheck, check_sizes
from photo_pipeline.backup.verify.report import PhotoFindings, VerificationReport, Violation
from photo_pipeline.detectors.inference.classifier_files import OPEN_NSFW
from photo_pipeline.detectors.inference.model_settings import use_model_settings
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.removal.recovery_records import RecoveryRecordKind
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.pipeline.extensions import stage_names
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.worker.sandbox.executor import sandbox
from photo_pipeline.roles.resources import mongo_stores
from photo_pipeline.roles.storages import open_verified
from photo_pipeline.runtime.lifecycle import only_first_error
from photo_pipeline.runtime.settings import Settings, WorkSettings
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.identity.id_files import other_databases
from photo_pipeline.storage.identity.purpose import PHOTOS
from photo_pipeline.storage.inventory import (
    all_photos,
    is_unchanged,
    only_original,
    unknown_photos,
    with_files,
)
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.installation.state import MongoStorageRecords
from photo_pipeline.storage.mongo.owners.profiles import MongoOwners
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import find_photo

QUICK_CONCURRENCY: Final = 32
"""The number of photos that ``--quick`` checks at a time, to hide the 20 ms latency of S3."""
NOTHING_TO_CHECK: Final = 2  # an exit status
TAKEDOWN: Final = "takedown"

type Check = Callable[[Photo], Awaitable[PhotoFindings]]


async def verify(
    settings: Settings, *, photo_id: str | None, jobs: int, as_json: bool, quick: bool = False
) -> int:
    """Check photos, print the violations and return the exit status.

    Check *jobs* photos at a time. With *quick*, check only file sizes. This reads MongoDB
    and the photo storage, does not need RabbitMQ, and changes nothing.
    """
    async with AsyncExitStack() as stack:
        database = await stack.enter_async_context(open_database(settings.store.mongo_url))
        blobs = await open_verified(settings.store.storage_url, PHOTOS, database)
        stores = mongo_stores(database)
        photos = stores.photos
        check: Check
        if quick:
            check = partial(check_sizes, blobs)
            jobs = QUICK_CONCURRENCY
        else:
            checking = _photo_check(blobs, stores.owners, settings.work, jobs)
            check = await stack.enter_async_context(checking)
        report = VerificationReport()
        other_dbs = await other_databases(blobs, await MongoStorageRecords(database).find())
        with _progress(report):
            missing = MissingRecords(stores, blobs, shared=bool(other_dbs))
            report.violations += await _check_recovery_records(missing, photo_id)
            await check_all(photos, check, report, photo_id=photo_id, jobs=jobs)
            if photo_id is None:
                # A recent file without a document may be an upload in progress. So count recent
                # files only if the database has no photos at all.
                async for _ in unknown_photos(photos, blobs, any_age=report.is_empty):
                    report.unknown += 1
    report.violations.sort(key=str)
    text = "\n".join(map(str, (*report.violations, report.summary)))
    print(json.dumps(report.document(), indent=2) if as_json else text)  # noqa: T201  # the result
    for advice in _advice(report, database.name, other_dbs):
        print(advice, file=sys.stderr)  # noqa: T201
    if not report.photos and not report.violations:
        return NOTHING_TO_CHECK
    return 1 if report.violations or report.unknown else 0


def _advice(report: VerificationReport, database: str, others: Sequence[str]) -> Iterator[str]:
    if any(each.what == TAKEDOWN for each in report.violations):
        yield "the database lacks some takedowns: run photo-pipeline recover"
    if report.unknown and report.is_empty:
        yield f"the database {database} is empty, but the storage has photos: check PHOTO_MONGO_URL"
    if others and report.unknown:
        yield (
            f"the photos without a status document may belong to another database: "
            f"{'; '.join(others)}; PHOTO_MONGO_URL names {database}"
        )
    elif report.unknown:
        yield "run photo-pipeline recover to restore what is missing"
    elif any(map(_is_lost_file, report.violations)):
        yield (
            "run photo-pipeline recover to restore what is missing or damaged, with "
            "--missing-files if you have a backup; to give up a deleted photo, run photo-pipeline "
            "empty-trash --id ID"
        )
    if not report.photos and not report.violations:
        yield "nothing was checked: there are no finished photos"


def _is_lost_file(violation: Violation) -> bool:
    is_damaged_original = violation.rendition == ORIGINAL and violation.what in ("bytes", "sha256")
    return is_damaged_original or violation.what == "missing_blob"


async def _check_recovery_records(missing: MissingRecords, photo_id: str | None) -> list[Violation]:
    if photo_id is not None:
        records = await missing.of_photo(photo_id)
    else:
        records = await missing.of_owners() + await missing.of_photos()
    return [
        Violation(
            record.subject,
            "owner" if record.kind is RecoveryRecordKind.OWNER_ERASED else "photo",
            TAKEDOWN,
            f"{record.kind} at {record.at:%F %T} UTC, but not in the database",
        )
        for record in records
    ]


@asynccontextmanager
async def _photo_check(
    blobs: Blobs, owners: MongoOwners, settings: WorkSettings, jobs: int
) -> AsyncIterator[PhotoCheck]:
    all_stages = {name: load(name) for name in stage_names()}
    stages = {name: stage for name, stage in all_stages.items() if stage.check is not None}
    # Tags and NSFW scores are not checked, so the child processes need neither model. Turn tagging
    # off, and choose Open-NSFW as the NSFW model: it loads fastest, and need not be installed.
    values = settings.model_dump(exclude={"unsafe_labels"})
    values.update(unsafe_model=OPEN_NSFW, concurrency=jobs, understanding="off")
    work = WorkSettings.model_construct(**values)
    async with sandbox(tuple(stages), work) as executor:
        use_model_settings(settings)  # recipes include the hash of the NSFW model
        yield PhotoCheck(blobs=blobs, stages=stages, sandbox=executor, owners=owners)


async def check_all(
    photos: MongoPhotos,
    check: Check,
    report: VerificationReport,
    *,
    photo_id: str | None,
    jobs: int,
) -> None:
    if photo_id is not None:
        await _check_one(photos, check, await photos.get(photo_id), report)
        return
    remaining = (photo async for page in all_photos(photos) for photo in page)
    lock = asyncio.Lock()

    async def work() -> None:
        while True:
            async with lock:  # an asynchronous generator serves one caller at a time
                photo = await anext(remaining, None)
            if photo is None:
                return
            await _check_one(photos, check, photo, report)

    with only_first_error():  # the first error cancels the other tasks
        async with aclosing(remaining), asyncio.TaskGroup() as group:
            for _ in range(jobs):
                group.create_task(work())


async def _check_one(
    photos: MongoPhotos, check: Check, photo: Photo, report: VerificationReport
) -> None:
    checked = _part_to_check(photo)
    if checked is None:
        report.skipped[photo.status] += 1
        return
    findings = await check(checked)
    if findings.violations:
        current = await find_photo(photos, photo.id)
        if current is None or not is_unchanged(photo, current):
            report.changed += 1  # reprocessed or deleted, so its old files are gone
            return
    report.photos += 1
    report.renditions += findings.renditions
    report.older += findings.older
    report.violations += findings.violations


def _part_to_check(photo: Photo) -> Photo | None:
    """Return *photo* with the files to check, or None to skip it."""
    expected = with_files(photo)
    if expected is None or expected.status is PhotoStatus.DONE:
        return expected
    # No worker reads the original of a deleted photo, so nobody else would notice its loss.
    return only_original(expected) if photo.status is PhotoStatus.DELETED else None


def _progress(report: VerificationReport) -> Progress:
    """Return a progress display on standard error, so that the result can be piped."""
    columns = SpinnerColumn(), TextColumn("{task.fields[report].summary}"), TimeElapsedColumn()
    console = Console(stderr=True)
    hidden = not sys.stderr.isatty()
    progress = Progress(*columns, console=console, transient=True, disable=hidden)
    progress.add_task("", total=None, report=report)
    return progress
