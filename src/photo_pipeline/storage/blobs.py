"""The interface of a blob store, and the keys that the pipeline stores its files under."""

import asyncio
import re
from collections.abc import AsyncGenerator, Callable, Iterator, Mapping
from contextlib import AbstractAsyncContextManager, aclosing, contextmanager, suppress
from dataclasses import dataclass
from datetime import datetime
from pathlib import PurePosixPath
from typing import BinaryIO, Final, NamedTuple, Protocol

from photo_pipeline.domain.photo import OriginalFile, Photo, new_photo_id
from photo_pipeline.domain.rules.sizes.on_demand import SizedPicture
from photo_pipeline.domain.values.uploads.file_names import with_extension
from photo_pipeline.errors import MissingBlobError

ORIGINALS: Final = "originals"
RENDITIONS: Final = "renditions"
IDENTITIES: Final = "storage-ids"
"""The folder of the id files that tie a storage to its databases (see ``identity``)."""
RECOVERY_RECORDS: Final = "takedowns"
"""The folder of the records in ``recovery_record_files.py``, which outlive their photos."""
UPLOAD_PARTS: Final = "tmp/tus-"  # parts of resumable uploads; temporary, so backups omit them

SHARED_FOLDERS: Final = 2
"""A key is ``<kind>/<shard>/<photo id>/…``. Many photos share its first two folders."""

CHUNK_BYTES: Final = 384 * 1024
"""The size of a streamed chunk. A paused download keeps one in memory, and most pictures of a web
page fit into one."""

_MAX_NAME_LENGTH: Final = 100  # characters; file systems allow 255 bytes
_UNSAFE: Final = re.compile(r"[^A-Za-z0-9._-]+")
_INSIDE_S3_ERROR_CODE: Final = re.compile(r"(?<=Slow)(?=Down)|(?<=Internal)(?=Error)")
"""S3 repeats the key in some responses, and the client takes "SlowDown" or "InternalError" there
for an error. So ``_stored_name`` inserts an underscore in the middle of these words."""

_SIZES: Final = "size-"  # the prefix of the folders with on-demand sizes
_RECIPE_INDEX: Final = 3  # the index of that folder among the parts of a key

Fetched = AsyncGenerator[tuple[bytes, int]]  # each chunk, with the size of the whole blob

