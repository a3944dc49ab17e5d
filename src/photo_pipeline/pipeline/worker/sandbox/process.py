"""Start a child process of the sandbox, exchange packets with it, and kill it."""

import asyncio
import json
import os
import re
import signal
import socket
import sys
import time
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from typing import Any, BinaryIO, Final

import structlog

from photo_pipeline.detectors.inference.classifier_files import (
    classifier_folder,
    custom_classifier,
    weight_files,
)
from photo_pipeline.detectors.inference.nsfw_files import NSFW_WEIGHTS, wants_marqo
from photo_pipeline.detectors.inference.ocr_files import ocr_model_problem
from photo_pipeline.detectors.inference.problems import LoadFailure
from photo_pipeline.domain.messages.dead_letters.error_origin import bounded
from photo_pipeline.domain.photo import DETECT
from photo_pipeline.domain.values.facts.detect import PLATES
from photo_pipeline.errors import (
    BadInputError,
    BlobUnavailableError,
    DecoderCrashedError,
    ErrorOrigin,
    MemoryLimitError,
    PhotoPipelineError,
    RefusedByStageError,
    ServiceUnavailableError,
    SettingsError,
    UnexpectedError,
    error_class,
)
from photo_pipeline.pipeline.worker.sandbox import protocol
from photo_pipeline.pipeline.worker.sandbox.barrier import hide_process
from photo_pipeline.pipeline.worker.sandbox.protocol import SandboxPacket
from photo_pipeline.pipeline.worker.sandbox.redaction import redact
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.runtime.settings import MIB, PREFIX, WorkSettings

log = structlog.get_logger()

SLOW_START_INTERVAL_S: Final = 60.0  # between the warnings about a child that is still starting
START_TIMEOUT_S: Final = 600.0
"""After this time, a start counts as hanging. Loading the models on busy cores can take minutes."""
READ_INLINE_BYTES: Final = 16 * MIB  # takes a few milliseconds; larger responses need a thread
IMAGE_MODEL_BYTES: Final = 160 * MIB
"""Extra address space of a child process for SigLIP's image model, which takes 152 MiB. So a
photo that fits into PHOTO_STAGE_MEMORY_BYTES without the model also fits with it."""
OCR_MODEL_BYTES: Final = 256 * MIB
PLATE_MODEL_BYTES: Final = 256 * MIB
CLASSIFIER_FACTOR: Final = 1.5  # extra address space per byte of the NSFW model
LIBRARY_BYTES: Final = 96 * MIB
"""Address space for the libraries of a child process. It is added to the memory limit, so that a
limit in a site's settings need not grow with the libraries."""

CHILD_SETTINGS: Final = {
    *("understanding", "models_dir", "object_model", "object_labels"),
    *("unsafe_model", "unsafe_labels", "ocr_model", "plate_model", "c2pa_trust_file"),
}
CHILD_ENVIRONMENT: Final = {
    # Each child should use one core, and its matrix products are too small to gain from threads.
    "OPENBLAS_NUM_THREADS": "1",
    "OMP_NUM_THREADS": "1",  # LibRaw
    # Keep freed memory for the next photo, until ``ChildHeap`` returns it. By default glibc returns
    # it at once, and fetches it again page by page.
    "MALLOC_TRIM_THRESHOLD_": str(protocol.MAX_BUSY_GROWTH_BYTES),
    "MALLOC_MMAP_THRESHOLD_": str(32 * MIB),  # the most that glibc allows
}

_HARMLESS: Final = re.compile(
    r"PATH|HOME|XDG_CACHE_HOME|TMPDIR|TZ|TZDIR|LANG|LANGUAGE|GLIBC_TUNABLES"
    r"|(LC_|LD_|NIX_LD|PYTHON|MALLOC_|OPENBLAS_|OMP_|MKL_|NPY_|ORT_|PILLOW_).*"
)
"""Variables of the system, Python and libraries. Any other variable could contain a secret."""

