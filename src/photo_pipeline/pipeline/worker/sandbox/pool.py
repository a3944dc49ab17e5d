"""Keep a fixed number of warm child processes, and replace those that fail.

``ProcessPoolExecutor`` cannot kill the one child that exceeds its time, and a child that dies fails
all tasks of the pool. It also unpickles results, which a compromised child could use to run code.
"""

import asyncio
import time
from collections.abc import AsyncGenerator, AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from typing import TYPE_CHECKING, BinaryIO, Final

import structlog

from photo_pipeline import errors
from photo_pipeline.pipeline.worker.sandbox.process import ChildProcess, start_child
from photo_pipeline.pipeline.worker.sandbox.protocol import SandboxPacket
from photo_pipeline.runtime.settings import WorkSettings

if TYPE_CHECKING:
    from photo_pipeline.detectors.inference.problems import LoadFailure

log = structlog.get_logger()

MAX_START_WAIT_S: Final = 60.0
"""How long a photo waits for a child process that is starting (``settings.STAGE_OVERHEAD_S``).
The photo is then postponed without losing an attempt, and the start continues."""

# A memory error leaves the child's address space fragmented, so that child is replaced too.
_FATAL: Final = (errors.DecoderCrashedError, errors.MemoryLimitError, errors.StageTimeoutError)


