"""The result of a check."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from enum import StrEnum


class Severity(StrEnum):
    """The severity of a finding; a WARNING does not keep roles from becoming ready."""

    OK = "ok"
    WARNING = "warning"
    FAILED = "failed"


@dataclass(frozen=True, slots=True)
class Finding:
    """The result of a check in one line, and how to correct it.

    ``lasting`` marks a permanent failure, which a retry cannot fix.
    """

    verdict: Severity
    text: str
    remedy: str = ""
    lasting: bool = False


def ok(text: str) -> Finding:
    return Finding(Severity.OK, text)


def warning(text: str, remedy: str) -> Finding:
    return Finding(Severity.WARNING, text, remedy)


def failed(text: str, remedy: str, *, lasting: bool = False) -> Finding:
    return Finding(Severity.FAILED, text, remedy, lasting)


type Check = Callable[[], Awaitable[Finding]]
