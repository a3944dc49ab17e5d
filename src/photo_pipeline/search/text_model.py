"""Run the text model in a child process (``text_model_child.py``), and restart it when it ends.

In a thread, loading the model would block the event loop, and a crash would end the other roles of
the process.
"""

import asyncio
import json
import sys
from asyncio.subprocess import PIPE
from collections.abc import Awaitable, Callable
from contextlib import suppress
from pathlib import Path
from typing import Final, Never

import structlog

from photo_pipeline.domain.rules.vectors import VECTOR_BYTES
from photo_pipeline.errors import SearchUnavailableError
from photo_pipeline.pipeline.model_download.download import OnChange
from photo_pipeline.runtime.backoff import backoff_s

log = structlog.get_logger()

TIMEOUT_S: Final = 10.0  # a text takes less than 0.1 s
FIRST_PAUSE_S: Final = 1.0
MAX_PAUSE_S: Final = 600.0

_READY_LINE: Final = b"\n"  # any other first line of the child is an error message

_NOT_WANTED: Final = "is not loaded; set PHOTO_UNDERSTANDING=search for the role search"
_LOADING: Final = "is still loading; try again in a moment"
_DOWNLOADING: Final = "is still downloading (1.1 GB); try again in a few minutes"
_FAILED: Final = "could not be downloaded yet; the log of the role search says why"


class TextModelProcess:
    """Turn texts into vectors, while ``keep_running`` runs.

    ``loading`` is set while the model is read from disk, which takes seconds. Otherwise ``settled``
    is set: the model is loaded, or it is missing or broken, which may last.
    """

    def __init__(self, models_dir: Path | None) -> None:
        self._models_dir = models_dir
        self.loading = asyncio.Event()
        self.settled = asyncio.Event()
        self._settle(_NOT_WANTED)
        self._process: asyncio.subprocess.Process
        self._lock = asyncio.Lock()

    def _settle(self, problem: str | None) -> None:
        """End the loading. *problem* completes the sentence "the text model …"; None if ready."""
        self._problem = problem
        self.loading.clear()
        self.settled.set()

    def _begin_loading(self) -> None:
        self._problem = _LOADING
        self.settled.clear()
        self.loading.set()

    async def check(self) -> None:
        if self._problem is not None:
            raise self._unavailable_error()

    def _unavailable_error(self) -> SearchUnavailableError:
        return SearchUnavailableError(f"the text model {self._problem}")

    async def embed(self, text: str) -> bytes:
        """Return the vector of *text*, or raise SearchUnavailableError."""
        async with self._lock:
            await self.check()
            process = self._process
            assert process.stdin and process.stdout  # noqa: PT018, S101  # both are pipes
            try:
                async with asyncio.timeout(TIMEOUT_S):
                    process.stdin.write(f"{json.dumps(text)}\n".encode())
                    return await process.stdout.readexactly(VECTOR_BYTES)
            except BaseException as error:
                # Kill the child, or a late vector would be returned for the next text.
                self._begin_loading()
                with suppress(ProcessLookupError):
                    process.kill()
                if isinstance(error, Exception):  # not a cancellation
                    raise self._unavailable_error() from error
                raise

    async def keep_running(self, download: Callable[[OnChange], Awaitable[None]]) -> Never:
        """Load the model; if its files are missing or damaged, wait for *download* to get them."""
        while True:
            self._begin_loading()
            load_error = await self._run_child()
            if load_error is not None:
                self._settle(_DOWNLOADING)
                await download(lambda missing: self._settle(_FAILED if missing else _DOWNLOADING))
                self._begin_loading()
                await self._serve_with_retries()
            await asyncio.sleep(FIRST_PAUSE_S)

    async def _serve_with_retries(self) -> None:
        """Run children until one has loaded the model and ended.

        A retry does not count as ``loading``, or a broken model would interrupt other searches.
        """
        failures = 0
        while (load_error := await self._run_child()) is not None:
            failures += 1
            if failures == 1:
                log.warning("search.no_text_model", reason=load_error)
            self._settle(f"is unavailable: {load_error}")
            await asyncio.sleep(backoff_s(failures, first_s=FIRST_PAUSE_S, longest_s=MAX_PAUSE_S))

    async def _run_child(self) -> str | None:
        """Run a child until it ends; return the reason if it could not load the model."""
        command = [sys.executable, "-P", "-m", "photo_pipeline.search.text_model_child"]
        if self._models_dir:
            command.append(str(self._models_dir))
        try:
            process = self._process = await asyncio.create_subprocess_exec(
                *command,
                stdin=PIPE,
                stdout=PIPE,
                start_new_session=True,  # Ctrl-C is for the parent
            )
        except OSError as error:
            return str(error)
        try:
            assert process.stdout  # noqa: S101  # a pipe
            line = await process.stdout.readline()
            if line != _READY_LINE:
                return line.decode().strip() or f"exit status {await process.wait()}"
            log.info("search.text_model_loaded")
            self._settle(None)
            status = await process.wait()
            self._begin_loading()
            log.warning("search.text_model_ended", exit_status=status)
            return None
        finally:
            with suppress(ProcessLookupError):
                process.kill()
            await process.wait()
