"""Translate the errors of the S3 client."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from obstore.exceptions import BaseError

from photo_pipeline.errors import (
    BlobUnavailableError,
    MissingBlobError,
    StorageDownError,
    StorageFullError,
)

_REASONS: Final = (
    re.compile(r"S3: (?P<reason>no credentials \([\w. ]+\))"),  # from CredentialSource
    # from the server, such as NoSuchBucket or AccessDenied
    re.compile(r"<Code>(?P<reason>[\w.]+)</Code>"),
    re.compile(r"status code: (?P<reason>\d+ [A-Z][\w ]+)"),
    re.compile(r'message: "(?P<reason>[\w ]+)"'),  # from the OS, such as Connection refused
    re.compile(r"InvalidCertificate\(\s*(?P<reason>[A-Z][a-zA-Z]+?)(?:Context)?\b"),
    re.compile(r'"(?P<reason>dns error)"'),
    re.compile(r"\b(?P<reason>InvalidContentType)\b"),  # the response to a TLS handshake is HTTP
    re.compile(r"\b(?P<reason>BareRedirect|IncompleteMessage|TimedOut|Timeout|Connect)\b"),
)
_PLAIN_WORDS: Final = {
    "BareRedirect": "wrong region",
    "IncompleteMessage": "connection closed",
    "TimedOut": "no response in time",
    "Timeout": "no response in time",
    "Connect": "cannot connect",
    "dns error": "unknown host name",
    "Expired": "expired certificate",
    "InvalidContentType": "no TLS on this port",
    "NotValidForName": "certificate for another host name",
    "UnknownIssuer": "certificate of an unknown authority",
}
_REFUSED: Final = re.compile(r"status code: 4(?!01|03|08|29)|<Code>InvalidObjectState<")
"""Matches 4xx errors that may concern a single blob, such as an object in Glacier. It excludes
errors of credentials and permissions (401, 403), and of load (408, 429)."""
_CONCERNS_ALL: Final = (
    *("NoSuchBucket", "AuthorizationHeaderMalformed"),  # the latter means a wrong region
    *("ExpiredToken", "InvalidToken", "InvalidIdentityToken"),
    "400 Bad Request",  # the response to HEAD has no code; an expired token is the usual cause
)
"""These errors concern all blobs, although their status is 4xx."""
_FULL: Final = ("507", "QuotaExceeded", "InsufficientStorage", "XMinioStorageFull")


@contextmanager
def s3_errors(what: str) -> Iterator[None]:
    """Turn an error about *what* into a storage error; a missing blob raises MissingBlobError.

    The client's own message is left out, because it may contain tokens.
    """
    try:
        yield
    except (BaseError, OSError) as error:
        reason = reason_in(str(error))
        if isinstance(error, FileNotFoundError) and reason != "NoSuchBucket":
            raise MissingBlobError(f"{what} is missing") from None
        if reason.startswith(_FULL):
            raise StorageFullError(f"S3: no space left for {what} ({reason})") from None
        concerns_one_blob = _REFUSED.search(str(error)) and not reason.startswith(_CONCERNS_ALL)
        error_class = BlobUnavailableError if concerns_one_blob else StorageDownError
        raise error_class(f"S3: {reason} on {what}") from None


def reason_in(text: str) -> str:
    """Return the reason in an error of the client, or in a response of the server."""
    for pattern in _REASONS:
        if match := pattern.search(text):
            reason = match["reason"]
            return _PLAIN_WORDS.get(reason, reason)
    return "invalid response"
