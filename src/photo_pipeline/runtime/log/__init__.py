"""Configure logging: one line per event, with a dotted name, fields and ids from the context."""

import logging
import os
import sys
from types import TracebackType
from typing import Any, TextIO, cast

import structlog

from photo_pipeline.runtime.log.console import as_sentence, console_processors
from photo_pipeline.runtime.log.output import LogOutput
from photo_pipeline.runtime.log.repetition import OncePerSecond
from photo_pipeline.runtime.settings import ProcessSettings

log = structlog.get_logger()


def _unless_bad_request(record: logging.LogRecord) -> bool:
    """Drop aiohttp's errors about invalid HTTP: port scanners cause many, and they get a 400."""
    if not record.exc_info:
        return True
    _, error, _ = record.exc_info
    return type(error).__module__ != "aiohttp.http_exceptions"


def _log_crash(
    kind: type[BaseException], error: BaseException, trace: TracebackType | None
) -> None:
    """Log the exception that ends the process. Python's own hook could block on a full pipe."""
    if issubclass(kind, KeyboardInterrupt):
        sys.__excepthook__(kind, error, trace)
    else:
        log.critical("process.crashed", error=str(error), exc_info=(kind, error, trace))


def set_up_logging(settings: ProcessSettings, *, plain: bool = False) -> None:
    """Write all logs, including those of the standard library, to stderr in one format.

    *plain* overrides the format, for a command whose output a person reads.
    """
    level = logging.getLevelNamesMapping()[settings.log_level.upper()]
    shared: list[Any] = [
        structlog.contextvars.merge_contextvars,
        structlog.stdlib.add_log_level,
        structlog.processors.TimeStamper(fmt="iso", utc=True),
    ]
    if plain:
        render: list[Any] = [structlog.processors.format_exc_info, as_sentence]
    elif settings.log_format == "json":
        render = [
            # Without local variables, which may contain credentials and personal metadata.
            structlog.processors.ExceptionRenderer(
                structlog.tracebacks.ExceptionDictTransformer(show_locals=False)
            ),
            structlog.processors.JSONRenderer(default=str),
        ]
    else:
        colors = sys.stderr.isatty() and not os.environ.get("NO_COLOR")
        render = console_processors(colors=colors)
    output = cast("TextIO", LogOutput(sys.stderr))
    structlog.configure(
        processors=[*shared, *render],
        wrapper_class=structlog.make_filtering_bound_logger(level),
        logger_factory=structlog.WriteLoggerFactory(output),
        cache_logger_on_first_use=False,
    )
    sys.excepthook = _log_crash
    handler = logging.StreamHandler(output)
    handler.setFormatter(
        structlog.stdlib.ProcessorFormatter(
            foreign_pre_chain=shared,
            processors=[structlog.stdlib.ProcessorFormatter.remove_processors_meta, *render],
        )
    )
    handler.addFilter(OncePerSecond())
    logging.captureWarnings(capture=True)  # so Python's warnings have the same format
    logging.basicConfig(handlers=[handler], level=max(level, logging.INFO), force=True)
    # These libraries log a traceback per lost connection; the broker's Link logs one line.
    for noisy in ("aiormq", "aio_pika"):
        logging.getLogger(noisy).setLevel(logging.CRITICAL)
    # Its warnings can quote a response with credentials; storage/s3/credentials.py logs the reason.
    logging.getLogger("botocore").setLevel(logging.CRITICAL)
    # It warns of each malformed upload, which is the client's mistake and gets a 400.
    logging.getLogger("python_multipart").setLevel(logging.ERROR)
    for chatty in ("httpx2", "pymongo"):
        logging.getLogger(chatty).setLevel(logging.WARNING)
    logging.getLogger("aiohttp.server").addFilter(_unless_bad_request)
