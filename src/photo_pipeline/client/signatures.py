"""Verify webhooks and sign picture URLs, without calling the service."""

import hmac
import re
import time
from collections.abc import Mapping
from typing import Final

from yarl import URL

from photo_pipeline.client.errors import InvalidWebhookError, MalformedWebhookError
from photo_pipeline.domain.messages.bodies import OutcomeEvent
from photo_pipeline.errors import MalformedMessageError
from photo_pipeline.runtime.text.user_input import split_list
from photo_pipeline.runtime.urls.signed_urls import DOWNLOAD, EXPIRY, SIGNATURE, signature
from photo_pipeline.runtime.webhook_signing import signed_headers, signing_keys

TOLERANCE_S: Final = 300  # as in the libraries of Standard Webhooks

_HEADERS: Final = ("webhook-id", "webhook-timestamp", "webhook-signature")
_PICTURE: Final = re.compile(r"/photos/[^/]+/[^/]+$")  # the signed end of a URL's path


def verify_webhook(
    body: bytes, headers: Mapping[str, str], secret: str, *, tolerance_s: float = TOLERANCE_S
) -> OutcomeEvent:
    """Return the event of a webhook, or raise InvalidWebhookError if it is not genuine.

    *body* is the raw request body, and *secret* the value of PHOTO_WEBHOOK_SECRET.
    If a correctly signed body is not an event, the error is an UnexpectedAnswerError too.
    """
    keys = signing_keys(secret)
    received_headers = {name.lower(): value for name, value in headers.items()}
    for name in _HEADERS:
        if name not in received_headers or not received_headers[name].isascii():
            raise InvalidWebhookError(f"the header {name} is missing or invalid")
    webhook_id, sent_at, signatures = (received_headers[name] for name in _HEADERS)
    is_unix_time = re.fullmatch("[0-9]{1,11}", sent_at) is not None
    if not is_unix_time or abs(time.time() - int(sent_at)) > tolerance_s:
        raise InvalidWebhookError(
            f"webhook-timestamp is not within {tolerance_s:g} s of now; compare the clocks"
        )
    expected_headers = signed_headers(
        *keys, webhook_id=webhook_id, timestamp=int(sent_at), body=body
    )
    # Both sides may have several signatures, one for each secret. A single match is enough.
    if not any(
        hmac.compare_digest(ours, theirs)
        for ours in expected_headers["webhook-signature"].split()
        for theirs in signatures.split()
    ):
        raise InvalidWebhookError("wrong signature; check the secret, and pass the raw body")
    try:
        return OutcomeEvent.decode(body)
    except MalformedMessageError as error:
        raise MalformedWebhookError(error.message) from error


def sign_url(
    url: str, secret: str, *, lifetime_s: float = 3600, download: str | None = None
) -> str:
    """Return the *url* of a picture with a signature that is valid for *lifetime_s*.

    *url* may be a path, and may already be signed. *secret* is the value of PHOTO_SIGNING_SECRETS.
    With *download*, a browser saves the picture under that name instead of showing it.
    """
    parsed = URL(url)
    listed_keys = split_list(secret)
    path_match = _PICTURE.search(parsed.path)
    if path_match is None:
        raise ValueError(f"{url} is not the URL of a picture, such as /photos/{{id}}/640")
    if not listed_keys:
        raise ValueError("the secret is empty")
    expiry = str(int(time.time() + lifetime_s))
    signing_key = listed_keys[0].encode()
    query = {EXPIRY: expiry, SIGNATURE: signature(signing_key, path_match.group(), expiry)}
    if download is not None:
        query[DOWNLOAD] = download
    return str(parsed.update_query(query))
