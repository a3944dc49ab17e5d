"""Parse the URLs of outgoing requests without rewriting them.

yarl decodes escapes such as ``%28`` and ``%3A``, so a server that has signed the exact text
(CloudFront, Google Cloud Storage, thumbor) refuses the request.
"""

import re
from contextlib import suppress
from typing import Final
from urllib.parse import quote, unquote_to_bytes, urlsplit

from yarl import URL

_INVALID: Final = re.compile(r"[^\w.~!$&'()*+,;=:@/?%-]|%(?![0-9A-Fa-f]{2})", re.ASCII)
"""Characters that RFC 3986 does not allow in a path or query."""


def request_url(text: str, base: URL | None = None) -> URL:
    """Return the URL *text*, which may be relative to *base*; encode only what is invalid.

    Raises ValueError unless it is an HTTP or HTTPS URL. The message omits the URL, because it may
    contain a password.
    """
    with suppress(ValueError):
        parts = urlsplit(text)
        scheme = parts.scheme or (base.scheme if base else "")
        if parts.netloc or base is None or scheme != base.scheme:  # *text* replaces the base
            base = URL(f"{scheme}://{parts.netloc}")  # checks the port, and applies IDNA
        path = _encode(parts.path)
        query = _encode(parts.query)
        if path and not path.startswith("/"):  # join by hand: join() would decode the base's path
            folder, _, _ = base.raw_path.rpartition("/")
            path = f"{folder}/{path}"
        if scheme in ("http", "https") and base.raw_host:
            return base.join(URL.build(path=path, query_string=query, encoded=True))
    raise ValueError("invalid URL")


def basic_credentials(url: URL) -> bytes | None:
    """Return ``user:password`` of *url* as bytes, or None if it has neither (RFC 7617)."""
    if url.raw_user is None and url.raw_password is None:
        return None
    return unquote_to_bytes(f"{url.raw_user or ''}:{url.raw_password or ''}")


def _encode(text: str) -> str:
    return _INVALID.sub(lambda found: quote(found.group(), errors="surrogateescape"), text)
