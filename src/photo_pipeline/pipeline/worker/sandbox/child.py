"""The child process, in which stages decode untrusted files.

It receives packets (``protocol.py``) through the socket on its standard input, with the files that
it may read. It confines itself (``barrier.py``) before it reads the first packet.
"""

import argparse
import ctypes
import gc
import json
import os
import resource
import signal
import socket
import sys
import traceback
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any, BinaryIO, Final

from photo_pipeline.detectors.inference.model_settings import use_model_settings
from photo_pipeline.detectors.inference.problems import LoadReport
from photo_pipeline.domain.messages.dead_letters.error_origin import origin_of
from photo_pipeline.domain.values.stage import ORIGINAL, Stage
from photo_pipeline.errors import (
    BadInputError,
    MemoryLimitError,
    PermanentError,
    PhotoPipelineError,
    RefusedByStageError,
    ServiceUnavailableError,
    SettingsError,
    UnexpectedError,
)
from photo_pipeline.imaging.content_credentials.embedding import removed as without_manifest
from photo_pipeline.imaging.content_credentials.reading import use_trust_list
from photo_pipeline.imaging.decode.out_of_memory import is_out_of_memory
from photo_pipeline.imaging.decode.pixel_limit import limit_pixels
from photo_pipeline.imaging.metadata.upload import read_upload
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.worker.sandbox import memory, protocol
from photo_pipeline.pipeline.worker.sandbox.barrier import confine
from photo_pipeline.pipeline.worker.sandbox.inputs import step_inputs
from photo_pipeline.pipeline.worker.sandbox.protocol import SandboxPacket
from photo_pipeline.pipeline.worker.sandbox.responses import encode_output, encode_receipts
from photo_pipeline.runtime.settings import WorkSettings
from photo_pipeline.storage.local.os_errors import os_errors

_PR_SET_PDEATHSIG: Final = 1  # prctl(2)
_STDIN: Final = 0
_STDOUT: Final = 1
_STDERR: Final = 2


