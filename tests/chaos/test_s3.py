"""The S3 server dies and restarts while photos arrive and are processed."""

import asyncio
from collections.abc import AsyncIterator

import pytest

from support.paths import SAMPLES
from support.readiness import until_readiness
from support.servers.processes import Fleet, RoleProcess, Space
from support.servers.s3 import CREDENTIALS, S3Server, s3_server
from support.waiting import until

pytestmark = pytest.mark.long

PHOTO = SAMPLES / "cat-small.jpg"
PHOTOS = 30  # so many that the stages still have some when S3 changes


@pytest.fixture
async def s3(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[S3Server]:
    """A server for this test alone."""
    async with s3_server(tmp_path_factory.mktemp("s3")) as server:
        yield server


async def test_no_photo_is_lost_when_s3_is_killed(
    s3_fleet: Fleet, s3_space: Space, s3: S3Server
) -> None:
    fleet = s3_fleet
    api = await fleet.start_api("api,reconcile")
    worker = await fleet.start("workers")
    accepted = list(await asyncio.gather(*(fleet.upload(api, PHOTO) for _ in range(PHOTOS))))

    async def some_done() -> bool:
        documents = await asyncio.gather(*(fleet.status(api, i) for i in accepted))
        return any(d["status"] == "done" for d in documents)

    await until(some_done)
    await s3.server.kill()
    late = [asyncio.create_task(_upload_stubbornly(fleet, api)) for _ in range(5)]
    for role in (api, worker):
        await fleet.until_ready(role, ready=False)
        await _until_reported(fleet, role, "Connection refused")
    await s3.server.start()
    accepted += await asyncio.gather(*late)
    documents = await fleet.outcomes(api, accepted, within_s=150)
    assert [d["status"] for d in documents] == ["done"] * (PHOTOS + 5)
    assert {stage["attempts"] for d in documents for stage in d["stages"]} == {1}
    for role in (api, worker):
        await fleet.until_ready(role)
        assert role.process.returncode is None
    for document in documents:
        for rendition in document["renditions"]:
            async with fleet.http.get(f"{api.url}{rendition['url']}") as response:
                assert len(await response.read()) == rendition["bytes"]


async def test_photos_wait_while_credentials_are_refused(s3_fleet: Fleet, s3: S3Server) -> None:
    fleet = s3_fleet
    api = await fleet.start_api("api,reconcile")
    worker = await fleet.start("workers")
    accepted = await asyncio.gather(*(fleet.upload(api, PHOTO) for _ in range(PHOTOS)))
    await s3.restart_with("another")
    for role in (api, worker):
        await _until_reported(fleet, role, "S3: SignatureDoesNotMatch")
    for event in ("stage.postponed", "consumer.paused"):
        await until(lambda event=event: _logged(worker, event))
    await s3.restart_with(s3.environment["AWS_SECRET_ACCESS_KEY"])
    documents = await fleet.outcomes(api, accepted, within_s=150)
    assert [d["status"] for d in documents] == ["done"] * PHOTOS
    # Not the count of starts: the photo that was in progress starts its first attempt again.
    timelines = [entry for d in documents for entry in d["timeline"]]
    assert {entry["attempt"] for entry in timelines if entry["type"] == "stage.done"} == {1}


async def test_photos_wait_while_s3_may_only_be_read(s3_fleet: Fleet, s3: S3Server) -> None:
    fleet = s3_fleet
    api = await fleet.start_api("api,reconcile")
    worker = await fleet.start("workers")
    accepted = await asyncio.gather(*(fleet.upload(api, PHOTO) for _ in range(PHOTOS)))
    await s3.restart_with(actions="Read,List")
    await _until_reported(fleet, worker, "S3: AccessDenied on the bucket")
    await _until_reported(fleet, worker, "paused: see storage", check="resize consumer")
    late = asyncio.create_task(_upload_stubbornly(fleet, api))
    await _until_reported(fleet, api, "S3: AccessDenied on the bucket")
    await s3.restart_with()
    documents = await fleet.outcomes(api, [*accepted, await late], within_s=150)
    assert [d["status"] for d in documents] == ["done"] * (PHOTOS + 1)
    assert "stage.retrying" not in worker.log.read_text()


async def test_a_worker_that_starts_without_s3_connects_to_rabbitmq_and_waits(
    fleet: Fleet, closed_port: int
) -> None:
    unavailable = {"PHOTO_STORAGE_URL": f"s3://photos?endpoint=http://127.0.0.1:{closed_port}"}
    worker = await fleet.start("resize", environment=CREDENTIALS | unavailable, ready=False)
    reason = "paused: S3: Connection refused"
    await _until_reported(fleet, worker, reason, check="resize consumer")
    assert "broker.set_up_failed" not in worker.log.read_text()


async def _until_reported(
    fleet: Fleet, role: RoleProcess, reason: str, *, check: str = "storage"
) -> None:
    await until_readiness(fleet.http, role.url, lambda found: found.reports(check, reason))


def _logged(role: RoleProcess, event: str) -> bool:
    return event in role.log.read_text()


async def _upload_stubbornly(fleet: Fleet, api: RoleProcess) -> str:
    """Retry an upload until it is accepted, as clients do after 503."""
    while True:
        try:
            return await fleet.upload(api, PHOTO)
        except AssertionError as refusal:
            assert "storage_unavailable" in str(refusal)  # noqa: PT017
            await asyncio.sleep(1)
