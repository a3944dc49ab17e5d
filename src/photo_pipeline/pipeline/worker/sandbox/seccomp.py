"""Refuse the system calls that reach beyond a process: seccomp(2).

The filter is a BPF program. It sees the architecture, number and arguments of each call, but cannot
follow pointers. It is a denylist, because the calls that libraries need vary between versions.
It is assembled here because pyseccomp was last released in 2021, needs the system's libseccomp, and
cannot state "neither 0 nor this process" as one rule.
"""

import ctypes
import errno
import os
import platform
import struct
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple


class Instruction(NamedTuple):
    """A BPF instruction: opcode, instructions to skip if true and if false, and operand."""

    code: int
    if_true: int
    if_false: int
    value: int


# <linux/seccomp.h>, <linux/audit.h>, <linux/bpf_common.h>, <linux/sched.h>
_SET_MODE_FILTER: Final = 1
_ALL_THREADS: Final = 1 << 0
_SPEC_ALLOW: Final = 1 << 2
"""SPEC_ALLOW leaves the slow speculative store bypass mitigation off, as Linux does since 5.16."""
_ALLOW: Final = 0x7FFF0000
_FAIL: Final = 0x00050000

# opcodes
_LOAD: Final = 0x20
_IF_EQUAL: Final = 0x15
_IF_AT_LEAST: Final = 0x35
_IF_ANY_BIT: Final = 0x45
_RETURN: Final = 0x06

# offsets in struct seccomp_data
_NUMBER: Final = 0
_PLATFORM: Final = 4
_ARGUMENTS: Final = 16

_CLONE_THREAD: Final = 0x10000
_AF_UNIX: Final = 1
_DATAGRAMS: Final = 2  # the bit that only SOCK_DGRAM and SOCK_RAW have, among Unix sockets
_WRITING: Final = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC

PLATFORMS: Final = {"x86_64": 0xC000003E, "aarch64": 0xC00000B7}
"""The AUDIT_ARCH value of each supported platform."""

# Each system call below has a pair of numbers, in the order of PLATFORMS. None means that the
# platform lacks the call. The numbers are from <asm/unistd_64.h> and <asm-generic/unistd.h>.
# fmt: off
REFUSED: Final = {
    # network
    "socket": (41, 198), "connect": (42, 203), "bind": (49, 200), "listen": (50, 201),
    "accept": (43, 202), "accept4": (288, 242),
    # programs and processes
    "execve": (59, 221), "execveat": (322, 281), "fork": (57, None), "vfork": (58, None),
    "ptrace": (101, 117), "process_vm_readv": (310, 270), "process_vm_writev": (311, 271),
    "kcmp": (312, 272), "setpriority": (141, 140), "ioprio_set": (251, 30),
    # memory and queues that processes share by a number or name
    "shmget": (29, 194), "shmat": (30, 196), "shmctl": (31, 195), "msgget": (68, 186),
    "msgsnd": (69, 189), "msgrcv": (70, 188), "msgctl": (71, 187), "semget": (64, 190),
    "semop": (65, 193), "semtimedop": (220, 192), "semctl": (66, 191), "mq_open": (240, 180),
    "mq_unlink": (241, 181),
    # names of files, and folders
    "creat": (85, None), "truncate": (76, 45), "mkdir": (83, None), "mkdirat": (258, 34),
    "rmdir": (84, None), "unlink": (87, None), "unlinkat": (263, 35), "link": (86, None),
    "linkat": (265, 37), "symlink": (88, None), "symlinkat": (266, 36), "rename": (82, None),
    "renameat": (264, 38), "renameat2": (316, 276), "mknod": (133, None), "mknodat": (259, 33),
    # mode, owner, attributes and times of files, which Landlock does not restrict
    "chmod": (90, None), "fchmod": (91, 52), "fchmodat": (268, 53), "chown": (92, None),
    "fchown": (93, 55), "lchown": (94, None), "fchownat": (260, 54), "setxattr": (188, 5),
    "lsetxattr": (189, 6), "fsetxattr": (190, 7), "removexattr": (197, 14),
    "lremovexattr": (198, 15), "fremovexattr": (199, 16), "utime": (132, None),
    "utimes": (235, None), "futimesat": (261, None), "utimensat": (280, 88),
    # other ways to reach files or to learn their names
    "name_to_handle_at": (303, 264), "open_by_handle_at": (304, 265), "inotify_init": (253, None),
    "inotify_init1": (294, 26), "fanotify_init": (300, 262), "mount": (165, 40),
    "umount2": (166, 39),
    # parts of the kernel with many past vulnerabilities, which no decoder needs
    "unshare": (272, 97), "setns": (308, 268), "bpf": (321, 280), "perf_event_open": (298, 241),
    "userfaultfd": (323, 282), "add_key": (248, 217), "request_key": (249, 218),
    "keyctl": (250, 219), "io_setup": (206, 0),
}
SELF_ONLY: Final = {
    # The first argument is a process, and must be this one: signals, limits, CPU affinity.
    "kill": (62, 129), "tkill": (200, 130), "tgkill": (234, 131), "rt_sigqueueinfo": (129, 138),
    "rt_tgsigqueueinfo": (297, 240), "prlimit64": (302, 261), "sched_setaffinity": (203, 122),
    "sched_setparam": (142, 118), "sched_setscheduler": (144, 119), "sched_setattr": (314, 274),
    "migrate_pages": (256, 238), "move_pages": (279, 239),
}
# fmt: on
OPEN: Final = (2, None)
OPENAT: Final = (257, 56)
CLONE: Final = (56, 220)
FCNTL: Final = (72, 25)
IOCTL: Final = (16, 29)
SOCKETPAIR: Final = (53, 199)
_REFUSED_COMMANDS: Final = {
    # F_SETOWN and F_SETOWN_EX choose the process that gets the signals of a file.
    FCNTL: (8, 15),
    # FIOSETOWN and SIOCSPGRP do the same. TIOCSTI and TIOCLINUX type into the terminal.
    IOCTL: (0x8901, 0x8902, 0x5412, 0x541C),
}
FIRST_UNIFIED_CALL: Final = 424
"""Calls added since Linux 5.1 start at this number on all platforms. The filter responds to them
with ENOSYS, so that libraries fall back to older calls."""