_STAGE_ERRORS: Final = (
    BadInputError,
    BlobUnavailableError,
    MemoryLimitError,
    RefusedByStageError,
    UnexpectedError,
)
"""The errors that a child process may report. The type of an error determines retries, so a
compromised child must not choose it freely."""


class ChildProcess:
    """A running child process and the socket to it.

    ``missing_barriers`` names the protections (Landlock, seccomp) that this system cannot give it.
    """

    def __init__(
        self,
        process: asyncio.subprocess.Process,
        channel: socket.socket,
        memory_bytes: int,
        *,
        confined: bool,
    ) -> None:
        self._process = process
        self._channel = channel
        self._memory_bytes = memory_bytes
        self._confined = confined
        self.started_at = time.monotonic()
        self.missing_barriers: Sequence[str] = ()
        self.has_plate_model = False
        self.load_failures: Sequence[LoadFailure] = ()

    @property
    def alive(self) -> bool:
        if self._process.returncode is None:
            with suppress(ProcessLookupError):  # ended, but the event loop has not noticed yet
                os.kill(self._process.pid, 0)  # signal 0 only checks that the process exists
                return True
        return False

    def send(self, request: SandboxPacket, files: Sequence[BinaryIO]) -> None:
        with suppress(ConnectionError):  # the child has died: receive() reports how
            protocol.send(self._channel, request, files)

    async def receive(self) -> SandboxPacket:
        """Return the next response; raise the child's error, or DecoderCrashedError if it died."""
        await self._wait_readable()
        response = await self._receive()
        if reported := response.header.get("error"):
            raise _error(reported, confined=self._confined)
        return response

    async def _wait_readable(self) -> None:
        loop = asyncio.get_running_loop()
        readable = asyncio.Event()
        descriptor = self._channel.fileno()

        def on_readable() -> None:
            loop.remove_reader(descriptor)  # otherwise called again until the data is read
            readable.set()

        # Pass the descriptor, because asyncio makes extra system calls for a socket object.
        loop.add_reader(descriptor, on_readable)
        await readable.wait()  # if cancelled, the pool kills the child, which removes the reader

    async def _receive(self) -> SandboxPacket:
        with ExitStack() as stack:
            try:
                files = [stack.enter_context(file) for file in protocol.receive(self._channel)]
            except ConnectionError:
                files = []
            if not files:  # the socket is closed, so the child has died
                status = await self._process.wait()
                if status == protocol.OUT_OF_MEMORY_STATUS:
                    raise MemoryLimitError(MemoryLimitError.meaning())
                raise DecoderCrashedError(_cause_of_death(status))
            packet_file = files[0]
            size = os.fstat(packet_file.fileno()).st_size
            if size > self._memory_bytes:
                raise DecoderCrashedError("the child process sent more than its memory limit")
            try:
                if size > READ_INLINE_BYTES:
                    return await asyncio.to_thread(protocol.read, packet_file)
                return protocol.read(packet_file)
            except ValueError as error:
                raise DecoderCrashedError("the child process sent an invalid response") from error

    async def kill(self) -> None:
        with suppress(ProcessLookupError):
            self._process.kill()
        await self._process.wait()
        if self._channel.fileno() >= 0:  # not closed yet
            asyncio.get_running_loop().remove_reader(self._channel.fileno())
            self._channel.close()


def _cause_of_death(status: int) -> str:
    if status >= 0:
        return f"the process that worked on this photo ended with status {status}"
    try:
        name = signal.Signals(-status).name
    except ValueError:  # most real-time signals have no name
        name = f"signal {-status}"
    return f"the process that worked on this photo was killed by {name}"


def _error(reported: Mapping[str, Any], *, confined: bool) -> PhotoPipelineError:
    message = reported["message"]
    traceback_text = reported["traceback"]
    if not confined:  # a confined child has no secrets
        message = redact(message, os.environ)
        traceback_text = redact(traceback_text, os.environ)
    cls = error_class(reported["code"])
    # A confined stage calls no service, and a crafted photo must not be able to pause a decoder.
    if cls is ServiceUnavailableError and not confined:
        error: PhotoPipelineError = ServiceUnavailableError(message, reported["wait_s"])
    elif cls is not None and issubclass(cls, _STAGE_ERRORS):
        error = cls(message)
    else:
        error = UnexpectedError(message)
    error.origin = bounded(ErrorOrigin(reported["type"], tuple(reported["frames"])))
    if traceback_text:
        error.add_note(traceback_text)
    return error


