"""Write the files of a new site: ``photo-pipeline init``."""

import json
import os
import secrets
import shlex
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import key_line, make_key
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.domain.presets.preset import DEFAULT_PRESET
from photo_pipeline.domain.views.visitor import VISITOR
from photo_pipeline.errors import SettingsError
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.settings import read_settings
from photo_pipeline.settings.restic import BACKUP_FILE, absolute_repository, looks_like_host
from photo_pipeline.urls.public_url import PublicUrl

SETTINGS_FILE: Final = "settings.env"
FOLDER_MODE: Final = 0o2750
"""The service reads the files as a member of their group. With the setgid bit, a file keeps that
group when an editor replaces it."""
FILE_MODE: Final = 0o640
BACKUP_FILE_MODE: Final = 0o600  # no role needs the backup's password
SECRET_BYTES: Final = 32

_PRESETS: Final = """\
# How photos are processed: docs/reference/presets.md. The API reloads this file when it changes.

# The preset of every upload that names no other.
[default]
# Doubtful photos and animations wait for a moderator: docs/guides/moderation.md.
gate = "hold"

# To protect your pictures with a watermark, uncomment the five lines below. New photos then have
# only watermarked pictures; for stored photos, run "photo-pipeline reprocess --outdated".
# The line "watermark = false" then belongs to a second preset, "clean". For any other watermark,
# replace that line: docs/guides/watermarks.md.

# watermark.text = "© Your name"
# watermark.renditions = ["2048", "1280", "640", "320"]
# watermark.unmarked = "withheld"

# [clean]
# gate = "hold"
watermark = false
"""

_SAFEGUARDS: Final = """\
# Ordinary mistakes neither publish nor destroy photos: docs/reference/safeguards.md.
PHOTO_SAFEGUARDS=true
"""
_RECOMMENDATION: Final = (
    f"recommended: add PHOTO_SAFEGUARDS=true to {SETTINGS_FILE}, as init --safeguards does; see "
    "docs/reference/safeguards.md"
)

_COMPOSE_STEPS: Final = """\
Next, start the site, and continue with docs/start/going-live.md:
  deploy/compose/option add small.yml site.yml &&
    docker compose up --detach --wait"""


def init_site(
    folder: Path,
    *,
    url: str,
    origins: Sequence[str],
    repository: str | None,
    as_json: bool,
    safeguards: bool = False,
) -> int:
    """Write the files into *folder*, print the keys, and return the exit status."""
    if folder.exists() and (not folder.is_dir() or any(folder.iterdir())):
        raise SettingsError(f"{folder} exists and is not an empty folder; choose another")
    if repository and looks_like_host(repository):
        raise SettingsError(
            "--backup looks like a server, but would be a folder on this machine; begin it with "
            "s3: for a bucket, with sftp: for SSH, or with ./ for a folder"
        )
    folder = folder.absolute()
    public_url, allowed_origins = _parse_urls(url, origins)
    keys = {name: make_key() for name in ("website", "visitor", "moderator", "admin")}
    settings = _settings(folder, public_url, allowed_origins)
    if safeguards:
        settings += _SAFEGUARDS
    files = {
        SETTINGS_FILE: settings,
        "presets.toml": _PRESETS,
        "keys": _key_file(keys),
        "Caddyfile": _caddyfile(public_url),
        BACKUP_FILE: _backup_settings(absolute_repository(repository or "")),
    }
    folder.mkdir(parents=True, exist_ok=True)
    folder.chmod(FOLDER_MODE)
    try:
        for name, text in files.items():
            _write(folder / name, text, BACKUP_FILE_MODE if name == BACKUP_FILE else FILE_MODE)
        read_plans(read_settings({"PHOTO_SETTINGS_FILE": str(folder / SETTINGS_FILE)}))
    except BaseException:  # leave the folder empty, so that the command can be repeated
        for name in files:
            (folder / name).unlink(missing_ok=True)
        raise
    report = json.dumps({"keys": keys}) if as_json else _report(folder, public_url, keys)
    print(report)  # noqa: T201  # the result
    if not safeguards:
        print(_RECOMMENDATION, file=sys.stderr)  # noqa: T201
    return 0


def _parse_urls(url: str, origins: Sequence[str]) -> tuple[PublicUrl, Sequence[str]]:
    """Validate the options as the settings that they become."""
    variables = {"PHOTO_PUBLIC_URL": url, "PHOTO_ALLOWED_ORIGINS": " ".join(origins)}
    try:
        http = read_settings(variables).http
    except SettingsError as error:
        message = error.message.replace("PHOTO_PUBLIC_URL", "--url")
        raise SettingsError(message.replace("PHOTO_ALLOWED_ORIGINS", "--origin")) from None
    return http.public_url, http.allowed_origins


