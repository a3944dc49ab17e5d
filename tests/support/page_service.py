"""A fake of the service for tests of the web UI: it holds photos for review, and takes uploads.

New tests use the real API, ``api_over(World(mongodb=True))``, unless they need scripted faults.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import cache
from io import BytesIO
from typing import Any

from aiohttp import BodyPartReader, WSMsgType, web
from aiohttp.test_utils import TestServer
from PIL import Image

from photo_pipeline.api.endpoints import web_ui
from photo_pipeline.api.server.routes import routes
from photo_pipeline.domain.photo import utc_now
from support.api import partial_app

VERDICTS = {"approve": "approved", "reject": "rejected"}
SCOPES = ["upload", "read", "review", "operate"]


def now() -> str:
    """Return the real time: the web UI uses the browser's clock until it gets a snapshot."""
    return utc_now().isoformat()


def _size(photo_id: str) -> tuple[int, int]:
    """Return width and height: every second photo is upright."""
    return (600, 1600) if int(photo_id.rpartition("-")[2]) % 2 else (1200, 800)


@cache
def picture(size: tuple[int, int]) -> bytes:
    stream = BytesIO()
    Image.new("RGB", size, "teal").save(stream, "JPEG")
    return stream.getvalue()


class PageService:
    """Photos ``photo-0.jpg`` … that wait for a moderator, and the ``uploads`` by their key.

    Clear ``pictures``, ``lists`` or ``responses`` to delay these; of uploads, only
    the first ``accepting`` get a response. ``missing`` are the photos without a picture,
    ``refused`` those about which no decision is accepted.
    """

    def __init__(self, photos: int) -> None:
        self.waiting = [f"photo-{number}" for number in range(photos)]
        self.verdicts: list[tuple[str, str]] = []
        self.decided: dict[str, dict[str, Any]] = {}
        """What was sent about each photo whose decision is in force, the latest last."""
        self.extra_fields: dict[str, Any] = {}
        """More fields of all photos that wait."""
        self.reject_reasons: list[str] = []
        self.uploads: dict[str, str] = {}
        self.accepting = 1000
        self.missing: set[str] = set()
        self.refused: set[str] = set()
        self.pictures, self.lists, self.responses = (asyncio.Event() for _ in range(3))
        self.asked = asyncio.Event()
        """Set when a list has been requested."""
        for event in (self.pictures, self.lists, self.responses):
            event.set()
        self._never = asyncio.Event()
        self.url = ""
        self._sockets: set[web.WebSocketResponse] = set()

    async def decide_elsewhere(self, photo_id: str) -> None:
        """Let another moderator approve a photo."""
        self.waiting.remove(photo_id)
        frame = {"type": "photo.approved", "photo_id": photo_id, "revision": 9}
        photo = {"id": photo_id, "revision": 9, "status": "done", "filename": f"{photo_id}.jpg"}
        photo |= {"renditions": [], "stage": "detect", "preset": "default", "width": 3, "height": 2}
        photo |= {"moderation": {"verdict": "approved"}, "created_at": "2026-01-01T00:00:00Z"}
        for socket in self._sockets:
            await socket.send_json(frame | {"at": now(), "photo": photo})

    async def cut(self) -> None:
        """Close all WebSockets; the web UI then reconnects."""
        for socket in tuple(self._sockets):
            await socket.close()

    def app(self) -> web.Application:
        app = partial_app(picture_links=None)
        app.add_routes(routes([web_ui.get_page, web_ui.get_page_file]))
        app.router.add_get("/session", self._respond_with({"name": None, "scopes": SCOPES}))
        presets = {"presets": [], "max_upload_bytes": 100_000_000, "aspect_ratios": []}
        app.router.add_get("/presets", self._respond_with(presets))
        app.router.add_get(
            "/counts", self._respond_with({"photos": None, "review": 1, "dead_letters": 0})
        )
        app.router.add_get("/photos", self._list_photos)
        app.router.add_get("/photos/{id}/duplicates", self._respond_with({"exact": [], "near": []}))
        app.router.add_get("/batches", self._list_batches)
        app.router.add_get("/days", self._respond_with({"items": []}))
        app.router.add_get("/ws", self._stream)
        app.router.add_post("/upload/", self._upload)
        app.router.add_get("/review", self._list)
        app.router.add_get("/review/decisions", self._list_decisions)
        app.router.add_get("/review/{id}/{name}", self._show)
        app.router.add_post("/review/{id}", self._judge)
        return app

    @staticmethod
    def _respond_with(response: dict[str, Any]) -> Any:
        async def handler(_: web.Request) -> web.Response:
            return web.json_response(response)

        return handler

    async def _list_photos(self, _: web.Request) -> web.Response:
        return web.json_response({"items": [], "next_cursor": None})

    _list_batches = _list_photos

    async def _stream(self, request: web.Request) -> web.WebSocketResponse:
        socket = web.WebSocketResponse()
        await socket.prepare(request)
        await socket.send_json({"type": "snapshot", "at": now(), "photos": []})
        self._sockets.add(socket)
        async for message in socket:
            if message.type is WSMsgType.ERROR:
                break
        self._sockets.discard(socket)
        return socket

    async def _upload(self, request: web.Request) -> web.Response:
        key = request.headers["Idempotency-Key"]
        name = ""
        async for part in await request.multipart():
            if isinstance(part, BodyPartReader):
                name = part.filename or name
                await part.release()
        if len(self.uploads) >= self.accepting:
            await self._never.wait()
        assert key not in self.uploads, "sent twice"
        self.uploads[key] = name
        return web.json_response({"id": f"upload-{len(self.uploads)}"}, status=202)

    async def _list(self, request: web.Request) -> web.Response:
        limit, after = int(request.query["limit"]), request.query.get("cursor", "")
        waiting = [photo_id for photo_id in self.waiting if not after or photo_id > after]
        found = [self._item(photo_id) for photo_id in waiting[:limit]]
        self.asked.set()
        await self.lists.wait()
        cursor = waiting[limit - 1] if len(waiting) > limit else None
        page = {"items": found, "next_cursor": cursor, "reject_reasons": self.reject_reasons}
        return web.json_response(page)

    async def _list_decisions(self, request: web.Request) -> web.Response:
        wanted = request.query.get("verdict"), request.query.get("by")
        found = [
            {
                "verdict": VERDICTS[body["verdict"]],
                "by": body.get("by", "ada"),
                "at": "2026-01-01T00:00:00Z",
                "reason": body.get("reason"),
                "photo": self._item(photo_id),
            }
            for photo_id, body in reversed(self.decided.items())
        ]
        items = [
            each
            for each in found
            if all(
                value in (None, each[name])
                for name, value in zip(("verdict", "by"), wanted, strict=True)
            )
        ]
        return web.json_response({"items": items, "next_cursor": None})

    def _item(self, photo_id: str) -> dict[str, Any]:
        width, height = _size(photo_id)
        return {
            "id": photo_id,
            "filename": f"{photo_id}.jpg",
            "preset": "careful",
            "revision": 5,
            "width": width,
            "height": height,
            "created_at": "2026-01-01T00:00:00Z",
            "moderation": {"verdict": "review", "score": 0.6, "reason": None, "by": None},
            "thresholds": {"review": 0.5, "block": 0.9},
            "pictures": {"1280": f"/review/{photo_id}/1280"},
            **self.extra_fields,
        }

    async def _show(self, request: web.Request) -> web.Response:
        photo_id = request.match_info["id"]
        await self.pictures.wait()
        if photo_id in self.missing:
            raise web.HTTPNotFound
        body = picture(_size(photo_id))
        headers = {"Cache-Control": "private, no-cache"}
        return web.Response(body=body, content_type="image/jpeg", headers=headers)

    async def _judge(self, request: web.Request) -> web.Response:
        photo_id, body = request.match_info["id"], await request.json()
        verdict = body["verdict"]
        await self.responses.wait()
        if photo_id in self.refused:
            return web.json_response({"detail": "the photo is processing"}, status=409)
        self.verdicts.append((photo_id, verdict))
        self.decided.pop(photo_id, None)
        if verdict != "undecided":
            self.decided[photo_id] = body
        if verdict == "undecided":
            self.waiting.append(photo_id)
            self.waiting.sort()
            moderation = self._item(photo_id)["moderation"]
            return web.json_response({"id": photo_id, "moderation": moderation})
        if photo_id in self.waiting:
            self.waiting.remove(photo_id)
        return web.json_response({"id": photo_id})


@asynccontextmanager
async def page_service(photos: int) -> AsyncIterator[PageService]:
    """Serve the web UI with held photos while the block runs."""
    service = PageService(photos)
    server = TestServer(service.app())
    await server.start_server()
    service.url = str(server.make_url("/")).rstrip("/")
    yield service
    await server.close()
