"""The stored files of a photo, with the headers that they are served with."""

from dataclasses import dataclass
from functools import lru_cache
from pathlib import PurePath
from typing import Final
from urllib.parse import quote

from aiohttp import hdrs

from photo_pipeline.domain.photo import Photo, Rendition
from photo_pipeline.domain.rules.sizes.on_demand import SizedPicture
from photo_pipeline.domain.values.pictures.content_credentials import (
    CONTENT_TYPE,
    EXTENSION,
    Credentials,
)
from photo_pipeline.domain.values.pictures.formats import FORMATS
from photo_pipeline.domain.values.uploads.file_names import with_extension
from photo_pipeline.runtime.http.cache_policy import CachePolicy
from photo_pipeline.storage.blobs import safe_name, size_key

UNKNOWN_SIZE: Final = -1
"""The file size of an on-demand picture that has not been looked up in the storage."""

_STEM: Final = "photo"
"""Only the original is named after the upload, because that name may reveal a person or a place."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StoredFile:
    """A stored file and its HTTP headers."""

    key: str
    sha256: str
    size: int
    name: str
    content_type: str
    cache: CachePolicy
    data_mining: str | None = None
    manifest_url: str | None = None  # the URL of its Content Credentials
    by_accept: bool = False  # the Accept header has chosen the format
    is_attachment: bool = False  # a browser saves the file instead of showing it
    is_stand_in: bool = False  # the file replaces an on-demand size that was not ready in time
    reserved_rendition: str | None = None  # suggested if the file is smaller than requested
    may_redirect: bool = True  # the client may get a link to the storage, which cannot be revoked

    @property
    def link(self) -> dict[str, str]:
        """The header that names the manifest, if it is a sidecar file."""
        url = self.manifest_url
        return {hdrs.LINK: f'<{url}>; rel="c2pa-manifest"'} if url else {}

    @property
    def vary(self) -> dict[str, str]:
        return {hdrs.VARY: hdrs.ACCEPT} if self.by_accept else {}

    @property
    def disposition(self) -> str:
        return content_disposition("attachment" if self.is_attachment else "inline", self.name)

    @property
    def headers(self) -> dict[str, str]:
        return {
            hdrs.CONTENT_TYPE: self.content_type,
            hdrs.ETAG: f'"{self.sha256}"',
            hdrs.ACCEPT_RANGES: "bytes",
            hdrs.CONTENT_DISPOSITION: self.disposition,
            **self.link,
            **self.vary,
        }


@lru_cache  # most pictures have one of a few names
def content_disposition(kind: str, name: str) -> str:
    # filename is the ASCII fallback for old clients (RFC 6266, appendix D).
    encoded = quote(name, safe="")
    return f"{kind}; filename=\"{safe_name(name)}\"; filename*=UTF-8''{encoded}"


def original_file(photo: Photo, cache: CachePolicy) -> StoredFile:
    return StoredFile(
        key=photo.original,
        sha256=photo.sha256,
        size=photo.bytes,
        name=with_extension(photo.filename, photo.format),
        content_type=photo.content_type,
        cache=cache,
        data_mining=photo.data_mining,
    )


def rendition_file(photo: Photo, rendition: Rendition, cache: CachePolicy) -> StoredFile:
    return StoredFile(
        key=rendition.key,
        sha256=rendition.sha256,
        size=rendition.bytes,
        name=_download_name(rendition),
        content_type=rendition.content_type,
        cache=cache,
        data_mining=photo.data_mining,
    )


def sized_file(picture: SizedPicture, size: int, cache: CachePolicy) -> StoredFile:
    return StoredFile(
        key=size_key(picture),
        sha256=picture.sha256,
        size=size,
        name=f"{_STEM}-{picture.size.name}.{picture.extension}",
        content_type=FORMATS[picture.format].content_type,
        cache=cache,
        data_mining=picture.photo.data_mining,
    )


def manifest_file(rendition: Rendition, manifest: Credentials, cache: CachePolicy) -> StoredFile:
    return StoredFile(
        key=manifest.key or "",
        sha256=manifest.sha256,
        size=manifest.bytes,
        name=f"{PurePath(_download_name(rendition)).stem}.{EXTENSION}",
        content_type=CONTENT_TYPE,
        cache=cache,
    )


def _download_name(rendition: Rendition) -> str:
    """Return a name such as ``photo-1280.jpg``."""
    _, _, stored_name = rendition.key.rpartition("/")
    return f"{_STEM}-{stored_name}"
