"""Add lines to a site's key file, and keep a key for the commands that call the API."""

from pathlib import Path
from typing import Final

from photo_pipeline import clock
from photo_pipeline.api.access.api_keys.keys import digest_of, key_line, make_key, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.errors import reading_setting
from photo_pipeline.runtime.text.user_input import read_text
from photo_pipeline.site.clone import KEYS, DotEnv
from photo_pipeline.site.env_file import replace_file

CONSOLE_KEY: Final = "PHOTO_API_KEY"
_CLUSTER_KEY_FILE: Final = "console.key"  # deploy/site-secrets reads it
_DOCKER_COMMENT: Final = "  # for ./photo-pipeline; the key is in .env"
_CLUSTER_COMMENT: Final = f"  # for deploy/run-job; the key is in {_CLUSTER_KEY_FILE}"
_CONSOLE_SCOPES: Final = (Scope.UPLOAD, Scope.READ, Scope.REVIEW, Scope.OPERATE)


def ensure_console_key(env: DotEnv) -> None:
    """Put a valid key into *env*. A lost server's key, or one that was revoked, stays invalid."""
    with reading_setting(str(KEYS)):
        digests = {key.digest for key in parse_keys(read_text(KEYS))}
    key = env.own.get(CONSOLE_KEY)
    if not key or digest_of(key) not in digests:
        key = _replace_console_key(KEYS, "console", _DOCKER_COMMENT)
    env.own.set(CONSOLE_KEY, key)  # in the one spelling that the script reads


def write_cluster_key(folder: Path) -> None:
    """Give the site in *folder* a new key for ``deploy/run-job``, and revoke the former one."""
    name = f"console-{clock.unix_time():.0f}"  # a new name also ends the former key's tokens
    key = _replace_console_key(folder / KEYS.name, name, _CLUSTER_COMMENT)
    replace_file(folder / _CLUSTER_KEY_FILE, f"{key}\n")


def _replace_console_key(path: Path, name: str, comment: str) -> str:
    """Return a new key, whose line replaces the lines in *path* that end with *comment*."""
    key = make_key()
    lines = [line for line in _read_lines(path) if not line.endswith(comment)]
    lines.append(key_line(name, _CONSOLE_SCOPES, key) + comment)
    replace_file(path, "\n".join(lines) + "\n")
    return key


def append_key(path: Path, line: str) -> None:
    replace_file(path, "\n".join([*_read_lines(path), line]) + "\n")


def _read_lines(path: Path) -> list[str]:
    with reading_setting(str(path)):
        return read_text(path).splitlines()
