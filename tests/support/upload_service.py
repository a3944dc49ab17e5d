"""A fake of the service for tests of uploads: it keeps the photos, and finishes them on demand.

New tests use the real API, ``api_over(World(mongodb=True))``, unless they need scripted faults.
"""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

from aiohttp import BodyPartReader, web
from aiohttp.test_utils import TestServer

from photo_pipeline.domain.photo import new_photo_id
from support.page_service import PageService, now, picture

SIZES = (1280, 640)


class UploadService(PageService):
    """The ``photos`` by their id, as lists have them; ``by`` has sent all of them."""

    def __init__(self) -> None:
        super().__init__(0)
        self.photos: dict[str, dict[str, Any]] = {}
        self.by: list[str] = []

    async def end(self, *, failed: str = "") -> None:
        """Let all photos be done, except the one called *failed*."""
        for photo in self.photos.values():
            error = {"code": "unreadable_image", "message": "", "stage": "resize"}
            bad = photo["filename"] == failed
            result = {"error": error} if bad else {"renditions": _renditions(photo["id"])}
            photo.update(status="failed" if bad else "done", revision=9, stage=None, **result)
            frame = {"type": f"photo.{photo['status']}", "photo_id": photo["id"], "revision": 9}
            for socket in self._sockets:
                await socket.send_json({**frame, "at": now(), "photo": photo})

    def app(self) -> web.Application:
        app = super().app()
        app.router.add_get("/photos/{id}/{name}", self._show)
        return app

    async def _show(self, _: web.Request) -> web.Response:
        return web.Response(body=picture((1200, 800)), content_type="image/jpeg")

    async def _upload(self, request: web.Request) -> web.Response:
        fields: dict[str, str] = {}
        name, size, key = "", 0, request.headers["Idempotency-Key"]
        async for part in await request.multipart():
            assert isinstance(part, BodyPartReader)
            if part.name == "file":
                name, size = part.filename or "", len(await part.read())
            else:
                fields[part.name or ""] = await part.text()
        if len(self.uploads) >= self.accepting:
            await self._never.wait()
        if name.endswith(".pdf"):
            return web.json_response({"code": "unsupported_format", "detail": ""}, status=415)
        assert key not in self.uploads, "sent twice"
        self.uploads[key] = name
        photo_id = new_photo_id()
        self.photos[photo_id] = {
            "id": photo_id,
            "batch": fields["batch"],
            "filename": name,
            "bytes": size,
            "status": "queued",
            "revision": 1,
            "stage": "resize",
            "preset": "default",
            "width": 1200,
            "height": 800,
            "renditions": [],
            "moderation": None,
            "created_at": now(),
        }
        return web.json_response({"id": photo_id}, status=202)

    async def _list_photos(self, request: web.Request) -> web.Response:
        batch = request.query.get("batch")
        found = [each for each in self.photos.values() if batch in (None, each["batch"])]
        return web.json_response({"items": found[::-1], "next_cursor": None})

    async def _list_batches(self, request: web.Request) -> web.Response:
        ids = list(dict.fromkeys(photo["batch"] for photo in self.photos.values()))
        items = [self._batch(each) for each in ids[::-1] if each in request.query.getall("id", ids)]
        return web.json_response({"items": items, "next_cursor": None})

    def _batch(self, batch: str) -> dict[str, Any]:
        own = [photo for photo in self.photos.values() if photo["batch"] == batch]
        statuses = [photo["status"] for photo in own]
        return {
            "id": batch,
            "by": self.by,
            "created_at": own[0]["created_at"],
            "photos": {status: statuses.count(status) for status in statuses},
        }


def _renditions(photo_id: str) -> list[dict[str, Any]]:
    return [
        {
            "name": f"{width}{suffix}",
            "stage": "watermark" if suffix else "resize",
            "format": "webp",
            "width": width,
            "height": width * 2 // 3,
            "url": f"/photos/{photo_id}/{width}{suffix}?v=1",
        }
        for suffix in ("", "-watermarked")
        for width in SIZES
    ]


@asynccontextmanager
async def upload_service() -> AsyncIterator[UploadService]:
    """Serve the web UI while the block runs."""
    service = UploadService()
    async with TestServer(service.app()) as server:
        service.url = str(server.make_url("/")).rstrip("/")
        yield service
