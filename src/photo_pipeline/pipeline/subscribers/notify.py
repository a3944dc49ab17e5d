"""Webhooks: POST every outcome event to every URL in PHOTO_WEBHOOK_URLS.

Each URL has its own queue, retries and entries in the delivery log. So a slow or broken receiver
does not delay the others, and no URL gets an event twice. Only a crash between a response and its
log entry repeats a call. Receivers recognize the repeat by its ``webhook-id``.

This subscriber also sends the pending cache purges; see ``pipeline/purging.py``.
"""

import time
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager
from copy import replace
from dataclasses import dataclass
from functools import partial
from hashlib import sha256
from typing import Final, Never

import structlog

from photo_pipeline import errors
from photo_pipeline.domain.messages.bodies import OutcomeEvent
from photo_pipeline.domain.values.trace_context import trace_headers
from photo_pipeline.domain.views.document import map_urls
from photo_pipeline.pipeline.purging import CachePurger, retire_purges, send_purges
from photo_pipeline.pipeline.subscribers import ALL_EVENTS, Handle, Subscriber, Tools
from photo_pipeline.pipeline.webhooks.addresses import ALL_NETWORKS
from photo_pipeline.pipeline.webhooks.purge import Purge, outdates_pictures
from photo_pipeline.pipeline.webhooks.receiver import MAX_CALLS, Receiver, check_receivers
from photo_pipeline.pipeline.webhooks.sender import Send, open_sender, place
from photo_pipeline.runtime import webhook_signing
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.storage.delivery_log import DeliveryLog, delivery_key
from photo_pipeline.storage.mongo.events.purges import MongoPurges

NAME: Final = "notify"

log = structlog.get_logger()


@dataclass(frozen=True, slots=True, kw_only=True)
class WebhookTarget:
    """Sends events to one URL, except events that the URL has already accepted."""

    url: str
    keys: tuple[bytes, ...]
    send: Send
    deliveries: DeliveryLog
    receiver: Receiver
    sign_again: Callable[[str], str] = lambda text: text  # re-signs picture URLs

    async def __call__(self, event: OutcomeEvent) -> None:
        """Send *event*, and record that the URL has accepted it.

        Raises WebhookFailedError, WebhookGoneError, WebhookRefusedError or StoreUnavailableError.
        """
        key = delivery_key(NAME, event.event_id, self.url)
        if await self.deliveries.made([key]):
            return
        try:
            await self._send(event)
        except (errors.WebhookFailedError, errors.WebhookRefusedError) as error:
            _raise_anew(error)
        await self.deliveries.note(key)

    async def _send(self, event: OutcomeEvent) -> None:
        async with self.receiver.calling():
            # Signatures may have expired, if the event has waited for a long time.
            photo = map_urls(event.photo, self.sign_again)
            body = replace(event, photo=photo).encode()
            now = int(time.time())
            headers = {
                "Content-Type": "application/json",
                **webhook_signing.signed_headers(
                    *self.keys, webhook_id=event.event_id, timestamp=now, body=body
                ),
                **trace_headers(),
            }
            started = time.monotonic()
            status = await self.send(self.url, body, headers)
        log.info(
            "webhook.delivered",
            event_id=event.event_id,
            receiver=place(self.url),
            status=status,
            seconds=round(time.monotonic() - started, 3),
        )


def _raise_anew(error: errors.PhotoPipelineError) -> Never:
    """Raise *error* without its traceback.

    Dead letters are grouped by an error fingerprint that includes the function that raised. Raising
    here puts all failed calls into the same group.
    """
    if isinstance(error, errors.WebhookTimeoutError):  # the fingerprint depends on the type too
        error = errors.WebhookFailedError(error.message)
    raise error.with_traceback(None) from None


def missing_setting(settings: Settings) -> str | None:
    notify = settings.notify
    return None if notify.webhook_urls or notify.purge_urls else "PHOTO_WEBHOOK_URLS"


