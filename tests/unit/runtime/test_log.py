"""What the log contains, and what it must not contain."""

import errno
import io
import json
import logging
import os
import socket
import subprocess
import sys
import threading
import warnings
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace

import pytest
import structlog
from python_multipart import MultipartParser
from python_multipart.exceptions import FormParserError

from photo_pipeline.runtime.log import output as log_output
from photo_pipeline.runtime.log import set_up_logging
from photo_pipeline.runtime.log.output import MAX_WAITING_BYTES, LogOutput
from photo_pipeline.runtime.settings import ProcessSettings
from support.waiting import DEADLINE_S


@pytest.fixture(autouse=True)
def restored() -> Iterator[None]:
    yield
    structlog.reset_defaults()
    logging.captureWarnings(capture=False)
    sys.excepthook = sys.__excepthook__
    logging.basicConfig(force=True)


@pytest.mark.parametrize("log_format", ["console", "json"])
def test_a_traceback_shows_no_local_variable(
    log_format: str, capsys: pytest.CaptureFixture[str]
) -> None:
    set_up_logging(ProcessSettings.model_validate({"log_format": log_format}))
    password = "top" + "secret"

    def fail(url: str) -> None:
        raise ZeroDivisionError(len(url))

    try:
        fail(f"amqp://user:{password}@host/")
    except ZeroDivisionError:
        structlog.get_logger().exception("it.broke")
        logging.getLogger("library").exception("it broke too")
    output = capsys.readouterr().err
    assert password not in output
    assert output.count("ZeroDivisionError") >= 2


def test_a_malformed_upload_is_not_logged(capsys: pytest.CaptureFixture[str]) -> None:
    set_up_logging(ProcessSettings(log_format="json"))
    with pytest.raises(FormParserError):
        MultipartParser("b").write(b"--other")
    assert capsys.readouterr().err == ""


def test_plain_log_has_sentences(capsys: pytest.CaptureFixture[str]) -> None:
    set_up_logging(ProcessSettings(log_format="json"), plain=True)
    log = structlog.get_logger()
    log.warning("model.download_failed", needed_for="tags", error="no\nhub", remedy="wait")
    log.info("model.arrived")
    logging.getLogger("library").error("It broke.", exc_info=ValueError("why"))
    assert capsys.readouterr().err.splitlines() == [
        r"warning: model download failed: no\nhub (needed for tags); wait",
        "model arrived",
        "error: It broke.",
        "  ValueError: why",
    ]


def test_a_log_that_cannot_be_written_raises_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    class Full(io.StringIO):
        def write(self, _: str) -> int:
            raise OSError(errno.ENOSPC, "no space left on device")

    monkeypatch.setattr("sys.stderr", Full())
    set_up_logging(ProcessSettings(log_format="json"))
    structlog.get_logger().info("it.continues")
    logging.getLogger("library").error("it continues")


def test_json_lines_are_json(capsys: pytest.CaptureFixture[str]) -> None:
    set_up_logging(ProcessSettings(log_format="json"))
    with structlog.contextvars.bound_contextvars(photo_id="p"):
        structlog.get_logger().info("stage.advanced", result="done")
    line = json.loads(capsys.readouterr().err)
    assert (line["event"], line["photo_id"], line["result"]) == ("stage.advanced", "p", "done")
    assert (line["level"], line["timestamp"][-1]) == ("info", "Z")


