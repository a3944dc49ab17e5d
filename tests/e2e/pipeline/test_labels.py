"""AI label, data mining and alt text over HTTP: status, lists, events and headers."""

import shutil
from pathlib import Path
from typing import Any

import pytest

from support.labelled_photos import ALT_TEXT, label
from support.outcome_watcher import watching_outcomes
from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess, Space

POLICY = "https://example.org/licence?lang=en"
ORIGIN = {
    "source_type": "trainedAlgorithmicMedia",
    "ai": True,
    "ai_system": "Example Diffusion",
    "told_by": "xmp",
}
LINES = (
    '"Two cats" <b onclick="x()">&amp;</b>',
    "قطتان على الأريكة 🐈",  # Arabic
)


@pytest.fixture
async def api(fleet: Fleet) -> RoleProcess:
    roles = "api,resize,watermark"
    return await fleet.start_api(roles, environment={"PHOTO_TDM_POLICY_URL": POLICY})


async def _listed(fleet: Fleet, api: RoleProcess, query: str) -> list[dict[str, Any]]:
    async with fleet.http.get(f"{api.url}/photos?{query}") as response:
        assert response.status == 200
        items: list[dict[str, Any]] = (await response.json())["items"]
        return items


async def test_labels_of_a_photo_are_reported_everywhere(
    fleet: Fleet, space: Space, api: RoleProcess, tmp_path: Path
) -> None:
    path = tmp_path / "cat.jpg"
    shutil.copy(SAMPLES / "cat-small.jpg", path)
    label(path)
    labelled = await fleet.upload(api, path)
    plain = await fleet.upload(
        api, SAMPLES / "cat-small.jpg", alt_text=f"  {LINES[0]}\r\n{LINES[1]} "
    )
    async with watching_outcomes(space) as watcher:
        await fleet.start("detect")
        document = await fleet.outcome(api, labelled)
        other = await fleet.outcome(api, plain)
        events = {event.photo_id: event for event in await watcher.events()}
    expected = {"origin": ORIGIN, "data_mining": "prohibited-ai-training", "alt_text": ALT_TEXT}
    assert expected.items() <= document.items()
    assert not expected.keys() & document["facts"]["resize"].keys()
    assert (other["origin"], other["data_mining"], other["alt_text"]) == (
        None,
        None,
        "\n".join(LINES),
    )
    assert events[labelled].photo.alt_text == ALT_TEXT
    assert events[labelled].photo.model_dump(mode="json")["origin"] == ORIGIN

    (item,) = await _listed(fleet, api, "source=AI")
    assert (item["id"], item["origin"], item["alt_text"]) == (labelled, ORIGIN, ALT_TEXT)
    assert await _listed(fleet, api, "alt_text=missing") == []

    for url in (document["renditions"][-1]["url"], f"/photos/{labelled}/original"):
        for call in (fleet.http.get, fleet.http.head):
            async with call(f"{api.url}{url}") as response:
                assert response.headers["tdm-reservation"] == "1"
                assert response.headers["tdm-policy"] == POLICY
    async with fleet.http.get(f"{api.url}{other['renditions'][0]['url']}") as response:
        assert "tdm-reservation" not in response.headers

    # Another run may bring a new alt text, and a deletion leaves none.
    body = {"alt_text": "Ein Kater"}
    async with fleet.http.post(f"{api.url}/photos/{labelled}/reprocess", json=body) as response:
        assert response.status == 202
    assert (await fleet.outcome(api, labelled))["alt_text"] == "Ein Kater"
    async with fleet.http.delete(f"{api.url}/photos/{labelled}") as response:
        assert response.status == 202
    document = await fleet.status(api, labelled)
    assert (document["origin"], document["data_mining"], document["alt_text"]) == (None,) * 3
