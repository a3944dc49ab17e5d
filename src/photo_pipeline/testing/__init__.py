"""The pytest fixture ``photo_pipeline``: a real service for an application's own tests.

pytest finds it wherever this package is installed. See docs/guides/build-an-app.md.
"""

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

import pytest

from photo_pipeline.testing.options import Options

if TYPE_CHECKING:
    from photo_pipeline.testing.launcher import Launcher
    from photo_pipeline.testing.service import Service, Webhook

__all__ = ["Options", "Service", "Webhook", "photo_pipeline", "photo_pipeline_options"]


if not TYPE_CHECKING:  # if mypy saw __getattr__, it would accept any misspelt import

    def __getattr__(name: str) -> Any:
        """Import the client on first use, because every start of pytest loads this module."""
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        from photo_pipeline.testing import service

        return getattr(service, name)


@pytest.fixture
def photo_pipeline_options() -> Options:
    """Override this fixture to configure the service."""
    return Options()


@pytest.fixture
def photo_pipeline(
    photo_pipeline_options: Options, _photo_pipeline_launcher: Launcher
) -> Iterator[Service]:
    """Run a service without any photo, owner or event, for this test alone."""
    from photo_pipeline.errors import EmbeddedServerError

    try:
        with _photo_pipeline_launcher.service(photo_pipeline_options) as service:
            yield service
    except EmbeddedServerError as error:
        message = f"the fixture photo_pipeline cannot start: {error}"
        raise pytest.fail.Exception(message, pytrace=False) from None


@pytest.fixture(scope="session")
def _photo_pipeline_launcher(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Launcher]:
    from photo_pipeline.runtime.server_packages import FIXTURE_REMEDY, missing_server_packages

    if problem := missing_server_packages():
        message = f"the fixture photo_pipeline cannot start: {problem}; {FIXTURE_REMEDY}"
        pytest.fail(message, pytrace=False)

    from photo_pipeline.testing.launcher import open_launcher

    with open_launcher(tmp_path_factory.mktemp("photo-pipeline")) as launcher:
        yield launcher
