"""The list of photos, while they pass through the stages."""

from typing import Any

from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess
from support.waiting import until

PHOTO = SAMPLES / "cat-small.jpg"


async def _page(fleet: Fleet, api: RoleProcess, **query: Any) -> dict[str, Any]:
    async with fleet.http.get(f"{api.url}/photos", params=query) as response:
        assert response.status == 200, await response.text()
        return await response.json()


def _ids(page: dict[str, Any]) -> list[str]:
    return [item["id"] for item in page["items"]]


async def test_list_contains_the_requested_photos(fleet: Fleet) -> None:
    api = await fleet.start_api("api,resize,watermark")
    ids = [await fleet.upload(api, PHOTO) for _ in range(2)]
    detect = await fleet.start("detect")
    documents = await fleet.outcomes(api, ids)
    assert await detect.terminate() == 0
    waiting = await fleet.upload(api, PHOTO)

    async def at_detect() -> bool:
        return _ids(await _page(fleet, api, stage="detect")) == [waiting]

    await until(at_detect)
    assert _ids(await _page(fleet, api, status="done")) == ids[::-1]
    assert _ids(await _page(fleet, api, status="processing", stage="detect")) == [waiting]
    assert _ids(await _page(fleet, api, status="failed")) == []
    assert _ids(await _page(fleet, api, stage="resize")) == []
    item = (await _page(fleet, api, status="done", limit=1))["items"][0]
    for name in ("id", "status", "revision", "placeholder", "links", "width"):
        assert item[name] == documents[1][name], name
    whole = documents[1]["renditions"]
    assert all(rendition.pop("receipt") for rendition in whole), "in the status document only"
    assert item["renditions"] == whole
    assert item["stage"] is None

    # Only the real server accepts a URL of this length.
    too_long = {"q": " ".join(map(str, range(3000)))}
    async with fleet.http.get(f"{api.url}/photos", params=too_long) as response:
        assert (response.status, (await response.json())["code"]) == (400, "invalid_request")
