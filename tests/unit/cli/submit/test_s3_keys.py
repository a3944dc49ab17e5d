"""Import objects with every kind of key that S3 permits; SeaweedFS cannot store them all."""

import json
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from hashlib import sha256
from pathlib import Path
from urllib.parse import quote_plus, unquote

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer

from photo_pipeline.cli.submit.command import submit
from photo_pipeline.errors import BlobUnavailableError
from support.fake_service import Fake, serving

pytestmark = pytest.mark.slow_variants

PAGE = 3


@dataclass
class FakeBucket:
    """The bucket ``old``; the content of each object is its key."""

    keys: list[str] = field(default_factory=list)
    responses: list[web.Response] = field(default_factory=list)  # for the next requests

    async def handle(self, request: web.Request) -> web.Response:
        if self.responses:
            return self.responses.pop()
        if "list-type" in request.query:
            return self._page(request)
        key = unquote(request.rel_url.raw_path).removeprefix("/old/")
        if key not in self.keys:
            return error(404, "NoSuchKey")
        headers = {"Last-Modified": "Wed, 01 Jan 2020 00:00:00 GMT", "ETag": '"1"'}
        return web.Response(text=key, headers=headers)

    def _page(self, request: web.Request) -> web.Response:
        keys = sorted(key for key in self.keys if key.startswith(request.query.get("prefix", "")))
        start = int(request.query.get("continuation-token", 0))
        encodes = request.query.get("encoding-type") == "url"
        text = "<EncodingType>url</EncodingType>" if encodes else ""
        for key in keys[start : start + PAGE]:
            text += f"<Contents><Key>{quote_plus(key) if encodes else key}</Key><Size>1</Size>"
            text += "<LastModified>2020-01-01T00:00:00Z</LastModified></Contents>"
        if keys[start + PAGE :]:
            text += f"<NextContinuationToken>{start + PAGE}</NextContinuationToken>"
        namespace = "http://s3.amazonaws.com/doc/2006-03-01/"
        return web.Response(text=f'<ListBucketResult xmlns="{namespace}">{text}</ListBucketResult>')


def error(status: int, code: str) -> web.Response:
    return web.Response(status=status, text=f"<Error><Code>{code}</Code></Error>")


def checksums(keys: list[str]) -> list[str]:
    return sorted(sha256(key.encode()).hexdigest() for key in keys)


@pytest.fixture
async def bucket(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[FakeBucket]:
    bucket, app = FakeBucket(), web.Application()
    app.router.add_get("/{path:(?s:.*)}", bucket.handle)
    async with TestServer(app) as server:
        monkeypatch.setenv("AWS_ACCESS_KEY_ID", "test")
        monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "test")
        monkeypatch.setenv("AWS_ENDPOINT_URL_S3", str(server.make_url("")).rstrip("/"))
        yield bucket


async def test_every_key_of_a_bucket_is_imported_once(bucket: FakeBucket, tmp_path: Path) -> None:
    photos = [
        *("/a.jpg", "a.jpg", "a//b.jpg", "a/b.jpg", "a/./b.jpg", "a/../b.jpg", "a\tb\x01.jpg"),
        *("a b+c#1?x=y.jpg", "a%20b.jpg", "a b.jpg", "ü.jpg"),
    ]
    bucket.keys = [*photos, "a/", "a//notes.txt", "a/.trash/c.jpg"]
    journal = tmp_path / "import.jsonl"
    async with serving(Fake()) as fake:
        for _ in range(2):
            assert await submit(["s3://old/"], url=fake.url, journal=journal) == 0
            fake.photos.clear()
    assert sorted(fake.sums.values()) == checksums(photos)
    sources = {json.loads(line)["source"] for line in journal.read_text().splitlines()}
    assert sources >= {"s3://old/a%20b.jpg", "s3://old/a%2520b.jpg", "s3://old/%2Fa.jpg"}


@pytest.mark.parametrize(
    ("typed", "key"),
    [
        ("a #1.jpg", "a #1.jpg"),
        ("why?.jpg?region=eu-west-1", "why?.jpg"),
        ("a%20b.jpg", "a b.jpg"),
        ("a%2Cb c.jpg", "a%2Cb c.jpg"),
        ("a//b.jpg", "a//b.jpg"),
        ("/a.jpg", "a.jpg"),
        ("%2Fa.jpg", "/a.jpg"),
        ("#1/", "#1/a.jpg"),
        ("a%20b", "a%20b/a.jpg"),
    ],
)
async def test_typed_key_is_decoded_or_else_taken_literally(
    bucket: FakeBucket, typed: str, key: str
) -> None:
    bucket.keys = [key, "#10/other.jpg"]
    async with serving(Fake()) as fake:
        assert await submit([f"s3://old/{typed}"], url=fake.url) == 0
    assert [*fake.sums.values()] == checksums([key])


@pytest.mark.parametrize(
    ("url", "folders"),
    [("s3://old/export", {"Smith", "Smith/b"}), ("s3://old", {"Smith/export", "Smith/export/b"})],
)
async def test_named_folder_replaces_the_prefix(
    bucket: FakeBucket, url: str, folders: set[str]
) -> None:
    bucket.keys = ["export/a.jpg", "export/b/c.jpg"]
    async with serving(Fake()) as fake:
        assert await submit([url], url=fake.url, fields={"folder": "Smith"}) == 0
    assert {fields["folder"] for fields in fake.fields.values()} == folders


async def test_missing_unusual_key_is_reported(
    bucket: FakeBucket, capsys: pytest.CaptureFixture[str]
) -> None:
    async with serving(Fake()) as fake:
        assert await submit(["s3://old/a//b%20c.jpg"], url=fake.url) == 1
    assert "a//b c.jpg is missing" in capsys.readouterr().out


async def test_listing_is_retried_while_s3_is_busy(bucket: FakeBucket) -> None:
    bucket.keys, bucket.responses = ["a.jpg"], [error(503, "SlowDown")]
    async with serving(Fake()) as fake:
        assert await submit(["s3://old"], url=fake.url) == 0
    assert len(fake.names) == 1


@pytest.mark.parametrize(
    ("status", "text", "reason"),
    [
        (403, "<Error><Code>AccessDenied</Code></Error>", "AccessDenied"),
        (301, "<Error><Code>PermanentRedirect</Code></Error>", "PermanentRedirect"),
        (200, "<html></html>", "invalid response"),
        (200, "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>", "invalid.*"),
    ],
)
async def test_failed_listing_raises(
    bucket: FakeBucket, status: int, text: str, reason: str
) -> None:
    bucket.responses = [web.Response(status=status, text=text)]
    async with serving(Fake()) as fake:
        with pytest.raises(BlobUnavailableError, match=f"S3: {reason} on the folder 'a'"):
            await submit(["s3://old/a"], url=fake.url)
