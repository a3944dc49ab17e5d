"""Delete the versions that a bucket keeps of deleted and replaced objects.

In a bucket with versions the S3 client only hides an object: whoever knows the version can still
read its bytes. obstore cannot list or delete versions, and botocore is 33 MB in size.
"""

import asyncio
from collections.abc import Iterator, Mapping
from http import HTTPStatus
from xml.etree import ElementTree as ET

from aiohttp import ClientSession

from photo_pipeline.errors import StorageDownError
from photo_pipeline.storage.s3 import signed_requests
from photo_pipeline.storage.s3.connection import S3Folder


class _RefusedError(Exception):
    """The server refuses a request, and would refuse it again."""


class _NoVersionsError(Exception):
    """The server lacks versioning, like Cloudflare R2, which still returns version ids."""


class Versions:
    """The versions of the objects in *folder*."""

    def __init__(self, folder: S3Folder) -> None:
        self._folder = folder
        self._requests = signed_requests.SignedRequests(folder)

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

    async def _delete(self, http: ClientSession, path: str) -> str | None:
        prefix = self._folder.key(path)
        why_kept = None
        after: dict[str, str] = {}
        while True:
            query = {"versions": "", "prefix": prefix, **after}
            listing = await self._send(http, "GET", "", query)
            page = ET.fromstring(listing)  # noqa: S314
            deletions = (
                self._send(http, "DELETE", key, {"versionId": version})
                for key, version in _versions(page)
                if key == prefix or prefix.endswith("/")  # "a.jpg" also lists "a.jpg.bak"
            )
            # Wait for all deletions, so that one locked version does not stop the others.
            for result in await asyncio.gather(*deletions, return_exceptions=True):
                if isinstance(result, _RefusedError):
                    why_kept = str(result)
                elif isinstance(result, BaseException):
                    raise result
            if page.findtext("{*}IsTruncated") != "true":
                return why_kept
            after = {
                "key-marker": page.findtext("{*}NextKeyMarker") or "",
                "version-id-marker": page.findtext("{*}NextVersionIdMarker") or "",
            }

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


def _versions(page: ET.Element) -> Iterator[tuple[str, str]]:
    for kind in ("Version", "DeleteMarker"):
        for each in page.iterfind(f"{{*}}{kind}"):
            yield each.findtext("{*}Key") or "", each.findtext("{*}VersionId") or ""
