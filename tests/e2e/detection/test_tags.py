"""Tags, rules and codes, by real role processes and models."""

from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final

from photo_pipeline.storage.mongo.client import Database
from support.codes import photo_with_code
from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess
from support.waiting import until

CAT: Final = SAMPLES / "cat-small.jpg"
URL: Final = "https://example.org/win"
PRESETS: Final = """\
[community]
gate = "block"
detect.rules.pets = ["a dog", "a cat"]
detect.extra_tags = ["espresso"]
detect.review_codes = true
"""


async def _ask(fleet: Fleet, api: RoleProcess, path: str, body: Any = None) -> Any:
    method = "GET" if body is None else "POST"
    async with fleet.http.request(method, f"{api.url}{path}", json=body) as response:
        assert response.ok, await response.text()
        return await response.json()


async def test_rules_and_codes_hold_photos_and_tags_find_them(fleet: Fleet, tmp_path: Path) -> None:
    (presets := tmp_path / "presets.toml").write_text(PRESETS)
    photo_with_code(URL).save(with_code := tmp_path / "code.jpg")
    environment = {"PHOTO_PRESETS_FILE": str(presets), "PHOTO_UNDERSTANDING": "search"}
    api = await fleet.start_api("api,workers", environment=environment)

    async def processed(file: Path) -> Any:
        return await fleet.outcome(api, await fleet.upload(api, file, preset="community"))

    unchecked = await processed(SAMPLES / "photographer-gray.jpg")
    assert unchecked["moderation"]["verdict"] == "review"
    assert unchecked["moderation"]["reason"].startswith("rule not checked: pets (")

    async def has_text_model() -> bool:
        async with fleet.http.get(f"{api.url}/photos?about=a+cat") as response:
            return response.ok

    await fleet.start("search", environment=environment)
    await until(has_text_model)
    cat, coffee, code = [await processed(f) for f in (CAT, SAMPLES / "coffee-gps.jpg", with_code)]
    assert [
        (p["moderation"]["verdict"], p["moderation"]["reason"]) for p in (cat, coffee, code)
    ] == [
        ("review", "rule met: pets"),
        ("passed", None),
        ("review", "code found: qr_code"),
    ]
    items = {item["id"]: item for item in (await _ask(fleet, api, "/review"))["items"]}
    assert items[cat["id"]]["rules"] == cat["detection"]["rules"] != []
    assert "cat" in items[cat["id"]]["tags"]
    assert items[code["id"]]["codes"] == [{"format": "qr_code", "text": URL}]

    for query, photo in (
        (f"label=espresso&id={coffee['id']}", coffee),
        ("label=person", unchecked),
        ("label=Persona,fotografo&match=all", unchecked),
        ("q=animals", cat),
        ("q=animales", cat),
    ):
        found = await _ask(fleet, api, f"/photos?{query}")
        assert [item["id"] for item in found["items"]] == [photo["id"]], query
    offered = await _ask(fleet, api, "/labels?prefix=fot&language=es")
    assert {"name": "photographer", "text": "fotógrafo", "photos": 1} in offered["labels"]

    # The rule can be checked now, but only a moderator releases the photo.
    path = f"/review/{unchecked['id']}"
    await _ask(fleet, api, path, {"verdict": "reject", "by": "ada"})
    await _ask(fleet, api, f"/photos/{unchecked['id']}/reprocess", {"from_stage": "detect"})
    assert (await fleet.outcome(api, unchecked["id"]))["detection"]["rules"] == []
    withdrawn = await _ask(fleet, api, path, {"verdict": "undecided", "by": "ada"})
    assert withdrawn["moderation"]["verdict"] == "review"


async def test_allowed_label_is_shown_and_found_without_reprocessing(
    fleet: Fleet, database: Database
) -> None:
    api = await fleet.start_api("api,workers")
    photo_id = (await fleet.outcome(api, await fleet.upload(api, CAT)))["id"]
    labels = [{"name": "baboon", "score": 0.9}]
    long_ago = datetime(2020, 1, 1, tzinfo=UTC)  # `reconcile` checks recent photos anyway
    stored = {"stages.detect.facts.labels": labels, "updated_at": long_ago}
    await database["photos"].update_one({"_id": photo_id}, {"$set": stored})
    assert (await _ask(fleet, api, f"/photos/{photo_id}"))["detection"]["labels"] == []
    assert await api.terminate() == 0

    environment = {"PHOTO_ALLOWED_LABELS": "Baboon, assault rifle"}
    api = await fleet.start_api("api,reconcile", environment=environment)
    assert (await _ask(fleet, api, f"/photos/{photo_id}"))["detection"]["labels"] == labels

    async def is_found() -> bool:
        return bool((await _ask(fleet, api, "/photos?label=baboon&q=baboons"))["items"])

    await until(is_found)
