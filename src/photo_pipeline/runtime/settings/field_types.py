"""The types of settings: numbers with units, words, lists and URLs, as people type them."""

import os
import re
from collections.abc import Callable
from fractions import Fraction
from functools import partial
from ipaddress import IPv4Network, IPv6Network
from pathlib import Path
from typing import Annotated, Any, Final, Literal, get_args
from urllib.parse import urlsplit

from pydantic import AfterValidator, BeforeValidator, Field, SecretStr
from yarl import URL

from photo_pipeline.runtime.settings.postgres_url import socket_folder
from photo_pipeline.runtime.settings.s3_url import FORM as S3_FORM
from photo_pipeline.runtime.settings.s3_url import S3Url
from photo_pipeline.runtime.text.user_input import (
    parse_bytes,
    parse_pixels,
    parse_seconds,
    parse_word,
    split_list,
    split_phrases,
    split_seconds,
    split_urls,
)
from photo_pipeline.runtime.urls.public_url import PublicUrl

_BETWEEN_HOSTS: Final = re.compile(r"\s*[,;]\s*|\s+")
_RATIO_SIGN: Final = re.compile(r"(?<=\d) *[:/xX\u00d7] *(?=\d)")
_RATIO_TERM: Final = re.compile(r"[1-9]\d{0,3}(\.\d\d?)?")
MAX_RATIO: Final = 10  # wider than any banner


def _check(is_valid: Callable[[Any], Any], message: str) -> AfterValidator:

    def validate(value: Any) -> Any:
        if not is_valid(value):
            raise ValueError(message)
        return value

    return AfterValidator(validate)


def _from_text(parse: Callable[[str], Any]) -> BeforeValidator:
    return BeforeValidator(lambda value: parse(value) if isinstance(value, str) else value)


Bytes = Annotated[int, _from_text(parse_bytes)]
Pixels = Annotated[int, _from_text(parse_pixels)]
Seconds = Annotated[float, _from_text(parse_seconds)]
FilePath = Annotated[Path, _from_text(os.path.expanduser)]
TopologyPrefix = Annotated[
    str,
    _check(
        re.compile(r"[A-Za-z0-9_.-]{0,60}").fullmatch,
        "must have at most 60 characters: letters, digits, dots, underscores and hyphens",
    ),
]

_Delivery = Literal["api", "redirect"]
_Format = Literal["console", "json"]
_Level = Literal["debug", "info", "warning", "error"]
_Understanding = Literal["off", "tags", "search"]
Understanding = Annotated[
    _Understanding, _from_text(partial(parse_word, words=get_args(_Understanding)))
]
Delivery = Annotated[_Delivery, _from_text(partial(parse_word, words=get_args(_Delivery)))]
LogFormat = Annotated[_Format, _from_text(partial(parse_word, words=get_args(_Format)))]
LogLevel = Annotated[_Level, _from_text(partial(parse_word, words=get_args(_Level)))]

Delays = Annotated[
    tuple[Annotated[Seconds, Field(ge=0.01, le=86_400)], ...],
    _from_text(split_seconds),
    # Compare the delays as text (":g"), because that text names the queue of each delay.
    _check(
        lambda delays: len({f"{s:g}" for s in delays}) == len(delays), "must not repeat a delay"
    ),
]
Sentences = Annotated[
    tuple[Annotated[str, Field(max_length=100)], ...],
    _from_text(lambda text: [part.strip() for part in re.split("[;\n]", text) if part.strip()]),
]
Names = Annotated[tuple[str, ...], _from_text(split_list)]
Phrases = Annotated[tuple[str, ...], _from_text(split_phrases)]
Secrets = Annotated[tuple[Annotated[SecretStr, Field(min_length=16)], ...], _from_text(split_list)]
Networks = Annotated[tuple[IPv4Network | IPv6Network, ...], _from_text(split_list)]
Hosts = Annotated[
    Names,
    AfterValidator(lambda hosts: tuple(host.strip("[]") for host in hosts)),
    _check(bool, "must name an address, such as 127.0.0.1 or 0.0.0.0"),
]


def _parse_ratios(text: str) -> list[str]:
    """Return the different aspect ratios in *text* as whole numbers, such as ``16:9``."""
    ratios: dict[Fraction, str] = {}
    items = [] if text.lower() == "none" else split_list(_RATIO_SIGN.sub(":", text))
    for item in items:
        across, _, down = item.partition(":")
        is_valid = _RATIO_TERM.fullmatch(across) and _RATIO_TERM.fullmatch(down)
        value = Fraction(across) / Fraction(down) if is_valid else None
        if value is None or max(value, 1 / value) > MAX_RATIO:
            raise ValueError(f"must list ratios such as 16:9, from 1:{MAX_RATIO} to {MAX_RATIO}:1")
        in_whole_numbers = f"{value.numerator}:{value.denominator}" if "." in item else item
        ratios.setdefault(value, in_whole_numbers)  # of equal ratios, the first spelling wins
    return list(ratios.values())


AspectRatios = Annotated[tuple[str, ...], _from_text(_parse_ratios)]


def _with_scheme(*schemes: str, hint: str = "") -> AfterValidator:
    message = f"must start with {' or '.join(f'{scheme}://' for scheme in schemes)}{hint}"

    def validate(url: str) -> str:
        scheme, separator, rest = url.partition("://")
        if not separator or scheme.lower() not in schemes:
            raise ValueError(message)
        return f"{scheme.lower()}{separator}{rest}"

    return AfterValidator(validate)


