"""The interface for the reports that are only counted; see ``domain/reports.py``."""

from typing import Protocol

from photo_pipeline.domain.photo import Photo


class CountedReports(Protocol):
    """Counts reports without a new revision. Every method may raise StoreUnavailableError."""

    async def add(self, photo: Photo, reference: str | None) -> bool:
        """Count a report; return False if *photo* has changed, or has this *reference* by now."""

    async def has_reference(self, photo_id: str, reference: str) -> bool:
        """Return whether a counted report of the photo had this *reference*."""
