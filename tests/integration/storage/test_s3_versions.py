"""What S3 keeps of deleted photos, and how the pipeline deletes that too."""

import asyncio
from collections.abc import Mapping
from uuid import uuid4

import aiohttp
import pytest
from yarl import URL

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.runtime.settings.s3_url import S3Url
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.storage.s3.blobs import CONCURRENT_DELETIONS
from photo_pipeline.storage.s3.connection import S3Folder
from photo_pipeline.storage.s3.signature import Validity, sign
from photo_pipeline.storage.s3.versions import Versions
from support.servers.s3 import S3Server

KEY = "originals/ab/photo-1/a b.jpg"
VERSIONING = (
    b'<VersioningConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/">'
    b"<Status>%s</Status></VersioningConfiguration>"
)
"""What PutBucketVersioning takes."""


async def _call(url: str, method: str, query: Mapping[str, str], body: bytes = b"") -> str:
    """Send a bucket request for *url* that the pipeline's S3 client cannot send."""
    folder = S3Folder.find(S3Url.parse(url))
    credentials = await folder.credentials.get()
    validity = Validity(signed_at=utc_now(), seconds=60)
    signed = URL(sign(folder, credentials, "", validity, query, method=method), encoded=True)
    async with aiohttp.ClientSession() as http, http.request(method, signed, data=body) as response:
        assert response.ok, await response.text()
        return await response.text()


@pytest.fixture
async def versioned(s3_credentials: S3Server) -> str:
    """Return the URL of a folder in a bucket that keeps versions."""
    bucket = f"versions-{uuid4().hex}"
    url = s3_credentials.url("a folder").replace("s3://photos", f"s3://{bucket}")
    await _call(url, "PUT", {})
    await _call(url, "PUT", {"versioning": ""}, VERSIONING % b"Enabled")
    return url


async def _kept(url: str) -> int:
    """Count the versions of photos."""
    listed = await _call(url, "GET", {"versions": "", "prefix": "a folder/originals/"})
    return listed.count("<VersionId>")


async def test_a_deletion_leaves_no_version(versioned: str) -> None:
    blobs = open_blobs(versioned)
    others = [f"{KEY}.c2pa", "originals/ab/photo-10/a.jpg"]  # which have the same prefix
    for key in (KEY, KEY, *others):
        await blobs.write(key, b"bytes")
    assert await _kept(versioned) == 4
    await blobs.delete(KEY)
    assert await _kept(versioned) == 2
    await blobs.write(KEY, b"again")
    await blobs.delete_under("originals/ab/photo-1")
    assert await _kept(versioned) == 1
    assert await blobs.read(others[1]) == b"bytes"


async def test_rewritten_blob_keeps_only_its_latest_version(versioned: str) -> None:
    blobs = open_blobs(versioned)
    for key in (KEY, KEY, f"{KEY}.c2pa", f"{KEY}.c2pa"):
        await blobs.write(key, b"bytes")
    for data in (b"first", b"second"):
        await open_blobs(versioned).rewrite(KEY, data)  # each time in another process
        assert await _kept(versioned) == 3
        assert await blobs.read(KEY) == data


async def test_earlier_versions_are_deleted_too(versioned: str) -> None:
    """A bucket that has ever had versions can only suspend them."""
    blobs = open_blobs(versioned)
    await blobs.write(KEY, b"bytes")
    await _call(versioned, "PUT", {"versioning": ""}, VERSIONING % b"Suspended")
    await open_blobs(versioned).delete_under("originals/ab/photo-1")
    assert await _kept(versioned) == 0


async def test_a_bulk_deletion_uses_a_bounded_number_of_connections(
    versioned: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    running = peak = 0

    async def delete(_: Versions, path: str) -> None:
        nonlocal running, peak
        running += 1
        peak = max(peak, running)
        await asyncio.sleep(0)
        running -= 1

    monkeypatch.setattr(Versions, "delete", delete)
    blobs = open_blobs(versioned)
    folders = (f"originals/ab/photo-{n}" for n in range(3 * CONCURRENT_DELETIONS))
    await asyncio.gather(*map(blobs.delete_under, folders))
    assert 0 < peak <= CONCURRENT_DELETIONS
