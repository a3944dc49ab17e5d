"""Write the files of a new site: ``photo-pipeline init``."""

import json
import os
import secrets
import shlex
from collections.abc import Mapping, Sequence
from importlib.resources import files
from pathlib import Path
from string import Template
from typing import Final

from photo_pipeline.api.access.api_keys.keys import digest_of, make_key
from photo_pipeline.errors import SettingsError
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.runtime.settings.restic import BACKUP_FILE, absolute_repository, looks_like_host
from photo_pipeline.runtime.site_folder import FOLDER_MODE, SETTINGS_FILE
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.site.keys import write_cluster_key

FILE_MODE: Final = 0o640
BACKUP_FILE_MODE: Final = 0o600  # no role needs the backup's password
SECRET_BYTES: Final = 32

_TEMPLATES: Final = files("photo_pipeline.site") / "init_templates"
_KEY_NAMES: Final = ("website", "visitor", "moderator", "admin")

_COMPOSE_STEPS: Final = """\
Next, start the site. For TLS and a nightly backup, see docs/operations/containers.md#options.
  ./photo-pipeline up"""
_CLUSTER_STEPS: Final = "Next, deploy the folder: docs/operations/kubernetes.md#install."


def init_site(
    folder: Path, *, url: str, origins: Sequence[str], repository: str | None, as_json: bool
) -> int:
    """Write the files into *folder*, print the keys, and return the exit status."""
    keys = write_site(folder, url=url, origins=origins, repository=repository)
    if _is_in_overlay(folder.absolute()):
        write_cluster_key(folder)
    public_url, _ = _parse_urls(url, origins)
    report = json.dumps({"keys": keys}) if as_json else _report(folder.absolute(), public_url, keys)
    print(report)  # noqa: T201  # the result
    return 0


def write_site(
    folder: Path, *, url: str, origins: Sequence[str], repository: str | None
) -> dict[str, str]:
    """Write the files into *folder*, and return the API keys by their names."""
    if folder.exists() and (not folder.is_dir() or any(folder.iterdir())):
        raise SettingsError(f"{folder} exists and is not an empty folder; choose another")
    if repository and looks_like_host(repository):
        raise SettingsError(
            "--backup looks like a server, but would be a folder on this machine; begin it with "
            "s3: for a bucket, with sftp: for SSH, or with ./ for a folder"
        )
    folder = folder.absolute()
    public_url, allowed_origins = _parse_urls(url, origins)
    keys = {name: make_key() for name in _KEY_NAMES}
    texts = _from_templates(folder, public_url, allowed_origins, keys)
    texts["Caddyfile"] = _caddyfile(public_url)
    texts[BACKUP_FILE] = _backup_settings(absolute_repository(repository or ""))
    folder.mkdir(parents=True, exist_ok=True)
    folder.chmod(FOLDER_MODE)
    try:
        for name, text in texts.items():
            _write(folder / name, text, BACKUP_FILE_MODE if name == BACKUP_FILE else FILE_MODE)
        read_plans(read_settings({"PHOTO_SETTINGS_FILE": str(folder / SETTINGS_FILE)}))
    except BaseException:  # leave the folder empty, so that the command can be repeated
        for name in texts:
            (folder / name).unlink(missing_ok=True)
        raise
    return keys


def _parse_urls(url: str, origins: Sequence[str]) -> tuple[PublicUrl, Sequence[str]]:
    """Validate the options as the settings that they become."""
    variables = {"PHOTO_PUBLIC_URL": url, "PHOTO_ALLOWED_ORIGINS": " ".join(origins)}
    try:
        http = read_settings(variables).http
    except SettingsError as error:
        message = error.message.replace("PHOTO_PUBLIC_URL", "--url")
        raise SettingsError(message.replace("PHOTO_ALLOWED_ORIGINS", "--origin")) from None
    return http.public_url, http.allowed_origins


def _from_templates(
    folder: Path, url: PublicUrl, origins: Sequence[str], keys: Mapping[str, str]
) -> dict[str, str]:
    """Return the texts of the files that have a template, by file name."""
    values = {name: digest_of(key).hex() for name, key in keys.items()}
    values |= {
        "public_url": _quoted(url.text),
        "origins": _quoted(" ".join(origins)),
        "keys_file": _quoted(str(folder / "keys")),
        "presets_file": _quoted(str(folder / "presets.toml")),
        "signing_secret": secrets.token_hex(SECRET_BYTES),
    }
    texts = {}
    for name in (SETTINGS_FILE, "presets.toml", "keys"):
        template = (_TEMPLATES / name).read_text(encoding="utf-8")
        texts[name] = Template(template).substitute(values)
    return texts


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


def _is_in_overlay(folder: Path) -> bool:
    return folder.name == "site" and folder.with_name("kustomization.yaml").exists()


def _next_steps(folder: Path) -> str:
    if folder.name == "site" and folder.with_name("compose.yml").exists():
        return _COMPOSE_STEPS
    if _is_in_overlay(folder):
        return _CLUSTER_STEPS
    setting = f"PHOTO_SETTINGS_FILE={shlex.quote(str(folder / SETTINGS_FILE))}"
    return f"Next, start the roles and run every command with this setting:\n  {setting}"


def describe_keys(keys: Mapping[str, str]) -> str:
    return f"""\
Save these API keys now. They are shown only this once:
  website    {keys["website"]}  for your back end
  visitor    {keys["visitor"]}  for your back end's public pages
  moderator  {keys["moderator"]}  for your moderators
  admin      {keys["admin"]}  for you"""


def _report(folder: Path, url: PublicUrl, keys: Mapping[str, str]) -> str:
    return f"""\
Wrote the site's files into {folder}.

{describe_keys(keys)}

{_next_steps(folder)}

Doubtful photos wait for a moderator at {url.http("/#/review")}.

Check the repository and its access key in {BACKUP_FILE}. Then copy that file to another machine.
Without {BACKUP_FILE}, nobody can read your backups."""
