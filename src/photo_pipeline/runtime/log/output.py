"""Write log lines without waiting for a slow reader."""

import atexit
import os
import select
import stat
import threading
from contextlib import suppress
from typing import Final, TextIO

import structlog

log = structlog.get_logger()

MAX_WAITING_BYTES: Final = 1024 * 1024  # a few thousand lines, for a slow reader
LAST_LINES_S: Final = 1.0  # at exit, wait this long for the reader


class LogOutput:
    """Write to *stream*, usually standard error, from any thread.

    A line is written at once if there is room in the pipe. If the reader stalls, a thread waits for
    it, so that the event loop is not blocked. Lines that do not fit into MAX_WAITING_BYTES are
    dropped and counted. Lines that cannot be written at all (full disk, closed pipe) are lost.
    """

    def __init__(self, stream: TextIO) -> None:
        self._stream = stream
        self._lock = threading.RLock()  # re-entrant: a finalizer may log in the middle of a write
        self._waiting = bytearray()
        self._dropped = 0
        self._thread: threading.Thread | None = None
        self._poll = select.poll()
        try:
            self._descriptor, self._may_block = _reopen(stream.fileno())
        except OSError, ValueError:  # a stream without a descriptor, as in tests
            self._descriptor = -1
        else:
            self._poll.register(self._descriptor, select.POLLOUT)

    def write(self, text: str) -> int:
        """Write *text*, which consists of whole lines."""
        if self._descriptor < 0:
            with suppress(OSError, ValueError):
                self._stream.write(text)
            return len(text)
        line: bytes | memoryview = text.encode(errors="backslashreplace")
        with self._lock:
            if self._thread is None and not self._waiting:
                line = self._write_now(line)
            if line:
                self._enqueue(line)
        return len(text)

    def flush(self) -> None:
        """Do nothing: ``write`` has already written as much as the reader accepts."""

    def _write_now(self, data: bytes | memoryview) -> memoryview:
        """Write what the reader has room for, and return the rest."""
        rest = memoryview(data)
        try:
            if self._may_block:
                # A descriptor that polls as writable accepts PIPE_BUF bytes without blocking.
                while rest and self._poll.poll(0):
                    written = os.write(self._descriptor, rest[: select.PIPE_BUF])
                    rest = rest[written:]
            else:
                while rest:
                    written = os.write(self._descriptor, rest)
                    rest = rest[written:]
        except BlockingIOError:
            pass
        except OSError:
            return memoryview(b"")  # the data cannot be written at all: drop it
        return rest

    def _enqueue(self, line: bytes | memoryview) -> None:
        """Queue *line* for the thread, or drop it if the buffer is full.

        Once a line is dropped, so are all lines until the reader has caught up. This leaves a
        single gap in the log.
        """
        if self._dropped or len(self._waiting) + len(line) > MAX_WAITING_BYTES:
            self._dropped += 1
        else:
            self._waiting += line
        if self._thread is None:  # also after a drop, which only the thread reports and ends
            thread = threading.Thread(target=self._catch_up, name="log", daemon=True)
            with suppress(RuntimeError):  # too many threads: the next line tries again
                thread.start()
                self._thread = thread
                atexit.register(thread.join, LAST_LINES_S)

    def _catch_up(self) -> None:
        """Write the waiting lines as fast as they are read, then log how many were dropped."""
        while True:
            with self._lock:
                rest = memoryview(bytes(self._waiting))
                self._waiting.clear()
                dropped = self._dropped
                if not rest:  # caught up: ``write`` no longer needs this thread
                    self._thread = None
                    self._dropped = 0
                    break
            while rest:
                self._poll.poll()
                rest = self._write_now(rest)
        atexit.unregister(threading.current_thread().join)
        if dropped:
            log.warning("log.lines_dropped", lines=dropped)


def _reopen(descriptor: int) -> tuple[int, bool]:
    """Return a descriptor for the same file, and whether writing there may block.

    Pipes and terminals get a new, non-blocking descriptor, because O_NONBLOCK on the original would
    affect other processes too. Sockets, and pipes of another user, cannot be reopened.
    """
    if stat.S_ISREG(os.fstat(descriptor).st_mode):
        return descriptor, False
    try:
        flags = os.O_WRONLY | os.O_NONBLOCK | os.O_NOCTTY
        return os.open(f"/proc/self/fd/{descriptor}", flags), False
    except OSError:
        return descriptor, True
