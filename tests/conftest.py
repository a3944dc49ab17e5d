"""Fixtures of every test."""

import socket
from collections.abc import Iterator

import pytest
import structlog

from photo_pipeline.worker.model_download import download_models

pytest_plugins = ["support.cost"]


@pytest.fixture(scope="session", autouse=True)
def models() -> None:
    """Download the detection models once, as the stage does when it starts."""
    download_models()


@pytest.fixture
def closed_port() -> Iterator[int]:
    """A port of 127.0.0.1 that refuses connections. It is bound, so no other test can take it."""
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield bound.getsockname()[1]


@pytest.fixture(autouse=True)
def quiet_log() -> Iterator[None]:
    """Print no log lines of in-process parts, unless a test configures otherwise."""
    structlog.configure(processors=[structlog.testing.LogCapture()])
    yield
    structlog.reset_defaults()
    structlog.contextvars.clear_contextvars()
