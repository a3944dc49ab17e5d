"""Write the settings for a move to a bucket, and carry a site's files to a further machine."""

import io
import os
import tarfile
from pathlib import Path
from typing import IO, Final

from photo_pipeline.errors import SettingsError, reading_setting
from photo_pipeline.runtime.settings.restic import BACKUP_FILE
from photo_pipeline.runtime.settings.s3_url import S3Url
from photo_pipeline.site.clone import (
    DOT_ENV,
    SETTINGS,
    SITE,
    UNFINISHED,
    DotEnv,
    new_site_folder,
)
from photo_pipeline.site.compose_files import (
    COMPOSE_FILE,
    SERVERS_ADDRESS,
    STORAGE_URL,
    WORKER,
    WORKER_FILES,
    is_elsewhere,
    listed_files,
)
from photo_pipeline.site.derivation import derived_lines
from photo_pipeline.site.env_file import PRIVATE_MODE, EnvFile, replace_file
from photo_pipeline.site.keys import CONSOLE_KEY
from photo_pipeline.site.questions import add_storage_key, has_storage_key

_PIPELINE_ENV: Final = Path("pipeline.env")
_ONLY_ON_FIRST_MACHINE: Final = ("MONGO_ROOT_PASSWORD", "PGVECTOR_PASSWORD", CONSOLE_KEY)


def plan_move(bucket: str, endpoint: str, region: str) -> bool:
    """Note the bucket's URL for the script; return whether the site still uses its volume."""
    url = f"s3://{bucket.removeprefix('s3://')}?endpoint={endpoint.rstrip('/')}&region={region}"
    with reading_setting("the bucket's URL"):
        S3Url.parse(url)
    _refuse_on_worker()
    settings = EnvFile.read(SETTINGS)
    storage = settings.get(STORAGE_URL)
    if storage.startswith("s3:") and storage != url:
        raise SettingsError(f"the photos are already in a bucket: {storage}")
    if storage != url and not has_storage_key(settings, url):
        add_storage_key(settings, url)
        settings.save(SETTINGS)
    UNFINISHED.mkdir(exist_ok=True)
    replace_file(UNFINISHED / "bucket-url", url)
    return storage != url


def use_bucket(url: str) -> None:
    settings = EnvFile.read(SETTINGS)
    settings.set(STORAGE_URL, url, comment="The photos: docs/operations/storage.md.")
    settings.save(SETTINGS)


def require_first_machine() -> None:
    """Raise SettingsError unless further machines could work for this site."""
    _refuse_on_worker()
    env = DotEnv.read()
    settings = EnvFile([*env.own.lines, *EnvFile.read(_PIPELINE_ENV).lines])
    settings.lines += EnvFile.read(SETTINGS).lines
    own_file = Path(settings.get("PIPELINE_ENV_FILE") or _PIPELINE_ENV)
    if own_file != _PIPELINE_ENV and not own_file.is_relative_to(SITE):
        raise SettingsError(
            f"a further machine would not get {own_file}; move its lines into {SETTINGS}, and "
            "remove PIPELINE_ENV_FILE"
        )
    if not is_elsewhere(settings.get(STORAGE_URL)):
        raise SettingsError(
            "a further machine cannot reach this machine's volume; first run: "
            "./photo-pipeline move-photos BUCKET ENDPOINT"
        )
    if not settings.get(SERVERS_ADDRESS):
        raise SettingsError(
            f"set {SERVERS_ADDRESS} in {SETTINGS} to this machine's IP address in the private "
            "network that it shares with the further machine"
        )


def _refuse_on_worker() -> None:
    if WORKER in listed_files(DotEnv.read().get(COMPOSE_FILE)):
        raise SettingsError(
            "this is a further machine; run the command on the site's first machine"
        )


def pack(output: IO[bytes]) -> None:
    """Write what workers need as a tar archive, without the secrets that they do not need."""
    lines = DotEnv.read().own.assignments.values()
    own = EnvFile(line for line in lines if line.name not in _ONLY_ON_FIRST_MACHINE)
    env = DotEnv(own, derived_lines(EnvFile.read(SETTINGS), WORKER_FILES, own))
    with tarfile.open(fileobj=output, mode="w|") as archive:
        for entry in sorted(SITE.iterdir()):
            archive.add(entry, entry.name, filter=_without_backup_secrets)
        if _PIPELINE_ENV.exists():
            archive.add(_PIPELINE_ENV, _beside_site(_PIPELINE_ENV))
        data = env.text.encode()
        member = tarfile.TarInfo(_beside_site(DOT_ENV))
        member.size = len(data)
        member.mode = PRIVATE_MODE
        archive.addfile(member, io.BytesIO(data))  # last, so that its arrival proves the rest


def _without_backup_secrets(member: tarfile.TarInfo) -> tarfile.TarInfo | None:
    return None if BACKUP_FILE in member.name else member  # also an editor's copy


def _beside_site(path: Path) -> str:
    """Return the name in the archive of a file that belongs into the clone, and not into site."""
    return f"clone-{path}"


def unpack(source: IO[bytes]) -> None:
    """Make this clone a further machine, from the archive that ``pack`` has written."""
    with new_site_folder() as folder:
        try:
            with tarfile.open(fileobj=source, mode="r|") as archive:
                archive.extractall(folder, filter="data")
        except tarfile.TarError as error:
            raise SettingsError(f"the site's files have not arrived: {error}") from None
        if not (folder / _beside_site(DOT_ENV)).exists():
            raise SettingsError("the site's files have not arrived completely")
        for path in (DOT_ENV, _PIPELINE_ENV):
            if os.path.lexists(folder / _beside_site(path)):
                (folder / _beside_site(path)).replace(path)
