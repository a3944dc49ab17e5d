"""Translate the driver's errors: a message for clients, and cause and remedy for operators."""

import re
import ssl
from collections.abc import Sequence
from typing import Final, NamedTuple

import asyncpg

from photo_pipeline.errors import PhotoPipelineError, SearchUnavailableError
from photo_pipeline.runtime.text.connection_errors import plain_reason

DRIVER_ERRORS: Final = (
    OSError,  # includes TimeoutError
    asyncpg.PostgresError,
    asyncpg.InterfaceError,
    asyncpg.InternalClientError,
)


class PostgresFailedError(SearchUnavailableError):
    """PostgreSQL is unavailable, or has refused a connection or a statement.

    Clients read ``message``. Only operators read ``cause`` and ``remedy``, because the server's own
    words may name a host or a user.
    """

    def __init__(self, meaning: str, reason: str, remedy: str) -> None:
        super().__init__(f"PostgreSQL, which has the search index, {meaning}")
        self.cause = f"{self.message}: {reason}" if reason else self.message
        self.remedy = remedy


class SqlNames(NamedTuple):
    """The quoted names that a remedy needs. The defaults stand until the server has named them."""

    user: str = "USER"
    schema: str = "public"  # where the user creates tables
    pgvector_schema: str = "SCHEMA"


class _Diagnosis(NamedTuple):
    """What an error of one of these *classes* means, if its text matches *pattern*."""

    classes: type[Exception] | tuple[type[Exception], ...]
    pattern: str
    meaning: str
    remedy: str


_REFUSES: Final = "refuses the connection"
_REFUSES_LOGIN: Final = "refuses the user or the password in PHOTO_SEARCH_URL"
_LACKS_DATABASE: Final = "lacks the database that PHOTO_SEARCH_URL names"
_REPORTS: Final = "reports an error"

