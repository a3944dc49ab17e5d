"""Webhook signatures of Standard Webhooks 1.0.0: HMAC-SHA256 over id, timestamp and body.

https://github.com/standard-webhooks/standard-webhooks/blob/main/spec/standard-webhooks.md
Receivers can verify them with its libraries, or with ten lines of code. Signing is one call of
``hmac``, so the package standardwebhooks would save nothing here.
"""

import hmac
import re
from base64 import b64decode, b64encode
from collections.abc import Mapping
from hashlib import sha256
from typing import Final

KEY_PREFIX: Final = "whsec_"
RECIPE: Final = "openssl rand -base64 32"  # the command that generates a secret

_SEPARATOR: Final = re.compile(rf",(?=\s*{KEY_PREFIX})")


def signing_key(secret: str) -> bytes:
    """Decode *secret*: base64 after the prefix ``whsec_``, otherwise plain UTF-8 text.

    Raises ValueError for invalid base64.
    """
    if not secret.startswith(KEY_PREFIX):
        return secret.encode()
    try:
        return _decode(secret.removeprefix(KEY_PREFIX))
    except ValueError:
        raise ValueError(
            f"the part after {KEY_PREFIX} must be valid base64, as {RECIPE!r} prints it"
        ) from None


def signing_keys(secret: str) -> tuple[bytes, ...]:
    """Decode one secret, or the two secrets of a rotation: ``OLD,NEW``.

    A comma separates secrets only if ``whsec_`` follows it. Any other comma is part of a plain-text
    secret. Raises ValueError if a secret is empty or not valid base64.
    """
    keys = tuple(signing_key(part.strip()) for part in _SEPARATOR.split(secret))
    if not all(keys):
        raise ValueError("a secret is empty")
    return keys


def is_plain(secret: str) -> bool:
    """Return whether the newest secret lacks ``whsec_``, which Standard Webhooks libraries need."""
    newest = _SEPARATOR.split(secret)[-1].strip()
    return not newest.startswith(KEY_PREFIX)


def _decode(text: str) -> bytes:
    """Decode base64 that may lack its padding, or have the line breaks that openssl adds."""
    text = "".join(text.split()).rstrip("=")
    padding = "=" * (-len(text) % 4)  # up to a multiple of 4 characters
    return b64decode(text + padding, validate=True)


def signed_headers(
    key: bytes, *more_keys: bytes, webhook_id: str, timestamp: int, body: bytes
) -> Mapping[str, str]:
    """Return the signature headers; *timestamp* is the time of this attempt in Unix seconds.

    The header has one signature for each key. Outside a rotation it must have only one signature,
    because a receiver may compare the whole header.
    """
    content = b".".join((webhook_id.encode(), str(timestamp).encode(), body))
    digests = (hmac.digest(each, content, sha256) for each in (key, *more_keys))
    return {
        "webhook-id": webhook_id,
        "webhook-timestamp": str(timestamp),
        "webhook-signature": " ".join(f"v1,{b64encode(digest).decode()}" for digest in digests),
    }
