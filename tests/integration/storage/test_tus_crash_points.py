"""Kill the API before and after each effect of a resumable upload, resume, and find one photo."""

import asyncio
from contextlib import suppress
from dataclasses import replace
from itertools import count
from types import ModuleType
from typing import Any
from unittest.mock import Mock

import pytest
from aiohttp import StreamReader, web
from aiohttp.test_utils import make_mocked_request

from photo_pipeline.api.access.caller import ANYBODY
from photo_pipeline.api.access.control import _CALLER, _RECEIVED_AT
from photo_pipeline.api.contract.endpoint import Endpoint
from photo_pipeline.api.endpoints.uploads import tus
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.api.uploading import appending, incoming
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.storage.mongo.access.resumable_uploads import MongoResumableUploads
from photo_pipeline.storage.mongo.client import Database
from support.api import PHOTO, api_over
from support.fakes.faults import Death, FaultInjector, ProcessKilled
from support.pipeline import World
from support.tus import BYTES, VERSION


class Service:
    """The stores, which survive, and an API process, which may die."""

    def __init__(self, database: Database) -> None:
        self.world, self.id = World(), ""
        self.status = 0  # of the latest response
        self._records = MongoResumableUploads(database)
        change = self._records.change

        async def change_or_die(*args: Any, **values: Any) -> bool:
            with self.world.injector.effect("change"):
                return await change(*args, **values)

        self._records.change = change_or_die

    async def call(
        self, endpoint: Endpoint, data: bytes = b"", offset: int = 0, *, stalls: bool = False
    ) -> Any:
        """Send a request to a new process, and return the headers of its response."""
        app: web.Application = api_over(self.world)
        stores = replace(app[SERVICES].all_stores, resumable_uploads=self._records)
        app[SERVICES] = replace(app[SERVICES], all_stores=stores)
        body = StreamReader(Mock(), 2**16, loop=asyncio.get_running_loop())
        body.feed_data(data)
        if not stalls:
            body.feed_eof()
        headers = VERSION | BYTES | {"Upload-Length": str(len(PHOTO)), "Upload-Offset": str(offset)}
        request = make_mocked_request(
            endpoint.method, "/", headers, app=app, payload=body, match_info={"id": self.id}
        )
        request[_CALLER] = ANYBODY
        request[_RECEIVED_AT] = utc_now()
        try:
            response = await endpoint.handler(request)
            self.status = response.status
            return response.headers
        finally:
            await app[SERVICES].background.drain(0)


@pytest.mark.parametrize("after", [False, True], ids=["before", "after"])
async def test_upload_is_complete_only_with_its_one_photo(
    database: Database, monkeypatch: pytest.MonkeyPatch, after: bool
) -> None:
    monkeypatch.setattr(tus, "MIN_POLLS", 0)
    monkeypatch.setattr(tus, "MAX_POLLS", 0)
    monkeypatch.setattr(Services, "publish", Mock())
    for step in count(1):
        service = Service(database)
        created = await service.call(tus.create_resumable_upload, PHOTO[:100])
        service.id, world = created["Location"].rpartition("/")[2], service.world
        world.use(death := Death(step, after=after))
        with suppress(ProcessKilled):
            await service.call(tus.continue_upload, PHOTO[100:], 100)
        world.use(FaultInjector())
        headers = await service.call(tus.get_upload_offset)
        offset = int(headers["Upload-Offset"])
        assert (offset == len(PHOTO)) == ("Photo-Id" in headers) == bool(world.photos._documents)
        headers = await service.call(tus.continue_upload, PHOTO[offset:], offset)
        assert [*world.photos._documents] == [headers["Photo-Id"]]
        assert world.blobs.data[(await world.photos.get(service.id)).original] == PHOTO
        if not death.dead:
            break
    assert step > 6, death.names


@pytest.mark.parametrize(("module", "limit"), [(appending, "STALL_S"), (incoming, "MAX_STALL_S")])
async def test_stalled_request_gets_a_status_that_clients_retry(
    database: Database, monkeypatch: pytest.MonkeyPatch, module: ModuleType, limit: str
) -> None:
    service = Service(database)
    service.id = (await service.call(tus.create_resumable_upload))["Location"].rpartition("/")[2]
    monkeypatch.setattr(module, limit, 0)
    headers = await service.call(tus.continue_upload, PHOTO[:100], stalls=True)
    assert service.status == 423  # tus-js-client gives up after 408, tus-java-client after 409
    offset = int(headers["Upload-Offset"])
    monkeypatch.undo()
    assert "Photo-Id" in await service.call(tus.continue_upload, PHOTO[offset:], offset)