async def start_child(
    stages: Sequence[str], settings: WorkSettings, *, confined: bool, plates: bool = False
) -> ChildProcess:
    """Start a child process for *stages* and return it once it is warm.

    With *plates*, it also loads the plate model, which it could not read once it is confined.
    """
    child_settings = settings.model_dump(include=CHILD_SETTINGS, exclude_none=True)
    memory_bytes = settings.stage_memory_bytes + LIBRARY_BYTES
    if DETECT in stages:
        memory_bytes += _model_bytes(settings)
    if plates:
        memory_bytes += PLATE_MODEL_BYTES
    channel, child_end = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    channel.settimeout(0)  # non-blocking
    try:
        process = await asyncio.create_subprocess_exec(
            sys.executable,
            "-m",
            "photo_pipeline.pipeline.worker.sandbox.child",
            *(f"--stage={stage}" for stage in stages),
            *(["--confined"] if confined else []),
            *(["--plates"] if plates else []),
            f"--memory-bytes={memory_bytes}",
            f"--max-pixels={settings.max_pixels}",
            f"--settings={json.dumps(child_settings, default=str)}",
            stdin=child_end.fileno(),
            env=_environment(confined=confined) | CHILD_ENVIRONMENT,
            start_new_session=True,  # signals to our process group must not reach it
        )
    except BaseException:
        channel.close()
        raise
    finally:
        child_end.close()
    child = ChildProcess(process, channel, memory_bytes, confined=confined)
    try:
        async with asyncio.timeout(START_TIMEOUT_S), run_in_background(_report_slow_start(stages)):
            ready = await child.receive()
        if message := ready.header.get("invalid_setting"):
            raise SettingsError(message)  # noqa: TRY301
    except TimeoutError:
        await child.kill()
        raise TimeoutError(
            f"the process for {', '.join(stages)} has not started within {START_TIMEOUT_S:g} s; "
            "the machine may be short of CPU time or memory, or a stage hangs while it loads"
        ) from None
    except BaseException:
        await child.kill()
        raise
    child.missing_barriers = ready.header["missing_barriers"]
    child.load_failures = [LoadFailure(*each) for each in ready.header["load_failures"]]
    child.has_plate_model = plates and all(each.detector != PLATES for each in child.load_failures)
    if not confined or "landlock" in child.missing_barriers:
        hide_process()  # otherwise the child could read our settings and connections
    log.debug("child.started", stages=",".join(stages), child_pid=process.pid)
    return child


async def _report_slow_start(stages: Sequence[str]) -> None:
    started_at = time.monotonic()
    while True:
        await asyncio.sleep(SLOW_START_INTERVAL_S)
        waited_s = round(time.monotonic() - started_at)
        log.warning("child.slow_start", stages=",".join(stages), waited_s=waited_s)


def _model_bytes(settings: WorkSettings) -> int:
    """Return the address space for the optional models of ``detect``."""
    total = 0 if settings.understanding == "off" else IMAGE_MODEL_BYTES
    if not ocr_model_problem():
        total += OCR_MODEL_BYTES
    if source := custom_classifier():
        weights = weight_files(classifier_folder(source))
        total += int(CLASSIFIER_FACTOR * sum(file.stat().st_size for file in weights))
    elif wants_marqo():
        total += int(CLASSIFIER_FACTOR * NSFW_WEIGHTS.size)
    return total


def _environment(*, confined: bool) -> dict[str, str]:
    """Return our environment without secrets.

    An unconfined stage may need its own variables, so it loses only our settings and those for S3.
    """
    variables = os.environ.items()
    if confined:
        return {name: value for name, value in variables if _HARMLESS.fullmatch(name)}
    return {name: value for name, value in variables if not name.startswith((PREFIX, "AWS_"))}
