"""Refuse the settings that only Compose reads, where they would stop or expose the site."""

import errno
import socket
from collections.abc import Sequence
from ipaddress import IPv4Address, IPv4Network
from typing import Final

from yarl import URL

from photo_pipeline.backup.heartbeat import HEARTBEAT_URL, read_heartbeat_url
from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.settings.environment import PREFIX, setting_names
from photo_pipeline.runtime.settings.restic import REPOSITORY
from photo_pipeline.runtime.text.user_input import find_similar
from photo_pipeline.site.adoption import is_secret_of_machine
from photo_pipeline.site.clone import BACKUP_SETTINGS, SETTINGS, DotEnv, note
from photo_pipeline.site.compose_files import (
    CADDY,
    COMPOSE_FILE,
    NIGHTLY,
    OPTIONS,
    SERVERS,
    SERVERS_ADDRESS,
    SMALL,
    built_in_variables,
    listed_files,
    option_words,
)
from photo_pipeline.site.derivation import CONCURRENCY, count
from photo_pipeline.site.env_file import EnvFile
from photo_pipeline.site.local import has_repository

DEFAULT_PASSWORDS: Final = {
    "RABBITMQ_PASSWORD": "carrier-pigeon",
    "MONGO_PASSWORD": "card-index",
    "MONGO_ROOT_PASSWORD": "master-key",
}
_PRIVATE_NETWORKS: Final = ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10")
"""RFC 1918, and the range of RFC 6598, which Tailscale uses."""
_MIN_SIMILARITY: Final = 0.9  # high, because an own package may read any variable
_MIN_PREFIX_SIMILARITY: Final = 0.8  # PHOTOS and PHOTP


def refuse_mistakes(settings: EnvFile, files: Sequence[str], running: DotEnv) -> None:
    """Raise SettingsError. What the *running* site already does stays allowed."""
    running_files = listed_files(running.get(COMPOSE_FILE))
    if not running_files and not running.get("RABBITMQ_PASSWORD"):
        raise SettingsError(
            ".env has no passwords, so the servers would keep their public defaults; run "
            "deploy/compose/make-env >> .env"
        )
    _refuse_misspelt_names(settings)
    _refuse_dropped_options(settings, files, running_files)
    read_heartbeat_url(settings.values)
    if NIGHTLY in files and NIGHTLY not in running_files and not has_repository():
        raise SettingsError(
            f"the option nightly needs a repository; write {REPOSITORY} and its access key into "
            f"{BACKUP_SETTINGS}: docs/start/going-live.md#take-a-local-site-public"
        )
    if CADDY in files and not suits_caddy(settings.get("PHOTO_PUBLIC_URL")):
        raise SettingsError(
            f"{SETTINGS}: the option caddy needs a PHOTO_PUBLIC_URL without a path or a port; "
            f"change that URL, or remove caddy from {OPTIONS} and see docs/operations/proxy.md"
        )
    if SMALL not in files and count(settings, CONCURRENCY) > 1:
        was_separate = bool(running_files) and SMALL not in running_files
        if not was_separate or running.get(CONCURRENCY) != settings.get(CONCURRENCY):
            raise SettingsError(
                f"{SETTINGS}: separate stages have memory for one photo each; remove "
                f"{CONCURRENCY}, or the lines that end in _REPLICAS and the option pgvector"
            )
    if SERVERS in files:
        address = settings.get(SERVERS_ADDRESS)
        if SERVERS not in running_files or address != running.get(SERVERS_ADDRESS):
            _refuse_open_servers(address, running)
        elif not _is_private(address):
            note(
                f"warning: {SERVERS_ADDRESS} is not private, so only their passwords protect "
                "RabbitMQ and MongoDB; see docs/operations/growing.md#add-a-machine"
            )


def suits_caddy(public_url: str) -> bool:
    """Return whether the container of caddy.yml can serve *public_url*."""
    try:
        url = URL(public_url)
        return bool(url.host) and url.is_default_port() and url.path == "/"
    except ValueError:
        return False


def _refuse_misspelt_names(settings: EnvFile) -> None:
    """The roles refuse an unknown name only if it begins with PHOTO_."""
    known = built_in_variables() | {OPTIONS, HEARTBEAT_URL}
    for name in settings.values:
        if name == COMPOSE_FILE:
            raise SettingsError(f"{SETTINGS}: remove {name}, and name your files in {OPTIONS}")
        if name in known or name.startswith(PREFIX) or is_secret_of_machine(name):
            continue
        if similar := find_similar(name, known, cutoff=_MIN_SIMILARITY):
            raise SettingsError(f"{SETTINGS}: {name}: unknown setting; did you mean {similar}?")
        if similar := _setting_with_other_prefix(name):
            note(f"warning: {SETTINGS}: {name} is no setting; did you mean {similar}?")


def _setting_with_other_prefix(name: str) -> str | None:
    """Return the setting that *name* is, apart from a missing or misspelt PHOTO_."""
    start, _, rest = name.upper().partition("_")
    has_prefix = find_similar(start, ["PHOTO"], cutoff=_MIN_PREFIX_SIMILARITY)
    candidate = PREFIX + (rest if has_prefix else name.upper())
    return candidate if candidate in setting_names() else None


def _refuse_dropped_options(
    settings: EnvFile, files: Sequence[str], running_files: Sequence[str]
) -> None:
    """Whoever appends a second line means to add an option, but the last line replaces all."""
    lines = [line for line in settings.lines if line.name == OPTIONS]
    for line in lines[:-1]:
        for word, file in option_words(line.value).items():
            if file in running_files and file not in files:
                raise SettingsError(
                    f"{SETTINGS}: {OPTIONS} is set twice, and the last line would remove {word} "
                    "from the site; keep one line, with all the options that you want"
                )


def _refuse_open_servers(address: str, env: DotEnv) -> None:
    if not _is_private(address):
        raise SettingsError(
            f"{SETTINGS}: {SERVERS_ADDRESS} must be a private IP address, because the servers' "
            f"connections have no TLS; use one in {', '.join(_PRIVATE_NETWORKS)}"
        )
    if not is_own_address(address):
        raise SettingsError(
            f"{SETTINGS}: {SERVERS_ADDRESS} is not an IP address of this machine; "
            "`hostname --all-ip-addresses` lists them"
        )
    for name, default in DEFAULT_PASSWORDS.items():
        if env.get(name) in ("", default):
            raise SettingsError(
                f"{name} in .env has its default, which is public; change it before you set "
                f"{SERVERS_ADDRESS}: docs/operations/containers.md#passwords"
            )


def _is_private(address: str) -> bool:
    try:
        parsed = IPv4Address(address)
    except ValueError:
        return False
    return any(parsed in IPv4Network(network) for network in _PRIVATE_NETWORKS)


def is_own_address(address: str) -> bool:
    """Return whether this machine has *address*. The script gives this process its network."""
    with socket.socket() as probe:
        try:
            probe.bind((address, 0))
        except OSError as error:
            if error.errno != errno.EADDRNOTAVAIL:
                raise
            return False
    return True
