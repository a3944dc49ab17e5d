"""Find where an error was raised, and group equal errors by an error fingerprint."""

import hashlib
import json
from collections.abc import Iterator
from traceback import walk_tb
from typing import Final

from photo_pipeline.errors import (
    ErrorOrigin,
    MemoryLimitError,
    PhotoPipelineError,
    TooManyPixelsError,
    UnreadableImageError,
)

_PACKAGE: Final = __name__.partition(".")[0]
_WORKER: Final = "pipeline.worker."
_MAX_FRAMES: Final = 40  # so that the depth of a runaway recursion does not change the fingerprint
_MAX_CHARACTERS: Final = 120  # per name
_FINGERPRINT_CHARACTERS: Final = 16  # 64 bits are enough for dozens of kinds of errors

_BAD_PHOTO_CODES: Final = frozenset(
    error.code for error in (UnreadableImageError, TooManyPixelsError, MemoryLimitError)
)
"""Fingerprints ignore the origin of these errors, because it varies with the photo."""


def origin_of(error: BaseException) -> ErrorOrigin:
    """Return where *error* was raised, possibly in a child process.

    A frame is ``module.function``. Line numbers and frames of libraries are left out, because they
    change with every edit or update. The worker's frames are the same for all errors, so they are
    left out too; if nothing else remains, the last of them is used.
    """
    if isinstance(error, PhotoPipelineError) and error.origin is not None:
        return error.origin
    frames = tuple(_frames(error))
    non_worker_frames = tuple(frame for frame in frames if not frame.startswith(_WORKER))
    return bounded(ErrorOrigin(type(error).__name__, non_worker_frames or frames[-1:]))


def _frames(error: BaseException) -> Iterator[str]:
    """Yield the error's frames in this package, followed by the frames of its cause."""
    for frame, _ in walk_tb(error.__traceback__):
        module = str(frame.f_globals.get("__name__", ""))
        package, _, _ = module.partition(".")
        if package == _PACKAGE:
            relative_module = module.removeprefix(f"{_PACKAGE}.")
            yield f"{relative_module}.{frame.f_code.co_name}"
    if error.__cause__ is not None:
        yield from origin_of(error.__cause__).frames


def bounded(origin: ErrorOrigin) -> ErrorOrigin:
    """Limit the size of *origin*, because it may come from a child process or a message."""
    frames = (str(frame)[:_MAX_CHARACTERS] for frame in origin.frames[-_MAX_FRAMES:])
    return ErrorOrigin(str(origin.type)[:_MAX_CHARACTERS], tuple(frames))


def fingerprint(stage: str, code: str, origin: ErrorOrigin) -> str:
    """Return 16 hex digits that are equal for all failures with the same cause.

    The fingerprint depends on the stage and the code. Unless the code identifies the cause, it also
    depends on the error's type and on the functions of its origin. It never depends on the photo,
    worker, time or message, nor on modules, which may move.
    """
    if code in _BAD_PHOTO_CODES:
        origin = ErrorOrigin("", ())
    functions = [frame.rpartition(".")[2] for frame in origin.frames]
    kind = json.dumps([stage, code, origin.type, functions], separators=(",", ":"))
    return hashlib.sha256(kind.encode()).hexdigest()[:_FINGERPRINT_CHARACTERS]
