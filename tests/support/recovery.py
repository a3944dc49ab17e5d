"""Run parts of ``recover`` on the fake stores of an API."""

from unittest.mock import AsyncMock

from photo_pipeline.api.services import Services
from photo_pipeline.backup.recovery.documents import DocumentRecovery
from photo_pipeline.backup.recovery.missing_records import MissingTakedowns
from photo_pipeline.backup.recovery.takedowns import TakedownRecovery


def takedown_recovery(services: Services) -> TakedownRecovery:
    stores, blobs = services.all_stores, services.blobs
    return TakedownRecovery(
        missing=MissingTakedowns(stores, blobs, shared=False),
        sources=AsyncMock(),
        stores=stores,
        blobs=blobs,
        archive=None,
        had_archive=False,
        plans=lambda: services.plans,
        max_pixels=10**6,
    )


async def recreate_documents(
    takedowns: TakedownRecovery, preset: str | None = None, *, from_backup: bool
) -> None:
    documents = DocumentRecovery(
        takedowns=takedowns, usage=AsyncMock(), preset=preset, from_backup=from_backup
    )
    await documents.create_all()
