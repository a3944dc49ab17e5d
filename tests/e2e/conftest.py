"""Fixtures of tests on real role processes, and in a real browser."""

from collections.abc import AsyncIterator

import pytest
from playwright.async_api import Browser, Page

from support.browser import SHORT_LIVED_PAGES, Seen, chromium, watch
from support.webhook_receiver import Receiver, receiving


def pytest_configure(config: pytest.Config) -> None:
    """Load the server fixtures here only, because their imports slow down other tests."""
    config.pluginmanager.import_plugin("support.servers.fixtures")


@pytest.fixture(scope="session")
async def browser() -> AsyncIterator[Browser]:
    async with chromium(SHORT_LIVED_PAGES) as browser:
        yield browser


@pytest.fixture
async def page(browser: Browser) -> AsyncIterator[Page]:
    """Open a tab that shares neither cache nor storage with another.

    It shows no animations, because Chromium would draw 60 frames a second without a GPU.
    """
    viewport = {"width": 1280, "height": 800}
    async with await browser.new_context(viewport=viewport, reduced_motion="reduce") as context:
        yield await context.new_page()


@pytest.fixture
def seen(page: Page) -> Seen:
    return watch(page)


@pytest.fixture
async def receiver() -> AsyncIterator[Receiver]:
    """Run a webhook receiver on the loopback network, which the service must be allowed to call."""
    async with receiving() as receiver:
        yield receiver
