"""Add lines to a site's key file, and keep a key for the commands that call the API."""

from pathlib import Path
from typing import Final

from photo_pipeline.api.access.api_keys.keys import digest_of, key_line, make_key, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.errors import reading_setting
from photo_pipeline.runtime.text.user_input import read_text
from photo_pipeline.site.clone import KEYS, DotEnv
from photo_pipeline.site.env_file import replace_file

CONSOLE_KEY: Final = "PHOTO_API_KEY"
_CONSOLE_COMMENT: Final = "  # for ./photo-pipeline; the key is in .env"
_CONSOLE_SCOPES: Final = (Scope.UPLOAD, Scope.READ, Scope.REVIEW, Scope.OPERATE)


def ensure_console_key(env: DotEnv) -> None:
    """Put a valid key into *env*. A lost server's key, or one that was revoked, stays invalid."""
    with reading_setting(str(KEYS)):
        text = read_text(KEYS)
        digests = {key.digest for key in parse_keys(text)}
    key = env.own.get(CONSOLE_KEY)
    if not key or digest_of(key) not in digests:
        key = make_key()
        lines = [line for line in text.splitlines() if not line.endswith(_CONSOLE_COMMENT)]
        lines.append(key_line("console", _CONSOLE_SCOPES, key) + _CONSOLE_COMMENT)
        replace_file(KEYS, "\n".join(lines) + "\n")
    env.own.set(CONSOLE_KEY, key)  # in the one spelling that the script reads


def append_key(path: Path, line: str) -> None:
    with reading_setting(str(path)):
        lines = read_text(path).splitlines()
    replace_file(path, "\n".join([*lines, line]) + "\n")
