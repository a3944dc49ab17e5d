"""Fixtures of every test."""

import gc
import os
import socket
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import psutil
import pytest
import structlog

from photo_pipeline.detectors.inference.model_settings import use_model_settings
from photo_pipeline.pipeline.model_download.hub_download import limit_etag_timeout
from photo_pipeline.runtime.garbage import collect_seldom, keep_freed_memory
from photo_pipeline.runtime.settings import WorkSettings
from support.fakes import missing_queries
from support.models import OPEN_NSFW, USUAL_NSFW_MODEL, change_model_settings, download_models
from support.servers.forked_python import end_forked_python
from support.servers.shared_database import stop_shared_database
from support.servers.template import end_templates
from support.waiting import until

pytest_plugins = ["support.cost", "support.progress"]


TESTS = Path(__file__).parent
STORES = TESTS / "integration" / "stores"  # "make test" collects no other integration tests
WITHOUT_BROKER = {"unit", "released"}
WITH_LARGE_MODELS = {"system", "long"}
MIDNIGHT_MARGIN = timedelta(minutes=3)  # longer than a test of daily limits takes
NO_AWS_ACCOUNT = {
    "AWS_EC2_METADATA_DISABLED": "true",
    "AWS_CONFIG_FILE": os.devnull,
    "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
    "BOTO_CONFIG": os.devnull,
}


def pytest_configure():
    """Spend no CPU time on spinning threads, page faults and frequent garbage collections."""
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
    keep_freed_memory()
    collect_seldom()


@pytest.hookimpl(specname="pytest_configure")
def pytest_hide_aws_account():
    """Keep tests, and the processes that they start, from the credentials of this machine."""
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        del os.environ[name]
    os.environ.update(NO_AWS_ACCOUNT)


@pytest.hookimpl(specname="pytest_configure")
def pytest_prepare_hub():
    """Some tests call the hub's library in this process."""
    limit_etag_timeout()


@pytest.hookimpl(wrapper=True)
def pytest_collection():
    """Keep the garbage collector away from modules and tests, which live until the end."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


@pytest.hookimpl(tryfirst=True)  # before ``-m`` selects
def pytest_collection_modifyitems(items):
    """Put each test into exactly one suite, and give all models to the suites that need them."""
    for item in items:
        suite = suite_of(item)
        item.add_marker(suite)
        if suite in WITH_LARGE_MODELS and "models" not in item.fixturenames:
            # A new list, because all cases of a parametrized test share theirs, also quick ones.
            item.fixturenames = ["models", *item.fixturenames]
    for item in items:
        if "models" in item.fixturenames and suite_of(item) not in WITH_LARGE_MODELS:
            raise pytest.UsageError(f"{item.nodeid} would download the large models: mark it slow")


def suite_of(item: pytest.Item) -> str:
    """Return the marker by which the Makefile selects a test."""
    folder = item.path.relative_to(TESTS).parts[0]
    if item.get_closest_marker("long"):
        return "long"
    if folder == "smoke":
        return "smoke"
    if item.path.parent == STORES and item.get_closest_marker("smoke"):
        return "smoke"
    if folder in WITHOUT_BROKER and not is_slow(item):
        return "quick"
    return "system"


def is_slow(item: pytest.Item) -> bool:
    if item.get_closest_marker("slow"):
        return True
    if item.get_closest_marker("slow_variants") and hasattr(item, "callspec"):
        is_first_case = not any(item.callspec.indices.values())
        return not is_first_case
    return False


@pytest.fixture(scope="session", autouse=True)
def no_process_left() -> Iterator[None]:
    """Fail the run if a child process outlives all tests and fixtures."""
    yield
    end_templates()
    end_forked_python()
    stop_shared_database()
    left = [child.as_dict(["pid", "name", "cmdline"]) for child in psutil.Process().children()]
    assert not left, f"tests have left child processes: {left}"


@pytest.fixture(scope="session", autouse=True)
def usual_nsfw_model() -> None:
    """Select it for this process, and for processes that inherit the environment."""
    os.environ.update(USUAL_NSFW_MODEL)
    change_model_settings(unsafe_model=OPEN_NSFW)


@pytest.fixture(scope="session")
def models(usual_nsfw_model: None) -> None:
    """Download all models, unless this machine has them."""
    change_model_settings(understanding="search")
    download_models()


@pytest.fixture(autouse=True)
def no_understanding() -> Iterator[None]:
    """Turn SigLIP off in this process, because it doubles the CPU time of ``detect``."""
    change_model_settings(understanding="off", unsafe_model=OPEN_NSFW)
    yield
    # Also reset what the test has changed.
    use_model_settings(WorkSettings(understanding="off", unsafe_model=OPEN_NSFW))


@pytest.fixture
def understanding(no_understanding: None) -> None:
    """Turn SigLIP on in this process."""
    change_model_settings(understanding="search")


@pytest.fixture
def closed_port() -> Iterator[int]:
    """A port of 127.0.0.1 that refuses connections. It is bound, so no other test can take it."""
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield bound.getsockname()[1]


@pytest.fixture(params=["Client", "SyncClient"])
def new_client(request: pytest.FixtureRequest) -> Iterator[Callable[..., Any]]:
    """Run a test with each client. The methods of both are awaited, like those of Client."""
    from support.clients import client_factory  # noqa: PLC0415  # most tests need no client

    with client_factory(request.param) as factory:
        yield factory


@pytest.fixture
async def same_utc_day() -> None:
    """Wait for the next day if midnight is near, because daily limits start again at 00:00 UTC."""

    def day_is_long_enough() -> bool:
        now = datetime.now(UTC)
        return (now + MIDNIGHT_MARGIN).date() == now.date()

    await until(day_is_long_enough, within_s=2 * MIDNIGHT_MARGIN.total_seconds(), interval_s=1)


@pytest.fixture(autouse=True)
def quiet_log() -> Iterator[None]:
    """Print no log lines of in-process parts, unless a test configures otherwise."""
    structlog.configure(processors=[structlog.testing.LogCapture()])
    yield
    structlog.reset_defaults()
    structlog.contextvars.clear_contextvars()


@pytest.fixture(autouse=True)
def no_missing_query() -> Iterator[None]:
    """Fail a test whose fake lacked a query: a response of 500 could pass for a refusal."""
    missing_queries.requested.clear()
    yield
    assert not missing_queries.requested, missing_queries.REMEDY
