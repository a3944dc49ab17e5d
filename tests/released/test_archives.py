"""The archives of stored data depend only on the names and contents of their files."""

import lzma
import shutil
from pathlib import Path

from released.archives import ARCHIVE, pack, stored_by
from released.releases import RELEASES


def test_packing_again_gives_the_same_archive(tmp_path: Path) -> None:
    release = RELEASES[1]  # the smallest
    copy = shutil.copytree(stored_by(release), tmp_path / "copy", copy_function=shutil.copyfile)
    (copy / "documents.json").chmod(0o600)
    pack(copy, tmp_path / ARCHIVE)
    # Another version of xz may compress differently.
    packed = lzma.decompress((tmp_path / ARCHIVE).read_bytes())
    assert packed == lzma.decompress((release / ARCHIVE).read_bytes())
