"""A slow server makes the service slow, but never stuck."""

import pytest

from support.paths import SAMPLES
from support.servers.delay import delaying
from support.servers.processes import Fleet, Space
from support.servers.quick_presets import space_with_quick_presets  # noqa: F401
from support.waiting import until

pytestmark = [pytest.mark.long, pytest.mark.timeout(900)]

DELAY_S = 0.4
PHOTOS = 20
WITHIN_S = 300


@pytest.mark.parametrize("server", ["PHOTO_AMQP_URL", "PHOTO_MONGO_URL", "PHOTO_STORAGE_URL"])
async def test_all_roles_start_and_finish_photos(
    s3_fleet: Fleet, s3_space: Space, server: str
) -> None:
    fleet = s3_fleet
    archive = s3_space.storage.with_name("archive")
    archive.mkdir(parents=True)
    async with delaying(s3_space.environment[server], DELAY_S) as slow:
        environment = {
            server: slow.url,
            "PHOTO_ARCHIVE_URL": archive.as_uri(),
            "PHOTO_OWNER_MAX_QUEUED": "3",
        }
        api = await fleet.start_api("all", environment=environment, ready=False)
        await fleet.until_ready(api, within_s=WITHIN_S)
        await fleet.until_connected(api, within_s=WITHIN_S)
        ids = [
            await fleet.upload(api, SAMPLES / "cat-small.jpg", **fields)
            for fields in ({"owner": "ada"}, {"background": "true"})
            for _ in range(PHOTOS // 2)
        ]
        for photo_id in ids:
            document = await fleet.outcome(api, photo_id, WITHIN_S)
            assert document["status"] == "done"
        await until(lambda: len(list(archive.rglob("status.json"))) == PHOTOS, within_s=WITHIN_S)
        async with fleet.http.get(api.url + document["renditions"][-1]["url"]) as response:
            assert response.status == 200
        assert await api.terminate() == 0
