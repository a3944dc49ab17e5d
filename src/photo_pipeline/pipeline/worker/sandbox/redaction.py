"""Remove secrets from the errors of stages that call a service.

HTTP libraries quote URLs and headers in their errors, and some services quote the key that they
refuse. These texts would reach status documents, webhooks, dead letters, health checks and the log.
"""

import re
from collections.abc import Mapping
from typing import Final
from urllib.parse import quote

HIDDEN: Final = "****"
MIN_SECRET_CHARACTERS: Final = 6  # shorter values, such as "true", also occur in ordinary text

_SECRET_NAME: Final = re.compile(
    r"(KEY|TOKEN(?!S)|SECRET|PASS|PASSWD|PASSWORD|PASSPHRASE|CREDENTIAL|AUTH)S?(_|$)", re.IGNORECASE
)
_URL_CREDENTIALS: Final = re.compile(r"(?<=://)[^\s/]+(?=@)")
# The scheme is not required, because urllib3 quotes only the path and the query.
_URL_QUERY: Final = re.compile(r"""(?<=\S\?)[\w%][^\s'"]*""")
_HEADER_VALUE: Final = re.compile(
    r"""(bearer +|authorization\W{1,5}basic +|api[-_]?key['"]?[:=] *['"]?)[^\s'",]+""",
    re.IGNORECASE,
)


def redact(text: str, environment: Mapping[str, str]) -> str:
    """Hide credentials and queries of URLs, tokens in headers, and secrets of *environment*."""
    # Longest first, because one secret may contain another.
    for secret in sorted(_secrets(environment), key=len, reverse=True):
        text = text.replace(secret, HIDDEN)
    text = _URL_CREDENTIALS.sub(HIDDEN, text)
    text = _URL_QUERY.sub(HIDDEN, text)
    return _HEADER_VALUE.sub(rf"\1{HIDDEN}", text)


def _secrets(environment: Mapping[str, str]) -> set[str]:
    """Return the values of the secret variables, also as they would appear in a URL."""
    secrets = set()
    for name, value in environment.items():
        secret = value.strip()
        if _SECRET_NAME.search(name) and len(secret) >= MIN_SECRET_CHARACTERS:
            secrets.add(secret)
            secrets.add(quote(secret, safe="", errors="surrogateescape"))
    return secrets
