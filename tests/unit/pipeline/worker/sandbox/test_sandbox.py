"""The sandbox, with real child processes and a stage of the tests' own."""

import asyncio
import os
import signal
import socket
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack, aclosing, contextmanager, suppress
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import psutil
import pytest
import structlog
import uvloop
from PIL import Image

from photo_pipeline.domain.messages.dead_letters.error_origin import fingerprint, origin_of
from photo_pipeline.domain.values.stage import ORIGINAL, Output
from photo_pipeline.errors import (
    BlobUnavailableError,
    DecoderCrashedError,
    FidelityViolationError,
    MemoryLimitError,
    PrivacyViolationError,
    RefusedByStageError,
    RetryableError,
    SandboxUnavailableError,
    ServiceUnavailableError,
    StageTimeoutError,
    UnexpectedError,
    UnreadableImageError,
)
from photo_pipeline.pipeline import stages
from photo_pipeline.pipeline.worker.sandbox import pool as sandbox_pool
from photo_pipeline.pipeline.worker.sandbox import process
from photo_pipeline.pipeline.worker.sandbox.executor import Sandbox, Step, sandbox
from photo_pipeline.pipeline.worker.sandbox.memory import MAX_IDLE_GROWTH_BYTES
from photo_pipeline.pipeline.worker.sandbox.process import LIBRARY_BYTES, start_child
from photo_pipeline.runtime.settings import MIB, WorkSettings
from support.fakes.executor import run_one
from support.pictures import save
from support.waiting import DEADLINE_S, until

pytestmark = pytest.mark.slow

SETTINGS = WorkSettings(stage_timeout_s=DEADLINE_S, stage_memory_bytes=512 * MIB)

ODD_STAGE = '''
"""Does what its input says."""
import ctypes, os, socket, time
from photo_pipeline.domain.values.receipt import FidelityReceipt, PrivacyReceipt, Receipt
from photo_pipeline.domain.values.stage import Output, Parameters, Stage
from photo_pipeline.errors import FidelityViolationError, PrivacyViolationError
from photo_pipeline.errors import UnreadableImageError
from photo_pipeline.sdk import PermanentError, RetryableError, ServiceUnavailableError

class TooDarkError(PermanentError, code="too_dark"): ...
class QuotaError(ServiceUnavailableError, code="quota"): ...

class Nothing(Parameters):
    """None."""

begun, kept = [], []

def fail_to_allocate():
    ctypes.CDLL(None).malloc(ctypes.c_size_t(4 * 1024**3))

def pin_heap():
    """Fill the heap, and keep a block at its top, as a model's first run does."""
    blocks = [b"x" * 2**20 for _ in range(220)]
    kept.append(max(blocks, key=id))
    return blocks

def transform(inputs, parameters):
    begun.append(1)
    match bytes(inputs["original"]).decode().split():
        case ["die"]: os._exit(7)
        case ["abort"]: os.abort()
        case ["hang"]: time.sleep(600)
        case ["hang", "later"] if len(begun) > 1: time.sleep(600)
        case ["eat"]: bytearray(4 * 1024**3)
        case ["starve", "abort"]: fail_to_allocate(); os.abort()
        case ["starve", "segfault"]: fail_to_allocate(); ctypes.string_at(0)
        case ["starve", "exit"]: fail_to_allocate(); ctypes.CDLL(None).exit(1)
        case ["starve", "refuse"]: fail_to_allocate(); raise UnreadableImageError("no picture")
        case ["starve", "recover"]: fail_to_allocate(); return Output()
        case ["grow"]: pin_heap(); return Output()
        case ["grow", "refuse"]:
            blocks, error = pin_heap(), UnreadableImageError("no picture")
            raise error  # the error and this frame refer to each other
        case ["refuse"]: raise UnreadableImageError("no picture")
        case ["leak"]: raise PrivacyViolationError("rendition 640: gps: 1")
        case ["distort"]: raise FidelityViolationError("rendition 640: ssim: 0.1 < 0.75")
        case ["stumble"]: raise ZeroDivisionError("1/0")
        case ["decline"]: raise PermanentError("not this one")
        case ["decline", "subclass"]: raise TooDarkError("too dark")
        case ["retry"]: raise RetryableError("later")
        case ["wait"]: raise ServiceUnavailableError("429", wait_s=7)
        case ["wait", "subclass"]: raise QuotaError("429", "7")
        case ["quote"]: raise ValueError(os.environ["VISION_API_KEY"])
        case ["print"]: print("stray output"); return Output(facts={"printed": True})
        case ["inherited"]:
            opened = [f"/proc/self/fd/{n}" for n in os.listdir("/proc/self/fd")]
            links = {path: os.readlink(path) for path in opened if os.path.lexists(path)}
            secrets = [k for k in os.environ if k.startswith(("PHOTO_", "AWS_"))]
            return Output(facts={"files": links, "secrets": secrets})
        case _: return Output(facts={"pid": os.getpid(), "bytes": len(inputs["original"])})

def check(inputs, outputs, parameters):
    if inputs["original"] == b"hang": time.sleep(600)
    if inputs["original"] == b"refuse": raise UnreadableImageError("no picture")
    return {name: Receipt(
        privacy=PrivacyReceipt(found={"bytes": len(data)}, kept={"os": str(os.getpid())}),
        fidelity=FidelityReceipt(ssim=0.5, colour_difference=len(inputs["original"])),
    ) for name, data in outputs.items()}

STAGE = Stage(
    version=1, parameters=Nothing, transform=transform, reads=lambda _: ("original",), check=check,
    confined=__name__.endswith("odd"),
)
'''


