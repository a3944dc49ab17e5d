"""Behaviour specific to the S3 blob store; the rest is in test_blobs.py."""

import asyncio
import hashlib
import ssl
import sys
import tempfile
from datetime import datetime, timedelta
from io import FileIO
from pathlib import Path

import obstore
import pytest
from aiohttp import web
from obstore.store import S3Store
from pytest_aiohttp import AiohttpServer
from yarl import URL

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import (
    BlobUnavailableError,
    MissingBlobError,
    SettingsError,
    StorageDownError,
    StorageFullError,
)
from photo_pipeline.runtime.finding import Severity
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.runtime.settings.s3_url import S3Url
from photo_pipeline.site.check.storages import check_archive
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.storage.s3 import blobs as s3_blobs
from photo_pipeline.storage.s3 import connection as s3_connection
from photo_pipeline.storage.s3.connection import S3Folder
from photo_pipeline.storage.s3.signature import Validity, sign
from support.servers.processes import Space
from support.servers.s3 import CREDENTIALS, S3Server
from support.servers.tls import make_certificates
from support.waiting import DEADLINE_S

KEY = "originals/ab/photo-1/a.jpg"


async def test_blobs_have_the_keys_of_files(s3_credentials: S3Server) -> None:
    blobs = open_blobs(s3_credentials.url("a folder/of photos"))
    await blobs.write(KEY, b"bytes")
    found = await obstore.get_async(s3_credentials.store(), f"a folder/of photos/{KEY}")
    assert bytes(await found.bytes_async()) == b"bytes"


