"""An S3 server in memory that, like Cloudflare R2, returns version ids but refuses them."""

import base64
import hashlib
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from email.utils import format_datetime
from xml.sax.saxutils import escape

from aiohttp import web

BUCKET = "photos"
PAGE = 1000


@dataclass(frozen=True)
class _Object:
    data: bytes
    headers: dict[str, str] = field(default_factory=dict)
    written_at: datetime = field(default_factory=lambda: datetime.now(UTC))

    @property
    def etag(self) -> str:
        return f'"{hashlib.md5(self.data, usedforsecurity=False).hexdigest()}"'


class MockBucket:
    """``requests`` counts by method, with LIST for listings and REFUSED for status 501.

    ``refused`` has the error code for reading each key; the key "" stands for listings.
    """

    def __init__(self) -> None:
        self._objects: dict[str, _Object] = {}
        self.requests: Counter[str] = Counter()
        self.before_write: Callable[[], object] = lambda: None
        self.before_read: Callable[[str], object] = lambda _key: None
        self.fetched: list[str] = []
        self.refused: dict[str, str] = {}
        self.app = web.Application()
        self.app.router.add_route("*", f"/{BUCKET}{{key:.*}}", self._respond)

    @property
    def content(self) -> dict[str, bytes]:
        return {key: each.data for key, each in self._objects.items()}

    def put(self, key: str, data: bytes) -> None:
        """Write an object, at least a second after the one that it overwrites."""
        written = _Object(data)
        if earlier := self._objects.get(key):
            written_at = max(written.written_at, earlier.written_at + timedelta(seconds=1))
            written = replace(written, written_at=written_at)
        self._objects[key] = written

    def remove(self, *keys: str) -> None:
        for key in keys:
            del self._objects[key]

    async def _respond(self, request: web.Request) -> web.Response:
        key = request.match_info["key"].lstrip("/")
        if request.query.keys() & {"versionId", "versions"}:
            self.requests["REFUSED"] += 1
            return _error(501, "NotImplemented")
        self.requests[request.method if key else "LIST"] += 1
        if not key:
            return _error(403, self.refused[key]) if key in self.refused else self._list(request)
        if request.method == "PUT":
            return await self._write(key, request)
        if request.method == "DELETE":
            self._objects.pop(key, None)
            return web.Response(status=204)
        return self._read(key, request)

    def _read(self, key: str, request: web.Request) -> web.Response:
        if request.method == "GET":
            self.before_read(key)
            self.fetched.append(key)
            if key in self.refused:
                return _error(403, self.refused[key])
        if found := self._objects.get(key):
            modified = format_datetime(found.written_at, usegmt=True)
            headers = {**found.headers, "ETag": found.etag, "Last-Modified": modified}
            return web.Response(body=found.data, headers=headers)
        return _error(404, "NoSuchKey")

    async def _write(self, key: str, request: web.Request) -> web.Response:
        self.before_write()
        data = await request.read()
        md5 = base64.b64encode(hashlib.md5(data, usedforsecurity=False).digest()).decode()
        if request.headers.get("Content-MD5", md5) != md5:
            return _error(400, "BadDigest")
        headers = request.headers.items()
        metadata = {name: value for name, value in headers if "-meta-" in name.lower()}
        written = self._objects[key] = _Object(data, metadata)
        return web.Response(headers={"ETag": written.etag, "x-amz-version-id": "1"})

    def _list(self, request: web.Request) -> web.Response:
        query = request.query
        prefix = query.get("prefix", "")
        after = query.get("continuation-token") or query.get("marker") or query.get("start-after")
        names = set()
        for key in self._objects:
            if key.startswith(prefix):
                folder, slash, _ = key.removeprefix(prefix).partition("/")
                names.add(f"{prefix}{folder}{slash}" if query.get("delimiter") else key)
        remaining = sorted(name for name in names if name > (after or ""))
        page = remaining[:PAGE]
        parts = list(map(self._entry, page))
        parts.append(f"<IsTruncated>{str(page != remaining).lower()}</IsTruncated>")
        if page != remaining:
            tags = ("NextMarker", "NextContinuationToken")
            parts += [f"<{tag}>{escape(page[-1])}</{tag}>" for tag in tags]
        return web.Response(text=f"<ListBucketResult>{''.join(parts)}</ListBucketResult>")

    def _entry(self, name: str) -> str:
        found = self._objects.get(name)
        if found is None:
            return f"<CommonPrefixes><Prefix>{escape(name)}</Prefix></CommonPrefixes>"
        return (
            f"<Contents><Key>{escape(name)}</Key><Size>{len(found.data)}</Size>"
            f"<LastModified>{found.written_at:%FT%T}.000Z</LastModified>"
            f"<ETag>{found.etag}</ETag></Contents>"
        )


def _error(status: int, code: str) -> web.Response:
    return web.Response(status=status, text=f"<Error><Code>{code}</Code></Error>")
