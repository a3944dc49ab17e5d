"""Warn of the dead letters that need an operator."""

from collections import Counter

from photo_pipeline.runtime.finding import Finding, warning
from photo_pipeline.storage.damaged_uploads import count_damaged_uploads
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.events.dead_letters import MongoDeadLetters
from photo_pipeline.storage.mongo.photos import MongoPhotos


async def dead_letter_findings(database: Database) -> dict[str, Finding]:
    """Return the warnings by subject. May raise StoreUnavailableError."""
    findings = {
        "running: dead letters": await _check_open_dead_letters(database),
        "running: damaged uploads": await _check_damaged_uploads(database),
    }
    return {subject: finding for subject, finding in findings.items() if finding}


async def _check_open_dead_letters(database: Database) -> Finding | None:
    count_by_cause = Counter[str]()
    for kind, count in (await MongoDeadLetters(database).count_needing_operator()).items():
        count_by_cause[f"{kind.code} in {kind.stage}"] += count
    if not count_by_cause:
        return None
    causes = [f"{count:,} with {cause}" for cause, count in count_by_cause.most_common()]
    remedy = "see photo-pipeline dead list; fix the cause, then replay or discard them"
    return warning(", ".join(causes), remedy)


async def _check_damaged_uploads(database: Database) -> Finding | None:
    damaged = await count_damaged_uploads(MongoDeadLetters(database), MongoPhotos(database).counts)
    if not damaged.are_many:
        return None
    return warning(
        f"{damaged.count:,} photos of the last hour cannot be read, which is over a fifth",
        "see photo-pipeline dead list; if the files open elsewhere, fix the cause and replay them",
    )
