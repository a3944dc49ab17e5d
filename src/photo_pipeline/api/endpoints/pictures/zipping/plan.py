"""Plan the ZIP file of a download link, and read any range of it.

Status documents have the size and the CRC-32 of each ``delivery``. So every offset is known before
a file is read, as in nginx's mod_zip, and no ZIP is stored. Equal documents give equal bytes.
"""

from collections.abc import AsyncGenerator, Awaitable, Callable, Sequence
from contextlib import aclosing
from dataclasses import dataclass, field
from datetime import datetime
from hashlib import sha256
from pathlib import PurePath

from photo_pipeline import errors
from photo_pipeline.api.endpoints.pictures.zipping.format import ZipWriter
from photo_pipeline.api.endpoints.pictures.zipping.names import FileNames, file_name, file_time
from photo_pipeline.api.endpoints.pictures.zipping.readiness import find_link_obstacle, is_reported
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.published_texts import shows_filename
from photo_pipeline.domain.rules.shares import Share
from photo_pipeline.domain.values.stage import DELIVERY
from photo_pipeline.storage.blobs import Blobs


@dataclass(frozen=True, slots=True, kw_only=True)
class Member:
    """The file of a photo. Equal members take the same bytes in a ZIP."""

    photo_id: str
    name: str  # it still gets a number if it is taken
    at: datetime
    size: int
    crc: int
    sha256: str
    key: str = field(compare=False)  # another run may store the same bytes under a new key


def member_of(photo_id: str, photo: Photo | None, share: Share) -> Member:
    """Return the file that *share* allows of a photo, or raise the reason why there is none."""
    if photo and find_link_obstacle(photo, share) and not is_reported(photo):
        raise errors.DownloadNotReadyError
    if photo is None or not share.shows(photo):
        raise errors.UnknownPhotoError(f"the share has no photo {photo_id}")
    delivery = photo.delivery
    if delivery is None or delivery.crc32 is None:
        raise errors.UnknownRenditionError(
            f"photo {photo_id} has no rendition {DELIVERY!r}; "
            "set resize.delivery = true in its preset, and reprocess it"
        )
    if photo.withholds(delivery.name, delivery.stage):
        raise errors.WithheldError(f"{DELIVERY!r} of photo {photo_id} is not served")
    has_name = share.for_guests and shows_filename(photo)
    return Member(
        photo_id=photo_id,
        name=file_name(photo.filename if has_name else "", PurePath(delivery.key).suffix),
        at=file_time(photo),
        size=delivery.bytes,
        crc=delivery.crc32,
        sha256=delivery.sha256,
        key=delivery.key,
    )


type Recheck = Callable[[Member], Awaitable[Member]]
"""Return a member as it is now, or raise if it is no longer allowed or the same."""


class ZipPlan:
    """The records of a ZIP file with *members*, its ``size``, and an ``etag`` for its bytes."""

    def __init__(self, members: Sequence[Member]) -> None:
        writer = ZipWriter()
        names = FileNames()  # without folders, because a folder's name is private
        self._members = members
        self._headers = [
            writer.begin(names.add(each.name), each.at, size=each.size, crc=each.crc)
            for each in members
        ]
        self._directory = writer.end()
        self.size = writer.length + len(self._directory)
        file_hashes = "".join(each.sha256 for each in members)
        self.etag = sha256(self._directory + file_hashes.encode()).hexdigest()

    async def read(
        self, start: int, stop: int, blobs: Blobs, recheck: Recheck
    ) -> AsyncGenerator[bytes]:
        """Yield the bytes from *start* up to *stop*. Only the files in that range are read."""
        offset = 0
        for header, planned in zip(self._headers, self._members, strict=True):
            in_header = _overlap(start, stop, offset, len(header))
            in_file = _overlap(start, stop, offset + len(header), planned.size)
            offset += len(header) + planned.size
            if not in_header and not in_file:
                continue
            member = await recheck(planned)
            if in_header:
                yield header[in_header.start : in_header.stop]
            if in_file:
                async with aclosing(blobs.fetch(member.key, in_file.start, in_file.stop)) as chunks:
                    async for chunk, stored_size in chunks:
                        if stored_size != member.size:
                            raise errors.MissingBlobError(f"{member.key} has another size")
                        yield chunk
        if in_directory := _overlap(start, stop, offset, len(self._directory)):
            yield self._directory[in_directory.start : in_directory.stop]


def _overlap(start: int, stop: int, offset: int, length: int) -> range:
    """Return which of the *length* bytes at *offset* lie between *start* and *stop*."""
    return range(max(0, start - offset), min(length, stop - offset))
