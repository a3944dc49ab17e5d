"""Fixtures of the tests of the main job, which need no browser, proxy or large model."""

import pytest


def pytest_configure(config: pytest.Config) -> None:
    """Load the server fixtures here only, because their imports slow down other tests."""
    config.pluginmanager.import_plugin("support.servers.fixtures")
