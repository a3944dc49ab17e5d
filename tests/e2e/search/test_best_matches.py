"""Search by description and similar photos, with real role processes and the real model."""

import asyncio
import os
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import aiohttp

from photo_pipeline.detectors.models import TEXT_MODEL, TOKEN_TABLE, TOKENIZER
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.vectors import MongoVectors
from support.mock_hub import mock_hub
from support.paths import SAMPLES
from support.servers.processes import NO_TRASH, Fleet, RoleProcess
from support.waiting import until

SEARCH = {"PHOTO_UNDERSTANDING": "search"}
DRUM = SAMPLES / "drum-orientation-5.jpg"  # harmless, but the detector has doubts
PRESETS = """\
[default]
gate = "off"

[doubting]
gate = "hold"
detect = { review = 0.01, block = 1 }

[trusting]
gate = "hold"
detect = { review = 1, block = 1 }

[blurring]
detect.blur_faces = ["1280-watermarked"]
"""


@dataclass
class Api:
    fleet: Fleet
    process: RoleProcess

    async def call(self, method: str, path: str, **more: Any) -> tuple[int, Any]:
        async with self.fleet.http.request(method, self.process.url + path, **more) as response:
            return response.status, await response.json()

    async def change(self, method: str, path: str, **more: Any) -> None:
        status, body = await self.call(method, path, **more)
        assert status in {200, 202}, body

    async def found(self, path: str = "/photos", **terms: str) -> list[str]:
        status, page = await self.call("GET", path, params=terms)
        assert status == 200, page
        return [item["id"] for item in page["items"]]

    async def refusal(self, path: str) -> str:
        status, problem = await self.call("GET", path)
        assert (status, problem["code"]) == (503, "search_unavailable")
        return str(problem["detail"])

    async def add(self, path: Path, **fields: str) -> str:
        return await self.done(await self.fleet.upload(self.process, path, **fields))

    async def done(self, photo_id: str) -> str:
        assert (await self.fleet.outcome(self.process, photo_id))["status"] == "done"
        return photo_id


async def _start_search(fleet: Fleet) -> RoleProcess:
    role = await fleet.start("search", environment=SEARCH)
    await fleet.until_connected(role)  # all checks pass, so the text model is loaded
    return role


async def test_finds_photos_by_what_they_show_but_never_hidden_ones(
    fleet: Fleet, database: Database, tmp_path: Path
) -> None:
    (presets := tmp_path / "presets.toml").write_text(PRESETS)
    environment = SEARCH | {"PHOTO_PRESETS_FILE": str(presets)}
    api = Api(
        fleet, await fleet.start_api("api,workers,search", environment=environment | NO_TRASH)
    )
    await fleet.until_connected(api.process)
    cat = await api.add(SAMPLES / "cat-small.jpg")
    assert await api.found(about="A striped cat, close up") == [cat]
    drum, copy, deleted, blurred_later = [await api.add(DRUM, owner=name) for name in "abbb"]
    rejected, held, blurred = [
        await api.add(DRUM, preset=name) for name in ("trusting", "doubting", "blurring")
    ]
    assert await api.found(about="un gato") == [cat]
    assert await api.found(about="an elephant in the savanna") == []
    assert len(await api.found(about="a drum")) == 5

    await api.change("POST", f"/review/{rejected}", json={"verdict": "reject", "by": "ada"})
    await api.change("DELETE", f"/photos/{deleted}")
    await api.change("POST", f"/photos/{blurred_later}/reprocess", json={"preset": "blurring"})
    await api.done(blurred_later)
    vectors, gone = MongoVectors(database), [deleted, blurred, blurred_later]

    async def removed() -> bool:
        return not await vectors.get_all(gone)

    await until(removed)
    for photo_id in gone:  # the index gets them, as if it had missed their removal
        await vectors.put(photo_id, 9, (await vectors.get_all([drum]))[drum], recipe=None)
    assert sorted(await api.found(about="a drum")) == [drum, copy]
    assert await api.found(f"/photos/{drum}/similar") == [copy]
    assert await api.found(about="a drum", owner="b") == [copy]
    assert await api.found(f"/photos/{blurred}/similar") == []
    async with fleet.http.get(f"{api.process.url}/metrics") as response:
        assert 'photo_search_vectors{state="indexed"} 8.0' in await response.text()

    await api.change("POST", f"/review/{held}", json={"verdict": "approve", "by": "ada"})
    assert sorted(await api.found(f"/photos/{drum}/similar")) == [copy, held]

    await database["vectors"].delete_one({"_id": cat})
    assert await api.found(f"/photos/{cat}/similar") == []
    await api.change("POST", f"/photos/{cat}/reprocess", json={"from_stage": "detect"})
    assert (await vectors.get_all([await api.done(cat)])).keys() == {cat}

    astronaut = await api.add(SAMPLES / "astronaut.jpg")
    assert await api.found(about="an American woman in a space suit") == [astronaut]
    assert astronaut in await api.found(about="people")
    assert await api.found(about="an UGLY American woman in a space suit") == []
    assert await api.found(about="a wretched incompetent astronaut") == []  # not in the word list
    assert await api.found(about="an ugly striped cat, close up") == [cat]
    assert await api.process.terminate() == 0


