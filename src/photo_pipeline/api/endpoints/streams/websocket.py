"""Stream the changes of one photo, or of all, over WebSockets (RFC 6455)."""

import asyncio
from collections.abc import AsyncIterator
from functools import partial
from typing import Final

import structlog
from aiohttp import WSCloseCode, web

from photo_pipeline import errors
from photo_pipeline.api.access.control import public_url_for, wait_until_refused
from photo_pipeline.api.access.end_users.owner_scope import current_owner
from photo_pipeline.api.access.rules import FOLLOW, READ, for_owners
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import ID, STREAM, in_query
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.endpoints.streams.frames import ALL_PHOTOS, ONE_PHOTO, SINCE
from photo_pipeline.api.http.opening_queue import release_permit
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.streaming import all_photos
from photo_pipeline.api.streaming.change_feed import ClientTooSlow
from photo_pipeline.api.streaming.frames import Frame
from photo_pipeline.api.streaming.one_photo import (
    HEARTBEAT_S,
    SEND_TIMEOUT_S,
    check_since,
    read_revision,
    stream_photo,
)
from photo_pipeline.api.streaming.summaries import RecentSummaries
from photo_pipeline.runtime.lifecycle import cancel_all

log = structlog.get_logger()

CLOSE_TIMEOUT_S: Final = 5.0  # for the client to read the last frames and the close frame
MAX_MESSAGE_BYTES: Final = 4096  # the API ignores messages, but some client libraries send them


@Endpoint("GET /ws/{id}", for_owners(FOLLOW), STREAM, allow_head=False)
async def stream_status(request: web.Request) -> web.WebSocketResponse:
    """Follow a photo."""
    services = request.app[SERVICES]
    photo_id = request.match_info["id"]
    since = read_revision(request.query.get("since"), "since")
    photos = services.stores.photos
    with services.hint_router.subscribe(photo_id) as inbox:
        # Check before the WebSocket handshake, so that an unknown photo gives a plain 404.
        photo = await photos.get(photo_id)
        check_since(photo, since)
        public_url = public_url_for(request)
        frames = stream_photo(photos, inbox, photo_id, since, public_url=public_url, loaded=photo)
        del photo  # this function runs for as long as the stream
        return await _serve(request, frames)


@Endpoint("GET /ws", for_owners(READ), STREAM, allow_head=False)
async def stream_all(request: web.Request) -> web.WebSocketResponse:
    """Follow all photos."""
    services = request.app[SERVICES]
    public_url = public_url_for(request)
    since = all_photos.read_since(request.query.get("since"))
    with_photos = all_photos.read_flag(request.query.get("photos"), "photos")
    summaries = services.summaries(public_url) if with_photos else None
    # The shared summaries cover all owners' photos, so an owner's stream gets its own instance.
    # That instance has no other client, and so it needs no cache.
    if with_photos and current_owner():
        summaries = RecentSummaries(services.stores.photos, public_url, max_cached=0)

    async def shared_snapshot() -> all_photos.FirstFrame:
        # A hundred tabs that reconnect after a restart need one snapshot, not a hundred.
        if not current_owner():
            release_permit()  # so that more tabs can join; ``share`` reads one snapshot at a time
        read = partial(all_photos.read_snapshot, services.stores.photos, public_url)
        return await services.recent.share(("newest photos", public_url), read)

    with services.change_feed.subscribe() as inbox:
        frames = all_photos.stream_all_photos(
            services.stores.photos, inbox, since, public_url, summaries, shared_snapshot
        )
        return await _serve(request, frames)


async def _serve(request: web.Request, frames: AsyncIterator[Frame]) -> web.WebSocketResponse:
    # No compression: the frames are short, and each client's compressor would take 256 KiB.
    socket = web.WebSocketResponse(
        heartbeat=HEARTBEAT_S, compress=False, max_msg_size=MAX_MESSAGE_BYTES
    )
    await socket.prepare(request)
    tasks = [
        asyncio.create_task(_send(request, socket, frames)),
        asyncio.create_task(_close_at_shutdown(request, socket)),
        asyncio.create_task(_close_when_access_ends(request, socket)),
    ]
    try:
        # While it reads, aiohttp replies to pings and detects a disconnect.
        async for _ in socket:
            continue
    finally:
        await cancel_all(*tasks)
        transport = request.transport
        if transport is not None and socket.close_code == WSCloseCode.ABNORMAL_CLOSURE:
            transport.abort()  # the connection is broken, so discard unsent data
    return socket


async def _send(
    request: web.Request, socket: web.WebSocketResponse, frames: AsyncIterator[Frame]
) -> None:
    code, reason = WSCloseCode.OK, ""
    try:
        async for frame in frames:
            async with asyncio.timeout(SEND_TIMEOUT_S):
                await socket.send_str(frame.text)
            del frame  # a snapshot would stay in memory until the next change
    except TimeoutError, ClientTooSlow:
        code, reason = WSCloseCode.TRY_AGAIN_LATER, "too slow; resume with since"
    except errors.UnknownPhotoError:
        code, reason = WSCloseCode.POLICY_VIOLATION, "the photo is not available any more"
    except errors.RetryableError as error:
        code, reason = WSCloseCode.TRY_AGAIN_LATER, error.code
    except ConnectionError as error:
        log.debug("stream.gone", error=str(error))
        return
    except Exception as error:
        log.exception("stream.failed", error=str(error))
        code = WSCloseCode.INTERNAL_ERROR
    await _close(request, socket, code, reason)


async def _close_at_shutdown(request: web.Request, socket: web.WebSocketResponse) -> None:
    """Close the stream when this replica stops; the client resumes at another one."""
    await request.app[SERVICES].stopping.wait()
    await _close(request, socket, WSCloseCode.GOING_AWAY, "resume with since")


async def _close_when_access_ends(request: web.Request, socket: web.WebSocketResponse) -> None:
    may_reconnect = await wait_until_refused(request)
    if may_reconnect:
        await _close(request, socket, WSCloseCode.GOING_AWAY, "resume with since")
    else:
        await _close(request, socket, WSCloseCode.POLICY_VIOLATION, "the key is not valid any more")


async def _close(
    request: web.Request, socket: web.WebSocketResponse, code: WSCloseCode, reason: str
) -> None:
    log.debug("stream.closing", code=int(code), reason=reason)
    if (transport := request.transport) is not None:
        # Closing waits until the client has read all buffered data, which may never happen.
        asyncio.get_running_loop().call_later(CLOSE_TIMEOUT_S, transport.abort)
    await socket.close(code=code, message=reason.encode(), drain=False)


_OPEN: Final = {101: Response("The WebSocket is open.")}

API_DOCS[stream_status] = EndpointDoc(
    ONE_PHOTO,
    parameters=(ID, SINCE),
    responses=_OPEN,
    errors=(errors.InvalidRequestError, errors.OverloadedError),
)
API_DOCS[stream_all] = EndpointDoc(
    ALL_PHOTOS,
    parameters=(
        in_query(
            "since",
            "Only send changes from this time on (RFC 3339). If it is more than "
            f"{all_photos.MAX_REPLAY.total_seconds():g} s ago, the stream begins with a snapshot.",
            {"type": "string", "format": "date-time"},
        ),
        in_query("photos", "Add summaries of the changed photos.", {"type": "boolean"}),
    ),
    responses=_OPEN,
    errors=(errors.InvalidRequestError, errors.OverloadedError),
)
