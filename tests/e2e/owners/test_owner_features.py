"""An owner's token with search, corrections and edits, in real processes with the real models."""

from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from support.owners import KEYS, OPERATOR, Caller, http_session
from support.paths import SAMPLES
from support.servers.processes import Fleet
from support.waiting import until

PRESETS = """\
[default]
gate = "off"
resize.sizes = [640]

[guarded]
gate = "hold"
resize.sizes = [640]
watermark = { text = "© {creator}", unmarked = "withheld" }
detect = { review = 0.9, block = 1, blur_faces = ["640-watermarked"] }
"""


async def _done(caller: Caller, photo_id: str) -> dict[str, Any]:
    async def finished() -> bool:
        return (await caller.json(f"/status/{photo_id}"))["status"] in {"done", "failed"}

    await until(finished)
    document: dict[str, Any] = await caller.json(f"/status/{photo_id}")
    assert document["status"] == "done", document
    return document


async def _add(caller: Caller, sample: str, **fields: str) -> str:
    status, accepted = await caller.upload((SAMPLES / sample).read_bytes(), **fields)
    assert status == 202, accepted
    return str((await _done(caller, accepted["id"]))["id"])


async def _finds(caller: Caller, path: str, expected: set[str]) -> None:
    async def found() -> bool:
        return {item["id"] for item in (await caller.json(path))["items"]} == expected

    await until(found)


async def test_token_searches_corrects_and_edits_only_its_photos(
    fleet: Fleet, tmp_path: Path
) -> None:
    (presets := tmp_path / "presets.toml").write_text(PRESETS)
    environment = {
        "PHOTO_UNDERSTANDING": "search",
        "PHOTO_PRESETS_FILE": str(presets),
        "PHOTO_API_KEYS": KEYS,
    }
    api = await fleet.start_api("api,workers,search", environment=environment)
    await fleet.until_connected(api)
    async with http_session() as http:
        operator = Caller(http, api.url, OPERATOR)
        await operator.json("/owners/ada", "PUT", json={"name": "Ada"})
        await operator.json("/owners/grace", "PUT", json={"name": "Grace"})
        ada, grace = await operator.token("ada"), await operator.token("grace")

        cat, copy, foreign = [await _add(each, "cat-small.jpg") for each in (ada, ada, grace)]
        await _finds(operator, "/photos?about=a+striped+cat", {cat, copy, foreign})
        await _finds(ada, "/photos?about=a+striped+cat", {cat, copy})
        await _finds(ada, "/photos?about=a+striped+cat&owner=grace", set())
        await _finds(ada, f"/photos/{cat}/similar", {copy})
        assert await ada.status(f"/photos/{foreign}/similar") == 404

        ada = await operator.token("ada", preset="guarded")
        portrait = await _add(ada, "astronaut.jpg")
        path, before = f"/photos/{portrait}", await _done(ada, portrait)
        assert before["facts"]["watermark"]["text"] == "© Ada"
        corrected = await ada.json(f"{path}/upload", "PATCH", json={"creator": "A. L."})
        assert (corrected["changed"], corrected["renditions_outdated"]) == (["creator"], True)
        assert await grace.status(f"{path}/upload", "PATCH", json={"creator": "G."}) == 404
        assert (await _done(ada, portrait))["facts"]["watermark"]["text"] == "© A. L."

        await ada.json(path, "PATCH", json={"edit": {"crop": [0, 0, 1, 0.75]}})
        edited = await _done(ada, portrait)
        assert edited["facts"]["watermark"]["text"] == "© A. L."
        assert edited["moderation"]["verdict"] == before["moderation"]["verdict"]
        assert edited["detection"]["faces"]
        (served,) = edited["renditions"]
        assert served["name"] == "640-watermarked-blurred"
        assert served["height"] * 4 == served["width"] * 3
        anybody = Caller(http, api.url)
        assert await anybody.status(urlsplit(served["url"]).path) == 200
        for name in ("640", "640-watermarked"):
            assert await anybody.status(f"{path}/{name}") == 403

        await operator.json(path, "PATCH", json={"owner": "grace", "creator": None})
        moved = await _done(grace, portrait)
        assert moved["facts"]["watermark"]["text"] == "© Grace"
        assert moved["renditions"][0]["url"] != served["url"]
        assert await ada.status(f"/status/{portrait}") == 404
