"""What is decided about a photo in the trash applies when it is restored."""

import re

import pytest

from photo_pipeline.domain.messages.dead_letters.replay import deletion_message_ids
from photo_pipeline.domain.rules.removal.recovery_records import (
    RecoveryRecordKind,
    recovery_records_of,
)
from photo_pipeline.domain.values.status import EventType
from support.fakes.site import FakeSite, fake_site  # noqa: F401
from support.pipeline import make_photo

pytestmark = pytest.mark.mongodb


OWNER = {"owner": "ada"}

RESTRICTIONS = {
    "rejection": lambda site: site.review(verdict="reject"),
    "hold": lambda site: site.json("POST", "/photos/{}/reports", json={"hold": True}),
    "private": lambda site: site.json("PATCH", "/photos/{}", json={"private": True}),
    "preset": lambda site: site.json(
        "POST", "/photos/{}/reprocess", 202, json={"preset": "signed"}
    ),
    "job that hides": lambda site: site.run_job("hide", OWNER),
    "job with a preset": lambda site: site.run_job("reprocess", OWNER, to="signed"),
    "job with ids": lambda site: site.run_job("hide", {"ids": [site.photo.id]}),
}


@pytest.fixture(autouse=True)
async def deleted_by_owner(site: FakeSite) -> None:
    await site.delete(site.owner)


def outcomes(site: FakeSite) -> list[EventType]:
    return [event.type for event in site.world.publisher.outcomes]


@pytest.mark.parametrize("restriction", RESTRICTIONS)
async def test_restriction_applies_after_the_restore(site: FakeSite, restriction: str) -> None:
    await RESTRICTIONS[restriction](site)

    assert await site.send(site.operator, "GET", "/photos/{}/one") == 410
    assert (await site.json("GET", "/photos/{}"))["status"] == "deleted"
    assert outcomes(site).count(EventType.PHOTO_DELETED) == 1
    assert await site.restore(site.owner) == 202
    assert not await site.is_served()
    await site.world.run()
    assert not await site.is_served()
    assert (await site.json("GET", "/photos/{}"))["status"] == "done"


@pytest.mark.parametrize("restriction", RESTRICTIONS)
async def test_restriction_is_recorded_after_the_deletion(site: FakeSite, restriction: str) -> None:
    deleted_at = (await site.world.photos.get(site.photo.id)).updated_at

    await RESTRICTIONS[restriction](site)

    photo = await site.world.photos.get(site.photo.id)
    times = {record.kind: record.at for record in recovery_records_of(photo)}
    assert times[RecoveryRecordKind.DELETED] == deleted_at < times[RecoveryRecordKind.RESTRICTED]
    assert photo.owed_since is None


@pytest.mark.slow_variants
@pytest.mark.parametrize("restriction", RESTRICTIONS)
async def test_restriction_can_be_repeated_and_leaves_the_deletion_replayable(
    site: FakeSite, restriction: str
) -> None:
    event_id = site.world.publisher.outcomes[-1].event_id

    for _ in range(2):
        await RESTRICTIONS[restriction](site)

    assert re.match(deletion_message_ids(await site.world.photos.get(site.photo.id)), event_id)


async def test_other_changes_skip_the_trash(site: FakeSite) -> None:
    await site.json("POST", "/photos/{}/reprocess", 410, json={"preset": "other"})
    await site.json("PATCH", "/photos/{}", 410, json={"private": True, "title": "T"})
    await site.restore(site.owner)
    assert (await site.json("GET", "/photos/{}"))["preset"] == "default"


async def test_job_gives_any_preset_and_the_old_pictures_do_not_return(site: FakeSite) -> None:
    old_picture = (await site.world.photos.get(site.photo.id)).trash.fields["stages"]["first"]
    await site.run_job("reprocess", OWNER, to="other")
    assert "thumbnail" in (await site.json("GET", "/photos/{}"))["links"]

    await site.restore(site.owner)
    assert not await site.is_served()

    await site.world.run()
    photo = await site.world.photos.get(site.photo.id)
    assert await site.is_served()
    assert photo.preset.name == "other"
    assert photo.rendition("one").sha256 != old_picture["renditions"][0]["sha256"]


