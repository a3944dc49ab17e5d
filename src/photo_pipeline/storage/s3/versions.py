"""Delete the versions that a bucket keeps of deleted and replaced objects.

In a bucket with versions the S3 client only hides an object: whoever knows the version can still
read its bytes. obstore cannot list or delete versions.

Google Cloud Storage calls versions generations, and has its own elements and parameters for them.
botocore's client does not know these, and it blocks.
"""

import asyncio
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Final
from xml.etree import ElementTree as ET

from aiohttp import ClientSession

from photo_pipeline.errors import StorageDownError
from photo_pipeline.storage.s3 import signed_requests
from photo_pipeline.storage.s3.connection import S3Folder

_ID_PARAMETERS: Final = {"VersionId": "versionId", "Generation": "generation"}
_PAGE_PARAMETERS: Final = {
    "NextKeyMarker": "key-marker",
    "NextVersionIdMarker": "version-id-marker",
    "NextMarker": "marker",
    "NextGenerationMarker": "generation-marker",
}
_UNVERSIONED: Final = "null"  # the version id of an object that was written without versioning


@dataclass(frozen=True, slots=True)
class _Version:
    """A listed version; *parameter* selects its *id* in a request."""

    key: str
    parameter: str
    id: str
    is_replaced: bool = field(compare=False)


class _RefusedError(Exception):
    """The server refuses a request, and would refuse it again."""


class _NoVersionsError(Exception):
    """The server lacks versioning, like Cloudflare R2, which still returns version ids."""


class Versions:
    """The versions of the objects in *folder*.

    ``are_expected`` says whether deletions have left versions; it is None before the first.
    """

    def __init__(self, folder: S3Folder) -> None:
        self._folder = folder
        self._requests = signed_requests.SignedRequests(folder)
        # Google's response to a write does not reveal whether the bucket has versioning.
        self.are_expected: bool | None = True if folder.origin.endswith(".googleapis.com") else None

    async def delete(self, path: str) -> str | None:
        """Delete all versions of the object *path*, or below it if it ends with a slash.

        Return why S3 keeps some of them, or None. Raises StorageDownError in an outage.
        """
        try:
            async with signed_requests.open_session() as http:
                return await self._delete(http, path)
        except _NoVersionsError:
            return None
        except _RefusedError as refusal:
            return str(refusal)
        except signed_requests.FAILURES as error:
            raise StorageDownError(f"S3: {type(error).__name__} on versions of {path}") from None
        finally:
            if self.are_expected is None:
                self.are_expected = False

    async def delete_old(self, path: str) -> None:
        """Delete the versions that the object *path* has replaced; ignore a failure.

        This reads one page, and ends at the first refusal, so that versions which cannot be deleted
        cost no further requests. The next call finds what this one has left.
        """
        key = self._folder.key(path)
        with suppress(_NoVersionsError, _RefusedError, StorageDownError, *signed_requests.FAILURES):
            async with signed_requests.open_session() as http:
                listing = await self._send(http, "GET", "", {"versions": "", "prefix": key})
                page = ET.fromstring(listing)  # noqa: S314
                for version in reversed(list(_versions(page))):  # old locks end first
                    if version.key == key and version.is_replaced:
                        await self._delete_one(http, version)

    async def _delete(self, http: ClientSession, path: str) -> str | None:
        prefix = self._folder.key(path)
        versions = await self._list(http, prefix)
        if not versions:
            return None
        if any(version.id != _UNVERSIONED for version in versions):
            self.are_expected = True
        deletions = (self._delete_one(http, version) for version in versions)
        why_kept = None
        # Wait for all deletions, so that one locked version does not stop the others.
        for result in await asyncio.gather(*deletions, return_exceptions=True):
            if isinstance(result, _RefusedError):
                why_kept = str(result)
            elif isinstance(result, BaseException):
                raise result
        if why_kept:
            return why_kept
        # A server that ignores the version's id reports success too.
        remaining = versions & await self._list(http, prefix)
        return "still listed after their deletion" if remaining else None

    async def _delete_one(self, http: ClientSession, version: _Version) -> None:
        if not version.id:
            raise _RefusedError("listed without an id")
        await self._send(http, "DELETE", version.key, {version.parameter: version.id})

    async def _list(self, http: ClientSession, prefix: str) -> set[_Version]:
        versions: set[_Version] = set()
        markers: dict[str, str] = {}
        while True:
            query = {"versions": "", "prefix": prefix, **markers}
            listing = await self._send(http, "GET", "", query)
            page = ET.fromstring(listing)  # noqa: S314
            for version in _versions(page):
                if version.key == prefix or prefix.endswith("/"):  # "a.jpg" also lists "a.jpg.bak"
                    versions.add(version)
            if page.findtext("{*}IsTruncated") != "true":
                return versions
            next_markers = _parameters(page, _PAGE_PARAMETERS)
            if not next_markers or next_markers == markers:
                self.are_expected = True
                raise _RefusedError("their list is incomplete")
            markers = next_markers

    async def _send(
        self, http: ClientSession, method: str, key: str, query: Mapping[str, str]
    ) -> str:
        async with await self._requests.send(http, method, key, query) as response:
            is_already_deleted = method == "DELETE" and response.status == HTTPStatus.NOT_FOUND
            if response.ok or is_already_deleted:
                return await response.text()
            if method == "GET" and response.status == HTTPStatus.NOT_IMPLEMENTED:
                raise _NoVersionsError
            reason = await signed_requests.refusal_reason(response)
            if response.status in signed_requests.BUSY:
                raise StorageDownError(f"S3: {reason} on a version of {key}")
            raise _RefusedError(reason)


def _versions(page: ET.Element) -> Iterator[_Version]:
    for kind in ("Version", "DeleteMarker"):
        for element in page.iterfind(f"{{*}}{kind}"):
            key = element.findtext("{*}Key") or ""
            ids = _parameters(element, _ID_PARAMETERS)
            parameter = next(iter(ids), "")
            is_replaced = element.findtext("{*}IsLatest") == "false"
            yield _Version(key, parameter, ids.get(parameter, ""), is_replaced)


def _parameters(element: ET.Element, parameter_by_tag: Mapping[str, str]) -> dict[str, str]:
    """Return the texts of those children that *element* has, as query parameters."""
    parameters = {}
    for tag, parameter in parameter_by_tag.items():
        if text := element.findtext(f"{{*}}{tag}"):
            parameters[parameter] = text
    return parameters
