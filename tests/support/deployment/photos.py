"""Upload and inspect photos in a cluster, through a forwarded port."""

from collections.abc import Iterable
from hashlib import sha256
from typing import Any

from aiohttp import ClientSession, FormData
from yarl import URL

from support.deployment.installation import SLOW_S
from support.paths import SAMPLES
from support.waiting import until

COFFEE = "coffee-gps.jpg"
ROCKET = "rocket-adobe-rgb.jpg"


async def get_json(http: ClientSession, path: str, **query: str) -> Any:
    async with http.get(path, params=query) as response:
        assert response.status == 200, await response.text()
        return await response.json()


async def status_of(http: ClientSession, path: str, key: str) -> int:
    """Return the status that a request with *key* gets; without a key, that of a visitor."""
    headers = {"Authorization": f"Bearer {key}" if key else ""}
    async with http.get(path, headers=headers) as response:
        await response.read()  # otherwise the connection is not reused
        return response.status


async def upload(http: ClientSession, sample: str, status: int = 202, **fields: str) -> str:
    """Return the photo's id, or nothing if the upload is refused with *status*."""
    form = FormData(fields)
    form.add_field("file", (SAMPLES / sample).read_bytes(), filename=sample)
    async with http.post("/upload/", data=form) as response:
        assert response.status == status, await response.text()
        return (await response.json()).get("id", "")


async def finished(http: ClientSession, photo_id: str) -> Any:
    """Wait until the photo is processed, and return its status document."""

    async def outcome() -> Any:
        photo = await get_json(http, f"/status/{photo_id}")
        return photo["status"] not in {"queued", "processing"} and photo

    return await until(outcome, within_s=SLOW_S, interval_s=0.5)


async def assert_whole(http: ClientSession, ids: Iterable[str]) -> None:
    """Wait until the photos are done, and check their tags and files."""
    for photo_id in ids:
        photo = await finished(http, photo_id)
        assert photo["status"] == "done", photo
        assert photo["detection"]["tags"], photo
        assert photo["renditions"]
        original = {"url": f"/photos/{photo_id}/original", "sha256": photo["sha256"]}
        for file in (original, *photo["renditions"]):
            async with http.get(URL(file["url"]).path_qs) as response:
                assert response.status == 200
                assert sha256(await response.read()).hexdigest() == file["sha256"]


async def assert_found(http: ClientSession, description: str, photo_id: str) -> None:
    async def found() -> bool:
        page = await get_json(http, "/photos", about=description, limit="200")
        return photo_id in {item["id"] for item in page["items"]}

    await until(found)