def _settings(folder: Path, url: PublicUrl, origins: Sequence[str]) -> str:
    return f"""\
# The settings of every role and command: docs/reference/settings.md.
# A change needs new processes; with Compose, run "docker compose up --detach".

# The URL at which clients reach the API.
PHOTO_PUBLIC_URL={_quoted(url.text)}
# The origins of the web pages that may call the API, separated by spaces.
PHOTO_ALLOWED_ORIGINS={_quoted(" ".join(origins))}
# Callers need one of the keys in this file.
PHOTO_API_KEYS_FILE={_quoted(str(folder / "keys"))}
# Your presets.
PHOTO_PRESETS_FILE={_quoted(str(folder / "presets.toml"))}
# Signs the URLs of private pictures.
PHOTO_SIGNING_SECRETS={secrets.token_hex(SECRET_BYTES)}
# A deleted photo can be restored for this long.
PHOTO_TRASH_S=7d
# Webhooks report that a photo was hidden or published again.
PHOTO_HIDING_EVENTS=true
# Each of your users may upload or edit this many photos a day.
PHOTO_OWNER_MAX_PER_DAY=200
# Your users take turns, so that a large upload does not delay the others.
PHOTO_OWNER_MAX_QUEUED=10
# No archive, which would store each photo twice: docs/operations/backup.md#archive.
PHOTO_ARCHIVE_URL=
"""


def _key_file(keys: Mapping[str, str]) -> str:
    website_scopes = (Scope.UPLOAD, Scope.READ, Scope.OPERATE)
    moderator_scopes = (Scope.READ, Scope.REVIEW)
    admin_scopes = (Scope.UPLOAD, Scope.READ, Scope.REVIEW, Scope.OPERATE)
    only_default = KeyLimits(preset=DEFAULT_PRESET)
    return f"""\
# The hashes of the API keys: docs/reference/access.md#api-keys.
# The API reloads this file when it changes.

# For your back end. Its uploads and tokens get only the preset "default", and so its gate.
{key_line("website", website_scopes, keys["website"], only_default)}
# For your public pages. It reads only public photos, and only the fields that anybody may see.
{key_line("visitor", (Scope.READ,), keys["visitor"], KeyLimits(view=VISITOR))}
# For the people who review held and reported photos.
{key_line("moderator", moderator_scopes, keys["moderator"])}
# For you.
{key_line("admin", admin_scopes, keys["admin"])}
"""


def _caddyfile(url: PublicUrl) -> str:
    address = url.origin.removeprefix("https://")
    redirect = f"\tredir {url.path} {url.path}/\n" if url.path else ""
    matcher = f"{url.path}/* " if url.path else ""
    return f"""\
# Caddy obtains and renews the certificate for this name: docs/operations/proxy.md.
{address} {{
{redirect}\t# The API listens only on this machine.
\treverse_proxy {matcher}127.0.0.1:8000
}}
"""


def _backup_settings(repository: str) -> str:
    text = f"""\
# The settings of restic, for "backup" and "recover --from-backup": docs/operations/backup.md.

# Where the backups go, such as s3:s3.example.net/photo-backups.
RESTIC_REPOSITORY={_quoted(repository)}
# Encrypts the backups. Nobody can read them without it, so keep a copy on another machine.
RESTIC_PASSWORD={secrets.token_hex(SECRET_BYTES)}
"""
    if repository.startswith("s3:"):
        text += "# The bucket's access key.\nAWS_ACCESS_KEY_ID=\nAWS_SECRET_ACCESS_KEY=\n"
    return text


def _quoted(value: str) -> str:
    """Return *value* in a form that shells, Compose and systemd read alike."""
    if "'" in value or not value.isprintable():
        raise SettingsError("a settings file cannot have a path or URL with ' or a line break")
    return shlex.quote(value) if value else ""


def _write(path: Path, text: str, mode: int) -> None:
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode)
    with os.fdopen(descriptor, "w", encoding="utf-8") as file:
        os.fchmod(descriptor, mode)  # whatever the umask is
        file.write(text)


def _next_steps(folder: Path) -> str:
    if folder.name == "site" and folder.with_name("compose.yml").exists():
        return _COMPOSE_STEPS
    setting = f"PHOTO_SETTINGS_FILE={shlex.quote(str(folder / SETTINGS_FILE))}"
    return f"Next, start the roles and run every command with this setting:\n  {setting}"


def _report(folder: Path, url: PublicUrl, keys: Mapping[str, str]) -> str:
    return f"""\
Wrote the site's files into {folder}.

Save these API keys now. They are shown only this once:
  website    {keys["website"]}  for your back end
  visitor    {keys["visitor"]}  for your back end's public pages
  moderator  {keys["moderator"]}  for your moderators
  admin      {keys["admin"]}  for you

{_next_steps(folder)}

Doubtful photos and animations wait for a moderator at {url.http("/#/review")}.

Check the repository and its access key in {BACKUP_FILE}. Then copy that file to another machine.
Without {BACKUP_FILE}, nobody can read your backups."""
