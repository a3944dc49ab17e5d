"""Choose the blob store by its URL, and name the extra that a back end needs."""

from collections.abc import AsyncIterator, Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from typing import Final, Protocol
from urllib.parse import unquote, urlsplit

from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.settings.s3_url import S3Url
from photo_pipeline.storage.blobs import Blobs, PictureLinks
from photo_pipeline.storage.local.files import FileBlobs

_S3: Final = "s3:"


def open_blobs(url: str) -> Blobs:
    """Return the blob store for *url*: ``file:///absolute/folder`` or ``s3://bucket/folder``.

    Raises SettingsError if S3 cannot be used because a package or the credentials are missing.
    The first search for credentials may block for some seconds.
    """
    if folder := local_folder(url):
        return FileBlobs(folder)
    with _needing_s3():
        from photo_pipeline.storage.s3.blobs import S3Blobs  # noqa: PLC0415

        return S3Blobs(S3Url.parse(url))


def local_folder(url: str) -> Path | None:
    """Return the folder of the blob store at *url*, or None if it is in S3."""
    return None if url.startswith(_S3) else Path(unquote(urlsplit(url).path))


def open_picture_links(url: str) -> PictureLinks:
    """Return a signer of presigned URLs for the blobs at *url*, or raise SettingsError."""
    if not url.startswith(_S3):
        raise SettingsError(
            "PHOTO_PICTURE_DELIVERY: redirect needs photos in S3; PHOTO_STORAGE_URL is a folder, "
            "which only the API can serve"
        )
    with _needing_s3():
        from photo_pipeline.storage.s3.signature import S3Links  # noqa: PLC0415

        return S3Links.find(S3Url.parse(url))


class Bucket(Protocol):
    """The objects in a bucket that another program has filled, by their complete keys.

    The methods raise BlobUnavailableError, or its subclass StorageDownError in an outage.
    """

    def keys(self, folder: str) -> Iterator[str]:
        """Yield the keys of all objects below *folder*; "" is the whole bucket."""

    def stream(self, key: str) -> AsyncIterator[bytes]:
        """Yield the content of an object, or raise MissingBlobError."""


def open_bucket(url: S3Url) -> Bucket:
    """Return a reader for the bucket of *url*.

    Raises SettingsError if S3 cannot be used because a package or the credentials are missing.
    """
    with _needing_s3():
        from photo_pipeline.storage.s3.reading import S3Bucket  # noqa: PLC0415

        return S3Bucket(url)


def _needing_s3() -> AbstractContextManager[None]:
    return _needing({"botocore", "obstore"}, "photos in S3 need another package", extra="s3")


def needing_pgvector() -> AbstractContextManager[None]:
    return _needing({"asyncpg"}, "PHOTO_SEARCH_URL needs another package", extra="pgvector")


@contextmanager
def _needing(modules: set[str], problem: str, *, extra: str) -> Iterator[None]:
    """Raise SettingsError if one of the *modules* of an optional extra is missing."""
    try:
        yield
    except ModuleNotFoundError as error:
        if error.name not in modules:
            raise
        raise SettingsError(f"{problem}: pip install '.[{extra}]' in the clone") from None