class ChildPool:
    """Child processes for *stages*, each of which works on one photo at a time.

    Either all are *confined*, or none. A slot is a task that starts a child process and returns it.
    Child processes load the plate model only once a request has needed it, because it is large.
    """

    def __init__(self, stages: Sequence[str], settings: WorkSettings, *, confined: bool) -> None:
        self._stages = stages
        self._settings = settings
        self._confined = confined
        self._loads_plate_model = False
        self._free_slots: asyncio.Queue[asyncio.Task[ChildProcess]] = asyncio.Queue()
        self._slots: set[asyncio.Task[ChildProcess]] = set()
        self._stopping: set[asyncio.Task[None]] = set()
        self._renewing: set[asyncio.Task[None]] = set()
        self.load_failures: Sequence[LoadFailure] = ()  # of the latest child process
        self.last_upload_at = float("-inf")
        self._renewed_at = float("-inf")
        self.non_upload_work_s = 0.0  # the children's total time for on-demand sizes and metadata
        for _ in range(settings.concurrency):
            self._free_slots.put_nowait(self._start())

    def _start(self) -> asyncio.Task[ChildProcess]:
        slot = asyncio.create_task(self._start_child())
        self._slots.add(slot)
        return slot

    async def _start_child(self) -> ChildProcess:
        child = await start_child(
            self._stages, self._settings, confined=self._confined, plates=self._loads_plate_model
        )
        if child.started_at >= self._renewed_at:  # otherwise its results are outdated
            for failure in child.load_failures:
                if failure not in self.load_failures:
                    log.warning("model.load_failed", **failure._asdict())
            self.load_failures = child.load_failures
        return child

    async def ready(self) -> frozenset[str]:
        """Wait until every child process is warm; raise if one cannot start.

        Return the barriers (Landlock, seccomp) that should confine them, but are unavailable.
        """
        children = await asyncio.gather(*(asyncio.shield(slot) for slot in self._slots))
        return frozenset(name for child in children for name in child.missing_barriers)

    def renew(self) -> None:
        """Replace each child process before its next photo.

        One child is replaced as soon as it is free, so that ``load_failures`` needs no photo.
        """
        self._renewed_at = time.monotonic()
        renewing = asyncio.create_task(self._renew_one())
        self._renewing.add(renewing)
        renewing.add_done_callback(self._renewing.discard)

    async def _renew_one(self) -> None:
        with suppress(errors.SandboxUnavailableError):  # the next photo tries again, and reports it
            slot, _ = await self._take_child()
            self._free_slots.put_nowait(slot)

    async def responses(
        self,
        request: SandboxPacket,
        count: int,
        files: Sequence[BinaryIO] = (),
        *,
        upload: bool = True,
        plates: bool = False,
    ) -> AsyncGenerator[SandboxPacket]:
        """Send a request to a free child process and yield its *count* responses.

        The child may read *files*, and has the time limit for each response. It is free again after
        the last response, or after an error of the stage. Set *plates* if it must blur plates.
        """
        if upload:
            self.last_upload_at = time.monotonic()
        self._loads_plate_model |= plates
        slot, child = await self._take_child(plates=plates)
        responses_left = count
        started = time.monotonic()
        try:
            child.send(request, files)
            while responses_left:
                async with self._in_time():
                    response = await child.receive()
                responses_left -= 1
                if not responses_left:
                    self._free_slots.put_nowait(slot)
                yield response
        except GeneratorExit:
            if responses_left:  # the caller needs no more responses, but the child is still working
                self._free_when_finished(slot, child, responses_left)
            raise
        except BaseException as error:
            is_pipeline_error = isinstance(error, errors.PhotoPipelineError)
            is_child_usable = is_pipeline_error and not isinstance(error, _FATAL)
            self._free_slots.put_nowait(slot if is_child_usable else self._replace(slot))
            raise
        finally:
            if not upload:
                self.non_upload_work_s += time.monotonic() - started

    @asynccontextmanager
    async def _in_time(self) -> AsyncIterator[None]:
        limit_s = self._settings.stage_timeout_s
        try:
            async with asyncio.timeout(limit_s):
                yield
        except TimeoutError:
            raise errors.StageTimeoutError(f"not finished within {limit_s:g} s") from None

    def _free_when_finished(
        self, slot: asyncio.Task[ChildProcess], child: ChildProcess, pending: int
    ) -> None:
        """Exchange *slot* for a slot that is free once *child* has sent its *pending* responses."""
        self._slots.remove(slot)
        finishing = asyncio.create_task(self._finish(child, pending))
        self._slots.add(finishing)
        finishing.add_done_callback(self._free_slots.put_nowait)

    async def _finish(self, child: ChildProcess, pending: int) -> ChildProcess:
        """Discard the *pending* responses, and return *child*.

        After a fatal error the returned child is dead, and ``_take_child`` replaces it.
        """
        try:
            for _ in range(pending):
                async with self._in_time():
                    await child.receive()
        except errors.PhotoPipelineError as error:
            if isinstance(error, _FATAL):
                await child.kill()
        except BaseException:
            await child.kill()
            raise
        return child

    async def _take_child(
        self, *, plates: bool = False
    ) -> tuple[asyncio.Task[ChildProcess], ChildProcess]:
        """Wait for a free slot and return it with its child process.

        A child that died while it was idle is replaced, because no photo caused that.
        """
        slot = await self._free_slots.get()
        try:
            child = await _started_child(slot)
            lacks_model = plates and not child.has_plate_model
            if not child.alive or lacks_model or child.started_at < self._renewed_at:
                slot = self._replace(slot)
                child = await _started_child(slot)
        except asyncio.CancelledError, errors.SandboxUnavailableError:  # the start continues
            self._free_slots.put_nowait(slot)
            raise
        except Exception as error:  # such as "can't start new thread"; never lose the slot
            self._free_slots.put_nowait(self._replace(slot))
            raise errors.SandboxUnavailableError(
                f"cannot start a child process: {error}"
            ) from error
        return slot, child

    def _replace(self, slot: asyncio.Task[ChildProcess]) -> asyncio.Task[ChildProcess]:
        """End the child of *slot* and start another at once, so no photo waits for two starts."""
        self._slots.remove(slot)
        stopping = asyncio.create_task(_end(slot))
        self._stopping.add(stopping)
        stopping.add_done_callback(self._stopping.discard)
        return self._start()

    async def close(self) -> None:
        for renewing in self._renewing:
            renewing.cancel()
        await asyncio.gather(*self._renewing, return_exceptions=True)
        await asyncio.gather(*self._stopping, *(_end(slot) for slot in self._slots))


async def _started_child(slot: asyncio.Task[ChildProcess]) -> ChildProcess:
    """Return the child of *slot*, or raise SandboxUnavailableError if it takes long to start."""
    if not slot.done():
        await asyncio.wait([slot], timeout=MAX_START_WAIT_S)
    if not slot.done():
        raise errors.SandboxUnavailableError("the child process is still loading its models")
    return slot.result()


async def _end(slot: asyncio.Task[ChildProcess]) -> None:
    slot.cancel()
    try:
        child = await slot
    except asyncio.CancelledError, Exception:  # noqa: BLE001  # _take_child reports it
        return  # it never started
    await child.kill()
