"""Pass status hints from RabbitMQ to the clients of this process that follow photos.

A hint says that a photo has changed; its status document is authoritative. So a full inbox may drop
hints: a stream that sees a gap reads the document. One task polls the revisions of all followed
photos, and wakes the clients that have missed a change.
"""

import asyncio
from collections import defaultdict, deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Final

import structlog
from pydantic import TypeAdapter, ValidationError

from photo_pipeline.api.http.opening_queue import release_permit
from photo_pipeline.api.streaming.change_feed import ChangeFeed
from photo_pipeline.domain.messages.bodies import StatusEvent, StatusHint
from photo_pipeline.domain.values.status import EventType
from photo_pipeline.errors import MalformedMessageError
from photo_pipeline.runtime.poller import SharedPoller
from photo_pipeline.runtime.text.validation import describe_errors
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import RevisionAndOwner

log = structlog.get_logger()

POLL_INTERVAL_S: Final = 1.0  # longest delay of a change whose hint was lost
_INBOX_SIZE: Final = 64  # a photo causes about ten hints, or more with retries


@dataclass(slots=True)
class ChangeHeader:
    """The fields of a StatusEvent that matter even if no client follows its photo."""

    type: EventType
    photo_id: str
    revision: int
    stage: str | None = None
    owner: str | None = None


@dataclass(slots=True)
class _HintHeader(ChangeHeader):
    earlier: tuple[ChangeHeader, ...] | None = None


_HINT_HEADER: Final = TypeAdapter(_HintHeader)


def _read_headers(body: bytes) -> tuple[ChangeHeader, ...]:
    """Return the headers of a hint's changes, oldest first, or raise MalformedMessageError."""
    try:
        last = _HINT_HEADER.validate_json(body)
    except ValidationError as error:
        raise MalformedMessageError(f"StatusHint: {describe_errors(error, StatusHint)}") from error
    return (*(last.earlier or ()), last)


class Hints:
    """The inbox of a client that follows one photo."""

    def __init__(self, photo_id: str, poller: SharedPoller[RevisionAndOwner]) -> None:
        self._photo_id = photo_id
        self._poller = poller
        self._hints: deque[StatusEvent] = deque(maxlen=_INBOX_SIZE)  # drops the oldest hint
        self._woken = asyncio.Event()

    def add(self, hint: StatusEvent) -> None:
        self._hints.append(hint)
        self._woken.set()

    async def next(self, known: RevisionAndOwner, closed: Callable[[], bool]) -> StatusEvent | None:
        """Wait for the next hint; raise the error of a failed poll.

        Return None if a poll finds that the photo differs from *known*, that its run has ended, or
        that *closed* is true.
        """
        release_permit()  # a client that asks for a hint has finished opening
        if not self._hints:
            await self._wait(known, closed)
        return self._hints.popleft() if self._hints else None

    async def _wait(self, known: RevisionAndOwner, closed: Callable[[], bool]) -> None:
        failure: Exception | None = None

        def compare(stored: RevisionAndOwner | None) -> None:
            if stored != known or closed():
                self._woken.set()

        def fail(error: Exception) -> None:
            nonlocal failure
            failure = error
            self._woken.set()

        self._woken.clear()
        with self._poller.watching(self._photo_id, compare, fail):
            await self._woken.wait()
        if failure:
            raise failure.with_traceback(None)  # all clients raise the same object


class HintRouter:
    """Routes hints to the followers of their photo and to *feed*, and all headers to *observers*.

    Every API process gets the hints of the whole site, but decodes only those that clients want.
    """

    def __init__(
        self, photos: MongoPhotos, feed: ChangeFeed, *observers: Callable[[ChangeHeader], None]
    ) -> None:
        self._poller = SharedPoller(photos.unfinished, POLL_INTERVAL_S)
        self._feed = feed
        self._observers = observers
        self._followers: defaultdict[str, set[Hints]] = defaultdict(set)

    @contextmanager
    def subscribe(self, photo_id: str) -> Iterator[Hints]:
        inbox = Hints(photo_id, self._poller)
        followers = self._followers[photo_id]
        followers.add(inbox)
        try:
            yield inbox
        finally:
            followers.discard(inbox)
            if not followers:
                self._followers.pop(photo_id, None)

    def on_body(self, body: bytes) -> None:
        try:
            headers = _read_headers(body)
            is_wanted = any(map(self._has_client, headers))
            changes = StatusHint.decode(body).events if is_wanted else ()
        except MalformedMessageError as error:
            log.warning("feed.malformed", error=error.message)
            return
        for header in headers:
            for observer in self._observers:
                observer(header)
        for change in changes:
            self._feed.offer(change)
            for inbox in self._followers.get(change.photo_id, ()):
                inbox.add(change)

    def _has_client(self, header: ChangeHeader) -> bool:
        return header.photo_id in self._followers or self._feed.has_client_for(header.owner)
