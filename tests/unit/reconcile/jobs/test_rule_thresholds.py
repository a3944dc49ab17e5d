"""A rule's threshold holds new photos, and no change of it releases a held photo."""

from collections.abc import AsyncIterator
from typing import Any

import pytest

from photo_pipeline.domain.photo import Photo
from support.recovery import record_recovery
from support.scored_site import ScoredSite, scored_site

pytestmark = pytest.mark.mongodb

RULES = {"wreck": ["a damaged car"], "joke": ["a meme"]}


def presets(**thresholds: float) -> dict[str, Any]:
    shared = {"gate": "hold", "detect": {"rules": RULES, "rule_thresholds": thresholds}}
    return {"*": shared, "lenient": {"detect": {"rule_thresholds": {"wreck": 0.9}}}}


def held_for(photo: Photo) -> list[str]:
    names = [flag.name for flag in photo.moderation.flags]
    assert photo.public == (not names)
    return names


@pytest.fixture
async def site() -> AsyncIterator[ScoredSite]:
    async with scored_site(presets(wreck=0.5)) as site:
        yield site


async def test_each_rule_has_its_own_threshold(site: ScoredSite) -> None:
    assert held_for(await site.upload(wreck=0.499, joke=0.179)) == []
    assert held_for(await site.upload(wreck=0.5, joke=0.18)) == ["wreck", "joke"]

    site.use_presets(presets(wreck=0.1))
    assert held_for(await site.upload(wreck=0.1, joke=0.179)) == ["wreck"]


@pytest.mark.parametrize("way", ["job", "job with to", "request", "rotation"])
async def test_higher_threshold_releases_no_held_photo(site: ScoredSite, way: str) -> None:
    held = await site.upload(wreck=0.6)
    site.use_presets(presets(wreck=0.9))

    match way:
        case "job":
            await site.run_job("reprocess", {"outdated": True})
        case "job with to":
            await site.run_job("reprocess", {"ids": [held.id]}, to="lenient")
        case "request":
            await site.json("POST", "/photos/{}/reprocess", 202, json={})
        case _:
            await site.json("PATCH", "/photos/{}", json={"edit": {"rotate": 180}})

    photo = await site.processed()
    assert (photo.run, photo.facts("detect")["rules"]) == (held.run + 1, [])
    assert held_for(photo) == ["wreck"]


async def test_lower_threshold_judges_a_passed_photo_again(site: ScoredSite) -> None:
    await site.upload(wreck=0.3)
    site.use_presets(presets(wreck=0.25))

    assert (await site.run_job("reprocess", {"outdated": True}))["done"] == 1
    assert held_for(await site.processed()) == ["wreck"]


@pytest.mark.parametrize(("own", "new"), [("default", "lenient"), ("lenient", "default")])
async def test_pending_photo_must_pass_the_lower_threshold(
    site: ScoredSite, own: str, new: str
) -> None:
    await site.accept(own, wreck=0.6)

    await site.json("POST", "/photos/{}/reprocess", 202, json={"preset": new})

    photo = await site.processed()
    assert (photo.preset.name, held_for(photo)) == (new, ["wreck"])


async def test_recover_repeats_a_lower_threshold(site: ScoredSite) -> None:
    in_backup = await site.upload(wreck=0.3)
    site.use_presets(presets(wreck=0.25))
    await site.run_job("reprocess", {"outdated": True})
    await site.world.photos.become(in_backup)

    recovery = record_recovery(site.services)
    await recovery.repeat(await recovery.missing.of_photos())

    photo = await site.world.photos.get(in_backup.id)
    assert photo.preset.stages["detect"]["rule_thresholds"] == {"wreck": 0.25}
    assert not photo.public
