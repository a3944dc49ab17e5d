"""Change a photo step by step, as workers would."""

from collections.abc import Iterator

from photo_pipeline.domain.messages.bodies import StatusEvent, latest_event
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.rules.changes import Change, photo_done, stage_done, stage_started
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.pipeline import STAGES, make_photo

REVISIONS = 2 + 2 * len(STAGES)
"""The number of changes of a photo that succeeds at once."""


class PhotoLifecycle:
    """A photo; each turn applies the next change and returns its status hint."""

    def __init__(self, photos: MongoPhotos, photo: Photo) -> None:
        self.id = photo.id
        self._photos = photos
        self._changes = _changes()

    @classmethod
    async def begin(cls, photos: MongoPhotos, photo: Photo | None = None) -> PhotoLifecycle:
        photo = photo or make_photo()
        await photos.insert(photo)
        return cls(photos, photo)

    async def turn(self) -> StatusEvent:
        result = await self._photos.apply(self.id, 1, next(self._changes))
        assert result.applied
        return latest_event(result.photo)

    async def turns(self, count: int = REVISIONS - 1) -> list[StatusEvent]:
        return [await self.turn() for _ in range(count)]


def _changes() -> Iterator[Change]:
    names = list(STAGES)
    for name, following in zip(names, [*names[1:], None], strict=True):
        yield stage_started(name, attempt=1, worker="worker-1", at=utc_now())
        yield stage_done(
            name,
            recipe="r",
            renditions=(),
            facts={},
            next_stage=following,
            attempt=1,
            worker="worker-1",
            at=utc_now(),
        )
    yield photo_done(at=utc_now())
