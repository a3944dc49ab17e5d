"""The endpoints of the blocklist."""

from typing import Any

import pytest

from photo_pipeline.api.endpoints.blocklist import MAX_PICTURES
from photo_pipeline.domain.rules.removal.blocklist import MAX_BLOCKED, BasicHashes
from support.api import Client
from support.pipeline import World

FILE = "0f" * 32
PHASH = "9c3a5f1e07d2b648"


async def _ask(client: Client, method: str, path: str, **more: Any) -> tuple[int, Any]:
    async with client.request(method, path, **more) as response:
        return response.status, await response.json()


async def _add(client: Client, *pictures: dict[str, str], label: str = "a") -> tuple[int, Any]:
    return await _ask(client, "POST", "/known", json={"label": label, "pictures": pictures})


async def test_pictures_are_added_listed_and_removed(client: Client, world: World) -> None:
    assert await _add(client, {"sha256": FILE}, {"hash": PHASH}, {"hash": PHASH.upper()}) == (
        200,
        {"added": 2, "changed": 0},
    )
    both = {"sha256": "1a" * 32, "hash": f"{int(PHASH, 16) ^ 0xFF:016x}"}
    assert await _add(client, {"sha256": FILE}, both, label=" list b ") == (
        200,
        {"added": 1, "changed": 1},
    )
    assert await world.blocklist.label_of(BasicHashes(FILE)) == "list b"

    items: list[dict[str, Any]] = []
    cursor = ""
    while cursor is not None:
        status, page = await _ask(client, "GET", f"/known?limit=1{cursor and f'&cursor={cursor}'}")
        assert status == 200
        items += page["items"]
        cursor = page["next_cursor"]
    found = {item["id"]: (item["kind"], item["hash"], item["sha256"]) for item in items}
    assert found == {
        FILE: ("sha256", FILE, FILE),
        PHASH: ("phash64", PHASH, None),
        f"{both['hash']}-{'1a' * 8}": ("phash64", both["hash"], both["sha256"]),
    }
    _, page = await _ask(client, "GET", "/known?label=a")
    assert [(item["id"], item["label"], item["photo_id"]) for item in page["items"]] == [
        (PHASH, "a", None)
    ]
    assert await _ask(client, "DELETE", f"/known/{PHASH.upper()}") == (200, {"removed": 1})
    status, problem = await _ask(client, "DELETE", f"/known/{PHASH}")
    assert (status, problem["code"]) == (404, "unknown_picture")
    assert await _ask(client, "DELETE", "/known?label=list+b") == (
        200,
        {"removed": 2, "more": False},
    )
    assert (await _ask(client, "DELETE", "/known"))[0] == 400
    assert world.blocklist.pictures == {}


@pytest.mark.parametrize(
    ("body", "detail"),
    [
        ({"label": "a", "pictures": []}, "pictures: "),
        ({"label": "", "pictures": [{"hash": PHASH}]}, "label: "),
        ({"label": "a", "pictures": [{}]}, "pictures: needs sha256 or hash"),
        (
            {"label": "a", "pictures": [{"hash": PHASH}, {"hash": FILE}]},
            f"digits, not be '{FILE}'",
        ),
        ({"label": "a", "pictures": [{"hash": "0" * 16}]}, "nearly blank"),
        ({"label": "a", "pictures": [{"hash": PHASH}] * (MAX_PICTURES + 1)}, f"{MAX_PICTURES}"),
    ],
)
async def test_unusable_hashes_are_refused(client: Client, body: Any, detail: str) -> None:
    status, problem = await _ask(client, "POST", "/known", json=body)
    assert (status, problem["code"]) == (400, "invalid_request")
    assert detail in problem["detail"]


async def test_full_blocklist_refuses_entries(
    client: Client, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def count() -> int:
        return MAX_BLOCKED

    monkeypatch.setattr(world.blocklist, "count", count)
    status, problem = await _add(client, {"hash": PHASH})
    assert (status, problem["code"]) == (409, "known_pictures_full")
    assert "1,000,000" in problem["detail"]
