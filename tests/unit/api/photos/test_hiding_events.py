"""Events let a site with its own table follow which photos it may show."""

from datetime import timedelta

import pytest

from photo_pipeline.domain.photo import utc_now
from support.fakes.outbox import outbox_of
from support.fakes.site import FakeSite, fake_site  # noqa: F401
from support.pipeline import make_photo

pytestmark = pytest.mark.mongodb

HIDING_EVENTS = ("photo.hidden", "photo.unhidden")


async def set_private(site: FakeSite, *, private: bool) -> None:
    assert await site.send(site.owner, "PATCH", "/photos/{}", json={"private": private}) == 200


def published(site: FakeSite) -> list[tuple[str, bool]]:
    """Return the type of each event about hiding, and whether its photo is public."""
    events = site.world.publisher.outcomes
    return [(event.type, event.photo.public) for event in events if event.type in HIDING_EVENTS]


async def pending(site: FakeSite) -> list[str]:
    later = utc_now() + timedelta(minutes=1)
    return [photo.id async for photo in site.world.photos.pending_outbox(later)]


async def test_repeated_request_publishes_one_event(site: FakeSite) -> None:
    for private in (True, True, False, False):
        await set_private(site, private=private)
    assert published(site) == [("photo.hidden", False), ("photo.unhidden", True)]
    assert site.world.publisher.outcomes[-1].by_owner
    assert await pending(site) == []


async def test_timelines_and_streams_have_no_new_type(site: FakeSite) -> None:
    await set_private(site, private=True)
    assert site.world.publisher.hints[-1].type == "photo.edited"
    assert "photo.hidden" not in str(await site.json("GET", "/status/{}"))
    stored = await site.world.photos.get(site.photo.id)
    assert stored.timeline[-1].type == "photo.edited"


async def test_jobs_publish_only_changes_of_private(site: FakeSite) -> None:
    await set_private(site, private=True)
    await site.run_job("hide", {"owner": "ada"})
    job = await site.run_job("unhide", {"owner": "ada"})
    assert published(site) == [("photo.hidden", False), ("photo.unhidden", True)]
    assert site.world.publisher.outcomes[-1].job == job["id"]


async def test_photo_in_trash_is_never_announced_as_public(site: FakeSite) -> None:
    await site.delete(site.owner)
    await set_private(site, private=True)
    await set_private(site, private=False)
    assert published(site) == [("photo.hidden", False), ("photo.unhidden", False)]
    types = [event.type for event in site.world.publisher.outcomes]
    assert types.count("photo.deleted") == 1


async def test_event_survives_a_crash_and_a_concurrent_dispatch(
    site: FakeSite, monkeypatch: pytest.MonkeyPatch
) -> None:
    photos = site.world.photos
    queued = site.photo = make_photo(owner="ada")
    await photos.insert(queued)
    monkeypatch.setattr(type(site.services), "publish", lambda *_: None)
    await set_private(site, private=True)
    await photos.clear_outbox(queued.id, queued.run, seen=queued.revision)
    assert published(site) == []

    await outbox_of(site.world).flush(await photos.get(queued.id), sends_work=True)
    assert published(site) == [("photo.hidden", False)]
    assert queued.id not in await pending(site)


async def test_events_of_deleted_photo_have_no_releasing_verdict(site: FakeSite) -> None:
    outcomes = site.world.publisher.outcomes
    await site.review(verdict="reject")
    await site.review(verdict="approve")
    await site.delete(site.owner)
    assert (outcomes[-1].type, outcomes[-1].photo.moderation) == ("photo.deleted", None)

    await site.review(verdict="reject")
    assert outcomes[-1].photo.moderation is not None
    await site.review(verdict="approve")
    assert (outcomes[-1].type, outcomes[-1].photo.moderation) == ("photo.approved", None)
    document = await site.json("GET", "/status/{}")
    assert document["moderation"]["verdict"] == "approved"
