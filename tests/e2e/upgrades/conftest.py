"""The fixture with the stored data of each release."""

import pytest

from photo_pipeline.storage.mongo.client import Database
from released.releases import RELEASES
from released.stored import Stored
from support.servers.processes import Fleet, Space
from support.webhook_receiver import Receiver


@pytest.fixture(params=RELEASES, ids=lambda release: release.name)
async def stored(
    request: pytest.FixtureRequest,
    receiver: Receiver,  # before the processes that call it, so that it ends after them
    fleet: Fleet,
    space: Space,
    database: Database,
) -> Stored:
    stored = Stored(request.param, receiver)
    await stored.restore(space, database)
    if key := stored.responses.get("key"):
        fleet.http.headers["Authorization"] = f"Bearer {key}"
    return stored
