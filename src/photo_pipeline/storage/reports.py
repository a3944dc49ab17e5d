"""The interface for counting the reports about a photo.

A photo's timeline lists only its first reports, and further reports are only counted. A *reference*
is the client's id for a report. See ``domain/rules/reports.py``.
"""

from typing import Protocol

from photo_pipeline.domain.photo import Photo, Report


class CountedReports(Protocol):
    """Counts reports without a new revision. Every method may raise StoreUnavailableError.

    A *photo* in the trash must be passed as ``undeleted`` returns it.
    """

    async def add(self, photo: Photo, report: Report) -> bool:
        """Count *report*; return False if *photo* has changed, or has its reference by now."""

    async def close(self, photo: Photo) -> bool:
        """Close the open reports, of which none is listed; return False if *photo* has changed."""

    async def has_reference(self, photo_id: str, reference: str) -> bool:
        """Return whether a counted report of the photo had this *reference*."""
