"""Read the API key file, reload it when it changes, and print lines for new keys."""

import asyncio
import json
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Final

import structlog

from photo_pipeline.api.access.api_keys.key_limits import SHOWN, KeyLimits
from photo_pipeline.api.access.api_keys.keys import (
    ApiKey,
    Keyring,
    ParsedKeys,
    key_line,
    make_key,
    parse_valid_keys,
)
from photo_pipeline.api.access.caller import parse_scopes
from photo_pipeline.errors import SettingsError, reading_setting
from photo_pipeline.runtime.health.checks import Health
from photo_pipeline.runtime.reloading import reloading
from photo_pipeline.runtime.text.user_input import read_text

log = structlog.get_logger()

CHECK_INTERVAL_S: Final = 2.0  # a removed key stays valid for at most this long


@asynccontextmanager
async def following_key_file(
    path: Path, keyring: Keyring, health: Health | None = None
) -> AsyncIterator[None]:
    """Keep *keyring* up to date with the file at *path* while the block runs.

    The file is read again every few seconds, and at once after SIGHUP. Raises SettingsError if the
    file is invalid at the start. If it becomes invalid later, only its valid lines apply, so that
    a mistake never keeps a removed key working. An optional check of *health* then fails.
    """
    with reading_setting("PHOTO_API_KEYS_FILE"):
        keyring.keys = await asyncio.to_thread(read_keys, path)
    last_error = ""

    async def reload(signalled: bool) -> None:  # noqa: FBT001  # a callback
        nonlocal last_error
        keys, errors = await asyncio.to_thread(_read_valid_keys, path)
        error = errors[0] if errors else ""
        if error and (signalled or error != last_error):  # do not repeat it at every check
            log.error("keys.invalid", error=error, valid=len(keys))
        last_error = error
        if signalled or keys != keyring.keys:
            keyring.keys = keys
            log.info("keys.loaded", names=",".join(sorted({key.name for key in keys})))

    async def check_loaded() -> None:
        if last_error:
            raise SettingsError(f"only the valid lines of PHOTO_API_KEYS_FILE apply: {last_error}")

    health = health or Health()
    with health.watching("keys file", check_loaded, optional=True):
        async with reloading(reload, CHECK_INTERVAL_S):
            yield


def read_keys(path: Path) -> tuple[ApiKey, ...]:
    """Return the keys in the file at *path*; raise ValueError if it is invalid."""
    return _read_valid_keys(path).all_keys()


def _read_valid_keys(path: Path) -> ParsedKeys:
    try:
        text = read_text(path)
    except ValueError as error:
        return ParsedKeys(keys=(), errors=(str(error),))
    keys, errors = parse_valid_keys(text)
    return ParsedKeys(keys, tuple(f"{path}: {error}" for error in errors))


def print_new_key(
    name: str,
    scopes: str,
    *,
    preset: str | None = None,
    max_per_day: int | None = None,
    view: str | None = None,
    show_owners: bool = False,
    as_json: bool,
) -> int:
    """Print a new key and its line for the key file; return the exit status.

    The key goes to standard error, so that ``>> api-keys`` appends only the line to the file.
    """
    key = make_key()
    with reading_setting("--scope"):
        allowed = parse_scopes(scopes)
    try:
        limits = KeyLimits(preset, max_per_day, view, SHOWN if show_owners else None)
        line = key_line(name, allowed, key, limits)
    except ValueError as error:
        raise SettingsError(str(error)) from None
    if as_json:
        print(json.dumps({"key": key, "line": line}))  # noqa: T201
        return 0
    print(f"key, shown only this once: {key}", file=sys.stderr)  # noqa: T201
    if sys.stdout.isatty():
        print("line for the file that PHOTO_API_KEYS_FILE names:", file=sys.stderr)  # noqa: T201
    print(line, flush=True)  # noqa: T201
    return 0
