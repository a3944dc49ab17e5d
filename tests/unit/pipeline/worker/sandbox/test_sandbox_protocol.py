"""Packets between a worker and its child processes, including invalid ones."""

import fcntl
import importlib.util
import os
import socket
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from photo_pipeline.pipeline.worker.sandbox import protocol
from photo_pipeline.pipeline.worker.sandbox.protocol import SandboxPacket
from photo_pipeline.runtime.memfd import create_memfd

Pair = tuple[socket.socket, socket.socket]


@pytest.fixture
def pair() -> Iterator[Pair]:
    ours, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    with ours, theirs:
        yield ours, theirs


def test_a_packet_arrives_with_its_blobs_and_files(pair: Pair, tmp_path: Path) -> None:
    stored = tmp_path / "photo"
    stored.write_bytes(b"stored")
    blobs = [b"x" * 3_000_000, b"", b"y"]
    with stored.open("rb") as file:
        protocol.send(pair[0], SandboxPacket({"n": 1}, blobs), [file])
    frame, lent = protocol.receive(pair[1])
    with frame, lent:
        assert lent.read() == b"stored"
        header, received = protocol.read(frame)
    assert (header["n"], received) == (1, blobs)


def test_protocol_works_without_memfd_names(pair: Pair, monkeypatch: pytest.MonkeyPatch) -> None:
    """Pythons from conda-forge have no names for seals, and no os.memfd_create."""
    for module in (fcntl, os):
        for name in [name for name in dir(module) if "SEAL" in name or name.startswith("memfd")]:
            monkeypatch.delattr(module, name)
    found = importlib.util.spec_from_file_location("there", protocol.__file__)
    there = importlib.util.module_from_spec(found)
    found.loader.exec_module(there)
    there.send(pair[0], there.SandboxPacket({"n": 1}))
    (frame,) = there.receive(pair[1])
    with frame:
        assert there.read(frame).header["n"] == 1


def test_receive_returns_nothing_after_the_sender_closes(pair: Pair) -> None:
    pair[0].close()
    assert protocol.receive(pair[1]) == []


# <linux/fcntl.h>: some Pythons lack these names, and os.memfd_create.
SEAL, SHRINK, GROW, WRITE = 1, 2, 4, 8
SEALS = SHRINK | GROW | WRITE


def _frame(content: bytes, seals: int = SEALS) -> int:
    descriptor = create_memfd("packet")
    os.write(descriptor, content)
    fcntl.fcntl(descriptor, protocol._ADD_SEALS, seals)
    return descriptor


def _pipe() -> int:
    reading, writing = os.pipe()
    os.close(writing)
    return reading


HEADER = b'{"sizes": [2]}'


@pytest.mark.parametrize(
    "descriptor",
    [
        lambda: _frame(b""),
        lambda: _frame(b"\xff\xff\xff\xff{}"),
        lambda: _frame(b"\0\0\0\x02[]"),
        lambda: _frame(b"\0\0\0\x0e" + HEADER),
        lambda: _frame(b"\0\0\0\x0f" + b'{"sizes": [-2]}'),
        lambda: _frame(b"\0\0\0\x0e" + HEADER + b"ab", 0),  # complete, but could still change
        lambda: _frame(b"\0\0\0\x0e" + HEADER + b"ab", GROW | SHRINK),
        _pipe,  # a reader would wait for ever
    ],
    ids=["empty", "endless", "other", "cut", "negative", "unsealed", "writable", "pipe"],
)
def test_an_invalid_packet_is_refused(descriptor: Callable[[], int]) -> None:
    with os.fdopen(descriptor(), "rb", buffering=0) as file, pytest.raises(ValueError):  # noqa: PT011
        protocol.read(file)


@pytest.mark.parametrize("header", [b'{"sizes": [1e999]}', b"[" * 500_000], ids=["inf", "nested"])
def test_a_header_beyond_the_limits_of_python_is_refused(header: bytes) -> None:
    content = len(header).to_bytes(4) + header
    with (
        os.fdopen(_frame(content), "rb", buffering=0) as file,
        pytest.raises(ValueError, match="invalid packet"),
    ):
        protocol.read(file)


def test_a_packet_may_have_more_seals() -> None:
    """The kernel adds one of its own if the sysctl vm.memfd_noexec is set."""
    content = b"\0\0\0\x0e" + HEADER + b"ab"
    with os.fdopen(_frame(content, SEALS | SEAL), "rb", buffering=0) as file:
        assert protocol.read(file).blobs == [b"ab"]
