"""Parse the URL of a folder in S3: ``s3://bucket/folder?endpoint=…&region=…&path_style=…``."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final, Self, override
from urllib.parse import parse_qsl, quote, unquote, urlencode, urlsplit

from yarl import URL

from photo_pipeline.runtime.text.user_input import find_similar, find_word, parse_word

FORM: Final = "s3://bucket/folder"

_BUCKET: Final = re.compile(r"[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]")
_AMAZON: Final = re.compile(
    r"(?:(?P<bucket>[^/]+)\.)?s3(?:[.-](?P<region>[a-z]{2}-[a-z-]+-\d))?\.amazonaws\.com"
)
"""The hosts of https URLs, as the AWS console shows them."""
_QUERY: Final = re.compile(r"\?(?=[^/?.=]*=|$)")
"""Matches the "?" that starts a query: in "?name=", or at the end. Any other "?" is in the key."""


@dataclass(frozen=True, slots=True, kw_only=True)
class S3Url:
    """A folder in a bucket. For fields that are None, the ``AWS_…`` variables apply."""

    bucket: str
    folder: str = ""
    endpoint: str | None = None
    region: str | None = None
    path_style: bool | None = None

    @classmethod
    def parse(cls, text: str) -> Self:
        """Parse an ``s3://`` URL, or an ``https://`` URL of AWS; raise ValueError."""
        parts = urlsplit(text)
        aws_host = _AMAZON.fullmatch(parts.netloc)
        if parts.scheme == "https" and aws_host:
            bucket = aws_host["bucket"]
            path = parts.path
            if bucket is None:
                bucket, _, path = path.lstrip("/").partition("/")
            return cls(bucket=_bucket(bucket), folder=_folder(path), region=aws_host["region"])
        has_slashes = text[len("s3") :].startswith("://")  # urlsplit also accepts s3:bucket
        if parts.scheme != "s3" or not has_slashes or parts.fragment:
            raise ValueError(f"must have the form {FORM}")
        if "@" in parts.netloc:
            raise ValueError(
                "must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
            )
        parameters = _parameters(parts.query)
        return cls(
            bucket=_bucket(parts.netloc),
            folder=_folder(parts.path),
            endpoint=_endpoint(parameters["endpoint"]) if "endpoint" in parameters else None,
            region=parameters.get("region"),
            path_style=_boolean(parameters["path_style"]) if "path_style" in parameters else None,
        )

    @classmethod
    def parse_source(cls, text: str) -> Sequence[Self]:
        """Parse the ``s3://`` URL of an import source, whose ``folder`` may be any object key.

        Return the candidates: first with the key percent-decoded, then with the literal key if that
        differs, because other tools do not encode keys.
        """
        _, _, after_scheme = text.partition("://")
        location, *query = _QUERY.split(after_scheme, maxsplit=1)
        bucket, _, path = location.partition("/")
        url = cls.parse(f"s3://{bucket}?{''.join(query)}")
        key = path.strip("/")
        return [replace(url, folder=each) for each in dict.fromkeys((unquote(key), key))]

    @override
    def __str__(self) -> str:
        options = {
            "endpoint": self.endpoint,
            "region": self.region,
            "path_style": None if self.path_style is None else str(self.path_style).lower(),
        }
        query = urlencode({name: value for name, value in options.items() if value}, safe=":/")
        # Encode a key's leading or trailing slash, which parsing would otherwise strip.
        encoded = re.sub("^/|/$", "%2F", quote(self.folder))
        path = f"/{encoded}" if self.folder else ""
        return f"s3://{self.bucket}{path}{'?' if query else ''}{query}"


_PARAMETERS: Final = ("endpoint", "region", "path_style")


def _parameters(query: str) -> Mapping[str, str]:
    parameters: dict[str, str] = {}
    for raw_name, value in parse_qsl(query, keep_blank_values=True):
        name = find_word(raw_name, _PARAMETERS)
        if name is None:
            similar = find_similar(raw_name, _PARAMETERS)
            hint = f"did you mean {similar}?" if similar else f"expected {', '.join(_PARAMETERS)}"
            raise ValueError(f"has an unknown parameter {raw_name!r}; {hint}")
        if name in parameters:
            raise ValueError(f"has the parameter {name} twice")
        if value.strip():
            parameters[name] = value.strip()
    return parameters


def _bucket(name: str) -> str:
    if not name:
        raise ValueError(f"must name a bucket: {FORM}")
    if not _BUCKET.fullmatch(name):
        raise ValueError(
            f"must have the form {FORM}; the name of a bucket has 3 to 63 lower-case letters, "
            "digits, hyphens and dots, and another server is named by ?endpoint=https://host:port"
        )
    return name


def _folder(path: str) -> str:
    folder = unquote(path).strip("/")
    if folder and any(name in ("", ".", "..") for name in folder.split("/")):
        raise ValueError("must not contain empty folder names, . or ..")
    return folder


def _endpoint(text: str) -> str:
    url = URL(text)  # raises ValueError for an invalid port
    if url.scheme not in ("http", "https") or not url.host or url.user or url.query_string:
        raise ValueError("needs an endpoint such as https://s3.example.org:9000")
    return text.rstrip("/")


def _boolean(text: str) -> bool:
    return parse_word(text, ("true", "false")) == "true"
