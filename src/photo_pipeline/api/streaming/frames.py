"""The frames that status streams send: a snapshot, then one for each change."""

from dataclasses import dataclass
from datetime import datetime
from typing import Literal

from pydantic import BaseModel

from photo_pipeline.api.access.end_users.owner_scope import shown
from photo_pipeline.domain.messages.bodies import StatusEvent
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.views.document import StatusDocument, status_document
from photo_pipeline.domain.views.summary import PhotoSummary
from photo_pipeline.runtime.urls.public_url import PublicUrl


class Snapshot(BaseModel, frozen=True):
    """The first message of a photo's stream: its status document at this revision."""

    type: Literal["snapshot"] = "snapshot"
    photo_id: str
    revision: int
    photo: StatusDocument


class SnapshotOfAll(BaseModel, frozen=True):
    """The first message of the stream of all photos: the newest ones at this time."""

    type: Literal["snapshot"] = "snapshot"
    at: datetime
    photos: list[PhotoSummary]


class PhotoFrame(StatusEvent, frozen=True):
    """A change with the summary of its photo, which may be newer than the change."""

    photo: PhotoSummary


@dataclass(frozen=True, slots=True)
class Frame:
    """A snapshot or a change as JSON *text*, and the photo's *revision* after it."""

    revision: int
    text: str


def change_frame(change: StatusEvent) -> Frame:
    json_bytes = shown(change).encode()
    return Frame(change.revision, json_bytes.decode())


def snapshot_frame(photo: Photo, public_url: PublicUrl) -> Frame:
    """Return the first frame of a stream that does not resume."""
    document = status_document(photo, public_url)
    snapshot = Snapshot(photo_id=photo.id, revision=photo.revision, photo=document)
    return Frame(photo.revision, shown(snapshot).model_dump_json())
