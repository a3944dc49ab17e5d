"""Read and write the files of a site. All paths are relative to its clone, the working folder."""

import os
import shutil
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Final, Self

from photo_pipeline.runtime.settings.restic import BACKUP_FILE
from photo_pipeline.runtime.site_folder import FOLDER_MODE, SETTINGS_FILE
from photo_pipeline.site.env_file import EnvFile, EnvLine, replace_file

SITE: Final = Path("site")
SETTINGS: Final = SITE / SETTINGS_FILE
KEYS: Final = SITE / "keys"
BACKUP_SETTINGS: Final = SITE / BACKUP_FILE
COPY_OF_DOT_ENV: Final = SITE / "compose.env"
"""A backup of a site that was not adopted has a copy of .env in this file."""
DOT_ENV: Final = Path(".env")
NEXT_DOT_ENV: Final = Path(".env.new")
"""The script checks the site with this file, and only then renames it to .env."""
UNFINISHED: Final = Path(".unfinished")
"""The state that the steps share with ``./photo-pipeline``, whose first lines list the entries."""
IN_CONTAINER: Final = Path("/run/site")

_NEW_SITE: Final = UNFINISHED / "site"
_BEGIN: Final = EnvLine(f"# ./photo-pipeline derives these lines from {SETTINGS}. Edit that file.")
_END: Final = EnvLine("# End of the derived lines.")


@dataclass(slots=True)
class DotEnv:
    """The file that Compose reads: the lines of this machine, and those that were derived."""

    own: EnvFile
    derived: EnvFile

    @classmethod
    def read(cls, path: Path = DOT_ENV) -> Self:
        lines = EnvFile.read(path).lines
        if _BEGIN not in lines or _END not in lines:
            return cls(EnvFile(each for each in lines if each not in (_BEGIN, _END)), EnvFile())
        begin = lines.index(_BEGIN)
        end = lines.index(_END)
        return cls(EnvFile(lines[:begin] + lines[end + 1 :]), EnvFile(lines[begin + 1 : end]))

    def get(self, name: str) -> str:
        return self.own.get(name) if name in self.own else self.derived.get(name)

    @property
    def text(self) -> str:
        block = [_BEGIN, *self.derived.lines, _END] if self.derived.lines else []
        return EnvFile([*self.own.lines, *block]).text

    def save(self, path: Path = DOT_ENV) -> None:
        replace_file(path, self.text)


@contextmanager
def new_site_folder() -> Iterator[Path]:
    """Yield an empty folder, and then move its content into ``site``.

    The settings are moved last, so a clone that has them has a whole site.
    """
    shutil.rmtree(_NEW_SITE, ignore_errors=True)
    _make_shared_folder(_NEW_SITE)
    try:
        yield _NEW_SITE
        _make_shared_folder(SITE)
        for entry in sorted(_NEW_SITE.iterdir(), key=lambda each: each.name == SETTINGS_FILE):
            target = SITE / entry.name
            if target.is_dir() and not target.is_symlink():
                shutil.rmtree(target)
            entry.replace(target)
    finally:
        shutil.rmtree(_NEW_SITE, ignore_errors=True)


def _make_shared_folder(folder: Path) -> None:
    """Let the roles read *folder*. The script runs this process in their group."""
    folder.mkdir(parents=True, exist_ok=True)
    os.chown(folder, -1, os.getegid())
    folder.chmod(FOLDER_MODE)


def note(text: str) -> None:
    print(text, file=sys.stderr)  # noqa: T201  # for the operator