async def test_job_with_the_same_preset_changes_nothing(site: FakeSite) -> None:
    await site.run_job("reprocess", OWNER, to="other")
    revision = (await site.json("GET", "/photos/{}"))["revision"]

    await site.run_job("reprocess", OWNER, to="other")

    assert (await site.json("GET", "/photos/{}"))["revision"] == revision


async def test_looser_preset_keeps_the_restrictions_of_the_photo(site: FakeSite) -> None:
    await RESTRICTIONS["preset"](site)

    await site.run_job("reprocess", OWNER, to="other")
    await site.restore(site.owner)
    await site.world.run()

    assert not await site.is_served()
    assert (await site.json("GET", "/photos/{}"))["preset"] == "other"


@pytest.mark.parametrize(
    ("method", "path", "body"),
    [
        ("POST", "/review/{}", {"verdict": "reject", "by": "x"}),
        ("POST", "/photos/{}/reports", {"hold": True}),
        ("PATCH", "/photos/{}", {"private": True}),
    ],
)
async def test_photo_past_its_time_takes_no_change(site: FakeSite, method, path, body) -> None:
    site.end_time_in_trash()

    await site.json(method, path, 410, json=body)


async def test_deletion_job_takes_the_photo_out_of_its_owners_reach(site: FakeSite) -> None:
    await site.world.photos.become(make_photo(owner="ada"))
    until = (await site.json("GET", "/photos/{}"))["restorable_until"]

    job = await site.run_job("delete", OWNER)

    counts = [job[name] for name in ("total", "done", "skipped", "left", "in_trash")]
    assert counts == [1, 1, 0, 0, 1]
    assert await site.restore(site.owner) == 410
    assert (await site.json("GET", "/photos/{}"))["restorable_until"] == until


async def test_job_leaves_the_trash_of_others_alone(site: FakeSite) -> None:
    job = await site.run_job("delete", {"owner": "bob"})

    assert job["in_trash"] == 0
    assert await site.restore(site.owner) == 202


async def interrupt_a_replacement(site: FakeSite) -> None:
    await site.restore(site.owner)
    assert await site.replace_file(site.operator) == 202
    await site.delete(site.owner)


async def test_other_preset_applies_to_an_interrupted_replacement(site: FakeSite) -> None:
    await interrupt_a_replacement(site)

    await site.run_job("reprocess", OWNER, to="other")
    await site.restore(site.owner)
    await site.world.run()

    photo = await site.json("GET", "/photos/{}")
    assert (photo["replacement"]["status"], photo["preset"]) == ("done", "other")


async def test_stricter_preset_drops_an_interrupted_replacement(site: FakeSite) -> None:
    await interrupt_a_replacement(site)

    await RESTRICTIONS["preset"](site)
    await site.restore(site.owner)
    await site.world.run()

    assert not await site.is_served()
    assert (await site.json("GET", "/photos/{}"))["replacement"]["status"] == "failed"


async def test_copy_in_the_trash_is_rejected(site: FakeSite) -> None:
    other = make_photo(sha256=site.photo.sha256)
    await site.world.photos.become(other)

    assert (await site.json("GET", "/photos/{}/duplicates"))["exact_count"] == 1
    assert await site.send(site.owner, "GET", "/photos/{}/duplicates") == 410
    body = {"verdict": "reject", "copies": True, "by": "x"}
    job = await site.finish_job((await site.json("POST", f"/review/{other.id}", json=body))["job"])

    assert (job["total"], job["in_trash"]) == (0, 1)
    await site.restore(site.owner)
    assert not await site.is_served()


async def test_moderator_sees_and_judges_a_reported_photo(site: FakeSite) -> None:
    assert await site.report(reason="spam") == 200

    (item,) = (await site.json("GET", "/review"))["items"]
    assert (item["causes"], item["reports"][0]["reason"]) == (["report"], "spam")
    assert not item["public"]
    assert item["deleted_at"] < item["reports"][0]["at"] < item["restorable_until"]
    assert await site.send(site.operator, "GET", "/review/{}/original") == 200
    body = {"verdict": "reject", "known": "spam", "by": "x"}
    decided = await site.json("POST", "/review/{}", json=body)
    assert (decided["moderation"]["verdict"], decided["report_count"]) == ("rejected", 0)
    assert (await site.json("GET", "/review"))["items"] == []
    assert len((await site.json("GET", "/known"))["items"]) == 1
    assert outcomes(site)[-2:] == [EventType.PHOTO_REPORTED, EventType.PHOTO_REJECTED]