@asynccontextmanager
async def open_subscriber(tools: Tools) -> AsyncIterator[Handle | Mapping[str, Handle]]:
    """Yield a handler for each URL, or a handler that ignores every event if there is no URL."""
    async with _open_webhooks(tools) as webhooks, _open_purges(tools) as purges:
        handlers = {**webhooks, **purges}
        yield handlers or _ignore


@asynccontextmanager
async def _open_purges(tools: Tools) -> AsyncIterator[Mapping[str, Handle]]:
    """Yield a handler for each purge URL.

    The handlers only record a purge, and a background task sends it.
    """
    settings = tools.settings.notify
    store = tools.purges
    if not settings.purge_urls:  # nothing can be purged, so stop counting purges as pending
        async with run_in_background(retire_purges(store)):
            yield {}
        return
    log.info("purges.on", caches=[place(url) for url in settings.purge_urls])
    async with open_sender(ALL_NETWORKS) as send:
        caches = {
            f"purge-{receiver_id(url)}": Purge(
                url=url, token=settings.purge_token, send=send, receiver=Receiver(place(url))
            )
            for url in settings.purge_urls
        }
        delays_s = tools.settings.retry_delays_s(NAME)
        purgers = [
            CachePurger(
                cache=cache,
                purge=purge,
                store=store,
                retry_delays_s=delays_s,
                batch=settings.purge_batch,
            )
            for cache, purge in caches.items()
        ]
        async with run_in_background(send_purges(store, purgers)):
            yield dict.fromkeys(caches, partial(_add_purge, store))


async def _add_purge(store: MongoPurges, event: OutcomeEvent) -> None:
    """Schedule the purge for *event*. A queued event may be from a change that recorded none."""
    if outdates_pictures(event):
        await store.add(event.photo_id, event.at)


@asynccontextmanager
async def _open_webhooks(tools: Tools) -> AsyncIterator[Mapping[str, Handle]]:
    settings = tools.settings.notify
    if not settings.webhook_urls or settings.webhook_secret is None:
        log.info("webhooks.off", reason="PHOTO_WEBHOOK_URLS is not set")
        yield {}
        return
    with errors.reading_setting("PHOTO_WEBHOOK_SECRET"):
        keys = webhook_signing.signing_keys(settings.webhook_secret.get_secret_value())
    if webhook_signing.is_plain(settings.webhook_secret.get_secret_value()):
        log.warning(
            "webhooks.plain_secret",
            reason="libraries of Standard Webhooks read every secret as base64, and refuse calls "
            "that are signed with plain text",
            remedy=f'PHOTO_WEBHOOK_SECRET="{webhook_signing.KEY_PREFIX}$({webhook_signing.RECIPE})"',
        )
    urls = tuple(dict.fromkeys(settings.webhook_urls))
    log.info(
        "webhooks.on",
        receivers=[place(url) for url in urls],
        retried_for_s=sum(tools.settings.retry_delays_s(NAME)),
    )
    async with open_sender(settings.webhook_allowed_networks) as send:
        targets = {
            receiver_id(url): WebhookTarget(
                url=url,
                keys=keys,
                send=send,
                deliveries=tools.deliveries,
                receiver=Receiver(place(url)),
                sign_again=tools.signer.sign_again,
            )
            for url in urls
        }
        check = partial(check_receivers, [target.receiver for target in targets.values()])
        with tools.health.watching("webhooks", check, optional=True):
            yield targets


def receiver_id(url: str) -> str:
    """Return the id of *url* for queue names and headers: a hash, as URLs may contain secrets."""
    return sha256(url.encode()).hexdigest()[:16]


async def _ignore(_: OutcomeEvent) -> None:
    return


SUBSCRIBER: Final = Subscriber(
    open=open_subscriber,
    events=ALL_EVENTS,
    prefetch=MAX_CALLS,  # for each URL
    missing_setting=missing_setting,
)
