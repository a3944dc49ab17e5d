"""SIGTERM under load: work in progress is finished and acknowledged, and not redelivered."""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator

from photo_pipeline.domain.values.pipeline import PIPELINE
from support.outcome_watcher import watching_outcomes
from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess, Space
from support.waiting import until
from support.webhook_receiver import receiving

PHOTO = SAMPLES / "rocket-adobe-rgb.jpg"
PHOTOS = 16
GRACE_S = 3600  # a role that waited for its end would miss the deadline of `terminate`


async def test_a_loaded_fleet_that_is_stopped_leaves_nothing_half_done(
    fleet: Fleet, space: Space
) -> None:
    """Stop every role at once, with an upload in flight; a second fleet does the rest.

    Redeliveries are counted by their effects: a stage that starts twice shows in the timeline, and
    an event that is handled twice calls its webhook twice.
    """
    async with receiving() as receiver, watching_outcomes(space) as watcher:
        environment = {
            "PHOTO_SHUTDOWN_GRACE_S": str(GRACE_S),
            "PHOTO_WEBHOOK_URLS": f"{receiver.url}/hook",
            "PHOTO_WEBHOOK_SECRET": "a secret of some length",
            "PHOTO_WEBHOOK_ALLOWED_NETWORKS": "127.0.0.1/32",
            "PHOTO_ARCHIVE_URL": (space.storage.parent / "archive").as_uri(),
        }
        api = await fleet.start_api(environment=environment, forked=False)
        others = [
            await fleet.start(roles, environment=environment, forked=False)
            for roles in ("workers", "subscribers", "reconcile")
        ]
        ids = await asyncio.gather(*(fleet.upload(api, PHOTO) for _ in range(PHOTOS)))
        resume, in_flight = asyncio.Event(), asyncio.Event()
        uploading = asyncio.create_task(_upload_slowly(fleet, api, in_flight, resume))
        await in_flight.wait()
        await until(watcher.events)  # every stage has done a photo

        stops = [asyncio.create_task(role.terminate()) for role in (api, *others)]
        await until(lambda: _takes_no_connection(api))
        resume.set()
        ids.append(await uploading)
        assert await asyncio.gather(*stops) == [0] * len(stops)

        api = await fleet.start_api("api,reconcile,workers,subscribers", environment=environment)
        documents = await fleet.outcomes(api, ids)
        assert [d["status"] for d in documents] == ["done"] * (PHOTOS + 1)
        begun = Counter(
            (d["id"], e["stage"])
            for d in documents
            for e in d["timeline"]
            if e["type"] == "stage.started"
        )
        assert begun == {(i, stage): 1 for i in ids for stage in PIPELINE}
        finishers = {s["worker"] for d in documents for s in d["stages"]}
        assert len(finishers) == 2, "nothing was left for the second fleet: there was no load"

        def all_notified() -> bool:
            return len({call.headers["webhook-id"] for call in receiver.calls}) > PHOTOS

        await until(all_notified)
        received = Counter(call.headers["webhook-id"] for call in receiver.calls)
        assert set(received.values()) == {1}
        await watcher.until_queues_empty()


async def _takes_no_connection(api: RoleProcess) -> bool:
    _, _, port = api.url.rpartition(":")
    try:
        _, writer = await asyncio.open_connection("127.0.0.1", int(port))
    except OSError:
        return True
    writer.close()
    return False


async def _upload_slowly(
    fleet: Fleet, api: RoleProcess, in_flight: asyncio.Event, resume: asyncio.Event
) -> str:
    """Upload a photo whose second half follows when *resume* is set; return its id."""
    data = PHOTO.read_bytes()
    head = (
        "--cut\r\nContent-Type: image/jpeg\r\n"
        f'Content-Disposition: form-data; name="file"; filename="{PHOTO.name}"\r\n\r\n'
    )

    async def body() -> AsyncIterator[bytes]:
        yield head.encode() + data[: len(data) // 2]
        in_flight.set()
        await resume.wait()
        yield data[len(data) // 2 :] + b"\r\n--cut--\r\n"

    headers = {"Content-Type": "multipart/form-data; boundary=cut"}
    async with fleet.http.post(f"{api.url}/upload/", data=body(), headers=headers) as response:
        accepted = await response.json()
        assert response.status == 202, accepted
        return str(accepted["id"])
