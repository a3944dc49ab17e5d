"""List the effective settings and their sources, and show URLs without their secrets."""

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

from pydantic import SecretStr

from photo_pipeline.runtime.settings import PREFIX, SECTIONS, Settings

DEFAULT: Final = "default"

_KEY_HASHES: Final = "api_keys"  # not secret, but of no use to a reader
_CALLED_URLS: Final = ("webhook_urls", "purge_urls")  # their paths may be secrets

_DISPLAY_VALUES: Final = {"None": "not set", "()": "not set", "True": "yes", "False": "no"}

HIDDEN: Final = "****"

_PASSWORD: Final = re.compile(r"(?<=://)([^/?#@:\s]*):[^/?#\s]*@")  # user:password@
_PARAMETER: Final = re.compile(r"(?<=[?&])([^=&#\s]+)=([^&#\s]*)")  # name=value in a query
_SECRET_NAME: Final = re.compile(
    r"pass|secret|token|sig|cred|(^|[^a-z])key|(access|api)key|properties", re.IGNORECASE
)


class Setting(NamedTuple):
    """A setting, formatted for display."""

    variable: str
    value: str
    source: str


def list_settings(settings: Settings, sources: Mapping[str, str]) -> Iterator[Setting]:
    """Yield every setting, without secrets; *sources* omits settings with default values."""
    for section in SECTIONS:
        for name, value in getattr(settings, section):
            yield Setting(
                f"{PREFIX}{name.upper()}", _describe(name, value), sources.get(name, DEFAULT)
            )


def _describe(name: str, value: Any) -> str:
    if isinstance(value, tuple) and value:
        return ", ".join(_describe(name, each) for each in value)
    if isinstance(value, SecretStr) or (value and name == _KEY_HASHES):
        return HIDDEN
    if name in _CALLED_URLS and value:
        scheme, _, _ = value.partition(":")
        return f"{scheme}://{hosts_of(value)}/{HIDDEN}"
    if isinstance(value, float):
        return f"{value:.15g}"  # plain "g" rounds to six digits
    if name.endswith("_bytes"):
        return _in_units(value)
    return _DISPLAY_VALUES.get(repr(value)) or hide_secrets(str(value)) or "empty"


def _in_units(count: int) -> str:
    for unit, size in (("GiB", 1024**3), ("MiB", 1024**2)):
        if count and count % size == 0:
            return f"{count // size}{unit}"
    return str(count)


def hide_secrets(text: str) -> str:
    """Replace the passwords of URLs in *text*, and the values of secret parameters."""
    text = _PASSWORD.sub(rf"\1:{HIDDEN}@", text)
    return _PARAMETER.sub(_hide_parameter, text)


def _hide_parameter(found: re.Match[str]) -> str:
    name, value = found.groups()
    is_secret = _SECRET_NAME.search(name) and not name.lower().endswith("file")
    return f"{name}={HIDDEN if is_secret else value}"


def hosts_of(url: str) -> str:
    """Return the hosts and ports of *url*; unlike a URL parser, accept several hosts."""
    _, _, after_scheme = url.partition("://")
    authority, *_ = re.split("[/?#]", after_scheme)
    _, _, hosts = authority.rpartition("@")
    return hosts
