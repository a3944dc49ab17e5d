"""Write the files of a site on a new server: those of a new site, or those of a backup."""

import asyncio
import re
import secrets
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Final

from photo_pipeline.backup.heartbeat import HEARTBEAT_URL, read_heartbeat_url
from photo_pipeline.backup.repository import check_repository
from photo_pipeline.backup.site_files import extract_site_files
from photo_pipeline.errors import BackupError, SettingsError, reading_setting
from photo_pipeline.runtime.settings.restic import BACKUP_FILE, REPOSITORY
from photo_pipeline.runtime.settings.s3_url import S3Url
from photo_pipeline.runtime.site_folder import SETTINGS_FILE
from photo_pipeline.site.adoption import adopt
from photo_pipeline.site.clone import (
    BACKUP_SETTINGS,
    COPY_OF_DOT_ENV,
    IN_CONTAINER,
    SETTINGS,
    SITE,
    UNFINISHED,
    DotEnv,
    new_site_folder,
    note,
)
from photo_pipeline.site.compose_files import (
    CADDY,
    COMPOSE_FILE,
    NIGHTLY,
    SERVERS_ADDRESS,
    STORAGE_URL,
    set_options,
)
from photo_pipeline.site.env_file import EnvFile, EnvLine, replace_file
from photo_pipeline.site.init import describe_keys, write_site
from photo_pipeline.site.local import LOCAL_URL
from photo_pipeline.site.ports import is_taken
from photo_pipeline.site.questions import add_storage_key, ask, ask_access_key
from photo_pipeline.site.refusals import suits_caddy

_LOCAL_ORIGINS: Final = ("http://localhost:3000",)  # of the manual's web pages
RABBITMQ_VERSION: Final = "4.4"
"""For a new volume. compose.yml has the series before, because a volume cannot skip a series."""
_PASSWORDS: Final = ("RABBITMQ", "MONGO", "MONGO_ROOT", "S3", "PGVECTOR")
_PASSWORD_BYTES: Final = 24
_HEARTBEAT_COMMENT: Final = "Each successful backup requests this URL."
_REPORT: Final = UNFINISHED / "install"
_RESTORE: Final = UNFINISHED / "restore"


def install(url: str, origins: Sequence[str], repository: str, storage: str | None) -> None:
    """Ask for the secrets, try them, and only then write the site's files."""
    if SETTINGS.exists():
        _require_same_site(url, repository, storage)
        note(f"continuing with the files in {SITE}")
        return
    if not repository.startswith(("s3:", "rest:")):
        raise SettingsError("--backup must name a bucket, such as s3:s3.example.net/photo-backups")
    if storage:
        with reading_setting("--storage"):
            S3Url.parse(storage)
    with new_site_folder() as folder:
        keys = _write_files(folder, url, origins, repository)
        _add_backup_key(folder / BACKUP_FILE)
        settings = EnvFile.read(folder / SETTINGS_FILE)
        if storage:
            settings.set(STORAGE_URL, storage, comment="The photos: docs/operations/storage.md.")
            add_storage_key(settings, storage)
        _add_heartbeat(settings)
        no_caddy = _why_no_caddy(settings.get("PHOTO_PUBLIC_URL"))
        set_options(settings, [NIGHTLY] if no_caddy else [CADDY, NIGHTLY])
        if not no_caddy:
            (folder / "Caddyfile").unlink()
        settings.save(folder / SETTINGS_FILE)
        _new_dot_env().save()
        replace_file(_REPORT, _report(settings, keys, no_caddy))


def install_local(origins: Sequence[str]) -> None:
    """Write the files of a site that only this machine reaches, without a proxy or a backup."""
    url = f"http://localhost:{_api_port()}"
    if SETTINGS.exists():
        _require_same_site(LOCAL_URL, "", None)
        note(f"continuing with the files in {SITE}")
        # The first attempt may have failed because its port was taken.
        replace_file(_REPORT, re.sub(r"http://localhost:\d+", url, _REPORT.read_text()))
        return
    with new_site_folder() as folder:
        keys = _write_files(folder, url, origins or _LOCAL_ORIGINS, None)
        (folder / "Caddyfile").unlink()
        backup = EnvFile.read(folder / BACKUP_FILE)
        backup.set("AWS_ACCESS_KEY_ID", "", comment="The bucket's access key.")
        backup.set("AWS_SECRET_ACCESS_KEY", "")
        backup.save(folder / BACKUP_FILE)
        settings = EnvFile.read(folder / SETTINGS_FILE)
        # In quotes, Compose would not fill in the port.
        settings.put(EnvLine(f"PHOTO_PUBLIC_URL={LOCAL_URL}", "PHOTO_PUBLIC_URL", LOCAL_URL))
        settings.set(HEARTBEAT_URL, "", comment=_HEARTBEAT_COMMENT)
        set_options(settings, [])
        settings.save(folder / SETTINGS_FILE)
        _new_dot_env().save()
        replace_file(_REPORT, _local_report(url, keys))


def _api_port() -> str:
    return DotEnv.read().own.get("API_PORT") or EnvFile.read(SETTINGS).get("API_PORT") or "8000"


