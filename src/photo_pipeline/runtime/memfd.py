"""Create files that exist only in memory."""

import ctypes
import os
from typing import Final

# Python builds for old systems, such as conda-forge's, lack memfd_create and these constants. So we
# call the C library, with the values from <linux/memfd.h>.
_CLOSE_ON_EXEC: Final = 0x1
_ALLOW_SEALING: Final = 0x2
_LIBC: Final = ctypes.CDLL(None, use_errno=True)


def create_memfd(name: str) -> int:
    """Return the descriptor of a new file that can be sealed; may raise OSError."""
    descriptor: int = _LIBC.memfd_create(name.encode(), _CLOSE_ON_EXEC | _ALLOW_SEALING)
    if descriptor < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return descriptor
