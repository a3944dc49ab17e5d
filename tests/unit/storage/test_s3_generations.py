"""Deletions in a mock of Google Cloud Storage, which calls versions generations."""

import itertools
from collections.abc import AsyncIterator, Mapping

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from photo_pipeline.embedded.seaweedfs import CREDENTIALS
from photo_pipeline.errors import StorageDownError
from photo_pipeline.runtime.settings.s3_url import S3Url
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.s3.connection import S3Folder
from photo_pipeline.storage.s3.versions import Versions

FOLDER = "originals/ab/photo-1"
KEY = f"{FOLDER}/a.jpg"
PAGE = 2


class Bucket:
    """Keeps each generation until it is deleted by its number. No write reports a version."""

    def __init__(self) -> None:
        self.generations: set[tuple[str, int]] = set()
        self.id_tag = "Generation"
        self.keeps_with_status: int | None = None
        self.ignores_markers = False
        self.listings = 0
        self._numbers = itertools.count(1)

    async def handle(self, request: web.BaseRequest) -> web.Response:
        key = request.path.removeprefix("/photos/")
        if request.method == "PUT":
            self.generations.add((key, next(self._numbers)))
            return web.Response(headers={"ETag": "1"})
        if request.method == "GET":
            page = self._page(request.query) if "versions" in request.query else ""
            return web.Response(text=f"<ListBucketResult>{page}</ListBucketResult>")
        if "generation" in request.query:
            if self.keeps_with_status:
                return web.Response(status=self.keeps_with_status)
            self.generations.remove((key, int(request.query["generation"])))
        return web.Response(status=204)

    def _page(self, query: Mapping[str, str]) -> str:
        self.listings += 1
        found = sorted(each for each in self.generations if each[0].startswith(query["prefix"]))
        if "marker" in query and not self.ignores_markers:
            after = (query["marker"], int(query["generation-marker"]))
            found = [each for each in found if each > after]
        page = "".join(
            f"<Version><Key>{key}</Key><{self.id_tag}>{number}</{self.id_tag}></Version>"
            for key, number in found[:PAGE]
        )
        if len(found) > PAGE:
            key, number = found[PAGE - 1]
            page += f"<IsTruncated>true</IsTruncated><NextMarker>{key}</NextMarker>"
            page += f"<NextGenerationMarker>{number}</NextGenerationMarker>"
        return page


@pytest.fixture
def bucket() -> Bucket:
    return Bucket()


@pytest.fixture
async def blobs(bucket: Bucket, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Blobs]:
    """A storage with several pages of generations of KEY."""
    for name, value in CREDENTIALS.items():
        monkeypatch.setenv(name, value)
    async with RawTestServer(bucket.handle) as server:
        blobs = open_blobs(f"s3://photos?endpoint=http://127.0.0.1:{server.port}")
        for _ in range(2 * PAGE + 1):
            await blobs.write(KEY, b"bytes")
        yield blobs


async def test_deletions_leave_no_generation(blobs: Blobs, bucket: Bucket) -> None:
    await blobs.write(f"{KEY}.c2pa", b"bytes")
    await blobs.delete(KEY)
    assert [key for key, _ in bucket.generations] == [f"{KEY}.c2pa"]
    assert await blobs.delete_under(FOLDER) is None
    assert await blobs.why_deleted_remain() is None
    assert not bucket.generations


@pytest.mark.parametrize(
    ("status", "reason"), [(204, "still listed"), (404, "still listed"), (403, "Forbidden")]
)
async def test_kept_generations_are_reported(
    blobs: Blobs, bucket: Bucket, status: int, reason: str
) -> None:
    bucket.keeps_with_status = status
    assert reason in await blobs.why_deleted_remain()
    assert reason in await blobs.delete_under(FOLDER)


async def test_versions_without_an_id_are_reported(blobs: Blobs, bucket: Bucket) -> None:
    bucket.id_tag = "Unknown"
    assert await blobs.delete_under(FOLDER) == "listed without an id"


async def test_endless_listing_is_reported(blobs: Blobs, bucket: Bucket) -> None:
    bucket.ignores_markers = True
    assert await blobs.delete_under(FOLDER) == "their list is incomplete"


async def test_outage_fails_the_deletion(blobs: Blobs, bucket: Bucket) -> None:
    bucket.keeps_with_status = 503
    with pytest.raises(StorageDownError):
        await blobs.delete_under(FOLDER)


async def test_bucket_without_versions_is_listed_once(blobs: Blobs, bucket: Bucket) -> None:
    bucket.generations.clear()
    await blobs.delete(KEY)
    await blobs.delete(KEY)
    assert bucket.listings == 1


def test_google_is_always_expected_to_keep_versions() -> None:
    url = S3Url.parse("s3://photos?endpoint=https://storage.googleapis.com")
    assert Versions(S3Folder.find(url, CREDENTIALS)).are_expected  # this sends no request