def _write_files(
    folder: Path, url: str, origins: Sequence[str], repository: str | None
) -> dict[str, str]:
    """Write the files of ``init`` as containers need them, and return the API keys."""
    keys = write_site(folder, url=url, origins=origins, repository=repository)
    if not _REPORT.exists():
        _refuse_to_overwrite(file.name for file in folder.iterdir())
    settings = EnvFile.read(folder / SETTINGS_FILE)
    settings.set("PHOTO_API_KEYS_FILE", str(IN_CONTAINER / "keys"))
    settings.set("PHOTO_PRESETS_FILE", str(IN_CONTAINER / "presets.toml"))
    _set_rabbitmq_version(settings)
    settings.save(folder / SETTINGS_FILE)
    return keys


def _require_same_site(url: str, repository: str, storage: str | None) -> None:
    """A repeated command must not ignore a corrected argument."""
    arguments = [
        (SETTINGS, "PHOTO_PUBLIC_URL", url),
        (SETTINGS, STORAGE_URL, storage or ""),
        (BACKUP_SETTINGS, REPOSITORY, repository),
    ]
    for path, name, value in arguments:
        written = EnvFile.read(path).get(name)
        if written.rstrip("/").lower() != value.rstrip("/").lower():
            raise SettingsError(
                f"the first attempt has written {name}={written} into {path}; to use another "
                "value, change it there too"
            )


def _refuse_to_overwrite(names: Iterable[str]) -> None:
    for name in names:
        if (SITE / name).exists():
            raise SettingsError(
                f"{SITE / name} exists, and would be replaced; move it away, or restore its site "
                "with: ./photo-pipeline install --from-backup FILE"
            )


def _add_backup_key(path: Path) -> None:
    backup = EnvFile.read(path)
    if "AWS_ACCESS_KEY_ID" in backup:
        key = ask_access_key("the backups' bucket")
        backup.set("AWS_ACCESS_KEY_ID", key.id)
        backup.set("AWS_SECRET_ACCESS_KEY", key.secret)
    try:
        asyncio.run(check_repository(backup.values))
    except BackupError as error:
        raise SettingsError(
            f"{error.message}\n{BACKUP_FILE} is made from --backup and your answers, so correct "
            "those. If the bucket has the backups of a lost site, use --from-backup"
        ) from None
    backup.save(path)


def _add_heartbeat(settings: EnvFile) -> None:
    url = ask("URL of your heartbeat monitor, or nothing")
    read_heartbeat_url({HEARTBEAT_URL: url})
    settings.set(HEARTBEAT_URL, url, comment=_HEARTBEAT_COMMENT)
    if not url:
        note(f"warning: without {HEARTBEAT_URL}, nothing alerts you if the backups stop")


def _why_no_caddy(public_url: str) -> str | None:
    if not suits_caddy(public_url):
        return "its URL has a path or a port"
    if is_taken(80) or is_taken(443):
        return "another program uses port 80 or 443"
    return None


def _set_rabbitmq_version(settings: EnvFile) -> None:
    comment = "Before you change it, read docs/operations/containers.md#upgrade-rabbitmq."
    settings.set("RABBITMQ_VERSION", RABBITMQ_VERSION, comment=comment)


def _new_dot_env() -> DotEnv:
    """Return the lines that the operator has prepared, with the servers' passwords."""
    own = DotEnv.read().own
    own.remove(COMPOSE_FILE)
    for server in _PASSWORDS:
        if not own.get(f"{server}_PASSWORD"):
            own.set(f"{server}_PASSWORD", secrets.token_hex(_PASSWORD_BYTES))
    return DotEnv(own, EnvFile())


def _report(settings: EnvFile, keys: Mapping[str, str], no_caddy: str | None) -> str:
    url = settings.get("PHOTO_PUBLIC_URL")
    proxy = f"Open {url}, and sign in with the key admin."
    if no_caddy:
        proxy = (
            f"The site has no proxy, because {no_caddy}. To publish it at {url},\n"
            f"add {SITE}/Caddyfile to your own proxy: docs/operations/proxy.md."
        )
    return f"""
{describe_keys(keys)}

Copy {BACKUP_SETTINGS} to another machine. Without it, nobody can read your backups.

{proxy}
"""


def _local_report(url: str, keys: Mapping[str, str]) -> str:
    return f"""
{describe_keys(keys)}

Open {url}, and sign in with the key admin.

Only this machine reaches the site, and it has no backup. To change that, see
docs/start/going-live.md#take-a-local-site-public.
"""


def fetch_site(backup: EnvFile) -> None:
    """Write the site's files from the repository of *backup*, and fit them to this server."""
    if not SETTINGS.exists():
        if EnvFile.read(BACKUP_SETTINGS).values not in ({}, backup.values):
            raise SettingsError(f"{BACKUP_SETTINGS} belongs to another backup; move it away")
        with new_site_folder() as folder:
            asyncio.run(extract_site_files(backup.values, folder))
            backup.save(folder / BACKUP_FILE)
            _new_dot_env().save()
            _RESTORE.touch()
    env = DotEnv.read()
    if not env.get(COMPOSE_FILE):  # otherwise this has been done, and the operator may have edited
        _fit_to_server(env)


def _fit_to_server(env: DotEnv) -> None:
    settings = EnvFile.read(SETTINGS)
    lost = DotEnv.read(COPY_OF_DOT_ENV)
    adopt(lost, settings)
    for name, line in lost.own.assignments.items():
        # Another project's name could lead to a site that still runs on this machine.
        if name not in env.own and name != "COMPOSE_PROJECT_NAME":
            env.own.put(line)
    settings.comment_out(SERVERS_ADDRESS)  # it was the lost server's
    _set_rabbitmq_version(settings)
    settings.save(SETTINGS)
    env.save()
    COPY_OF_DOT_ENV.unlink(missing_ok=True)
