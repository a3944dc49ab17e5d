"""Upload, process, follow, reject and delete photos, with a process for the API and each stage."""

import asyncio
import io
import os
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from PIL import Image, ImageChops

from photo_pipeline.domain.messages.bodies import OutcomeEvent
from photo_pipeline.embedded.servers import EmbeddedServers
from support.outcome_watcher import Watcher, watching_outcomes
from support.owners import Caller
from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess, Space, new_space

STAGES = ("resize", "watermark", "detect")
SMALL = SAMPLES / "cat-small.jpg"
WITH_POSITION = SAMPLES / "coffee-gps.jpg"
GPS_DIRECTORY = 0x8825

Document = dict[str, Any]


@dataclass
class Service:
    """The running roles, a client of their API, and a listener on ``processed_images``."""

    space: Space
    fleet: Fleet
    api: Caller
    workers: dict[str, RoleProcess]
    watcher: Watcher

    async def process(self, path: Path = SMALL, **fields: str) -> Document:
        photo_id = await self.fleet.upload(self.api, path, **fields)
        return await self.fleet.outcome(self.api, photo_id)

    async def download(self, photo: Document, name: str) -> bytes:
        urls = {each["name"]: each["url"] for each in photo["renditions"]}
        urls["original"] = photo["links"]["original"]
        async with self.api.request("GET", urls[name]) as response:
            assert response.status == 200
            return await response.read()

    async def picture(self, photo: Document, name: str) -> Image.Image:
        return Image.open(io.BytesIO(await self.download(photo, name)))

    async def next_event(self, photo: Document) -> OutcomeEvent:
        """Wait for an event of *photo*, and check that no second one came with it."""
        events = await self.watcher.wait_for_photos([photo["id"]])
        (event,) = (event for event in events if event.photo_id == photo["id"])
        return event


@pytest.fixture(scope="module")
async def service(
    servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Service]:
    space = new_space(servers, tmp_path_factory.mktemp("service"))
    async with watching_outcomes(space) as watcher, Fleet(space, default_gate=True) as fleet:
        api = await fleet.start_api(forked=False)
        processes = await asyncio.gather(*(fleet.start(stage, forked=False) for stage in STAGES))
        workers = dict(zip(STAGES, processes, strict=True))
        yield Service(space, fleet, Caller(fleet.http, api.url), workers, watcher)


@pytest.fixture(scope="module")
async def photo(service: Service) -> Document:
    """Return a finished photo that no test changes."""
    photo = await service.process(WITH_POSITION, title="Café", metadata='{"album": 7}')
    assert photo["status"] == "done", photo["error"]
    return photo


async def test_multipart_upload_keeps_file_and_fields(service: Service, photo: Document) -> None:
    assert photo["filename"] == WITH_POSITION.name
    assert photo["title"] == "Café"
    assert photo["metadata"] == {"album": 7}
    assert await service.download(photo, "original") == WITH_POSITION.read_bytes()


async def test_upload_of_a_text_file_is_refused(service: Service) -> None:
    status, problem = await service.api.upload(b"This is no picture. " * 10)
    assert (status, problem["code"]) == (415, "unsupported_format")


async def test_repeated_upload_creates_one_photo(service: Service) -> None:
    _, first = await service.api.upload(SMALL.read_bytes(), key="once")
    _, second = await service.api.upload(SMALL.read_bytes(), key="once")
    assert second["id"] == first["id"]


def test_each_stage_runs_in_its_own_process(service: Service, photo: Document) -> None:
    host = os.uname().nodename
    expected = [(name, f"{host}-{worker.pid}") for name, worker in service.workers.items()]
    assert [(stage["name"], stage["worker"]) for stage in photo["stages"]] == expected


async def test_resize_scales_and_removes_the_position(service: Service, photo: Document) -> None:
    original = await service.picture(photo, "original")
    rendition = await service.picture(photo, "320")
    assert max(rendition.size) == 320
    assert GPS_DIRECTORY in original.getexif()
    assert GPS_DIRECTORY not in rendition.getexif()


async def test_watermark_is_drawn_in_the_lower_right(service: Service, photo: Document) -> None:
    clean = await service.picture(photo, "1280")
    watermarked = await service.picture(photo, "1280-watermarked")
    difference = ImageChops.difference(clean.convert("L"), watermarked.convert("L"))
    beyond_compression = difference.point(lambda value: 255 if value > 50 else 0)
    left, top, _, _ = beyond_compression.getbbox()
    assert left > clean.width / 2
    assert top > clean.height / 2


async def test_detect_finds_a_cat(service: Service) -> None:
    cat = await service.process(SMALL)
    assert cat["detection"]["unsafe"]["band"] == "ok"
    found = await service.api.json("/photos?label=cat")
    assert cat["id"] in [item["id"] for item in found["items"]]


async def test_finished_photo_sends_one_event_to_the_fanout(service: Service) -> None:
    photo = await service.process()
    event = await service.next_event(photo)
    assert event.type == "photo.done"


async def test_websocket_of_all_photos_reports_an_upload(service: Service) -> None:
    types = []
    async with service.api.stream("/ws") as socket:
        assert (await socket.receive_json())["type"] == "snapshot"
        photo_id = await service.fleet.upload(service.api, SMALL)
        while "photo.done" not in types:
            frame = await socket.receive_json()
            if frame["photo_id"] == photo_id:
                types.append(frame["type"])
    assert types == ["photo.queued", *["stage.started", "stage.done"] * 3, "photo.done"]


async def test_rejected_photo_is_no_longer_served(service: Service) -> None:
    photo = await service.process()
    await service.next_event(photo)
    picture = f"/photos/{photo['id']}/320"
    assert await service.api.status(picture) == 200
    decision = {"verdict": "reject", "by": "moderator"}
    await service.api.json(f"/review/{photo['id']}", "POST", json=decision)
    assert await service.api.status(picture) == 403
    assert (await service.next_event(photo)).type == "photo.rejected"


async def test_deleted_photo_keeps_its_files_and_can_be_restored(service: Service) -> None:
    def files_of(document: Document) -> list[Path]:
        return [path for path in service.space.files() if document["id"] in path.parts]

    unwanted = await service.process()
    await service.next_event(unwanted)
    files = set(files_of(unwanted))
    assert len(files) == 2 + len(unwanted["renditions"])  # with original and upload record
    assert await service.api.status(f"/photos/{unwanted['id']}", "DELETE") == 202
    assert await service.api.status(f"/photos/{unwanted['id']}/320") == 410
    assert (await service.next_event(unwanted)).type == "photo.deleted"
    assert await service.api.status(f"/photos/{unwanted['id']}/restore", "POST") == 202
    assert await service.api.status(f"/photos/{unwanted['id']}/320") == 200
    assert (await service.next_event(unwanted)).type == "photo.restored"
    assert set(files_of(unwanted)) == files


async def test_api_serves_its_documentation(service: Service) -> None:
    assert await service.api.status("/docs") == 200
    contract = await service.api.json("/openapi.json")
    assert {"/upload/", "/status/{id}"} <= contract["paths"].keys()
