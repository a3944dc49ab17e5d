"""A running service, as a test sees it."""

import asyncio
import os
import threading
from collections.abc import Coroutine, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final, Unpack

from photo_pipeline.client import Client, OutcomeEvent, StatusDocument
from photo_pipeline.client.arguments import UploadFields

SAMPLE: Final = Path(__file__).parents[1] / "samples" / "cat-small.jpg"


@dataclass(frozen=True, slots=True)
class Webhook:
    """A webhook as it was sent; post ``body`` and ``headers`` to your own receiver."""

    body: bytes
    headers: Mapping[str, str]
    event: OutcomeEvent


@dataclass(frozen=True, slots=True, kw_only=True)
class Service:
    """A running service at ``url``. The API key ``key`` has all scopes.

    ``keys`` has the further API keys from the options, by name. The URL, keys and secrets stay the
    same during a pytest session. ``webhooks`` lists the webhooks sent so far, and ``sample`` is a
    photo to upload. The methods block, and work in async tests too.
    """

    url: str
    key: str
    keys: Mapping[str, str]
    webhook_secret: str
    signing_secret: str
    sample: Path = SAMPLE
    webhooks: list[Webhook] = field(default_factory=list, repr=False)
    _loop: asyncio.AbstractEventLoop = field(repr=False)
    _arrival: threading.Condition = field(default_factory=threading.Condition, repr=False)

    @property
    def client(self) -> Client:
        """A client that authenticates with ``key``."""
        return Client(self.url, self.key)

    def run[T](self, call: Coroutine[Any, Any, T]) -> T:
        """Return the result of a *call* of the client, in a test that is not async."""
        return asyncio.run_coroutine_threadsafe(call, self._loop).result()

    def add_photo(
        self, file: str | os.PathLike[str] | bytes = SAMPLE, **fields: Unpack[UploadFields]
    ) -> StatusDocument:
        """Upload a photo, and return its status document when it is done or has failed."""
        uploaded = self.run(self.client.upload(file, **fields))
        return self.run(self.client.wait(uploaded.id))

    def wait_for_webhook(
        self, photo_id: str, event_type: str = "photo.done", *, timeout_s: float = 60
    ) -> Webhook:
        """Wait for a webhook of this photo and type; return the latest, or raise TimeoutError."""

        def find() -> Webhook | None:
            of_photo = (each for each in reversed(self.webhooks) if each.event.photo_id == photo_id)
            return next((each for each in of_photo if each.event.type == event_type), None)

        with self._arrival:
            if webhook := self._arrival.wait_for(find, timeout_s):
                return webhook
        sent = ", ".join(f"{each.event.type} {each.event.photo_id}" for each in self.webhooks)
        raise TimeoutError(f"no {event_type} {photo_id} in {timeout_s:g} s; got: {sent or 'none'}")

    def record(self, body: bytes, headers: Mapping[str, str]) -> None:
        """Add a received request to ``webhooks``."""
        with self._arrival:
            self.webhooks.append(Webhook(body, headers, OutcomeEvent.decode(body)))
            self._arrival.notify_all()
