"""Responses of other S3 implementations."""

from collections.abc import Awaitable, Callable
from contextlib import nullcontext

import pytest
import structlog
from aiohttp import web
from pytest_aiohttp import AiohttpServer

from photo_pipeline.errors import StorageDownError
from photo_pipeline.runtime.finding import Severity
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.site.check.storages import check_archive, check_storage
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.storage.s3.blobs import PART_BYTES
from support.servers.processes import Space
from support.servers.s3 import BUCKET, CREDENTIALS, S3Server

CHECKSUM = "x-amz-checksum-sha256"
KEY = "originals/ab/photo-1/a.jpg"

Handler = Callable[[web.Request], Awaitable[web.Response]]
Serve = Callable[[Handler], Awaitable[str]]


@pytest.fixture
def serve(aiohttp_server: AiohttpServer, monkeypatch: pytest.MonkeyPatch) -> Serve:
    """Start a server that sends a given response, and return its URL."""
    for name, value in CREDENTIALS.items():
        monkeypatch.setenv(name, value)

    async def start(response: Handler) -> str:
        app = web.Application(client_max_size=2 * PART_BYTES)
        app.router.add_route("*", "/{path:.*}", response)
        return f"http://127.0.0.1:{(await aiohttp_server(app)).port}"

    return start


def _error(status: int, code: str, message: str = "") -> web.Response:
    text = f"<Error><Code>{code}</Code><Message>{message}</Message></Error>"
    return web.Response(status=status, text=text)


@pytest.mark.parametrize("stored", [PART_BYTES + 1, PART_BYTES, None])
async def test_upload_succeeds_if_only_its_last_response_was_lost(
    serve: Serve, stored: int | None
) -> None:
    async def response(request: web.Request) -> web.Response:
        if "uploads" in request.query:
            return web.Response(
                text="<InitiateMultipartUploadResult><UploadId>1</UploadId>"
                "</InitiateMultipartUploadResult>"
            )
        if request.method == "PUT":
            return web.Response(headers={"ETag": "1"})
        if request.method == "HEAD" and stored is not None:
            headers = {"Last-Modified": "Thu, 24 Dec 2026 00:00:00 GMT", "ETag": "1"}
            return web.Response(headers=headers, body=bytes(stored))
        return _error(404, "NoSuchUpload")

    async with open_blobs(f"s3://photos?endpoint={await serve(response)}").upload() as upload:
        await upload.write(bytes(PART_BYTES + 1))
        if stored == PART_BYTES + 1:
            await upload.commit(KEY)
        else:
            with pytest.raises(StorageDownError, match="lost upload"):
                await upload.commit(KEY)


async def test_a_bucket_with_object_lock_gets_checksums(serve: Serve) -> None:
    refused = 0

    async def response(request: web.Request) -> web.Response:
        nonlocal refused
        if "uploads" in request.query:
            assert request.headers["x-amz-checksum-algorithm"] == "SHA256"
            return web.Response(
                text="<InitiateMultipartUploadResult><UploadId>1</UploadId>"
                "</InitiateMultipartUploadResult>"
            )
        if request.method == "POST":
            assert b"<ChecksumSHA256>" in await request.read()
            return web.Response(
                text="<CompleteMultipartUploadResult><ETag>1</ETag></CompleteMultipartUploadResult>"
            )
        if CHECKSUM not in request.headers:
            refused += 1
            return _error(
                400,
                "InvalidRequest",
                "Content-MD5 OR x-amz-checksum- HTTP header is required for Put Object requests "
                "with Object Lock parameters",
            )
        return web.Response(headers={"ETag": "1", CHECKSUM: request.headers[CHECKSUM]})

    blobs = open_blobs(f"s3://photos?endpoint={await serve(response)}")
    await blobs.write_all({f"renditions/ab/photo-1/{n}.jpg": b"bytes" for n in range(3)})
    assert refused
    refused = 0
    async with blobs.upload() as upload:
        await upload.write(bytes(PART_BYTES + 1))
        await upload.commit(KEY)
    assert refused == 0


def _refusing_versions(status: int, code: str):
    """Return the handler of an empty bucket that refuses to list versions."""

    async def response(request: web.Request) -> web.Response:
        if "versions" in request.query:
            return _error(status, code)
        if "list-type" in request.query:
            return web.Response(text="<ListBucketResult></ListBucketResult>")
        if request.method == "GET":
            return _error(404, "NoSuchKey")
        if request.method == "HEAD":
            return web.Response(status=404)
        return web.Response(headers={"ETag": "1", "x-amz-version-id": "2"})

    return response


@pytest.mark.parametrize(
    ("old_versions", "deletion_status", "expected"),
    [(0, 204, "PUT"), (1, 204, "PUT GET DELETE"), (50, 403, "PUT GET DELETE")],
)
async def test_rewrite_takes_at_most_three_requests(
    serve: Serve, old_versions: int, deletion_status: int, expected: str
) -> None:
    methods = []
    old = f"<Version><Key>{KEY}</Key><VersionId>1</VersionId><IsLatest>false</IsLatest></Version>"

    async def response(request: web.Request) -> web.Response:
        methods.append(request.method)
        if request.method == "GET":
            return web.Response(
                text=f"<ListVersionsResult>{old * old_versions}</ListVersionsResult>"
            )
        if request.method == "DELETE":
            return web.Response(status=deletion_status)
        version = {"x-amz-version-id": "2"} if old_versions else {}
        return web.Response(headers={"ETag": "1", **version})

    await open_blobs(f"s3://photos?endpoint={await serve(response)}").rewrite(KEY, b"bytes")

    assert methods == expected.split()


