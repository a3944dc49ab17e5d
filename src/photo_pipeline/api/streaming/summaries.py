"""Add summaries of photos to their changes, for clients that show lists."""

import asyncio
from collections import OrderedDict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from photo_pipeline.api.access.end_users.owner_scope import shown
from photo_pipeline.api.streaming.frames import Frame, change_frame
from photo_pipeline.domain.messages.bodies import OUTCOMES, StatusEvent
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.values.status import WITHOUT_STATUS, EventType
from photo_pipeline.domain.views.summary import summary
from photo_pipeline.runtime.urls.public_url import UNKNOWN, PublicUrl
from photo_pipeline.storage.photos import ScopedPhotos

SUMMARY_EVENTS: Final = (
    OUTCOMES
    | WITHOUT_STATUS
    | {EventType.PHOTO_QUEUED, EventType.STAGE_DONE, EventType.PHOTO_RESTORED}
)
"""These events change the picture, status or text that a list shows."""

_MAX_CACHED: Final = 1000  # summaries of about 4 kB each


@dataclass(frozen=True, slots=True)
class _CachedSummary:
    revision: int
    json: str


class RecentSummaries:
    """Reads each changed photo once for all clients of this process."""

    def __init__(
        self, photos: ScopedPhotos, public_url: PublicUrl = UNKNOWN, max_cached: int = _MAX_CACHED
    ) -> None:
        self._photos = photos
        self._public_url = public_url
        self._max_cached = max_cached
        # Not cachetools: it evicts on insertion, and could drop a summary that _read still needs.
        self._summaries: OrderedDict[str, _CachedSummary] = OrderedDict()
        self._expiry = 0  # when the signed URLs in the summaries expire
        self._lock = asyncio.Lock()

    async def frames(self, changes: Sequence[StatusEvent], *loaded: Photo) -> list[Frame]:
        """Return a frame for each of *changes*.

        Each photo's summary is sent once, with the last of its changes that is in SUMMARY_EVENTS.

        Pass photos that are already *loaded* to save a query. Raises StoreUnavailableError.
        """
        last_changes = {
            change.photo_id: change for change in changes if change.type in SUMMARY_EVENTS
        }
        revisions = {photo_id: change.revision for photo_id, change in last_changes.items()}
        summaries = await self._read(revisions, loaded)
        frames = []
        for change in changes:
            if change is last_changes.get(change.photo_id) and change.photo_id in summaries:
                frames.append(_with_photo(change, summaries[change.photo_id]))
            else:
                frames.append(change_frame(change))
        return frames

    async def _read(
        self, min_revisions: Mapping[str, int], loaded: Sequence[Photo]
    ) -> dict[str, str]:
        """Return the summaries of photos that have these *min_revisions* or later ones."""
        async with self._lock:  # one client queries MongoDB; the others then hit the cache
            expiry = self._public_url.signer.expiry()
            if expiry != self._expiry:
                self._summaries.clear()
                self._expiry = expiry
            self._remember(loaded)
            ids_to_load = [
                id_
                for id_, min_revision in min_revisions.items()
                if self._cached_revision(id_) < min_revision
            ]
            if ids_to_load:
                self._remember(await self._photos.get_all(ids_to_load))
            json_by_id = {
                id_: self._summaries[id_].json
                for id_, min_revision in min_revisions.items()
                if self._cached_revision(id_) >= min_revision  # skips unreadable documents
            }
            while len(self._summaries) > self._max_cached:
                self._summaries.popitem(last=False)
            return json_by_id

    def _cached_revision(self, photo_id: str) -> int:
        cached = self._summaries.get(photo_id)
        return cached.revision if cached else 0

    def _remember(self, photos: Sequence[Photo]) -> None:
        for photo in photos:
            if photo.revision > self._cached_revision(photo.id):
                text = shown(summary(photo, self._public_url)).model_dump_json()
                self._summaries[photo.id] = _CachedSummary(photo.revision, text)
                self._summaries.move_to_end(photo.id)


def _with_photo(change: StatusEvent, summary_json: str) -> Frame:
    # Splice the JSON texts, so that a summary is serialized only once for all clients.
    text = change_frame(change).text.removesuffix("}")
    return Frame(change.revision, f'{text},"photo":{summary_json}}}')