@pytest.mark.parametrize("no_color", ["", "1"])
def test_terminal_gets_colours_unless_no_color_is_set(
    no_color: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    class Terminal(io.StringIO):
        def isatty(self) -> bool:
            return True

    screen = Terminal()
    monkeypatch.setattr("sys.stderr", screen)
    monkeypatch.setenv("NO_COLOR", no_color)
    set_up_logging(ProcessSettings(log_format="console"))
    structlog.get_logger().info("it.shines")
    assert ("\x1b[" in screen.getvalue()) is not bool(no_color)


@pytest.mark.parametrize("kind", ["pipe", "socket"])
def test_stalled_reader_only_drops_lines(kind: str, monkeypatch: pytest.MonkeyPatch) -> None:
    ends = socket.socketpair() if kind == "socket" else None
    reader, writer = (end.detach() for end in ends) if ends else os.pipe()
    with os.fdopen(writer, "w") as stream, os.fdopen(reader) as lines:
        monkeypatch.setattr("sys.stderr", stream)
        set_up_logging(ProcessSettings(log_format="json"))
        written = 3000
        for number in range(written):
            structlog.get_logger().info("it.continues", number=number, text="x" * 1000)
        received = []
        while (line := json.loads(next(lines)))["event"] == "it.continues":
            received.append(line["number"])
        assert (line["event"], line["lines"]) == ("log.lines_dropped", written - len(received))
        assert received == list(range(len(received)))
        assert len(received) > 900
        structlog.get_logger().info("it.has_room")
        assert json.loads(next(lines))["event"] == "it.has_room"


def test_line_larger_than_the_buffer_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    reported = threading.Event()
    logger = SimpleNamespace(warning=lambda *_, **__: reported.set())
    monkeypatch.setattr(log_output, "log", logger)
    reader, writer = os.pipe()
    with os.fdopen(writer, "w") as stream, os.fdopen(reader):
        LogOutput(stream).write("x" * 3 * MAX_WAITING_BYTES + "\n")
        assert reported.wait(DEADLINE_S)


CRASHING = """
import structlog
from photo_pipeline.runtime.log import set_up_logging
from photo_pipeline.runtime.log.output import LogOutput
from photo_pipeline.runtime.settings import ProcessSettings
set_up_logging(ProcessSettings(log_format="json"))
for number in range(500):
    structlog.get_logger().info("it.continues", text="x" * 1000)
raise ValueError("last words")
"""


def test_an_object_may_log_when_it_is_collected(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Tasks and connections do, and the collector may run while a line is being written."""
    write, collected = os.write, []

    def collect_and_write(descriptor: int, data: bytes) -> int:
        if not collected:
            collected.append("a task")
            output.write("Task was destroyed but it is pending!\n")
        return write(descriptor, data)

    monkeypatch.setattr(os, "write", collect_and_write)
    with (tmp_path / "log").open("w") as stream:
        output = LogOutput(stream)
        line = threading.Thread(target=output.write, args=["some line\n"], daemon=True)
        line.start()
        line.join(timeout=DEADLINE_S)
        assert not line.is_alive()
    assert len((tmp_path / "log").read_text().splitlines()) == 2


@pytest.mark.slow
@pytest.mark.parametrize("is_read", [True, False])
def test_a_crash_ends_the_process_and_is_logged(is_read: bool) -> None:
    with subprocess.Popen([sys.executable, "-c", CRASHING], stderr=subprocess.PIPE) as process:
        assert process.stderr is not None
        if is_read:
            *others, last = map(json.loads, process.stderr)
            assert (len(others), last["event"], last["error"]) == (
                500,
                "process.crashed",
                "last words",
            )
        assert process.wait() == 1


HOSTILE = "\x1b[2J\x1b[1;1H\r\n2026-01-01T00:00:00Z [info     ] all is well \u202egnp.x"


@pytest.mark.parametrize("colored", [False, True])
def test_untrusted_text_cannot_control_the_terminal(
    colored: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    screen = io.StringIO()
    monkeypatch.setattr(screen, "isatty", lambda: colored, raising=False)
    monkeypatch.setattr("sys.stderr", screen)
    set_up_logging(ProcessSettings(log_format="console"))
    structlog.get_logger().warning("request.refused", path=HOSTILE, parts=[HOSTILE])
    logging.getLogger("library").warning("refused %s", HOSTILE)
    try:
        int(HOSTILE)
    except ValueError:
        structlog.get_logger().exception("request.failed")
        logging.getLogger("library").exception("it failed")
    output = screen.getvalue()
    assert "\x1b[2J" not in output
    assert "\u202e" not in output
    assert not any(line.startswith("2026-01-01") for line in output.splitlines())
    assert output.count("\\x1b[2J") >= 5


def test_a_warning_that_a_library_repeats_is_logged_once_a_second(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    now = 0.0
    monkeypatch.setattr("time.monotonic", lambda: now)
    set_up_logging(ProcessSettings(log_format="json"))
    library = logging.getLogger("asyncio")
    for number in range(128):
        library.error("socket.accept() out of system resource\nsocket: %d", number)
    library.error("something else")
    for cause in (OSError(), KeyError(), OSError()):
        library.error("Error handling request", exc_info=cause)
    now = 1.1
    library.error("socket.accept() out of system resource\nsocket: %d", 128)
    lines = [json.loads(line)["event"] for line in capsys.readouterr().err.splitlines()]
    assert lines == [
        "socket.accept() out of system resource\nsocket: 0",
        "something else",
        "Error handling request",
        "Error handling request",
        "socket.accept() out of system resource\nsocket: 128 (127 more were left out)",
    ]


def test_warnings_of_python_have_the_format_of_the_log(capsys: pytest.CaptureFixture[str]) -> None:
    set_up_logging(ProcessSettings(log_format="json"))
    with warnings.catch_warnings():
        warnings.simplefilter("always")
        logging.captureWarnings(capture=True)
        with structlog.contextvars.bound_contextvars(photo_id="p"):
            warnings.warn("Corrupt EXIF data", stacklevel=1)
    line = json.loads(capsys.readouterr().err)
    assert "Corrupt EXIF data" in line["event"]
    assert (line["level"], line["photo_id"]) == ("warning", "p")