def restrict_calls(libc: ctypes.CDLL) -> bool:
    """Refuse harmful system calls in this process, permanently; return whether it worked."""
    machine = platform.machine()
    if machine not in PLATFORMS:
        return False
    instructions = filter_for(machine, os.getpid())
    code = [struct.pack("=HBBI", *instruction) for instruction in instructions]  # sock_filter
    program = ctypes.create_string_buffer(b"".join(code))
    seccomp_call = {"x86_64": 317, "aarch64": 277}[machine]  # the number of the system call
    program_header = struct.pack("@HP", len(code), ctypes.addressof(program))  # struct sock_fprog
    # Try again without _SPEC_ALLOW if the first call fails, because gVisor refuses that flag.
    flag_choices = (_ALL_THREADS | _SPEC_ALLOW, _ALL_THREADS)
    return any(
        libc.syscall(seccomp_call, _SET_MODE_FILTER, flags, program_header) == 0
        for flags in flag_choices
    )


def filter_for(machine: str, pid: int) -> list[Instruction]:
    """Return the filter for the process *pid* on *machine*, a key of PLATFORMS."""
    column = list(PLATFORMS).index(machine)

    def when(call: Sequence[int | None], *then: Instruction) -> Iterator[Instruction]:
        """Yield instructions that run *then* only for *call*; *then* must end with a result."""
        number = call[column]
        if number is not None:
            yield _test(_IF_EQUAL, number, skip_if_false=len(then))
            yield from then

    allow = _result(_ALLOW)
    refuse = _result(_FAIL | errno.EPERM)
    code = [
        _load(_PLATFORM),
        _test(_IF_EQUAL, PLATFORMS[machine], skip_if_true=1),
        refuse,  # calls of another ABI, such as the 32-bit one, have other numbers
        _load(_NUMBER),
        _test(_IF_AT_LEAST, FIRST_UNIFIED_CALL, skip_if_false=1),
        _result(_FAIL | errno.ENOSYS),
    ]
    for call in REFUSED.values():
        code += when(call, refuse)

    # Each test below jumps to ``allow`` or ``refuse`` as its name says, or else falls through.
    allow_zero = _test(_IF_EQUAL, 0, skip_if_true=2)  # pid 0 is this process or its group
    allow_own_pid = _test(_IF_EQUAL, pid, skip_if_true=1)
    for call in SELF_ONLY.values():
        code += when(call, _argument(0), allow_zero, allow_own_pid, refuse, allow)

    allow_unless_writing = _test(_IF_ANY_BIT, _WRITING, skip_if_false=1)
    for call, flags_position in ((OPEN, 1), (OPENAT, 2)):
        code += when(call, _argument(flags_position), allow_unless_writing, refuse, allow)

    allow_thread = _test(_IF_ANY_BIT, _CLONE_THREAD, skip_if_true=1)
    code += when(CLONE, _argument(0), allow_thread, refuse, allow)

    # Allow pairs of Unix stream sockets, which event loops need. Refuse datagram sockets, because
    # they can send to any other socket even if they are paired.
    refuse_unless_unix = _test(_IF_EQUAL, _AF_UNIX, skip_if_false=2)
    allow_unless_datagrams = _test(_IF_ANY_BIT, _DATAGRAMS, skip_if_false=1)
    pair_tests = (_argument(0), refuse_unless_unix, _argument(1), allow_unless_datagrams)
    code += when(SOCKETPAIR, *pair_tests, refuse, allow)

    for call, commands in _REFUSED_COMMANDS.items():
        refuse_commands = [  # a match skips the remaining tests and ``allow``
            _test(_IF_EQUAL, command, skip_if_true=len(commands) - index)
            for index, command in enumerate(commands)
        ]
        code += when(call, _argument(1), *refuse_commands, allow, refuse)
    return [*code, allow]


def _test(opcode: int, value: int, *, skip_if_true: int = 0, skip_if_false: int = 0) -> Instruction:
    """Compare the loaded number with *value*, then skip the given number of instructions."""
    return Instruction(opcode, skip_if_true, skip_if_false, value)


def _load(offset: int) -> Instruction:
    return Instruction(_LOAD, if_true=0, if_false=0, value=offset)


def _argument(number: int) -> Instruction:
    """Load the lower half of an argument; flags, process ids and commands need no more."""
    return _load(_ARGUMENTS + 8 * number)


def _result(value: int) -> Instruction:
    return Instruction(_RETURN, if_true=0, if_false=0, value=value)