def _split_hosts(url: str) -> tuple[str, list[str], str]:
    """Split ``amqp://user@a,b/path`` into ``amqp://user@``, the list of hosts, and ``/path``."""
    scheme, separator, rest = url.partition("://")
    authority, slash, path = rest.partition("/")
    user, at, hosts = authority.rpartition("@")
    return f"{scheme}{separator}{user}{at}", _BETWEEN_HOSTS.split(hosts.strip()), f"{slash}{path}"


def each_host(url: str) -> tuple[str, ...]:
    """Split a URL with several hosts, such as ``amqp://user@a:1,b:2/``, into one URL per host."""
    start, hosts, end = _split_hosts(url)
    return tuple(f"{start}{host}{end}" for host in hosts)


def _join_hosts(url: str) -> str:
    """Separate the hosts with single commas, the only form that drivers accept."""
    start, hosts, end = _split_hosts(url)
    return f"{start}{','.join(hosts)}{end}"


def _has_host(url: str) -> bool:
    try:
        parts = urlsplit(url)
        _ = parts.port  # raises ValueError for an invalid port
        return bool((parts.hostname or "").encode("idna"))  # raises for an empty DNS label
    except ValueError:
        return False


def _has_host_or_socket(url: str) -> bool:
    try:
        return _has_host(url) or socket_folder(url) is not None
    except ValueError:  # its text may have a part of the password
        return False


def _has_valid_query(url: str) -> bool:
    query = urlsplit(url).query
    return not query or all("=" in parameter for parameter in query.split("&"))


def _has_encoded_password(url: str) -> bool:
    """Return whether every parser finds the same end of the password, so that none shows it."""
    at_signs = url.count("@")
    at_signs_before_path = urlsplit(url).netloc.count("@")
    return at_signs <= 1 and at_signs == at_signs_before_path and " " not in url


_WITH_HOST: Final = _check(
    lambda url: all(map(_has_host, each_host(url))),
    "must be a valid URL with a host; special characters need percent-encoding",
)

AmqpUrl = Annotated[str, _with_scheme("amqp", "amqps"), AfterValidator(_join_hosts), _WITH_HOST]
WebUrl = Annotated[str, _with_scheme("http", "https"), _WITH_HOST]
MongoUrl = Annotated[
    str,
    _with_scheme("mongodb", "mongodb+srv"),
    AfterValidator(_join_hosts),
    _check(
        lambda url: bool(urlsplit(url).path.strip("/")),
        "must contain the database name: mongodb://host/database",
    ),
]
PostgresUrl = Annotated[
    str,
    _with_scheme("postgresql", "postgres"),
    AfterValidator(_join_hosts),
    _check(
        lambda url: all(map(_has_host_or_socket, each_host(url))),
        "must be a valid URL with a host, or with ?host=/folder for a socket; special characters "
        "need percent-encoding",
    ),
    _check(_has_encoded_password, "must have special characters percent-encoded: %40 for @"),
    _check(_has_valid_query, "must have parameters of the form ?name=value&name=value"),
]
WebhookUrls = Annotated[
    tuple[
        Annotated[
            str,
            _with_scheme("http", "https", hint="; a space inside a URL is written as %20"),
            _check(str.isprintable, "must not contain invisible characters"),
            _WITH_HOST,
        ],
        ...,
    ],
    _from_text(split_urls),
]


def _parse_folder(text: str) -> str:
    """Return the URL of a local or S3 folder. An absolute path becomes a ``file:`` URL."""
    url = Path(text).as_uri() if text.startswith("/") else text
    scheme, host, path, query, fragment = urlsplit(url)
    if scheme in ("s3", "https"):
        return str(S3Url.parse(url))
    if scheme != "file" or not path.strip("/") or host or query or fragment:
        raise ValueError(f"must have the form file:///absolute/folder or {S3_FORM}")
    return url


FolderUrl = Annotated[str, AfterValidator(_parse_folder)]


def _web_url(text: str, wanted: str) -> URL:
    """Parse a URL that has a host, but no user, query or fragment; *wanted* is for the error."""
    try:
        url = URL(text)
    except ValueError:
        url = URL()
    if not url.host or url.user or url.query_string or url.fragment:
        raise ValueError(f"must be {wanted}")
    return url


def _parse_public_url(text: str) -> PublicUrl:
    wanted = "the public URL of the API, such as https://example.org/photos-api"
    url = _web_url(text, wanted)
    if url.scheme not in ("http", "https"):
        raise ValueError(f"must be {wanted}")
    return PublicUrl(f"{url.origin()}{url.raw_path.rstrip('/')}")


def _parse_web_page(text: str) -> str:
    """Return the URL of a web page in ASCII, so that it can be sent in an HTTP header."""
    try:
        url = URL(text)
    except ValueError:
        url = URL()
    if url.scheme not in ("http", "https") or not url.host or url.user:
        raise ValueError("must be the URL of a page, such as https://example.org/licence")
    return str(url)


def _parse_origin(text: str) -> str:
    """Return an origin as browsers write it (RFC 6454, 6.2)."""
    if "*" in text:
        raise ValueError(
            "must name one origin, because * would let any web page that somebody visits change "
            "photos"
        )
    url = _web_url(text, "an origin, such as https://example.org or http://localhost:3000")
    if url.raw_path not in ("", "/"):
        raise ValueError("must end after the host, because an origin has no path")
    return str(url.origin())


PublicUrlSetting = Annotated[PublicUrl, _from_text(_parse_public_url)]
WebPage = Annotated[str, AfterValidator(_parse_web_page)]
Origins = Annotated[
    tuple[Annotated[str, AfterValidator(_parse_origin)], ...], _from_text(split_urls)
]