@pytest.fixture
def inheritable(tmp_path: Path) -> Iterator[None]:
    """Open inheritable files and sockets, as a worker might have them."""
    with ExitStack() as stack:
        ours, theirs = socket.socketpair()
        listening = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        file = stack.enter_context((tmp_path / "photo").open("wb"))
        stack.enter_context(ours)
        stack.enter_context(theirs)
        for opened in (ours, theirs, listening):
            opened.set_inheritable(True)
        os.set_inheritable(file.fileno(), True)
        yield


@pytest.fixture(scope="module", autouse=True)
def odd_stages(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Add the stages ``odd`` and ``free`` to the package, and secrets to the environment."""
    folder = tmp_path_factory.mktemp("stages")
    (folder / "odd.py").write_text(ODD_STAGE)
    (folder / "free.py").write_text(ODD_STAGE)
    # A sitecustomize adds the stages to the package in the child process.
    (folder / "sitecustomize.py").write_text(
        f"import photo_pipeline.pipeline.stages as s; s.__path__.append({str(folder)!r})"
    )
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(stages, "__path__", [*stages.__path__, str(folder)])
        patch.setenv("PYTHONPATH", os.pathsep.join([str(folder), "src"]))
        patch.setenv("PHOTO_AMQP_URL", "amqp://user:secret@host/")
        patch.setenv("AWS_SECRET_ACCESS_KEY", "secret")
        yield


@pytest.fixture
async def pool() -> AsyncIterator[Sandbox]:
    async with sandbox(["odd"], SETTINGS) as pool:
        yield pool


@pytest.fixture(scope="module")
async def shared_pool(odd_stages: None) -> AsyncIterator[Sandbox]:
    """One sandbox for all tests that end no child process."""
    async with sandbox(["odd"], SETTINGS) as pool:
        yield pool


async def _run(pool: Sandbox, command: str) -> dict[str, object]:
    output = await run_one(pool, {ORIGINAL: command.encode()}, Step("odd", {}))
    return dict(output.facts)


@contextmanager
def _short_timeout_for_a_hang(pool: Sandbox, command: str) -> Iterator[None]:
    """Shorten the stage's timeout only for ``hang``, because any command may take a second."""
    with pytest.MonkeyPatch.context() as patch:
        if command == "hang":
            settings = SETTINGS.model_copy(update={"stage_timeout_s": 1})
            patch.setattr(pool.pools["odd"], "_settings", settings)
        yield


@pytest.mark.parametrize(
    ("command", "error", "message"),
    [
        ("decline", RefusedByStageError, "not this one"),
        ("decline subclass", RefusedByStageError, "too dark"),
        ("retry", UnexpectedError, "later"),
        ("wait", UnexpectedError, "429"),  # a confined stage cannot ask for a rest
    ],
)
async def test_sdk_errors_of_a_confined_stage(
    shared_pool: Sandbox, command: str, error: type[Exception], message: str
) -> None:
    with pytest.raises(error) as raised:
        await _run(shared_pool, command)
    assert (type(raised.value), str(raised.value)) == (error, message)


async def test_unconfined_stage_may_wait_and_keeps_its_secrets(
    odd_stages: None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("VISION_API_KEY", "sk-0123456789")
    step = Step("free", {})
    async with sandbox(["free"], WorkSettings(concurrency=1)) as pool:
        for command in (b"wait", b"wait subclass"):
            with pytest.raises(ServiceUnavailableError) as unavailable:
                await run_one(pool, {ORIGINAL: command}, step)
            assert unavailable.value.wait_s == 7
        with pytest.raises(UnexpectedError) as unexpected:
            await run_one(pool, {ORIGINAL: b"quote"}, step)
    (traceback_text,) = unexpected.value.__notes__
    assert unexpected.value.message == "ValueError: ****"
    assert traceback_text.endswith("ValueError: ****\n")


@pytest.mark.parametrize(
    ("command", "error", "message"),
    [
        ("die", DecoderCrashedError, "status 7"),
        ("abort", DecoderCrashedError, "SIGABRT"),
        ("hang", StageTimeoutError, "1 s"),
        ("eat", MemoryLimitError, "memory"),
        ("starve abort", MemoryLimitError, "memory"),
        ("starve segfault", MemoryLimitError, "memory"),
        ("starve exit", MemoryLimitError, "memory"),
        ("starve refuse", MemoryLimitError, "memory"),
    ],
)
async def test_a_crash_affects_only_its_photo(
    pool: Sandbox, command: str, error: type[Exception], message: str
) -> None:
    with _short_timeout_for_a_hang(pool, command), pytest.raises(error, match=message):
        await _run(pool, command)
    assert (await _run(pool, "hello"))["bytes"] == 5


@pytest.mark.parametrize(
    ("command", "error", "message"),
    [
        ("refuse", UnreadableImageError, "no picture"),
        ("stumble", UnexpectedError, "ZeroDivisionError: 1/0"),
        ("leak", PrivacyViolationError, "rendition 640: gps: 1"),
        ("distort", FidelityViolationError, "ssim: 0.1"),
    ],
)
async def test_an_error_affects_only_its_photo(
    shared_pool: Sandbox, command: str, error: type[Exception], message: str
) -> None:
    with pytest.raises(error, match=message):
        await _run(shared_pool, command)
    assert (await _run(shared_pool, "hello"))["bytes"] == 5


async def test_equal_crashes_share_a_fingerprint(pool: Sandbox) -> None:
    found = []
    for command in ("die", "die", "hang"):
        with _short_timeout_for_a_hang(pool, command), pytest.raises(RetryableError) as raised:
            await _run(pool, command)
        found.append(fingerprint("odd", raised.value.code, origin_of(raised.value)))
    assert found[0] == found[1] != found[2]


@pytest.mark.parametrize("command", ["die", "hang"])
async def test_the_next_photo_waits_for_one_restart_at_most(pool: Sandbox, command: str) -> None:
    with structlog.testing.capture_logs() as lines:
        with _short_timeout_for_a_hang(pool, command), pytest.raises(RetryableError):
            await _run(pool, command)
        assert (await _run(pool, "hello"))["bytes"] == 5
        assert (await _run(pool, "hello"))["bytes"] == 5
    assert [line["event"] for line in lines].count("child.started") == 1


async def test_a_healthy_child_is_kept(shared_pool: Sandbox) -> None:
    first = await _run(shared_pool, "hello")
    with pytest.raises(UnreadableImageError):
        await _run(shared_pool, "refuse")
    assert (await _run(shared_pool, "hello"))["pid"] == first["pid"]


async def test_an_earlier_failed_allocation_does_not_change_an_error(shared_pool: Sandbox) -> None:
    await _run(shared_pool, "starve recover")
    with pytest.raises(UnreadableImageError):
        await _run(shared_pool, "refuse")


async def test_libraries_have_an_allowance_beyond_the_memory_limit(shared_pool: Sandbox) -> None:
    child = psutil.Process(int(str((await _run(shared_pool, "hello"))["pid"])))
    limit, _ = child.rlimit(psutil.RLIMIT_AS)
    assert limit == SETTINGS.stage_memory_bytes + LIBRARY_BYTES


async def test_a_child_returns_much_memory_before_the_next_photo() -> None:
    async with sandbox(["odd"], WorkSettings()) as pool:
        child = psutil.Process(int(str((await _run(pool, "hello"))["pid"])))
        before = child.memory_info().rss
        for command in ("grow", "grow refuse"):
            with suppress(UnreadableImageError):
                await _run(pool, command)
            await _run(pool, "hello")
            assert child.memory_info().rss < before + 20 * MIB, command


async def test_an_idle_child_returns_the_buffers_of_the_resampler() -> None:
    photo = save(Image.new("RGBA", (4000, 4000), "#ff000080"), "TIFF", compression="packbits")
    async with sandbox(["odd", "resize"], WorkSettings()) as pool:
        child = psutil.Process(int(str((await _run(pool, "hello"))["pid"])))
        before = child.memory_info().rss
        await run_one(pool, {ORIGINAL: photo}, Step("resize", {"sizes": [100]}))

        def memory_is_returned() -> bool:
            return child.memory_info().rss < before + MAX_IDLE_GROWTH_BYTES

        await until(memory_is_returned)


async def test_stored_renditions_are_checked_in_a_child(shared_pool: Sandbox) -> None:
    child = (await _run(shared_pool, "hello"))["pid"]
    receipts = await shared_pool.check(
        Step("odd", {}), {ORIGINAL: b"1234"}, {"640": b"ab", "320": b""}
    )
    assert {name: one.privacy.found for name, one in receipts.items()} == {
        "640": {"bytes": 2},
        "320": {"bytes": 0},
    }
    assert receipts["640"].privacy.kept == {"os": str(child)}
    assert receipts["640"].fidelity.colour_difference == 4


@pytest.mark.parametrize(
    ("command", "error"), [(b"hang", StageTimeoutError), (b"refuse", UnreadableImageError)]
)
async def test_a_check_raises_the_same_errors_as_a_transform(
    pool: Sandbox, command: bytes, error: type[Exception]
) -> None:
    with _short_timeout_for_a_hang(pool, command.decode()), pytest.raises(error):
        await pool.check(Step("odd", {}), {ORIGINAL: command}, {"640": b"ab"})
    assert (await _run(pool, "hello"))["bytes"] == 5


async def test_stray_output_breaks_nothing(shared_pool: Sandbox) -> None:
    assert await _run(shared_pool, "print") == {"printed": True}
    assert (await _run(shared_pool, "hello"))["bytes"] == 5


@pytest.mark.usefixtures("inheritable")
async def test_the_child_inherits_nothing_but_its_socket_and_no_secret() -> None:
    async def inherited() -> Output:
        async with sandbox(["free"], WorkSettings()) as free:  # a confined child could not look
            return await run_one(free, {ORIGINAL: b"inherited"}, Step("free", {}))

    # With the workers' event loop: unlike that of asyncio, it passes inheritable files on.
    facts = (await asyncio.to_thread(uvloop.run, inherited())).facts
    assert facts["secrets"] == []
    files = dict(facts["files"])
    standard = [files.pop(f"/proc/self/fd/{n}") for n in range(3)]
    ours = str(Path("/proc/self/fd/2").readlink())
    assert standard == [os.devnull, ours, ours]
    statm, channel = sorted(files.values())  # no socket but the one to its parent
    assert statm.endswith("/statm"), files
    assert channel.startswith("socket:"), files


async def test_large_input_passes(shared_pool: Sandbox) -> None:
    output = await run_one(shared_pool, {ORIGINAL: b"x" * (30 * MIB)}, Step("odd", {}))
    assert output.facts["bytes"] == 30 * MIB


async def test_a_file_is_read_in_the_child(shared_pool: Sandbox, tmp_path: Path) -> None:
    stored = tmp_path / "stored"
    stored.write_bytes(b"12345678")
    with stored.open("rb") as file:
        output = await run_one(shared_pool, {ORIGINAL: file}, Step("odd", {}))
    assert output.facts["bytes"] == 8


async def test_a_file_that_cannot_be_read_raises_an_error_of_the_storage(
    shared_pool: Sandbox,
) -> None:
    with (
        Path("/proc/self/mem").open("rb", buffering=0) as file,  # nothing is mapped at 0
        pytest.raises(BlobUnavailableError, match="input/output error"),
    ):
        await run_one(shared_pool, {ORIGINAL: file}, Step("odd", {}))
    assert (await _run(shared_pool, "hello"))["bytes"] == 5


async def test_a_killed_child_is_reported_and_replaced(pool: Sandbox) -> None:
    before = await _run(pool, "hello")
    running = asyncio.create_task(_run(pool, "hang"))
    await asyncio.sleep(0)
    os.kill(int(str(before["pid"])), signal.SIGKILL)
    with pytest.raises(DecoderCrashedError, match="SIGKILL"):
        await running
    assert (await _run(pool, "hello"))["pid"] != before["pid"]


async def test_death_by_an_unnamed_signal_is_a_crash(pool: Sandbox) -> None:
    before = await _run(pool, "hello")
    running = asyncio.create_task(_run(pool, "hang"))
    await asyncio.sleep(0)
    number = signal.SIGRTMIN + 1
    os.kill(int(str(before["pid"])), number)
    with pytest.raises(DecoderCrashedError, match=f"signal {number}"):
        await running


async def test_a_cancelled_run_ends_its_child(pool: Sandbox) -> None:
    before = await _run(pool, "hello")
    running = asyncio.create_task(_run(pool, "hang"))
    await until(pool.pools["odd"]._free_slots.empty)  # the child process has the request
    running.cancel()
    with pytest.raises(asyncio.CancelledError):
        await running
    assert (await _run(pool, "hello"))["pid"] != before["pid"]
    await until(lambda: _gone(int(str(before["pid"]))))


def _gone(pid: int) -> bool:
    return not psutil.pid_exists(pid)


async def test_a_photo_does_not_wait_for_a_busy_child_while_another_is_free() -> None:
    """A photo was deleted after its first stage, and its child process hangs in the second."""
    async with sandbox(["odd"], WorkSettings(concurrency=2, stage_timeout_s=600)) as two:
        steps = [Step("odd", {}), Step("odd", {})]
        async with aclosing(two.run_all({ORIGINAL: b"hang later"}, steps)) as outputs:
            await anext(outputs)
        async with asyncio.timeout(DEADLINE_S):
            assert len({(await _run(two, "hello"))["pid"] for _ in range(3)}) == 1


async def test_a_child_that_dies_while_idle_costs_no_photo(pool: Sandbox) -> None:
    before = int(str((await _run(pool, "hello"))["pid"]))
    os.kill(before, signal.SIGKILL)
    await until(lambda: _gone(before))
    assert (await _run(pool, "hello"))["pid"] != before


async def test_a_child_that_cannot_be_started_costs_neither_a_photo_nor_a_slot(
    pool: Sandbox, monkeypatch: pytest.MonkeyPatch
) -> None:
    """At the limit of processes the child may start, but not the thread that waits for it."""
    before = int(str((await _run(pool, "hello"))["pid"]))
    with monkeypatch.context() as patch:
        refuse = Mock(side_effect=RuntimeError("can't start new thread"))
        patch.setattr("asyncio.create_subprocess_exec", refuse)
        os.kill(before, signal.SIGKILL)
        await until(lambda: _gone(before))
        with pytest.raises(SandboxUnavailableError, match="new thread"):
            await _run(pool, "hello")
    async with asyncio.timeout(DEADLINE_S):
        with suppress(
            SandboxUnavailableError
        ):  # from the replacement, which could not start either
            await _run(pool, "hello")
        assert (await _run(pool, "hello"))["bytes"] == 5


async def test_a_child_ignores_signals_to_the_whole_group(pool: Sandbox) -> None:
    before = int(str((await _run(pool, "hello"))["pid"]))
    for number in (signal.SIGTERM, signal.SIGINT):
        os.kill(before, number)
    assert (await _run(pool, "hello"))["pid"] == before
    assert os.getpgid(before) != os.getpgid(0)


async def test_after_a_memory_error_the_child_is_replaced(pool: Sandbox) -> None:
    before = (await _run(pool, "hello"))["pid"]
    with pytest.raises(MemoryLimitError):
        await _run(pool, "eat")
    assert (await _run(pool, "hello"))["pid"] != before


async def test_no_child_is_left(pool: Sandbox) -> None:
    child = psutil.Process(int(str((await _run(pool, "hello"))["pid"])))
    await pool.pools["odd"].close()
    assert not child.is_running()


async def test_a_stage_that_cannot_start_raises_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHONPATH", "src")  # the child process does not find the stage
    with pytest.raises(DecoderCrashedError, match="status 1"):
        async with sandbox(["odd"], WorkSettings()):
            pass


async def test_stages_that_are_not_confined_have_child_processes_of_their_own(
    tmp_path: Path,
) -> None:
    (tmp_path / "stored").write_bytes(b"12345678")
    steps = [Step("odd", {}), Step("free", {}), Step("odd", {})]
    async with sandbox(["odd", "free"], WorkSettings()) as both:
        with (tmp_path / "stored").open("rb") as file:
            async with aclosing(both.run_all({ORIGINAL: file}, steps)) as outputs:
                facts = [output.facts async for output in outputs]
    assert [each["bytes"] for each in facts] == [8, 8, 8]
    assert facts[0]["pid"] == facts[2]["pid"] != facts[1]["pid"]


async def test_slow_start_postpones_the_photo_is_reported_and_continues(
    pool: Sandbox, monkeypatch: pytest.MonkeyPatch
) -> None:
    first = psutil.Process(int(str((await _run(pool, "hello"))["pid"])))
    started: list[asyncio.subprocess.Process] = []
    spawn = asyncio.create_subprocess_exec

    async def spawn_frozen(*command: str, **options: Any) -> asyncio.subprocess.Process:
        started.append(await spawn(*command, **options))
        started[0].send_signal(signal.SIGSTOP)
        return started[-1]

    monkeypatch.setattr("asyncio.create_subprocess_exec", spawn_frozen)
    monkeypatch.setattr(process, "SLOW_START_INTERVAL_S", 0.1)
    first.kill()
    await until(lambda: _gone(first.pid))
    with structlog.testing.capture_logs() as logs, monkeypatch.context() as patch:
        patch.setattr(sandbox_pool, "MAX_START_WAIT_S", 0.1)
        with pytest.raises(SandboxUnavailableError, match="still loading"):
            await _run(pool, "hello")
        await until(lambda: any(each["event"] == "child.slow_start" for each in logs))

    started[0].send_signal(signal.SIGCONT)
    assert (await _run(pool, "hello"))["pid"] == started[0].pid


async def test_hanging_start_names_the_stage(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(process, "START_TIMEOUT_S", 0)
    with pytest.raises(TimeoutError, match="the process for resize has not started within 0 s"):
        await start_child(["resize"], SETTINGS, confined=True)