# The first match counts. The responses of a server come first, because they say most about a URL
# with several hosts. PgBouncer sends all its errors with one code, so only their texts differ.
_DIAGNOSES: Final = (
    _Diagnosis(
        asyncpg.PostgresError,
        r"pg_hba\.conf|SSL required",
        _REFUSES,
        "allow this machine and user in pg_hba.conf, or correct sslmode in PHOTO_SEARCH_URL",
    ),
    _Diagnosis(asyncpg.InvalidAuthorizationSpecificationError, "", _REFUSES_LOGIN, "correct them"),
    _Diagnosis(asyncpg.PostgresError, "authentication failed", _REFUSES_LOGIN, "correct them"),
    _Diagnosis(asyncpg.InvalidCatalogNameError, "", _LACKS_DATABASE, "create it, or name another"),
    _Diagnosis(asyncpg.PostgresError, "no such database", _LACKS_DATABASE, "add it to the pooler"),
    _Diagnosis(
        asyncpg.PostgresError,
        "unsupported startup parameter|unrecognized configuration parameter",
        _REFUSES,
        "remove that parameter from PHOTO_SEARCH_URL",
    ),
    _Diagnosis(
        asyncpg.TooManyConnectionsError,
        "",
        _REFUSES,
        "allow three connections for each process of the role search",
    ),
    _Diagnosis(
        asyncpg.InsufficientPrivilegeError,
        "create extension",
        "lacks the extension",
        "as a superuser, run in this database: CREATE EXTENSION vector",
    ),
    _Diagnosis(
        asyncpg.PostgresError,
        "permission denied for schema|no schema has been selected",
        "does not let the user create tables",
        "as a superuser, run in this database: GRANT USAGE, CREATE ON SCHEMA {schema} TO {user}",
    ),
    _Diagnosis(
        asyncpg.UndefinedObjectError,
        "halfvec",
        "does not let the user see pgvector",
        "use pgvector 0.8 or newer, and as a superuser, run in this database: "
        "GRANT USAGE ON SCHEMA {pgvector_schema} TO {user}",
    ),
    _Diagnosis(
        asyncpg.InsufficientPrivilegeError,
        "photo_vectors",
        "does not let the user use its tables",
        "as a superuser, run in this database: ALTER TABLE photo_vectors OWNER TO {user}; "
        "ALTER TABLE IF EXISTS photo_vectors_state OWNER TO {user}",
    ),
    _Diagnosis(asyncpg.DiskFullError, "", _REPORTS, "give PostgreSQL more disk space"),
    _Diagnosis(
        asyncpg.OutOfMemoryError,
        "",
        _REPORTS,
        "give PostgreSQL more memory, or lower maintenance_work_mem",
    ),
    _Diagnosis(asyncpg.CannotConnectNowError, "", _REFUSES, "wait until it has started"),
    _Diagnosis(
        asyncpg.ConnectionDoesNotExistError,
        "",
        "has closed the connection",
        "its log says why; if it ran out of memory, lower maintenance_work_mem",
    ),
    _Diagnosis(
        asyncpg.QueryCanceledError, "", "does not respond in time", "check its load and its log"
    ),
    _Diagnosis(
        asyncpg.PostgresError, "", _REPORTS, "correct that on the server; its log says more"
    ),
    _Diagnosis(
        ConnectionError,
        "rejected SSL upgrade",
        "does not offer TLS, which PHOTO_SEARCH_URL requires",
        "turn on TLS in the server, or remove sslmode from the URL if you trust the network",
    ),
    _Diagnosis(ConnectionError, "error response during SSL exchange", _REFUSES, "its log says why"),
    _Diagnosis(
        (ssl.SSLError, FileNotFoundError, PermissionError),
        "",
        "cannot be verified",
        "correct the host, or the certificate files such as sslrootcert, in PHOTO_SEARCH_URL",
    ),
    _Diagnosis(
        asyncpg.ClientConfigurationError,
        "root certificate",
        "cannot be verified",
        "add sslrootcert=system, or the file of the CA, to PHOTO_SEARCH_URL",
    ),
    _Diagnosis(
        asyncpg.ClientConfigurationError,
        "",
        "cannot be used, because PHOTO_SEARCH_URL is invalid",
        "correct it",
    ),
    _Diagnosis(
        asyncpg.TargetServerAttributeNotMatched,
        "",
        "has no primary that accepts writes",
        "start the primary, promote a replica, or turn off default_transaction_read_only",
    ),
    _Diagnosis(
        TimeoutError,
        "",
        "does not respond in time",
        "check its load, the network, and whether a pooler has free connections",
    ),
    _Diagnosis(OSError, "", "is unavailable", "start it, or correct PHOTO_SEARCH_URL"),
    _Diagnosis(Exception, "", _REPORTS, "check that PHOTO_SEARCH_URL names a PostgreSQL server"),
)


def translate(error: BaseException, names: SqlNames) -> PostgresFailedError:
    """Return what one of the DRIVER_ERRORS means."""
    diagnosis = _DIAGNOSES[_position(error)]
    reason, _, _ = str(error).partition("\n")
    if isinstance(error, OSError):
        reason = plain_reason(reason)
    return PostgresFailedError(
        diagnosis.meaning, reason, diagnosis.remedy.format(**names._asdict())
    )


def most_telling(errors: Sequence[Exception]) -> Exception:
    """Choose among the errors of several hosts, so that a refusal is not reported as an outage."""
    return min(errors, key=_position)


def _position(error: BaseException) -> int:
    return next(
        position
        for position, diagnosis in enumerate(_DIAGNOSES)
        if isinstance(error, diagnosis.classes) and re.search(diagnosis.pattern, str(error))
    )


def explain(error: PhotoPipelineError) -> str:
    """Return the text of *error* for the log and for health checks, which clients do not read."""
    if isinstance(error, PostgresFailedError):
        return f"{error.cause}; {error.remedy}"
    return error.message
