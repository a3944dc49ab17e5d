"""The counts of reports in memory."""

from typing import Any

from photo_pipeline.domain.photo import Photo, Report
from photo_pipeline.domain.reports import Reports, hash_reference


class FakeCountedReports:
    """Counts reports in the *documents* of ``FakePhotos``."""

    def __init__(self, documents: dict[str, dict[str, Any]]) -> None:
        self._documents = documents

    async def add(self, photo: Photo, report: Report) -> bool:
        kinds = sorted({*photo.report_kinds, report.kind})
        self._fields(photo).update(report_count=photo.report_count + 1, report_kinds=kinds)
        if report.reference:
            references = (*photo.counted_references, hash_reference(report.reference))
            self._documents[photo.id]["counted_references"] = references
        return True

    async def close(self, photo: Photo) -> bool:
        self._fields(photo).update(Reports().stored)
        return True

    async def has_reference(self, photo_id: str, reference: str) -> bool:
        return hash_reference(reference) in self._documents[photo_id]["counted_references"]

    def _fields(self, photo: Photo) -> dict[str, Any]:
        document = self._documents[photo.id]
        return document["trash"]["fields"] if photo.trash else document
