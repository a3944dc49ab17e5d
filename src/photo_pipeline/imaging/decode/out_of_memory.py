"""Recognize a lack of memory, which most codecs report as damaged data.

A failed ``malloc`` leaves ENOMEM in the thread's ``errno``, until Python next reads a file.
"""

import ctypes
import errno
import resource


def is_out_of_memory() -> bool:
    """Return whether an allocation of this thread has just hit the limit of the address space."""
    soft_limit, _ = resource.getrlimit(resource.RLIMIT_AS)
    if soft_limit == resource.RLIM_INFINITY:
        return False
    # Ask libc for the address of ``errno``: ``ctypes.get_errno`` would return only a private copy.
    location = ctypes.CFUNCTYPE(ctypes.c_void_p)(("__errno_location", ctypes.pythonapi))
    return ctypes.c_int.from_address(location()).value == errno.ENOMEM


def raise_if_out_of_memory() -> None:
    if is_out_of_memory():
        raise MemoryError
