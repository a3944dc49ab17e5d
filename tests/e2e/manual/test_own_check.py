"""docs/guides/own-check.md, followed as typed, with a tiny classifier and a mock of the service."""

from pathlib import Path

from PIL import Image

from support.custom_packages import PackageReader
from support.manual import page
from support.paths import SAMPLES
from support.redness_model import redness_model
from support.servers.processes import Fleet, RoleProcess
from support.vision_service import KEY, completion, serving_vision
from support.waiting import until


async def _is_served(fleet: Fleet, api: RoleProcess, photo_id: str) -> bool:
    async with fleet.http.get(f"{api.url}/photos/{photo_id}/640") as response:
        return response.status == 200


async def _has_preset(fleet: Fleet, api: RoleProcess, name: str) -> bool:
    async with fleet.http.get(f"{api.url}/presets") as response:
        return any(preset["name"] == name for preset in (await response.json())["presets"])


async def _flags_in_review(fleet: Fleet, api: RoleProcess) -> list[str]:
    async with fleet.http.get(f"{api.url}/review") as response:
        items = (await response.json())["items"]
    return sorted(flag["name"] for item in items for flag in item["moderation"]["flags"])


async def test_both_checks_publish_only_what_they_pass(tmp_path: Path, fleet: Fleet) -> None:
    folder = tmp_path / "checkout"
    folder.mkdir()
    blue = tmp_path / "blue.jpg"
    Image.new("RGB", (320, 240), "blue").save(blue)
    async with serving_vision() as vision:
        settings = f"VISION_TIMEOUT_S=2 VISION_URL={vision.url}"
        guide = page("guides/own-check").replace("VISION_URL=http://$HOST_IP:8001/v1", settings)
        reader = PackageReader(guide, folder, fleet)
        reader.add_site()
        await reader.follow("Copy the package")
        (folder / "checks/photo_checks/classifier.onnx").write_bytes(redness_model())
        await reader.follow("Install the package")
        api = reader.service
        assert api is not None
        await reader.follow("Add the presets")
        await until(lambda: _has_preset(fleet, api, "asked"))
        await reader.follow("Try the checks")
        assert reader.output.split() == ["review", "review"]
        assert await _flags_in_review(fleet, api) == ["classifier/cat", "vision/cat"]

        vision.body = completion(" No.")
        for preset in ("classified", "asked"):
            passed = await fleet.upload(api, blue, preset=preset)
            await fleet.outcome(api, passed)
            assert await _is_served(fleet, api, passed)

        vision.body = completion("")
        unclear = await fleet.upload(api, SAMPLES / "coffee-gps.jpg", preset="asked")
        await fleet.outcome(api, unclear)
        assert not await _is_served(fleet, api, unclear)
        assert "vision/no clear answer" in await _flags_in_review(fleet, api)

        vision.key = "another-key"
        waiting = await fleet.upload(api, SAMPLES / "astronaut.jpg", preset="asked")
        await until(lambda: "the vision service returned 401" in api.log.read_text())
        assert not await _is_served(fleet, api, waiting)

        vision.key = KEY
        vision.hangs = True
        await until(lambda: "no response from the vision service" in api.log.read_text())
        assert not await _is_served(fleet, api, waiting)
        document = await fleet.status(api, waiting)
        assert document["status"] != "failed"
        assert document["moderation"]["verdict"] == "pending"
        assert await _is_served(fleet, api, passed)
        assert KEY not in api.log.read_text()