async def test_a_large_original_is_sent_in_parts(s3_credentials: S3Server) -> None:
    blobs = open_blobs(s3_credentials.new_url())
    chunk = bytes(range(256)) * 4096
    async with blobs.upload() as upload:
        for _ in range(3 * s3_blobs.PART_BYTES // len(chunk) + 1):
            await upload.write(chunk)
        written = await upload.written()
        await upload.commit(KEY)
    assert await blobs.size(KEY) == written.size
    with await blobs.open(KEY) as file:
        assert hashlib.file_digest(file, "sha256").hexdigest() == written.sha256


@pytest.fixture
def endless_retries(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let a request that the S3 client retries outlast the test's deadline."""
    monkeypatch.setitem(S3Folder.open.__kwdefaults__, "retries", timedelta(hours=1))
    monkeypatch.setattr(s3_connection, "MAX_RETRIES", 10_000)


@pytest.mark.usefixtures("endless_retries")
async def test_names_that_the_client_mistakes_for_errors_work(s3_credentials: S3Server) -> None:
    """Earlier releases have stored such names."""
    blobs, key = open_blobs(s3_credentials.new_url()), "originals/ab/photo-1/SlowDown.jpg"
    async with asyncio.timeout(DEADLINE_S):
        async with blobs.upload() as upload:
            await upload.write(bytes(s3_blobs.PART_BYTES + 1))
            await upload.commit(key)
        assert await blobs.size(key) == s3_blobs.PART_BYTES + 1
        await blobs.delete_under("originals/ab/photo-1")
    assert await blobs.size(key) is None


async def test_listings_continue_after_a_page(s3_credentials: S3Server) -> None:
    blobs = open_blobs(s3_credentials.new_url())
    folder = "renditions/ab/photo-1"
    await blobs.write_all({f"{folder}/{n}.jpg": b"bytes" for n in range(1100)})
    ((_, keys),) = [each async for each in blobs.aged("ab", utc_now() + timedelta(days=1))]
    assert len(keys) == 1100
    await blobs.delete_under(folder)
    assert [each async for each in blobs.aged("ab", utc_now() + timedelta(days=1))] == []


@pytest.mark.parametrize(
    ("variable", "value", "reason"),
    [
        ("AWS_SECRET_ACCESS_KEY", "quite-another", "SignatureDoesNotMatch"),
        ("AWS_ACCESS_KEY_ID", "somebody-else", "InvalidAccessKeyId"),
        ("", "", "NoSuchBucket"),
    ],
)
async def test_bucket_wide_refusals_raise_unavailable(
    s3_credentials: S3Server,
    monkeypatch: pytest.MonkeyPatch,
    variable: str,
    value: str,
    reason: str,
) -> None:
    url = s3_credentials.new_url()
    if variable:
        monkeypatch.setenv(variable, value)
    else:
        url = url.replace("s3://photos", "s3://elsewhere")
    blobs = open_blobs(url)
    for load in (blobs.read, blobs.open, lambda key: anext(blobs.stream(key))):
        with pytest.raises(StorageDownError, match=reason):
            await load(KEY)
    if variable:  # else the server creates the bucket
        with pytest.raises(StorageDownError, match=reason):
            await blobs.write(KEY, b"bytes")
        async with blobs.upload() as upload:
            await upload.write(b"bytes")
            with pytest.raises(StorageDownError, match=reason):
                await upload.commit(KEY)


async def test_wrong_credentials_are_reported_but_not_shown(
    s3_credentials: S3Server, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "quite-another")
    blobs = open_blobs(s3_credentials.new_url())
    with pytest.raises(BlobUnavailableError, match="SignatureDoesNotMatch") as raised:
        await blobs.check()
    assert CREDENTIALS["AWS_ACCESS_KEY_ID"] not in str(raised.value)
    assert raised.value.__cause__ is None


async def test_check_names_the_variables_with_credentials(
    s3_credentials: S3Server, space: Space, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "quite-another")
    archive = {"PHOTO_ARCHIVE_URL": s3_credentials.new_url()}
    finding = await check_archive(read_settings({**space.environment, **archive}))
    assert finding.verdict is Severity.FAILED
    assert "AWS_SECRET_ACCESS_KEY" in finding.remedy


@pytest.mark.usefixtures("endless_retries")
async def test_outage_is_reported_without_retries(
    s3_credentials: S3Server, closed_port: int
) -> None:
    blobs = open_blobs(f"s3://photos?endpoint=http://127.0.0.1:{closed_port}")
    async with asyncio.timeout(DEADLINE_S):
        with pytest.raises(StorageDownError, match="Connection refused"):
            await blobs.check()


async def test_an_unknown_host_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in CREDENTIALS.items():
        monkeypatch.setenv(name, value)
    host = "a" * 64  # longer than a label may be, so that no name server is asked
    with pytest.raises(StorageDownError, match="unknown host name"):
        await open_blobs(f"s3://photos?endpoint=http://{host}").check()


@pytest.mark.parametrize(
    ("status", "code", "error", "reason"),
    [
        (403, "AccessDenied", StorageDownError, "AccessDenied"),
        (403, "InvalidObjectState", BlobUnavailableError, "InvalidObjectState"),
        (400, "ExpiredToken", StorageDownError, "ExpiredToken"),
        (400, "", StorageDownError, "400 Bad Request"),
        (400, "EntityTooLarge", BlobUnavailableError, "EntityTooLarge"),
        (301, "PermanentRedirect", StorageDownError, "wrong region"),
        (429, "", StorageDownError, "429 Too Many Requests"),
        (503, "SlowDown", StorageDownError, "SlowDown"),
        (507, "", StorageFullError, "507 Insufficient Storage"),
        (200, "", StorageDownError, "invalid response"),
    ],
)
async def test_a_refusal_is_reported_with_its_reason(
    monkeypatch: pytest.MonkeyPatch,
    aiohttp_server: AiohttpServer,
    status: int,
    code: str,
    error: type[Exception],
    reason: str,
) -> None:
    async def refuse(_: web.Request) -> web.Response:
        return web.Response(status=status, text=f"<Error><Code>{code}</Code></Error>")

    for name, value in CREDENTIALS.items():
        monkeypatch.setenv(name, value)
    app = web.Application()
    app.router.add_route("*", "/{path:.*}", refuse)
    server = await aiohttp_server(app)
    blobs = open_blobs(f"s3://photos?endpoint=http://127.0.0.1:{server.port}")
    with pytest.raises(error, match=reason) as raised:
        await blobs.check()
    assert type(raised.value) is error


async def test_an_unknown_certificate_is_named(
    monkeypatch: pytest.MonkeyPatch, aiohttp_server: AiohttpServer, tmp_path: Path
) -> None:
    certificates = await make_certificates(tmp_path / "ca")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificates.folder / "tls.pem")
    server = await aiohttp_server(web.Application(), ssl=context)
    for name, value in CREDENTIALS.items():
        monkeypatch.setenv(name, value)
    blobs = open_blobs(f"s3://photos?endpoint=https://127.0.0.1:{server.port}")
    with pytest.raises(StorageDownError, match="certificate of an unknown authority"):
        await blobs.check()


async def test_a_full_temporary_folder_refuses_an_upload(
    s3_credentials: S3Server, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(s3_blobs, "_temporary_file", lambda: FileIO("/dev/full", "wb"))
    async with open_blobs(s3_credentials.new_url()).upload() as upload:
        await upload.write(b"bytes")
        with pytest.raises(StorageFullError):
            await upload.written()


async def test_without_a_temporary_folder_no_photo_counts_as_missing(
    s3_credentials: S3Server, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    blobs = open_blobs(s3_credentials.new_url())
    await blobs.write(KEY, b"bytes")
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "missing"))
    with pytest.raises(BlobUnavailableError, match="temporary copy"):
        await blobs.open(KEY)


async def test_a_refused_write_makes_the_next_check_write_too(
    monkeypatch: pytest.MonkeyPatch, aiohttp_server: AiohttpServer
) -> None:
    may_write = True

    async def response(request: web.Request) -> web.Response:
        if request.method == "PUT":
            return web.Response(status=200 if may_write else 403, headers={"ETag": "1"})
        return web.Response(text="<ListBucketResult></ListBucketResult>")

    for name, value in CREDENTIALS.items():
        monkeypatch.setenv(name, value)
    app = web.Application()
    app.router.add_route("*", "/{path:.*}", response)
    server = await aiohttp_server(app)
    blobs = open_blobs(f"s3://photos?endpoint=http://127.0.0.1:{server.port}")
    await blobs.check()
    may_write = False
    await blobs.check()
    with pytest.raises(StorageDownError):
        await blobs.write(KEY, b"bytes")
    with pytest.raises(StorageDownError, match="403 Forbidden on the bucket"):
        await blobs.check()


async def test_an_abandoned_upload_leaves_nothing(s3_credentials: S3Server) -> None:
    blobs = open_blobs(s3_credentials.new_url())
    async with blobs.upload() as upload:
        await upload.write(b"bytes")
        await upload.written()
    with pytest.raises(MissingBlobError):
        await blobs.read(KEY)


def test_missing_package_names_the_extra(monkeypatch: pytest.MonkeyPatch) -> None:
    for module in [name for name in sys.modules if name.startswith("photo_pipeline.storage.s3")]:
        monkeypatch.delitem(sys.modules, module)
    monkeypatch.setitem(sys.modules, "obstore", None)
    with pytest.raises(SettingsError, match=r"pip install '\.\[s3\]' in the clone"):
        open_blobs("s3://photos?endpoint=http://127.0.0.1:1")


@pytest.mark.parametrize(
    ("url", "more", "bucket_url", "region"),
    [
        ("s3://photos/a", {}, "https://photos.s3.us-east-1.amazonaws.com", "us-east-1"),
        (
            "s3://my.photos",
            {"AWS_DEFAULT_REGION": "eu-west-1"},
            "https://s3.eu-west-1.amazonaws.com/my.photos",
            "eu-west-1",
        ),
        (
            "s3://photos",
            {"AWS_ENDPOINT_URL": "https://s3.example.org", "AWS_REGION": "here"},
            "https://s3.example.org/photos",
            "here",
        ),
        (
            "s3://photos?endpoint=https://a.example.org:9000&path_style=false&region=there",
            {"AWS_ENDPOINT_URL": "https://s3.example.org", "AWS_REGION": "here"},
            "https://photos.a.example.org:9000",
            "there",
        ),
    ],
)
def test_url_overrides_the_variables(
    url: str, more: dict[str, str], bucket_url: str, region: str
) -> None:
    found = S3Folder.find(S3Url.parse(url), CREDENTIALS | more)
    assert (found.bucket_url, found.region) == (bucket_url, region)


@pytest.mark.parametrize(
    ("typed", "sent"),
    [
        ("https://S3.Example.org:443", "https://s3.example.org"),
        ("HTTP://Storage:80/base/", "http://storage/base"),
        ("https://s3.example.org:9000", "https://s3.example.org:9000"),
    ],
)
def test_an_endpoint_is_signed_as_browsers_send_it(typed: str, sent: str) -> None:
    in_variable = S3Folder.find(
        S3Url.parse("s3://photos"), CREDENTIALS | {"AWS_ENDPOINT_URL": typed}
    )
    in_url = S3Folder.find(S3Url.parse(f"s3://photos?endpoint={typed}"), CREDENTIALS)
    assert in_variable.bucket_url == in_url.bucket_url == f"{sent}/photos"


async def test_urls_are_signed_as_the_client_signs_them() -> None:
    variables = CREDENTIALS | {"AWS_SESSION_TOKEN": "temporary/="}
    folder = S3Folder.find(S3Url.parse("s3://photos/a b?endpoint=http://127.0.0.1:9"), variables)
    credentials = await folder.credentials.get()
    client = S3Store(
        "photos",
        prefix="a b",
        endpoint="http://127.0.0.1:9",
        access_key_id=credentials.key_id,
        secret_access_key=credentials.secret,
        session_token=credentials.token,
        client_options={"allow_http": True},
    )
    expected = URL(await obstore.sign_async(client, "DELETE", KEY, timedelta(seconds=600)))
    signed_at = datetime.strptime(expected.query["X-Amz-Date"], "%Y%m%dT%H%M%S%z")
    validity = Validity(signed_at=signed_at, seconds=600)
    signed = URL(sign(folder, credentials, folder.key(KEY), validity, {}, method="DELETE"))
    assert signed.with_query(None) == expected.with_query(None)
    assert dict(signed.query) == dict(expected.query)
