"""The two servers that the service calls: a shared cache and a webhook receiver."""

import asyncio
import json
import re
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from aiohttp import web

MAX_TAGS = 100  # in one purge request


class Response(NamedTuple):
    status: int
    headers: Mapping[str, str]
    body: bytes

    def json(self) -> Any:
        return json.loads(self.body)


@dataclass
class Cache:
    """Keeps every response that a shared cache may store, until it is purged."""

    down: bool = False  # only its purge URL
    entries: dict[str, Response] = field(default_factory=dict)
    refused: Counter[str] = field(default_factory=Counter)  # purges by tag, in this outage

    def offer(self, url: str, response: Response) -> None:
        control = response.headers.get("Cache-Control", "")
        ages = dict(re.findall(r"(max-age|s-maxage)=(\d+)", control))
        fresh = int(ages.get("s-maxage", ages.get("max-age", 0))) > 0
        if fresh and not re.search(r"private|no-store|no-cache", control):
            self.entries[url] = response

    def expire(self, photo_id: str) -> None:
        for url in [url for url in self.entries if photo_id in url]:
            del self.entries[url]

    async def purge(self, request: web.Request) -> web.Response:
        tags = (await request.json())["tags"]
        if len(tags) > MAX_TAGS or tags != request.headers["Surrogate-Key"].split():
            return web.Response(status=400)
        if self.down:
            self.refused.update(tags)
            return web.Response(status=500)
        for url, response in list(self.entries.items()):
            if set(response.headers.get("Surrogate-Key", "").split()) & set(tags):
                del self.entries[url]
        return web.Response()


@dataclass(kw_only=True)
class Attempt:
    """A webhook request. Times are those of ``Receiver.now``."""

    event: dict[str, Any]
    text: str
    sent_after: int  # the response to the previous attempt, which is all that a receiver can know
    accepted: bool = False


class Receiver:
    """Records every attempt. While it is down, requests hang; they fail when the outage ends.

    So an outage uses up one attempt, however slow the machine is, unless ``fail`` uses up more.
    """

    def __init__(self) -> None:
        self.down = False
        self.attempts: list[Attempt] = []
        self._responding = asyncio.Event()
        self._responding.set()
        self._responded_at: dict[str, int] = {}
        self._clock = 0

    def now(self) -> int:
        """Return a logical time, which is later than all before."""
        self._clock += 1
        return self._clock

    def hang(self) -> None:
        self.down = True
        self._responding.clear()

    def fail(self) -> None:
        self._responding.set()

    def come_back(self) -> None:
        self.down = False
        self._responding.set()

    def attempts_for(self, photo_id: str, event_type: str) -> list[Attempt]:
        return [
            attempt
            for attempt in self.attempts
            if (attempt.event["type"], attempt.event["photo_id"]) == (event_type, photo_id)
        ]

    async def receive(self, request: web.Request) -> web.Response:
        text = await request.text()
        event = json.loads(text)
        key = event["event_id"]
        sent_after = self._responded_at.get(key, 0)
        attempt = Attempt(event=event, text=text, sent_after=sent_after, accepted=not self.down)
        self.attempts.append(attempt)
        await self._responding.wait()
        self._responded_at[key] = self.now()
        return web.Response(status=204 if attempt.accepted else 500)
