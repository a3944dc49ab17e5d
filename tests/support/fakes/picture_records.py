"""The records for serving pictures, from a primary and a secondary in memory."""

import pickle
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.shares import Share
from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.storage.mongo.access.credentials import MongoShares
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.picture_records import LEFT_OUT


class FakePictureRecords:
    """Reads *primary* and ``secondary``; None is a member that is unavailable."""

    def __init__(self, primary: MongoPhotos, shares: MongoShares | None = None) -> None:
        self._shares = shares
        self.primary: MongoPhotos | None = primary
        self.secondary: MongoPhotos | None = None
        self._last: tuple[Photo, bytes] | None = None

    async def read(
        self,
        photo_ids: Collection[str],
        *,
        secondary: bool = False,
        share_ids: Collection[str] = (),
    ) -> Mapping[str, bytes]:
        member = self.secondary if secondary else self.primary
        if member is None:
            raise StoreUnavailableError("no such member")
        records = {photo.id: self._encode(photo) for photo in await member.get_all(list(photo_ids))}
        for share_id in share_ids:
            if self._shares and (share := await self._shares.find(share_id)):
                records[share_id] = share.model_dump_json().encode()
        return records

    def _encode(self, photo: Photo) -> bytes:
        """Return the record of *photo*; tests read the same photo for hundreds of requests."""
        if self._last is None or self._last[0] != photo:
            document = photo.model_dump(by_alias=True)
            for path in LEFT_OUT:
                _remove(document, path.split("."))
            self._last = photo, pickle.dumps(document)
        return self._last[1]

    def decode(self, record: bytes) -> Photo:
        return Photo.model_validate(pickle.loads(record) | {"timeline": ()})  # noqa: S301

    def decode_share(self, record: bytes) -> Share:
        return Share.model_validate_json(record)


def _remove(value: Any, path: Sequence[str]) -> None:
    if isinstance(value, list | tuple):
        for item in value:
            _remove(item, path)
    elif len(path) == 1:
        value.pop(path[0], None)
    elif path[0] in value:
        _remove(value[path[0]], path[1:])
