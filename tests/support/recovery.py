"""Run parts of ``recover`` on the fake stores of an API."""

from unittest.mock import AsyncMock

from photo_pipeline.api.services import Services
from photo_pipeline.backup.recovery.documents import DocumentRecovery
from photo_pipeline.backup.recovery.missing_records import MissingRecords
from photo_pipeline.backup.recovery.records import RecordRecovery


def record_recovery(services: Services) -> RecordRecovery:
    stores, blobs = services.all_stores, services.blobs
    return RecordRecovery(
        missing=MissingRecords(stores, blobs, shared=False),
        sources=AsyncMock(),
        stores=stores,
        blobs=blobs,
        archive=None,
        had_archive=False,
        plans=lambda: services.plans,
        max_pixels=10**6,
    )


async def recreate_documents(
    recovery: RecordRecovery, preset: str | None = None, *, from_backup: bool
) -> None:
    documents = DocumentRecovery(
        recovery=recovery, usage=AsyncMock(), preset=preset, from_backup=from_backup
    )
    await documents.create_all()
