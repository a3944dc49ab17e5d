"""Format log lines for the console, with control characters escaped."""

import re
import traceback
from collections.abc import MutableMapping
from typing import Any, Final, TextIO

import structlog

_MARGIN: Final = "  "  # indents tracebacks, so that their messages cannot pass for log lines


def console_processors(*, colors: bool) -> list[Any]:
    renderer = structlog.dev.ConsoleRenderer(colors=colors, exception_formatter=_write_traceback)
    return [_make_printable, renderer]


def as_sentence(_: Any, __: str, event: MutableMapping[str, Any]) -> str:
    """Return ``warning: model download failed: <error> (model yunet.onnx); <remedy>``."""
    level = event.pop("level")
    name = event.pop("event")
    del event["timestamp"]
    error = event.pop("error", "") or event.pop("reason", "")
    remedy = event.pop("remedy", "")
    trace = event.pop("exception", "")

    severity = "" if level == "info" else level
    words = name if " " in name else re.sub("[._]", " ", name)  # libraries log sentences already
    sentence = ": ".join(filter(None, (severity, words, str(error))))
    details = ", ".join(f"{key.replace('_', ' ')} {value}" for key, value in event.items())
    if details:
        sentence += f" ({details})"
    if remedy:
        sentence += f"; {remedy}"
    lines = [sentence, *trace.splitlines()]
    return f"\n{_MARGIN}".join(map(_printable, lines))


def _printable(text: str) -> str:
    r"""Return *text* with unprintable characters as in Python's source: ``\x1b``, ``\n``."""
    if text.isprintable():
        return text
    return "".join(c if c.isprintable() else ascii(c).strip("'") for c in text)


def _make_printable(_: Any, __: str, event: MutableMapping[str, Any]) -> MutableMapping[str, Any]:
    """Escape unprintable characters in strings. The renderer already escapes other values."""
    for name, value in event.items():
        if isinstance(value, str):
            event[name] = _printable(value)
    return event


def _write_traceback(out: TextIO, exc_info: Any) -> None:
    # Without local variables, which may contain credentials and personal metadata.
    lines = "".join(traceback.format_exception(*exc_info)).rstrip("\n").split("\n")
    out.writelines(f"\n{_MARGIN}{_printable(line)}" for line in lines)
