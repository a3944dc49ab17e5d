"""Restrict the files, processes and TCP ports that a process can use: landlock(7).

The ``landlock`` package is a pre-release without TCP rules and scopes, so this module makes the
three system calls itself. Constants are from <linux/landlock.h>, and equal on every platform.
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
    handled = [all_file_rights]
    if version >= _TCP_SINCE:
        handled.append(_TCP)
    if version >= _SCOPES_SINCE:
        handled.append(_SCOPES)
    # struct landlock_ruleset_attr has a 64-bit mask for each kind of right that the kernel knows.
    attributes = struct.pack(f"={len(handled)}Q", *handled)
    rules = libc.syscall(_CREATE_RULESET, attributes, len(attributes), 0)
    if rules < 0:
        return False
    try:
        for path in readable:
            _allow(libc, rules, path)
        return not libc.syscall(_RESTRICT_SELF, rules, 0)
    finally:
        os.close(rules)


def _allow(libc: ctypes.CDLL, rules: int, path: Path) -> None:
    try:
        opened = os.open(path, os.O_PATH | os.O_CLOEXEC)
    except OSError:
        return
    allowed = (_READ_FILE | _READ_DIR) if path.is_dir() else _READ_FILE
    rule = struct.pack("=Qi", allowed, opened)  # struct landlock_path_beneath_attr
    libc.syscall(_ADD_RULE, rules, _PATH_BENEATH, rule, 0)
    os.close(opened)