LINK_VALID_S: Final = 300
"""How long a presigned URL is valid at least: enough to start a download over a slow connection. A
picture keeps the same URL for this time, so that browsers can cache it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Written:
    """Size of an upload in bytes, and its SHA-256 (FIPS 180-4) in hex."""

    size: int
    sha256: str


class FileStamp(NamedTuple):
    """The size and the Unix time of a file, which show whether a copy is up to date."""

    size: int
    modified_s: int


class Upload(Protocol):
    """An upload in progress. Its blob becomes visible with ``commit``.

    Writes may happen in the background, so every method may raise the BlobUnavailableError of an
    earlier write.
    """

    async def write(self, chunk: bytes) -> None:
        """Append *chunk*, possibly in the background."""

    async def written(self) -> Written:
        """Finish all writes; return size and checksum."""

    async def examine[T](self, look: Callable[[BinaryIO], T]) -> T:
        """Call *look* in a thread with the bytes written so far; return its result."""

    async def commit(self, key: str) -> None:
        """Store the bytes durably under *key*."""


class Blobs(Protocol):
    """Immutable blobs under slash-separated keys. Every method may raise BlobUnavailableError."""

    def upload(self) -> AbstractAsyncContextManager[Upload]:
        """Start an upload; leaving the block without ``commit`` discards its bytes."""

    async def read(self, key: str) -> bytes:
        """Return a blob or raise MissingBlobError."""

    async def open(self, key: str) -> BinaryIO:
        """Open a blob as a file at offset 0, which the caller closes; raise MissingBlobError."""

    def stream(self, key: str, start: int = 0, stop: int | None = None) -> AsyncGenerator[bytes]:
        """Yield the bytes from *start* up to, not including, *stop* (None: the end).

        Chunks have at most CHUNK_BYTES. A range that goes past the end of the blob is cut there.
        Raises MissingBlobError with the first chunk. A caller that may stop early closes the
        generator (``contextlib.aclosing``).
        """

    def fetch(self, key: str, start: int = 0, stop: int | None = None) -> Fetched:
        """Yield the chunks of ``stream``, each with the size of the whole blob.

        An empty range gives one empty chunk. This takes one request, unless the range begins past
        the end of the blob.
        """

    async def write(self, key: str, data: bytes) -> None:
        """Store *data* durably under *key*. Writing the same bytes again is harmless."""

    async def write_all(self, blobs: Mapping[str, bytes]) -> None:
        """Store *blobs* durably, faster than one by one; after an error some may be written."""

    async def rewrite(self, key: str, data: bytes) -> None:
        """Replace a small blob that exists, and delete its old versions where that is allowed.

        A concurrent read or a crash may mix the old bytes with the new ones.
        """

    async def size(self, key: str) -> int | None:
        """Return the size of a blob in bytes, or None if it does not exist."""

    async def delete(self, key: str) -> None:
        """Delete a blob if it exists."""

    async def delete_under(self, prefix: str) -> str | None:
        """Delete every blob in the folder *prefix*; return why old versions remain, or None."""

    async def why_deleted_remain(self) -> str | None:
        """Test deletion on a new blob; return the reason if its bytes can still be read."""

    async def check(self) -> None:
        """Raise BlobUnavailableError unless the store is writable."""

    async def names(self, folder: str) -> list[str]:
        """Return the names of the blobs in *folder*, without subfolders."""

    async def keys_under(self, prefix: str) -> list[str]:
        """Return the keys in the folder *prefix* and its subfolders, oldest blob first."""

    async def bytes_under(self, prefix: str) -> dict[str, int]:
        """Return the keys of ``keys_under``, each with the size of its blob."""

    def aged(
        self, shard: str, before: datetime, after: str = ""
    ) -> AsyncGenerator[tuple[str, list[str]]]:
        """Yield the id and keys of each photo in *shard*, for blobs written before *before*.

        The photos are sorted by id, and begin after the id *after*. Only one page is in memory.
        """

    async def drop_stale(self, before: datetime) -> int:
        """Discard abandoned uploads, last written to before *before*; return how many."""

    async def free_bytes(self) -> int:
        """Return the free space in bytes."""


UNLIMITED: Final = 10**18  # more free bytes than this mean no limit, as on S3
SHARDS: Final = tuple(f"{n:02x}" for n in range(256))


async def without_sizes(fetched: Fetched) -> AsyncGenerator[bytes]:
    """Yield only the chunks from ``Blobs.fetch``, as ``Blobs.stream`` does."""
    async with aclosing(fetched):
        async for chunk, _ in fetched:
            if chunk:
                yield chunk


@contextmanager
def on_pause(pause_s: float, release: Callable[[], None]) -> Iterator[None]:
    """Call *release* if the block, which yields chunks to a reader, lasts *pause_s*."""
    timer = asyncio.get_running_loop().call_later(pause_s, release)
    try:
        yield
    finally:
        timer.cancel()


async def stored_size(blobs: Blobs, key: str) -> int | None:
    """Return the file's size, or None if it is missing (``Blobs.size`` would query MongoDB)."""
    with suppress(MissingBlobError):
        async with aclosing(blobs.fetch(key, 0, 0)) as chunks:  # an empty range
            _, size = await anext(chunks)
            return size
    return None


def checked_key(key: str) -> str:
    """Return *key*; raise ValueError if it could lead out of the store."""
    parts = PurePosixPath(key).parts
    if not parts or parts[0] == "/" or ".." in parts:
        raise ValueError(f"invalid key: {key!r}")
    return key


def photo_prefixes(photo_id: str) -> tuple[str, ...]:
    """Return the folders that contain all blobs of a photo."""
    return tuple(f"{kind}/{shard_of(photo_id)}/{photo_id}" for kind in (ORIGINALS, RENDITIONS))


def original_key(photo_id: str, filename: str, format_: str | None = None) -> str:
    """Return the key of an original, with an extension of its format, if that is known."""
    name = safe_name(filename) if format_ is None else _stored_name(filename, format_)
    return f"{ORIGINALS}/{shard_of(photo_id)}/{photo_id}/{name}"