async def test_versions_that_may_not_be_deleted_are_reported(serve: Serve, space: Space) -> None:
    response = _refusing_versions(403, "AccessDenied")
    url = f"s3://photos?endpoint={await serve(response)}"
    with structlog.testing.capture_logs() as lines:
        kept = await open_blobs(url).delete_under("originals/ab/photo-1")
    assert kept == "AccessDenied"  # not raised, or no deletion would end
    assert [(line["event"], line["reason"]) for line in lines] == [
        ("storage.versions_kept", "AccessDenied")
    ]
    variables = {**space.environment, "PHOTO_STORAGE_URL": url, "PHOTO_ARCHIVE_URL": url}
    finding = await check_storage(read_settings(variables))
    assert finding.verdict is Severity.WARNING
    assert "keeps versions of deleted photos (AccessDenied)" in finding.text
    for erases, verdict in (("no", Severity.OK), ("yes", Severity.WARNING)):
        settings = read_settings({**variables, "PHOTO_ARCHIVE_ERASE": erases})
        assert (await check_archive(settings)).verdict is verdict


async def test_server_that_cannot_list_versions_keeps_none(serve: Serve, space: Space) -> None:
    """Cloudflare R2 responds like this."""
    response = _refusing_versions(501, "NotImplemented")
    url = f"s3://photos?endpoint={await serve(response)}"
    with structlog.testing.capture_logs() as lines:
        assert await open_blobs(url).delete_under("originals/ab/photo-1") is None
    assert not lines
    finding = await check_storage(read_settings({**space.environment, "PHOTO_STORAGE_URL": url}))
    assert finding.verdict is Severity.OK, finding.text


@pytest.mark.parametrize("versions", [True, False])
async def test_a_deletion_repeats_only_if_there_may_be_versions(
    serve: Serve, *, versions: bool
) -> None:
    async def response(request: web.Request) -> web.Response:
        if "versions" in request.query:
            return _error(503, "SlowDown")
        if request.method == "PUT":
            headers = {"ETag": "1"} | ({"x-amz-version-id": "2"} if versions else {})
            return web.Response(headers=headers)
        return web.Response(text="<ListBucketResult></ListBucketResult>")

    blobs = open_blobs(f"s3://photos?endpoint={await serve(response)}")
    with pytest.raises(StorageDownError, match="SlowDown") if versions else nullcontext():
        await blobs.delete_under("originals/ab/photo-1")


async def test_check_names_an_archive_without_a_bucket(serve: Serve, space: Space) -> None:
    async def response(request: web.Request) -> web.Response:
        return _error(404, "NoSuchBucket") if request.method != "HEAD" else web.Response(status=404)

    url = f"s3://elsewhere?endpoint={await serve(response)}"
    finding = await check_archive(read_settings({**space.environment, "PHOTO_ARCHIVE_URL": url}))
    assert finding.verdict is Severity.FAILED
    assert "s3://elsewhere" in finding.text
    assert "NoSuchBucket" in finding.text
    assert finding.remedy == "create the bucket, or correct its name in PHOTO_ARCHIVE_URL"


@pytest.mark.parametrize(
    ("code", "remedy"),
    [
        ("RequestTimeTooSkewed", "synchronize the clock"),
        ("InvalidAccessKeyId", "AWS_ACCESS_KEY_ID"),
    ],
)
async def test_check_gives_the_remedy_for_the_reason(
    serve: Serve, space: Space, code: str, remedy: str
) -> None:
    async def response(_: web.Request) -> web.Response:
        return _error(403, code)

    url = f"s3://photos?endpoint={await serve(response)}"
    finding = await check_storage(read_settings({**space.environment, "PHOTO_STORAGE_URL": url}))
    assert code in finding.text
    assert remedy in finding.remedy


async def test_check_notices_the_bucket_in_the_endpoint(
    s3_credentials: S3Server, space: Space
) -> None:
    url = f"s3://{BUCKET}?endpoint={s3_credentials.endpoint}/{BUCKET}"
    finding = await check_storage(read_settings({**space.environment, "PHOTO_STORAGE_URL": url}))
    assert finding.remedy == "remove the bucket's name from the endpoint in PHOTO_STORAGE_URL"


async def test_server_without_tls_is_not_called_unreachable(serve: Serve) -> None:
    async def response(_: web.Request) -> web.Response:
        return web.Response()

    endpoint = (await serve(response)).replace("http:", "https:")
    with pytest.raises(StorageDownError, match="no TLS on this port"):
        await open_blobs(f"s3://photos?endpoint={endpoint}").check()


async def test_check_lists_only_after_its_object_has_disappeared(serve: Serve) -> None:
    methods = []
    exists = False

    async def response(request: web.Request) -> web.Response:
        nonlocal exists
        methods.append(request.method)
        exists |= request.method == "PUT"
        if request.method == "GET":
            return web.Response(text="<ListBucketResult></ListBucketResult>")
        headers = {"Last-Modified": "Thu, 24 Dec 2026 00:00:00 GMT", "ETag": "1"}
        return web.Response(status=200 if exists else 404, headers=headers, body=b"x")

    blobs = open_blobs(f"s3://photos?endpoint={await serve(response)}")
    for _ in range(2):
        await blobs.check()
    exists = False
    for _ in range(3):
        await blobs.check()
    assert methods == ["PUT", "HEAD", "HEAD", "HEAD", "GET", "PUT", "HEAD", "HEAD"]
