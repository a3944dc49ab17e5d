"""Find the photos that earlier commands have created, however long ago."""

import json
import operator
from collections.abc import Mapping, Sequence
from typing import Final

from photo_pipeline.api.uploading.file_names import decode_file_name, plain_name
from photo_pipeline.client import BusyError, Client, RefusedError, UnexpectedAnswerError
from photo_pipeline.domain.uploads.file_names import plain_folder
from photo_pipeline.text.typed_text import find_word, split_list
from photo_pipeline.tools.client.console import printable
from photo_pipeline.tools.client.sources import Source, short_hash

_MAX_ITEMS: Final = "200"  # photos with the same bytes; the API's maximum page size


class UploadedPhotos:
    """The photos of this command and its journal, each with its source."""

    def __init__(self) -> None:
        self._sources: dict[str, bytes] = {}
        self._can_search = True

    def assign(self, photo_id: str, source: str) -> bool:
        """Assign a photo to *source*; return False if it belongs to another one."""
        own = short_hash(source)
        return self._sources.setdefault(photo_id, own) == own

    def _is_available(self, photo_id: str, source: str) -> bool:
        return self._sources.get(photo_id) in (None, short_hash(source))

    async def find(
        self,
        service: Client,
        source: Source,
        names: Sequence[str],
        sha256: str,
        given: Mapping[str, str],
    ) -> str | None:
        """Return the photo that an earlier upload of *source* has created.

        It has the same bytes, one of the file *names*, and the *given* fields. Without permission
        to list photos nothing is found, and only idempotency keys prevent a second photo.
        """
        if not self._can_search:
            return None
        owned = {"owner": given["owner"]} if "owner" in given else {}
        try:
            query = {"sha256": sha256, "limit": _MAX_ITEMS, **owned}
            page = await service.call("GET", "photos", query=query)
        except BusyError:
            raise
        except (RefusedError, UnexpectedAnswerError):  # earlier releases lack this filter
            self._can_search = False
            return None
        folder = plain_folder(given.get("folder", ""))
        same_folder = _overlap if source.derived_folder or not folder else operator.eq
        stored_names = {plain_name(decode_file_name(printable(name))) for name in names}
        for photo in page.get("items", ()):
            if (
                photo["filename"] in stored_names
                and find_word(given["preset"], [photo["preset"]])
                and same_folder(photo.get("folder"), folder)
                and self._is_available(photo["id"], source.name)  # before _has sends a request
                and await _has(service, photo["id"], given)
                and self.assign(photo["id"], source.name)
            ):
                return str(photo["id"])
        return None


def _overlap(one: str | None, other: str | None) -> bool:
    """Return whether two relative paths with different roots can name the same folder."""
    short, long = sorted((f"/{one or ''}", f"/{other or ''}"), key=len)
    return short == "/" or long.endswith(short)


async def _has(service: Client, photo_id: str, given: Mapping[str, str]) -> bool:
    """Return whether the photo has the values in *given* that lists do not show."""
    if not given.keys() & {"metadata", "alt_text", "focal_point"}:
        return True
    photo = await service.status(photo_id)
    metadata = json.loads(given.get("metadata") or "{}")
    point = tuple(map(float, split_list(given.get("focal_point", ""))))
    return (
        metadata.items() <= photo.metadata.items()
        and given.get("alt_text", photo.alt_text) == photo.alt_text
        and point in ((), photo.focal_point)
    )