def main() -> None:
    """Run stages until the parent process ends."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--stage", required=True, action="append")
    parser.add_argument("--confined", action="store_true")
    parser.add_argument("--plates", action="store_true")
    parser.add_argument("--memory-bytes", type=int, required=True)
    parser.add_argument("--max-pixels", type=int, required=True)
    parser.add_argument("--settings", type=json.loads, required=True)
    arguments = parser.parse_args()
    for number in (signal.SIGINT, signal.SIGTERM):
        # These signals may go to a whole group of processes, but only the parent may stop a child.
        signal.signal(number, signal.SIG_IGN)

    _close_inherited_files()
    channel = _take_channel()
    _set_limits(arguments.memory_bytes)
    memory.report_out_of_memory_crashes()
    limit_pixels(arguments.max_pixels)
    settings = WorkSettings(**arguments.settings)
    use_model_settings(settings)
    use_trust_list(settings.c2pa_trust_file)
    stages = {name: load(name) for name in arguments.stage}
    try:
        results = [stage.warm() for stage in stages.values()]
    except SettingsError as error:
        protocol.send(channel, SandboxPacket({"invalid_setting": error.message}))
        return
    if arguments.plates:
        from photo_pipeline.detectors.plates import warm_plates  # noqa: PLC0415

        results.append(warm_plates())
    gc.freeze()  # the garbage collector need not scan modules and models again
    heap = memory.ChildHeap()
    # Confine last, because models may be anywhere, and loading one may write to the cache folder.
    missing_barriers = confine() if arguments.confined else ()
    reports = [each for each in results if isinstance(each, LoadReport)]
    load_failures = [failure for report in reports for failure in report.failures]
    ready = {"missing_barriers": missing_barriers, "load_failures": load_failures}
    protocol.send(channel, SandboxPacket(ready))

    while files := protocol.receive(channel):
        for response in _answers(stages, files):
            protocol.send(channel, response)
            del response  # otherwise its renditions stay in memory while the process is idle
        heap.trim_if_grown(channel)


def _close_inherited_files() -> None:
    """Close descriptors that the worker itself inherited, such as a lock: uvloop passes them on."""
    for path in list(Path("/proc/self/fd").glob("*")):
        descriptor = int(path.name)
        with suppress(OSError):  # the descriptor that listed the folder is closed by now
            if descriptor > _STDERR and os.get_inheritable(descriptor):
                os.close(descriptor)


def _take_channel() -> socket.socket:
    """Return the socket, and move standard input and output away from it.

    Libraries that print then write to standard error.
    """
    channel = socket.socket(fileno=os.dup(_STDIN))
    null = os.open(os.devnull, os.O_RDONLY)
    os.dup2(null, _STDIN)
    os.close(null)
    os.dup2(_STDERR, _STDOUT)
    return channel


def _set_limits(memory_bytes: int) -> None:
    resource.setrlimit(resource.RLIMIT_AS, (memory_bytes, memory_bytes))
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    if sys.platform == "linux":
        # A killed parent cannot stop its children, and a hanging decoder would run for ever.
        ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)


def _answers(
    stages: Mapping[str, Stage[Any]], files: Sequence[BinaryIO]
) -> Iterator[SandboxPacket]:
    """Yield a response for each step of the request in *files*; stop after the first error.

    The request's header selects one of three tasks:

    - with ``read_metadata``: read the metadata of the original, in one response
    - with ``outputs``: check these renditions, whose blobs follow those of the inputs
    - otherwise: run the stages, each of which can read the pictures of earlier steps
    """
    try:
        header, blobs = _request(files)
        input_count = len(header["inputs"])
        input_blobs = blobs[:input_count]
        output_blobs = blobs[input_count:]
        pictures = {
            # Remove our C2PA manifest, so that stages read a rendition as it was before signing.
            name: data if name == ORIGINAL else without_manifest(data)
            for name, data in zip(header["inputs"], input_blobs, strict=True)
        }
        if "read_metadata" in header:
            yield SandboxPacket({"embedded": read_upload(pictures[ORIGINAL]).embedded})
            return
        outputs_to_check = dict(zip(header.get("outputs", ()), output_blobs, strict=True))
        for step in header["steps"]:
            stage = stages[step["stage"]]
            parameters = stage.typed(step["parameters"])
            with step_inputs(step, stage.reads(parameters), pictures) as inputs:
                if "outputs" in header:
                    yield encode_receipts(stage, inputs, outputs_to_check, parameters)
                    continue
                output = stage.transform(inputs, parameters)
            pictures |= {picture.name: picture.data for picture in output.pictures}
            yield encode_output(output)
    except Exception as error:  # noqa: BLE001  # the parent handles every error
        yield _error_packet(MemoryError() if is_out_of_memory() else error)


def _request(files: Sequence[BinaryIO]) -> tuple[Mapping[str, Any], list[bytes]]:
    """Return a request's header and blobs: those in its packet first, then the stored files."""
    with ExitStack() as stack:
        packet_file, *stored_files = (stack.enter_context(file) for file in files)
        header, blobs = protocol.read(packet_file, protocol.MAX_REQUEST_BYTES)
        with os_errors("the input of the stage"):
            for file in stored_files:
                file.seek(0)  # another child may have read it before
            return header, [*blobs, *(file.read() for file in stored_files)]


def _error_packet(raised: Exception) -> SandboxPacket:
    traceback_text = (
        "" if isinstance(raised, MemoryError) else "".join(traceback.format_exception(raised))
    )
    match raised:
        case MemoryError():
            error: PhotoPipelineError = MemoryLimitError()
            raised = error  # without frames: where memory runs out is arbitrary
        case ServiceUnavailableError():  # a subclass may have its own code
            error = ServiceUnavailableError(raised.message, raised.wait_s)
        case PermanentError() if _is_refusal(raised):
            error = RefusedByStageError(str(raised))
        case PhotoPipelineError():
            error = raised
        case _:
            error = UnexpectedError(f"{type(raised).__name__}: {raised}")
    origin = origin_of(raised)
    return SandboxPacket(
        {
            "error": {
                "code": error.code,
                "message": error.message,
                "wait_s": error.wait_s if isinstance(error, ServiceUnavailableError) else None,
                "traceback": traceback_text,
                "type": origin.type,
                "frames": origin.frames,
            }
        }
    )


def _is_refusal(error: PermanentError) -> bool:
    """Return whether *error* is the SDK's PermanentError, or another package's subclass of it."""
    if isinstance(error, BadInputError | MemoryLimitError):  # these keep their codes
        return False
    return type(error) is PermanentError or type(error).__module__ != PermanentError.__module__


if __name__ == "__main__":
    main()
