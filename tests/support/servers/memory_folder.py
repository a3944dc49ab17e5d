"""Keep the files of servers in memory.

Each test creates dozens of queues and indexes, and the servers flush each of them. On a busy disk,
other operations then wait beyond their time limit. A killed server loses no more and no less here
than on a disk, because the kernel keeps what the server has written in both cases.
"""

import os
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

MEMORY = Path("/dev/shm")  # noqa: S108  # only for a private folder
FREE_BYTES = 8 * 2**30  # several times what the servers of all test processes write


@contextmanager
def memory_folder(on_disk: Path) -> Iterator[Path]:
    """Yield a folder in memory, and keep its logs in *on_disk*. Without room, yield *on_disk*."""
    if not os.access(MEMORY, os.W_OK) or shutil.disk_usage(MEMORY).free < FREE_BYTES:
        yield on_disk
        return
    with tempfile.TemporaryDirectory(prefix="photo-pipeline-tests-", dir=MEMORY) as folder:
        yield Path(folder)
        databases = shutil.ignore_patterns("db", "mnesia")
        shutil.copytree(folder, on_disk, ignore=databases, dirs_exist_ok=True)
