"""Give a child process's free memory back to the system, and report out-of-memory crashes."""

import atexit
import ctypes
import gc
import os
import select
import signal
import socket
from typing import Final

from photo_pipeline.imaging.decode.out_of_memory import is_out_of_memory
from photo_pipeline.imaging.scale import release_buffers
from photo_pipeline.pipeline.worker.sandbox.protocol import (
    MAX_BUSY_GROWTH_BYTES,
    OUT_OF_MEMORY_STATUS,
)

MAX_IDLE_GROWTH_BYTES: Final = 40 << 20
IDLE_AFTER_S: Final = 5.0
_LIBC: Final = ctypes.CDLL(None)


class ChildHeap:
    """The heap of this process. Create it before the process is confined, which hides ``/proc``."""

    def __init__(self) -> None:
        self._statm = os.open("/proc/self/statm", os.O_RDONLY)
        self._trimmed_bytes = self._resident_bytes()

    def _resident_bytes(self) -> int:
        _, resident_pages, *_ = os.pread(self._statm, 100, 0).split()
        return int(resident_pages) * os.sysconf("SC_PAGESIZE")

    def trim_if_grown(self, channel: socket.socket) -> None:
        """Return free memory to the system; keep some of it if *channel* gets a request soon."""
        growth = self._resident_bytes() - self._trimmed_bytes
        if growth <= MAX_IDLE_GROWTH_BYTES:
            return
        if growth <= MAX_BUSY_GROWTH_BYTES:
            has_request, _, _ = select.select([channel], [], [], IDLE_AFTER_S)
            if has_request:
                return
        release_buffers()
        gc.collect()  # the traceback of an error can keep pictures in a reference cycle
        if hasattr(_LIBC, "malloc_trim"):  # glibc's ``free`` returns only the top of the heap
            _LIBC.malloc_trim(0)
        self._trimmed_bytes = self._resident_bytes()


def report_out_of_memory_crashes() -> None:
    """Exit with OUT_OF_MEMORY_STATUS if a library ends this process for lack of memory.

    libaom crashes, the resampler aborts, and OpenBLAS calls ``exit``. Handlers of the modules
    ``signal`` and ``atexit`` would never run, because the C code does not return to Python.
    """
    for number in (signal.SIGSEGV, signal.SIGABRT):
        _LIBC.signal(number, _on_crash)
    # Make C's ``exit`` call _on_crash(0). The last argument is a key for removing this handler.
    _LIBC["__cxa_atexit"](_on_crash, None, _on_crash)
    # In a normal exit, C would call the handler after Python has shut down. So run and remove it
    # earlier, while Python still works.
    atexit.register(_LIBC["__cxa_finalize"], _on_crash)


@ctypes.CFUNCTYPE(None, ctypes.c_int)  # type: ignore[untyped-decorator]
def _on_crash(signal_number: int) -> None:
    if is_out_of_memory():
        os._exit(OUT_OF_MEMORY_STATUS)
    if signal_number:  # 0 if the process is exiting without a signal
        _LIBC.signal(signal_number, None)  # back to the default action
        signal.raise_signal(signal_number)
