"""Fixtures of the web UI's uploads."""

from collections.abc import AsyncIterator

import pytest

from support.upload_service import UploadService, upload_service


@pytest.fixture
async def service() -> AsyncIterator[UploadService]:
    async with upload_service() as service:
        yield service
