"""Confine a child process before it decodes its first untrusted file.

An attacker who takes over a decoder can then only compute, read the files of the program, and use
what the process has open: the socket to the worker, and standard error. No root is needed.

Landlock restricts files and other processes, seccomp refuses system calls. The two overlap where
possible, because a kernel or container may lack one of them.
"""

import ctypes
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Final, Literal

from photo_pipeline.pipeline.worker.sandbox.landlock import restrict_files
from photo_pipeline.pipeline.worker.sandbox.seccomp import restrict_calls

Barrier = Literal["landlock", "seccomp"]

# <linux/prctl.h>, <linux/capability.h>
_PR_SET_DUMPABLE: Final = 4
_PR_SET_NO_NEW_PRIVS: Final = 38
_CAPABILITY_VERSION_3: Final = 0x20080522
_CAP_DAC_READ_SEARCH: Final = 1 << 2

_SYSTEM_FILES: Final = (
    "/dev/null",
    "/dev/urandom",
    "/etc/ld.so.cache",  # where the loader looks for libraries
    "/etc/localtime",
    "/usr/share/zoneinfo",
    "/proc/cpuinfo",
    "/sys/devices/system/cpu",
)


def confine() -> tuple[Barrier, ...]:
    """Confine this process permanently, and return the barriers that the system does not have.

    Call it before other threads start, because Landlock restricts only the calling thread.
    """
    libc = ctypes.CDLL(None, use_errno=True)
    has_failed = libc.prctl(_PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0
    if has_failed:  # both barriers require "no new privileges", so both are missing
        return "landlock", "seccomp"
    _drop_capabilities(libc)
    hide_process()  # from the other child processes, which have other people's photos
    single_threaded = len(list(Path("/proc/self/task").iterdir())) == 1
    missing: list[Barrier] = []
    if not restrict_files(libc, program_files()) or not single_threaded:
        missing.append("landlock")
    if not restrict_calls(libc):
        missing.append("seccomp")
    return tuple(missing)


def hide_process() -> None:
    """Hide the memory and environment of this process from others of the same user.

    A process with CAP_SYS_PTRACE, such as a process of root, still sees them.
    """
    ctypes.CDLL(None).prctl(_PR_SET_DUMPABLE, 0, 0, 0, 0)


def program_files() -> Iterator[Path]:
    """Yield the paths that stay readable: modules, shared libraries, and a few system files.

    ``sys.path`` is not used, because it can contain the working directory, with any files in it.
    """
    yield from map(Path, _SYSTEM_FILES)
    # Yield the folders from which the top-level modules and packages were imported.
    modules = [module for name, module in sys.modules.items() if "." not in name]
    files = [getattr(module, "__file__", None) for module in modules]
    sources = {Path(file) for file in files if file}
    yield from {file.parent.parent if file.stem == "__init__" else file.parent for file in sources}

    # Yield the folders of the shared libraries that are loaded.
    mapped = Path("/proc/self/maps").read_text(encoding="utf-8", errors="surrogateescape")
    # The sixth column of an executable mapping is the path of its library, if it has one.
    paths = (line.split(maxsplit=5)[-1] for line in mapped.splitlines() if "r-xp" in line)
    yield from {Path(path).parent for path in paths if path.startswith("/")}


def _drop_capabilities(libc: ctypes.CDLL) -> None:
    """Drop all capabilities, except the one that allows reading files of any owner."""
    header = (ctypes.c_uint32 * 2)(_CAPABILITY_VERSION_3, 0)  # version, pid (0: this thread)
    sets = (ctypes.c_uint32 * 6)()  # effective, permitted, inheritable: low words, then high words
    libc.capget(header, sets)
    _, permitted, *_ = sets
    kept = permitted & _CAP_DAC_READ_SEARCH
    libc.capset(header, (ctypes.c_uint32 * 6)(kept, kept))  # effective, permitted; the rest is 0