def replacement_key(photo_id: str, filename: str, format_: str) -> str:
    """Return a new key for a file that replaces an original. Each file gets its own subfolder."""
    folder, name = original_key(photo_id, filename, format_).rsplit("/", 1)
    return f"{folder}/{new_photo_id()}/{name}"


def rendition_key(photo_id: str, recipe: str, name: str, extension: str) -> str:
    """Return the key of a rendition; *recipe* is its recipe hash."""
    return f"{RENDITIONS}/{shard_of(photo_id)}/{photo_id}/{recipe}/{name}.{extension}"


def size_key(picture: SizedPicture) -> str:
    """Return the key of an on-demand size. Status documents do not list these keys."""
    recipe = f"{_SIZES}{picture.sha256[:16]}"
    return rendition_key(picture.photo.id, recipe, picture.size.name, picture.extension)


def is_size(key: str) -> bool:
    """Return whether *key* is an on-demand size. Only its folder counts, never the file's name."""
    parts = key.split("/")  # <kind>/<shard>/<photo id>/<recipe>/<name>
    is_in_recipe_folder = parts[0] == RENDITIONS and len(parts) > _RECIPE_INDEX + 1
    return is_in_recipe_folder and parts[_RECIPE_INDEX].startswith(_SIZES)


def archived_day(day: datetime) -> str:
    """Return the archive's folder for the uploads of *day*."""
    return f"{day:%Y/%m/%d}"


def archived_folder(photo: Photo) -> str:
    return f"{archived_day(photo.created_at)}/{photo.id}"


def archived_originals(photo: Photo, subfolder: str) -> str:
    """Return the archive's folder for the original with this *subfolder*."""
    return PurePosixPath(archived_folder(photo), "original", subfolder).as_posix()


def archived_original_key(photo: Photo, file: OriginalFile | None = None) -> str:
    """Return the archive's key for the original of *photo*, or for its former original *file*."""
    file = file or photo
    name = safe_name(file.filename)
    if not file.original.endswith(name):  # original_key has adjusted the name, so do the same
        name = _stored_name(file.filename, file.format)
    return f"{archived_originals(photo, file.subfolder)}/{name}"


def _stored_name(filename: str, format_: str) -> str:
    name = safe_name(with_extension(filename, format_))
    return _INSIDE_S3_ERROR_CODE.sub("_", name)


def shard_of(photo_id: str) -> str:
    """Return which of the SHARDS has the files and the recovery records of a photo."""
    # The last two hex digits of a UUIDv7 are random. The first digits are the time, and would put
    # all new photos into one folder.
    return photo_id[-2:]


def safe_name(filename: str) -> str:
    """Return *filename* without path, and without characters that a file system may refuse."""
    name = PurePosixPath(filename.replace("\\", "/")).name
    cleaned = _UNSAFE.sub("_", name).lstrip(".")
    stem, dot, extension = cleaned.rpartition(".")
    if dot and len(extension) < _MAX_NAME_LENGTH // 2:  # shorten the stem, keep the extension
        max_stem_length = _MAX_NAME_LENGTH - len(dot + extension)
        return f"{stem[:max_stem_length] or 'photo'}.{extension}"
    return cleaned[:_MAX_NAME_LENGTH] or "photo"


@dataclass(frozen=True, slots=True, kw_only=True)
class PresignedUrl:
    """A URL of a blob, and how long a redirect to it may be cached."""

    url: str
    max_age_s: int


class PictureLinks(Protocol):
    """Makes presigned URLs, at which clients fetch pictures from the storage itself."""

    @property
    def origin(self) -> str:
        """The origin of all URLs (RFC 6454, 6.2)."""

    async def link(
        self, key: str, *, content_type: str, disposition: str, cache_control: str, cors: bool
    ) -> PresignedUrl:
        """Return a URL of a blob, whose response has these headers.

        It needs no credentials, and is valid for at least LINK_VALID_S seconds, unless the signer's
        credentials expire earlier. With *cors*, the URL is different, so that a browser does not
        reuse a cached response without CORS headers. Raises StorageDownError without credentials.
        """
