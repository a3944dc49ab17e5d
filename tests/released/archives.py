"""Pack and unpack the data that a release has stored. As loose files, it takes megabytes."""

import atexit
import io
import shutil
import tarfile
from functools import cache
from pathlib import Path
from tempfile import mkdtemp

ARCHIVE = "stored.tar.xz"
SITE_ARCHIVE = "site.tar.xz"
SITE_HOME = Path("/srv/photo-pipeline")
"""The folder that the files in SITE_ARCHIVE name."""


def pack(folder: Path, archive: Path) -> None:
    """Write the files of *folder* without times, owners or modes: equal files give equal bytes."""
    with tarfile.open(archive, "w:xz") as tar:
        for path in sorted(filter(Path.is_file, folder.rglob("*"))):
            content = path.read_bytes()
            member = tarfile.TarInfo(path.relative_to(folder).as_posix())
            member.size = len(content)
            tar.addfile(member, io.BytesIO(content))


@cache
def stored_by(release: Path) -> Path:
    """Return a temporary folder with the data of *release*. Tests share it, so only read it."""
    folder = Path(mkdtemp(prefix=f"stored-{release.name}-"))
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    extract(release / ARCHIVE, folder)
    return folder


def extract(archive: Path, folder: Path) -> None:
    with tarfile.open(archive) as tar:
        tar.extractall(folder, filter="data")
