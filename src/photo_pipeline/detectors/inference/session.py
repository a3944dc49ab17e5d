"""Run models with onnxruntime, on the CPU and in the calling thread."""

import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from photo_pipeline.runtime.memfd import create_memfd

Array = NDArray[np.float32]
Session = Any
"""An ``onnxruntime.InferenceSession``. The library is optional, and has no type annotations."""

NO_TELEMETRY: Final = {"ORT_DISABLE_TELEMETRY": "1"}
"""Set this before onnxruntime is imported. Otherwise its builds for Linux and macOS, from 1.29 on,
report every process and model to Microsoft, and store a user identifier in the home folder. The
function ``disable_telemetry_events`` is too late for the first report."""
ERRORS_ONLY: Final = 3  # the log level: operators can do nothing about onnxruntime's warnings
STDERR: Final = 2
PROVIDERS: Final = ("CPUExecutionProvider",)
NO_MEMORY: Final = ("bad_alloc", "bad allocation", "Failed to allocate memory")
"""Parts of onnxruntime's messages when it reaches the limit of the address space."""


def open_session(
    model: bytes | Path, *, one_shape: bool = True, own_memory: bool = True
) -> Session:
    """Load an ONNX *model*. Pass a large model as a path, or its bytes stay in memory too.

    The session uses one thread: a second thread doubles the CPU time of small models, and other
    processes use the other cores. Set *one_shape* to False if input shapes vary, or onnxruntime
    keeps a memory plan for each shape. The memory for the largest input is never freed, unless
    *own_memory* is False: each run then borrows it from the process's heap.
    """
    os.environ.update(NO_TELEMETRY)
    with _discard_stderr():
        import onnxruntime  # noqa: PLC0415  # optional: the stage runs without it

    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = options.inter_op_num_threads = 1
    options.log_severity_level = ERRORS_ONLY
    options.enable_mem_pattern = one_shape
    options.enable_cpu_mem_arena = own_memory
    options.add_session_config_entry("session.intra_op.allow_spinning", "0")
    options.add_session_config_entry("session.inter_op.allow_spinning", "0")
    return onnxruntime.InferenceSession(model, options, providers=list(PROVIDERS))


def open_large_session(model: bytes) -> Session:
    """Load *model* through a file in memory, so that the session does not keep the bytes."""
    with os.fdopen(create_memfd("model"), "wb") as copy:
        copy.write(model)
        copy.flush()
        return open_session(Path(f"/proc/self/fd/{copy.fileno()}"))


def open_extended_session(model: Path, extension: bytes) -> Session:
    """Load the file *model* as if it ended with *extension*. The file itself stays as it is.

    Unlike bytes, a file in memory takes no address space, and is freed once the model is loaded.
    """
    with os.fdopen(create_memfd("model"), "wb") as copy, model.open("rb") as original:
        shutil.copyfileobj(original, copy)
        copy.write(extension)
        copy.flush()
        return open_session(Path(f"/proc/self/fd/{copy.fileno()}"))


@contextmanager
def _discard_stderr() -> Iterator[None]:
    """Discard what C code writes to standard error.

    On import, onnxruntime warns of GPUs that it cannot examine, whatever the log level is. In the
    sandbox, that is every GPU.
    """
    original = os.dup(STDERR)
    read_end, write_end = os.pipe()
    os.set_blocking(write_end, False)  # a full pipe drops text instead of blocking
    os.dup2(write_end, STDERR)
    try:
        yield
    finally:
        os.dup2(original, STDERR)
        for descriptor in (original, read_end, write_end):
            os.close(descriptor)


def run(session: Session, inputs: NDArray[Any]) -> list[Array]:
    """Run a model with one input, and return all outputs; may raise MemoryError."""
    try:
        outputs: list[Array] = session.run(None, {session.get_inputs()[0].name: inputs})
    except Exception as error:  # onnxruntime's error classes have no other common base
        if any(text in str(error) for text in NO_MEMORY):
            raise MemoryError from error
        raise
    return outputs
