"""A photo's first run obeys a stricter job that has yet to reach the photo."""

from typing import Any

import pytest

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import Preset, make_presets
from photo_pipeline.domain.values.moderation import Gate, Moderation
from photo_pipeline.domain.values.status import EventType
from photo_pipeline.pipeline.outbox import start_background
from photo_pipeline.storage.mongo.jobs import PHOTOS_PER_LIST
from support.fakes.site import FakeSite, fake_site  # noqa: F401
from support.pipeline import STAGES, make_photo

pytestmark = pytest.mark.mongodb

BOB = {"owner": "bob"}
SIGNED = {"serve": "signed"}


async def upload(site: FakeSite, **fields: Any) -> Photo:
    """Return a new photo that waits for its first run."""
    fields.setdefault("preset", site.services.plans.presets.named(None))
    photo = make_photo(owner="bob", **fields)
    if photo.background:
        await site.world.blobs.write(photo.original, b"photo")
        await site.world.photos.insert(photo)
    else:
        await site.world.accept(photo)
    return photo


def use_presets(site: FakeSite, **tables: dict[str, Any]) -> None:
    site.services.plans.presets = make_presets(tables, STAGES)


def publications(site: FakeSite, photo: Photo) -> list[bool]:
    """Return for each ``photo.done`` of *photo* whether visitors could see it then."""
    events = [each for each in site.world.publisher.outcomes if each.photo_id == photo.id]
    return [each.photo.public for each in events if each.type is EventType.PHOTO_DONE]


@pytest.mark.parametrize("fused", [False, True])
async def test_queued_photo_is_never_public(site: FakeSite, fused: bool) -> None:
    site.world.fused = fused
    photo = await upload(site)
    use_presets(site, default=SIGNED)
    job_id = await site.create_job("reprocess", BOB)

    await site.world.run()

    assert publications(site, photo) == [False]
    assert (await site.finish_job(job_id))["done"] == 1
    assert publications(site, photo) == [False]


@pytest.mark.parametrize("deferred", [False, True], ids=["import", "deferred"])
async def test_background_upload_is_never_public(site: FakeSite, deferred: bool) -> None:
    world = site.world
    photo = await upload(site, background=True, deferred=deferred)
    job_id = await site.create_job("reprocess", BOB, to="signed")
    await site.step_job(job_id)  # the job now waits for the photo

    await start_background(photo, world.photos, world.publisher)
    job = await site.finish_job(job_id)

    assert (publications(site, photo), job["done"]) == ([False], 1)


async def test_photo_from_the_trash_is_never_public(site: FakeSite) -> None:
    photo = await upload(site)
    await site.json("DELETE", f"/photos/{photo.id}", 202)
    await site.create_job("reprocess", BOB, to="signed")

    await site.json("POST", f"/photos/{photo.id}/restore", 202)
    await site.world.run()

    assert publications(site, photo) == [False]


async def test_photo_between_two_stages_is_not_announced_as_public(site: FakeSite) -> None:
    photo = await upload(site)
    await site.world.deliver("first", site.world.publisher.queues["first"].popleft())
    await site.create_job("reprocess", BOB, to="signed")

    await site.world.run()

    assert publications(site, photo) == [False]


@pytest.mark.parametrize("state", ["paused", "stopped", "delayed"])
async def test_job_that_is_not_running_changes_nothing(site: FakeSite, state: str) -> None:
    photo = await upload(site, background=True)
    delay_s = 3600 if state == "delayed" else 0
    job_id = await site.create_job("reprocess", BOB, to="signed", begins_in_s=delay_s)
    if state != "delayed":
        await site.step_job(job_id)  # with an active photo, the job still needs work
        await site.json("POST", f"/jobs/{job_id}", json={"state": state})

    await start_background(photo, site.world.photos, site.world.publisher)
    await site.world.run()

    assert publications(site, photo) == [True]


@pytest.mark.parametrize(
    "job",
    [
        {"photos": {"owner": "ada"}, "to": "signed"},
        {"photos": BOB, "to": "other"},
        {"photos": BOB, "to": "both", "from_stage": "second"},
    ],
    ids=["other photos", "not stricter", "fails at its turn"],
)
async def test_job_that_would_not_restrict_the_photo_changes_nothing(site: FakeSite, job) -> None:
    other = {"first": {"suffix": "x"}}
    use_presets(site, signed=SIGNED, other=other, both=SIGNED | other)
    photo = await upload(site)
    await site.create_job("reprocess", **job)

    await site.world.run()

    assert (await site.world.photos.get(photo.id)).preset.name == "default"


async def test_stored_photo_waits_for_its_turn(site: FakeSite) -> None:
    await site.world.reprocess(site.photo.id)
    await site.create_job("reprocess", {"owner": "ada"}, to="signed")

    await site.world.run()

    assert await site.is_served()


async def test_photo_gets_the_restrictions_of_two_jobs(site: FakeSite) -> None:
    use_presets(site, signed=SIGNED, fixed={"on_demand": False})
    photo = await upload(site)
    for preset in ("signed", "fixed"):
        await site.create_job("reprocess", BOB, to=preset)

    await site.world.run()

    assert publications(site, photo) == [False]
    assert not (await site.world.photos.get(photo.id)).preset.on_demand


async def test_pending_photo_keeps_its_gate(site: FakeSite) -> None:
    plain = site.services.plans.presets.named(None)
    detect = {"rendition": "one", "detectors": ["unsafe"], "review": 0.5, "block": 1.0}
    gated = Preset(name="gated", gate=Gate.HOLD, stages={**plain.stages, "detect": detect})
    photo = await upload(site, preset=gated, moderation=Moderation(gate=Gate.HOLD))
    await site.create_job("reprocess", BOB, to="signed")

    await site.world.deliver("first", site.world.publisher.queues["first"].popleft())

    changed = await site.world.photos.get(photo.id)
    assert (changed.preset.name, changed.preset.gate, changed.held) == ("signed", Gate.HOLD, True)


async def test_search_for_a_photo_reads_only_its_list(site: FakeSite) -> None:
    jobs = site.world.jobs
    database = site.world.photos.database
    await jobs.ensure_indexes()
    photo = await upload(site)
    job = await jobs.get(int(await site.create_job("reprocess", BOB, to="signed")))

    async def ids():
        yield [*map(str, range(3 * PHOTOS_PER_LIST)), photo.id]

    large = await jobs.add(job, ids(), await jobs.plan(job.id))
    await database.command("profile", 2)
    try:
        found = await jobs.reprocessing(photo.id)
        read = await database["system.profile"].find_one({"command.find": "job_photos"})
    finally:  # other tests share the database
        await database.command("profile", 0)
        await database["system.profile"].drop()

    assert [each.id for each in found] == [large.id, job.id]
    assert read["docsExamined"] == 2
