"""Upload and inspect photos in a cluster, through a forwarded port."""

from collections.abc import Iterable
from hashlib import sha256
from typing import Any

from aiohttp import ClientSession, FormData

from support.deployment.installation import SLOW_S
from support.paths import SAMPLES
from support.waiting import until


async def get_json(http: ClientSession, path: str, **query: str) -> Any:
    async with http.get(path, params=query) as response:
        assert response.status == 200, await response.text()
        return await response.json()


async def upload(http: ClientSession, sample: str) -> str:
    form = FormData()
    form.add_field("file", (SAMPLES / sample).read_bytes(), filename=sample)
    async with http.post("/upload/", data=form) as response:
        assert response.status == 202, await response.text()
        return (await response.json())["id"]


async def assert_whole(http: ClientSession, ids: Iterable[str]) -> None:
    """Wait until the photos are done, and check their tags and files."""
    for photo_id in ids:

        async def finished(photo_id: str = photo_id) -> bool:
            return (await get_json(http, f"/status/{photo_id}"))["status"] in {"done", "failed"}

        await until(finished, within_s=SLOW_S)
        photo = await get_json(http, f"/status/{photo_id}")
        assert photo["status"] == "done", photo
        assert photo["detection"]["tags"], photo
        assert photo["renditions"]
        original = {"url": f"/photos/{photo_id}/original", "sha256": photo["sha256"]}
        for file in (original, *photo["renditions"]):
            async with http.get(file["url"]) as response:
                assert response.status == 200
                assert sha256(await response.read()).hexdigest() == file["sha256"]


async def assert_found(http: ClientSession, description: str, photo_id: str) -> None:
    async def found() -> bool:
        page = await get_json(http, "/photos", about=description, limit="200")
        return photo_id in {item["id"] for item in page["items"]}

    await until(found)
