"""Derive the lines of .env from a site's settings, so that the operator states nothing twice."""

from collections.abc import Sequence
from typing import Final

from photo_pipeline.errors import SettingsError
from photo_pipeline.site.clone import IN_CONTAINER, SETTINGS
from photo_pipeline.site.compose_files import (
    CADDY,
    COMPOSE_FILE,
    VARNISH,
    WORKER,
    built_in_variables,
    variables_of,
)
from photo_pipeline.site.env_file import EnvFile, EnvLine

CONCURRENCY: Final = "PHOTO_CONCURRENCY"
PURGE_URLS: Final = "PHOTO_PURGE_URLS"
BUILD_ARGUMENTS: Final = ("PHOTO_UNSAFE_MODEL", "PLATES")

_ROLES_MIB: Final = 1536  # all roles of one container, without their photos
_PHOTO_MIB: Final = 2560  # as the limit of a stage in compose.yml
_API_PROCESS_MIB: Final = 512
_MIB_IN_GIB: Final = 1024


def derived_lines(settings: EnvFile, files: Sequence[str], own: EnvFile) -> EnvFile:
    """Return what Compose must know before it starts a container. *own* has the rest of .env."""
    derived = EnvFile()
    derived.set(COMPOSE_FILE, ":".join(files))
    # Only site.yml mounts this file, so the API stops instead of opening if it loses site.yml.
    derived.set("PHOTO_API_KEYS_FILE", str(IN_CONTAINER / "keys"))
    for name, value in memory_limits(settings).items():
        derived.set(name, value)
    if CADDY in files:
        derived.set("PROXY_URL", settings.get("PHOTO_PUBLIC_URL").rstrip("/"))  # Caddy refuses "/"
    if VARNISH in files:
        derived.set("PROXY_TARGET", "varnish:8080")
    names = built_in_variables() | variables_of(files) | {CONCURRENCY}
    names.remove(PURGE_URLS)  # varnish.yml would add them a second time
    if WORKER in files:
        names.remove("COMPOSE_PROFILES")
    if settings.get("PHOTO_UNSAFE_MODEL").startswith("/"):  # the build can only download a model
        names.remove("PHOTO_UNSAFE_MODEL")
    for name, line in settings.assignments.items():
        if name in names and name not in own and line.value:
            derived.put(_for_compose(line))
    return derived


def memory_limits(settings: EnvFile) -> dict[str, str]:
    """Return the limits that follow from the number of photos and of API processes."""
    photos = count(settings, CONCURRENCY)
    processes = count(settings, "PHOTO_API_PROCESSES")
    return {
        "PIPELINE_MEMORY": _size(_ROLES_MIB + photos * _PHOTO_MIB),
        "API_MEMORY": _size(processes * _API_PROCESS_MIB),
    }


def count(settings: EnvFile, name: str) -> int:
    text = settings.get(name) or "1"
    if not text.isdecimal() or int(text) < 1:
        raise SettingsError(f"{SETTINGS}: {name} must be a whole number, such as 2")
    return int(text)


def _size(mib: int) -> str:
    gib, rest = divmod(mib, _MIB_IN_GIB)
    return f"{mib}m" if rest else f"{gib}g"


def _for_compose(line: EnvLine) -> EnvLine:
    """Return *line* without curly quotes and the like, which the roles forgive, but not Compose."""
    if "$" in line.value or "'" in line.value:
        return line
    return EnvLine.of(line.name, line.value)
