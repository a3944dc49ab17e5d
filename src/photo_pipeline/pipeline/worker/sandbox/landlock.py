"""Restrict the files, processes and TCP ports that a process can use: landlock(7).

The package landlockpy could do this, but it is at version 0.2 and hardly used, which is too little
for a security barrier. So this module makes the three system calls itself. Constants are from
<linux/landlock.h>, and equal on every platform.
"""

import ctypes
import os
import struct
from collections.abc import Iterable
from pathlib import Path
from typing import Final

_CREATE_RULESET: Final = 444
_ADD_RULE: Final = 445
_RESTRICT_SELF: Final = 446
_GET_VERSION: Final = 1
_PATH_BENEATH: Final = 1

_READ_FILE: Final = 1 << 2
_READ_DIR: Final = 1 << 3
_FILE_RIGHTS: Final = {1: 13, 2: 14, 3: 15, 5: 16, 9: 17}
"""The number of file access rights, by the first ABI version that has them."""
_TCP: Final = 0b11  # bind and connect
_TCP_SINCE: Final = 4
_SCOPES: Final = 0b11  # abstract Unix sockets, signals
_SCOPES_SINCE: Final = 6


def restrict_files(libc: ctypes.CDLL, readable: Iterable[Path]) -> bool:
    """Restrict this thread to reading the *readable* paths; return whether it worked.

    The thread also loses access to the memory and environment of other processes, and to TCP.
    """
    version = libc.syscall(_CREATE_RULESET, None, 0, _GET_VERSION)
    if version < 1:
        return False
    right_count = max(count for since, count in _FILE_RIGHTS.items() if since <= version)
    # A ruleset denies every right that it handles, except where a rule allows it.
    all_file_rights = (1 << right_count) - 1
    handled_rights = [all_file_rights]
    if version >= _TCP_SINCE:
        handled_rights.append(_TCP)
    if version >= _SCOPES_SINCE:
        handled_rights.append(_SCOPES)
    # struct landlock_ruleset_attr has a 64-bit mask for each kind of right that the kernel knows.
    attributes = struct.pack(f"={len(handled_rights)}Q", *handled_rights)
    ruleset_fd = libc.syscall(_CREATE_RULESET, attributes, len(attributes), 0)
    if ruleset_fd < 0:
        return False
    try:
        for path in readable:
            _allow(libc, ruleset_fd, path)
        status: int = libc.syscall(_RESTRICT_SELF, ruleset_fd, 0)
        return status == 0
    finally:
        os.close(ruleset_fd)


def _allow(libc: ctypes.CDLL, ruleset_fd: int, path: Path) -> None:
    try:
        path_fd = os.open(path, os.O_PATH | os.O_CLOEXEC)
    except OSError:
        return
    rights = (_READ_FILE | _READ_DIR) if path.is_dir() else _READ_FILE
    rule = struct.pack("=Qi", rights, path_fd)  # struct landlock_path_beneath_attr
    libc.syscall(_ADD_RULE, ruleset_fd, _PATH_BENEATH, rule, 0)
    os.close(path_fd)
