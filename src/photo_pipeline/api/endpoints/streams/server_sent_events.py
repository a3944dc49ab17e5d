"""Stream the changes of a photo as Server-Sent Events (WHATWG HTML, 9.2).

They serve clients behind proxies that block WebSockets. A browser's EventSource reconnects by
itself and sends the revision of the last event in ``Last-Event-ID``.
"""

import asyncio
from collections.abc import AsyncIterator
from typing import Final, override

import structlog
from aiohttp import web
from aiohttp_sse import EventSourceResponse, sse_response

from photo_pipeline import errors
from photo_pipeline.api.access.control import public_url_for, wait_until_refused
from photo_pipeline.api.access.rules import FOLLOW, for_owners
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import ID, STREAM, in_header
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.endpoints.streams.frames import SINCE
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.streaming.frames import Frame
from photo_pipeline.api.streaming.one_photo import (
    HEARTBEAT_S,
    SEND_TIMEOUT_S,
    check_since,
    read_revision,
    stream_photo,
)
from photo_pipeline.domain.values.status import TERMINAL

log = structlog.get_logger()

LAST_EVENT_ID: Final = "Last-Event-ID"
RECONNECT_MS: Final = 1000


class _EventStream(EventSourceResponse):
    """Omits the empty line after a heartbeat, which some clients mistake for an empty event."""

    @override
    async def write(self, data: bytes | bytearray | memoryview) -> None:
        line = bytes(data)
        is_heartbeat = line.startswith(b":")
        await super().write(line.removesuffix(b"\n") if is_heartbeat else data)


@Endpoint("GET /events/{id}", for_owners(FOLLOW), STREAM, allow_head=False)
async def stream_events(request: web.Request) -> web.StreamResponse:
    """Follow a photo by Server-Sent Events.

    An EventSource stops reconnecting after any status but 200. So a client that has seen the last
    event gets 204. A client that reconnects while MongoDB is unavailable gets an empty stream
    instead of an error, and tries again.
    """
    photo_id = request.match_info["id"]
    # The header wins: a browser repeats its first URL, with an old ``since``, at each reconnect.
    last_event_id = request.headers.get(LAST_EVENT_ID) or None
    since = read_revision(last_event_id, LAST_EVENT_ID)
    if since is None:
        since = read_revision(request.query.get("since"), "since")
    services = request.app[SERVICES]
    photos = services.stores.photos
    is_refused = asyncio.Event()

    def ended() -> bool:
        return services.stopping.is_set() or request.transport is None or is_refused.is_set()

    with services.hint_router.subscribe(photo_id) as inbox:
        try:
            photo = await photos.get(photo_id)
        except errors.RetryableError:
            if last_event_id is None:  # not a reconnect
                raise
            photo = None
        if photo is not None:
            check_since(photo, since)
            if since == photo.revision and photo.status in TERMINAL:
                return web.Response(status=204)
        if request.transport is None:  # aiohttp-sse asserts that the client is still connected
            raise ConnectionResetError
        frames = stream_photo(
            photos, inbox, photo_id, since, ended, public_url=public_url_for(request), loaded=photo
        )
        del photo  # this function runs for as long as the stream
        async with sse_response(
            request,
            sep="\n",
            ping_interval=HEARTBEAT_S,
            send_timeout=SEND_TIMEOUT_S,
            response_cls=_EventStream,
        ) as response:
            # No empty line follows, so that this field becomes part of the first event.
            await response.write(f"retry: {RECONNECT_MS}\n".encode())
            await _send(request, response, frames, is_refused)
    return response


async def _send(
    request: web.Request,
    response: EventSourceResponse,
    frames: AsyncIterator[Frame],
    is_refused: asyncio.Event,
) -> None:
    """Send *frames*; set *is_refused* and stop when the caller loses access."""
    refused = asyncio.create_task(wait_until_refused(request))
    refused.add_done_callback(lambda _: is_refused.set())
    try:
        async for frame in frames:
            if refused.done():
                break
            await response.send(frame.text, id=str(frame.revision))
            del frame  # a snapshot would stay in memory until the next change
    except (TimeoutError, ConnectionError, errors.UnknownPhotoError) as error:
        log.debug("stream.gone", error=str(error) or type(error).__name__)
    except errors.RetryableError as error:
        # The status line is already sent, so just end the stream. The client then reconnects.
        log.warning("stream.interrupted", code=error.code, error=error.message)
    except Exception as error:
        log.exception("stream.failed", error=str(error))
    finally:
        refused.cancel()


API_DOCS[stream_events] = EndpointDoc(
    "Send the same frames as the photo's WebSocket, as Server-Sent Events (WHATWG HTML, 9.2): for "
    "the `EventSource` of browsers, and for clients behind proxies that block WebSockets.\n\n"
    "The id of an event is the photo's revision. After a lost connection an `EventSource` "
    f"reconnects after {RECONNECT_MS} ms and sends that id in `{LAST_EVENT_ID}`, which overrides "
    "`since`. The response ends when the photo is done, failed or deleted. A client that "
    "reconnects after that gets `204`, and an `EventSource` then stops. The server sends a "
    f"comment every {HEARTBEAT_S:g} s.\n",
    parameters=(
        ID,
        in_header(
            LAST_EVENT_ID, "Only send changes after this revision; an `EventSource` sets it.", "1"
        ),
        SINCE,
    ),
    responses={
        200: Response(
            "The events.",
            {
                "text/event-stream": {
                    # No type, because OpenAPI 3.1 has none for a stream of events.
                    "description": "Events as in WHATWG HTML, 9.2: `data` is a frame, `id` its "
                    "revision."
                }
            },
        ),
        204: Response("You have received all events."),
    },
    errors=(errors.InvalidRequestError, errors.OverloadedError),
)
