"""Exchange packets between a worker and its child processes, as memfd files.

A packet is a JSON header and blobs. It never contains pickled objects, because an attacker who has
taken over a child process must not be able to run code in its parent.

The packet is written to a memfd file, and a Unix socket passes its descriptor on, together
with the descriptors of stored files that the child may read. A pipe would copy a picture in pieces
and wake both sides for each piece. For a photo of 4 MB, that takes 12 ms of CPU instead of 2 ms.
"""

import fcntl
import json
import os
import socket
import struct
from collections.abc import Mapping, Sequence
from typing import Any, BinaryIO, Final, NamedTuple

from photo_pipeline.runtime.memfd import create_memfd

MAX_HEADER_BYTES: Final = 4 * 1024 * 1024  # facts are small; pictures travel as blobs
MAX_REQUEST_BYTES: Final = 64 * 1024 * 1024  # a request's header may contain a preset's logos
MAX_FILES: Final = 250  # unix(7): at most 253 descriptors per message
MAX_BUSY_GROWTH_BYTES: Final = 192 << 20
"""A busy child process keeps so much free memory, because its next photo reuses it. Getting it from
the system again makes a JPEG of 24 megapixels take 40 % longer."""
OUT_OF_MEMORY_STATUS: Final = 127
"""The exit status of a child process that has run out of memory. glibc exits with the same status
if it cannot allocate thread-local storage."""

_LENGTH: Final = struct.Struct("!I")  # a packet begins with the length of its header, in 4 bytes
_PAYLOAD: Final = b"\0"  # a message needs at least one byte beside its descriptors

# Python builds for old systems, such as conda-forge's, lack these constants of <linux/fcntl.h>.
_ADD_SEALS: Final = 1033
_GET_SEALS: Final = 1034
_SEALS: Final = 0x2 | 0x4 | 0x8  # against shrinking, growing and writing


class SandboxPacket(NamedTuple):
    """A JSON header, and the blobs that it describes."""

    header: Mapping[str, Any]
    blobs: Sequence[bytes] = ()


def send(channel: socket.socket, packet: SandboxPacket, files: Sequence[BinaryIO] = ()) -> None:
    """Send *packet*, and *files* that the receiver may read."""
    sizes = [len(blob) for blob in packet.blobs]
    header_json = json.dumps({**packet.header, "sizes": sizes}).encode()
    with os.fdopen(create_memfd("packet"), "wb") as file:
        file.writelines([_LENGTH.pack(len(header_json)), header_json, *packet.blobs])
        file.flush()
        # Seal the file, so that it cannot change while the receiver reads it.
        fcntl.fcntl(file, _ADD_SEALS, _SEALS)
        socket.send_fds(channel, [_PAYLOAD], [f.fileno() for f in (file, *files)])


def receive(channel: socket.socket) -> list[BinaryIO]:
    """Return a packet's file and the files sent with it; empty if the socket is closed."""
    _, descriptors, _, _ = socket.recv_fds(
        channel, len(_PAYLOAD), 1 + MAX_FILES, socket.MSG_CMSG_CLOEXEC
    )
    return [os.fdopen(descriptor, "rb", buffering=0) for descriptor in descriptors]


def read(file: BinaryIO, max_header_bytes: int = MAX_HEADER_BYTES) -> SandboxPacket:
    """Return the packet in *file*, which is not trusted; raise ValueError if invalid."""
    try:
        # Check the seals first: reading a pipe, for example, could block for ever.
        # There may be more seals: the sysctl vm.memfd_noexec adds one.
        if (fcntl.fcntl(file, _GET_SEALS) & _SEALS) != _SEALS:
            raise ValueError("invalid packet: not sealed")
        file.seek(0)  # the other process has left the position at the end
        (header_size,) = _LENGTH.unpack(file.read(_LENGTH.size))
        header = json.loads(file.read(min(header_size, max_header_bytes)))
        blob_sizes = [int(size) for size in header["sizes"]]
        file_size = os.fstat(file.fileno()).st_size
    except (OSError, struct.error, KeyError, TypeError, OverflowError, RecursionError) as error:
        raise ValueError(f"invalid packet: {error}") from error
    announced_size = _LENGTH.size + header_size + sum(blob_sizes)
    if announced_size != file_size or min(blob_sizes, default=0) < 0:
        raise ValueError("invalid packet: wrong size")
    return SandboxPacket(header, [file.read(size) for size in blob_sizes])
