"""Turn the connection errors of drivers into short messages."""

import re
from enum import StrEnum
from errno import ECONNREFUSED, EHOSTUNREACH, ENETUNREACH
from typing import Final


class ConnectionProblem(StrEnum):
    """Why a connection has failed. The value is the message for users."""

    UNKNOWN_AUTHORITY = "its certificate is from an unknown authority"
    WRONG_CERTIFICATE = "its certificate is for another host name"
    EXPIRED_CERTIFICATE = "its certificate has expired"
    NO_TLS = "no TLS on this port"
    REFUSED = "connection refused"
    NO_ROUTE = "no route to the host"
    UNKNOWN_HOST = "unknown host name"
    TIMEOUT = "no response"
    CLOSED = "the server has closed the connection"
    WRONG_LOGIN = "wrong user or password"
    NO_LOGIN = "a password is missing"
    DATABASE_DENIED = "this user may not read and write the database"
    VIRTUAL_HOST_DENIED = "the virtual host does not exist, or the user may not use it"


_PATTERNS: Final = {
    ConnectionProblem.UNKNOWN_AUTHORITY: "certificate verify failed: (self.signed|unable to get)",
    ConnectionProblem.WRONG_CERTIFICATE: "certificate verify failed: .*(mismatch|not valid for)",
    ConnectionProblem.EXPIRED_CERTIFICATE: "certificate has expired",
    ConnectionProblem.NO_TLS: "wrong version number|EOF occurred in violation",
    ConnectionProblem.REFUSED: rf"Errno {ECONNREFUSED}\b",
    ConnectionProblem.NO_ROUTE: rf"Errno ({EHOSTUNREACH}|{ENETUNREACH})\b",
    ConnectionProblem.UNKNOWN_HOST: "not known|No address|name resolution",
    ConnectionProblem.TIMEOUT: "(?<!replication )timed out|TimeoutError",
    ConnectionProblem.CLOSED: "reset by peer|connection closed",
    ConnectionProblem.WRONG_LOGIN: "Login was refused|Authentication failed",
    ConnectionProblem.NO_LOGIN: "requires authentication",
    ConnectionProblem.DATABASE_DENIED: "not authorized",
    ConnectionProblem.VIRTUAL_HOST_DENIED: r"Connection\.OpenOk",
}
"""Patterns for the errors of asyncio, OpenSSL, aiormq and PyMongo, which differ only in text."""


def connection_problem(error: str) -> ConnectionProblem | None:
    """Return the first problem that a driver's *error* describes, or None if it is unknown."""
    for problem, pattern in _PATTERNS.items():
        if re.search(pattern, error):
            return problem
    return None


def plain_reason(error: str) -> str:
    """Return a short message for a driver's *error*, or *error* itself if it is unknown."""
    problem = connection_problem(error)
    return error if problem is None else problem.value
