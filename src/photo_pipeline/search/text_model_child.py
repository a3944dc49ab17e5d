"""The process of the text model: it reads one JSON string per line, and writes its vector.

The first line of output is empty, or says why the model cannot be loaded. The process exits when
standard input closes, which also happens if the parent is killed.
"""

import ctypes
import json
import signal
import sys
from functools import lru_cache
from pathlib import Path
from typing import Final

from photo_pipeline.detectors.inference.model_settings import use_model_settings
from photo_pipeline.detectors.inference.problems import ModelUnavailableError
from photo_pipeline.detectors.inference.siglip import load_text_model, text_vector
from photo_pipeline.runtime.settings import WorkSettings

MAX_CACHED: Final = 1000  # each page of a search asks for the same text


def main() -> None:
    """Serve texts; the only argument is PHOTO_MODELS_DIR, if that is set."""
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.SIG_IGN)  # the parent ends this process when it is done
    use_model_settings(WorkSettings(models_dir=Path(sys.argv[1]) if sys.argv[1:] else None))
    try:
        load_text_model()
    except (ModelUnavailableError, ImportError) as reason:
        _write(f"{reason}\n".encode())
        return
    _trim_heap()
    _write(b"\n")
    for line in sys.stdin.buffer:
        _write(_embed(json.loads(line)))


def _trim_heap() -> None:
    """Return the memory that was needed only for loading to the system."""
    libc = ctypes.CDLL(None)
    if hasattr(libc, "malloc_trim"):  # glibc's ``free`` returns only the top of the heap
        libc.malloc_trim(0)


@lru_cache(MAX_CACHED)
def _embed(text: str) -> bytes:
    return text_vector(text).astype("<f2").tobytes()


def _write(data: bytes) -> None:
    sys.stdout.buffer.write(data)
    sys.stdout.buffer.flush()


if __name__ == "__main__":
    main()