async def test_no_request_fails_when_one_of_two_replicas_is_killed(fleet: Fleet) -> None:
    process, first, second = await asyncio.gather(
        fleet.start_api("api,workers", environment=SEARCH),
        _start_search(fleet),
        _start_search(fleet),
    )
    api = Api(fleet, process)
    cat, served = await api.add(SAMPLES / "cat-small.jpg"), Counter[int]()

    async def search(client: int) -> None:
        for number in range(12):
            assert await api.found(about=f"a cat, take {number % 3}") == [cat]
            served[client] += 1
            if served.total() == 24:
                first.kill()

    await asyncio.gather(*map(search, range(6)))
    assert await first.process.wait() != 0

    assert await second.terminate() == 0
    for path in ("/photos?about=cat", f"/photos/{cat}/similar"):
        assert "--role search" in await api.refusal(path)
    assert await api.found() == [cat]


async def test_no_request_fails_during_a_rolling_update(fleet: Fleet, tmp_path: Path) -> None:
    for path in (TEXT_MODEL.path(), TOKEN_TABLE.path()):
        (tmp_path / path.name).symlink_to(path)
    os.mkfifo(slow_file := tmp_path / TOKENIZER.stored_name)  # holds the new replica while it loads
    process, old, new = await asyncio.gather(
        fleet.start_api(environment=SEARCH),
        _start_search(fleet),
        fleet.start(
            "search", environment=SEARCH | {"PHOTO_MODELS_DIR": str(tmp_path)}, ready=False
        ),
    )
    api = Api(fleet, process)

    async def only_text_model_is_loading() -> bool:
        with suppress(aiohttp.ClientError):
            async with fleet.http.get(f"{new.url}/readyz") as response:
                checks = (await response.json())["checks"]
            failed = {name for name, result in checks.items() if result != "ok"}
            return (response.status, failed) == (503, {"text model", "search start-up"})
        return False

    async def search_until_updated() -> None:
        while old.process.returncode is None:
            assert await api.found(about="a cat") == []
            await asyncio.sleep(0.05)

    await until(only_text_model_is_loading)
    async with asyncio.TaskGroup() as group:
        for _ in range(3):
            group.create_task(search_until_updated())
        with await asyncio.to_thread(slow_file.open, "wb") as pipe:
            slow_file.unlink()
            slow_file.symlink_to(TOKENIZER.path())
            await asyncio.to_thread(pipe.write, TOKENIZER.read())
        await fleet.until_ready(new)
        assert await old.terminate() == 0
    assert await api.found(about="a cat") == []


async def test_is_ready_while_the_text_model_downloads(fleet: Fleet, tmp_path: Path) -> None:
    async with mock_hub("no response") as hub:
        environment = SEARCH | hub.environment(tmp_path)
        search, process = await asyncio.gather(
            fleet.start("search", environment=environment), fleet.start_api(environment=SEARCH)
        )
        api = Api(fleet, process)

        async def downloading() -> bool:
            return "still downloading" in await api.refusal("/photos?about=cat")

        await until(downloading)
        await fleet.until_ready(search)
        photo_id = await fleet.upload(process, DRUM)
        assert await api.found(f"/photos/{photo_id}/similar") == []
        assert await search.terminate() == 0


async def test_turned_off_names_the_setting(fleet: Fleet) -> None:
    api = Api(fleet, await fleet.start_api("api,search"))
    assert "PHOTO_UNDERSTANDING is off" in await api.refusal("/photos?about=cat")
