"""Choose the Compose files that follow from a site's settings, and list their variables."""

import re
import shlex
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Final

from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.text.user_input import find_similar
from photo_pipeline.site.clone import SETTINGS
from photo_pipeline.site.env_file import EnvFile

OPTIONS: Final = "SITE_OPTIONS"
COMPOSE_FILE: Final = "COMPOSE_FILE"
SERVERS_ADDRESS: Final = "SERVERS_ADDRESS"
STORAGE_URL: Final = "PHOTO_STORAGE_URL"
REPLICAS: Final = ("RESIZE_REPLICAS", "WATERMARK_REPLICAS", "DETECT_REPLICAS")

BASE: Final = "compose.yml"
_FOLDER: Final = "deploy/compose"
SMALL: Final = f"{_FOLDER}/small.yml"
SITE_FILE: Final = f"{_FOLDER}/site.yml"
BUCKET: Final = f"{_FOLDER}/bucket.yml"
SERVERS: Final = f"{_FOLDER}/servers.yml"
CADDY: Final = f"{_FOLDER}/caddy.yml"
NIGHTLY: Final = f"{_FOLDER}/nightly.yml"
VARNISH: Final = f"{_FOLDER}/varnish.yml"
PGVECTOR: Final = f"{_FOLDER}/pgvector.yml"
WORKER: Final = f"{_FOLDER}/worker.yml"
WORKER_FILES: Final = (BASE, SMALL, SITE_FILE, WORKER)

_OFFERED: Final = {Path(file).stem: file for file in (CADDY, NIGHTLY, VARNISH, PGVECTOR)}
_BY_NAME: Final = _OFFERED | {"site": SITE_FILE, "bucket": BUCKET}
"""An adopted site may name these two, to keep the order of its files or a role's network."""
_OWN_S3_SERVER: Final = "endpoint=http://s3:"  # on the roles' closed network
_VARIABLE: Final = re.compile(r"(?<!\$)\$\{?([A-Za-z_]\w*)")


def files_for(settings: EnvFile) -> list[str]:
    """Return the files of a first machine, in the order in which Compose must merge them."""
    options = chosen_files(settings)
    implied = [BASE]
    if not any(map(settings.get, REPLICAS)) and PGVECTOR not in options:
        implied.append(SMALL)  # it replaces a list to which the later files add
    implied.append(SITE_FILE)
    if has_bucket(settings):
        implied.append(BUCKET)
    if settings.get(SERVERS_ADDRESS):
        implied.append(SERVERS)
    return [file for file in implied if file not in options] + options


def has_bucket(settings: EnvFile) -> bool:
    """Return whether the roles need a connection to another machine for their storages."""
    return is_elsewhere(settings.get(STORAGE_URL)) or is_elsewhere(
        settings.get("PHOTO_ARCHIVE_URL")
    )


def is_elsewhere(storage_url: str) -> bool:
    """Return whether *storage_url* names a bucket on another machine."""
    return storage_url.startswith(("s3:", "https:")) and _OWN_S3_SERVER not in storage_url


def chosen_files(settings: EnvFile) -> list[str]:
    """Return the files that SITE_OPTIONS names."""
    options = option_words(settings.get(OPTIONS))
    for word in options:
        _require_option(word)
    return list(dict.fromkeys(options.values()))


def option_words(value: str) -> dict[str, str]:
    """Return the file that each word in a value of SITE_OPTIONS stands for."""
    try:
        words = shlex.split(value.replace(",", " "))
    except ValueError:
        raise SettingsError(f"{SETTINGS}: {OPTIONS} lacks a closing quote") from None
    return {word: _BY_NAME.get(_option_name(word), word.removeprefix("./")) for word in words}


def _option_name(word: str) -> str:
    return word.removeprefix(f"{_FOLDER}/").removesuffix(".yml").lower()


def _require_option(word: str) -> None:
    name = _option_name(word)
    is_outside = word.startswith(("/", "../"))  # only Compose can see such a file
    is_own_file = Path(word).is_file() and not word.startswith(_FOLDER)
    if name in _BY_NAME or is_outside or is_own_file:
        return
    similar = find_similar(name, _OFFERED)
    remedy = f"did you mean {similar}?" if similar else f"the options are {', '.join(_OFFERED)}"
    raise SettingsError(
        f"{SETTINGS}: {OPTIONS} has {word}, which is neither an option nor your file; {remedy}"
    )


def set_options(settings: EnvFile, files: Iterable[str]) -> None:
    """Make SITE_OPTIONS name *files*."""
    names = {file: name for name, file in _BY_NAME.items()}
    words = (names.get(file, file) for file in dict.fromkeys(files))
    value = " ".join(f'"{word}"' if " " in word else word for word in words)
    comment = "Further containers: docs/operations/containers.md#options."
    settings.set(OPTIONS, value, comment=comment)


def listed_files(compose_file: str) -> list[str]:
    """Return the files in a value of COMPOSE_FILE, with ours relative to the clone."""
    files = [file.removeprefix("./") for file in compose_file.split(":") if file]
    if not files:
        return []
    clone = files[0].removesuffix(BASE)  # empty, unless somebody has written absolute paths
    return [file.removeprefix(clone) for file in files]


def override_files() -> list[str]:
    """Return the file that Compose adds by itself, as long as COMPOSE_FILE is not set."""
    found = sorted(Path().glob("*compose.override.y*ml"))
    return [str(file) for file in found[:1]]


def built_in_variables() -> set[str]:
    """Return the variables that our Compose files read from .env."""
    files = [Path(BASE), Path("deploy/base/image.yml"), *Path(_FOLDER).glob("*.yml")]
    return _variables_in(files) | {"COMPOSE_PROFILES"}


def variables_of(files: Sequence[str]) -> set[str]:
    return _variables_in(map(Path, files))


def forwarded_settings() -> set[str]:
    """Return the settings that reach the roles from .env, unless a settings file has them."""
    return _variables_in(Path(_FOLDER).rglob("*.env"))


def _variables_in(files: Iterable[Path]) -> set[str]:
    texts = (file.read_text(errors="replace") for file in files if file.is_file())
    return {name for text in texts for name in _VARIABLE.findall(text)}
