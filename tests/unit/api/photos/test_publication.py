"""``published_at`` is set by the update that first makes a photo public, and never moves."""

from collections.abc import AsyncIterator
from datetime import datetime
from typing import Any

import pytest

from photo_pipeline.domain.photo import Erasure, utc_now
from photo_pipeline.domain.rules.changes import stage_done, stage_started
from photo_pipeline.domain.rules.privacy import privacy_changes, requested_claims
from photo_pipeline.storage.mongo.owners.erasures import MongoErasures
from photo_pipeline.storage.photos import mark_deleted
from support.feed_site import FeedSite, feed_site
from support.pipeline import World, make_photo
from support.restricted_site import picture

pytestmark = pytest.mark.mongodb


@pytest.fixture
async def site(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[FeedSite]:
    async with feed_site(monkeypatch) as site:
        yield site


def time_of_last(event_type: str, document: dict[str, Any]) -> str:
    return [each["at"] for each in document["timeline"] if each["type"] == event_type][-1]


async def test_upload_is_published_by_its_run(site: FeedSite) -> None:
    _, accepted = await site.key.upload(picture("ordinary"), preset="gated")
    assert (await site.status(accepted["id"]))["published_at"] is None

    await site.settle()

    document = await site.status(accepted["id"])
    assert document["published_at"] == time_of_last("photo.done", document)
    (item,) = (await site.key.json("/photos"))["items"]
    assert item["published_at"] == document["published_at"]
    (event,) = site.world.publisher.outcomes
    assert event.photo.published_at == datetime.fromisoformat(document["published_at"])
    owner = await site.key.token("ada")
    await site.send("PATCH", "/photos/{}", accepted["id"], owner="ada")
    assert (await owner.json("/photos"))["items"][0]["published_at"] == item["published_at"]


@pytest.mark.parametrize(
    ("upload", "method", "path", "body"),
    [
        ({"private": "true"}, "PATCH", "/photos/{}", {"private": False}),
        ({"kind": "doubtful", "preset": "gated"}, "POST", "/review/{}", {"verdict": "approve"}),
        ({"preset": "signed"}, "POST", "/photos/{}/reprocess", {"preset": "open"}),
    ],
    ids=["draft", "held", "signed"],
)
async def test_later_publication_has_the_time_of_its_request(
    site: FeedSite, upload: dict[str, str], method: str, path: str, body: dict[str, Any]
) -> None:
    photo_id = await site.upload(**upload)
    await site.send("PATCH", "/photos/{}", photo_id, metadata={"changed": True})
    assert (await site.status(photo_id))["published_at"] is None
    before = utc_now()

    await site.send(method, path, photo_id, **body)

    document = await site.status(photo_id)
    assert document["public"]
    assert datetime.fromisoformat(document["published_at"]) >= before


async def test_draft_that_is_unhidden_in_the_trash_is_published_by_its_restore(
    site: FeedSite,
) -> None:
    photo_id = await site.upload(private="true")
    await site.send("DELETE", "/photos/{}", photo_id)
    await site.send("PATCH", "/photos/{}", photo_id, private=False)
    assert (await site.status(photo_id))["published_at"] is None

    await site.send("POST", "/photos/{}/restore", photo_id)

    document = await site.status(photo_id)
    assert document["published_at"] == time_of_last("photo.restored", document)


async def test_job_publishes_only_what_nothing_else_holds(site: FeedSite) -> None:
    draft = await site.upload(private="true", owner="ada")
    held = await site.upload("doubtful", private="true", owner="ada", preset="gated")

    await site.key.start_job("unhide", {"owner": "ada"})
    await site.settle()

    assert (await site.status(draft))["published_at"]
    assert (await site.status(held))["published_at"] is None


async def test_nothing_moves_the_time(site: FeedSite) -> None:
    photo_id = await site.upload(preset="gated")
    published_at = (await site.status(photo_id))["published_at"]
    for method, path, body in (
        ("PATCH", "/photos/{}", {"private": True}),
        ("PATCH", "/photos/{}", {"private": False}),
        ("POST", "/photos/{}/reports", {"hold": True}),
        ("POST", "/review/{}", {"verdict": "dismiss"}),
        ("DELETE", "/photos/{}", {}),
        ("POST", "/photos/{}/restore", {}),
        ("POST", "/photos/{}/reprocess", {"preset": "lax"}),
        ("PATCH", "/photos/{}", {"edit": {"rotate": 90}}),
    ):
        await site.send(method, path, photo_id, **body)
        assert (await site.status(photo_id))["published_at"] == published_at, (path, body)
    assert await site.key.replace_file(photo_id, picture("brighter")) == 202
    await site.settle()
    document = await site.status(photo_id)
    assert (document["public"], document["published_at"]) == (True, published_at)


async def test_erasure_keeps_the_time() -> None:
    world = World(mongodb=True)
    photo = make_photo(published_at=utc_now())
    await world.photos.insert(photo)
    tombstone = (await mark_deleted(world.photos, photo.id)).photo

    await MongoErasures(world.photos.database).erase_photo(tombstone, Erasure(job=1))

    erased = await world.photos.get(photo.id)
    assert (erased.filename, erased.published_at) == ("", photo.published_at)
    assert erased.tracks_publication


@pytest.mark.parametrize("private", [False, True], ids=["unhidden", "hidden"])
async def test_change_that_a_worker_has_not_seen_decides_too(private: bool) -> None:
    world = World(mongodb=True)
    finished = make_photo()
    await world.accept(finished)
    await world.run()
    renditions = (await world.photos.get(finished.id)).stages["first"].renditions
    photo = make_photo(private=not private)
    await world.photos.insert(photo)
    at = utc_now()
    claims = requested_claims(photo, private=private, by_owner=False, at=at)
    await world.photos.apply(photo.id, 1, *privacy_changes(photo, claims, at=at))
    attempt = {"attempt": 1, "worker": "worker-1", "at": at}
    results = {"recipe": None, "renditions": renditions, "facts": {}, "next_stage": "second"}
    changes = stage_started("first", **attempt), stage_done("first", **results, **attempt)

    result = await world.photos.apply(photo.id, 1, *changes, last_read=photo)

    assert result.applied
    assert result.photo.published_at == (None if private else at)


@pytest.mark.parametrize(("private", "keeps_place"), [("false", True), ("true", False)])
async def test_stored_photo_needs_no_migration_first(
    site: FeedSite, private: str, keeps_place: bool
) -> None:
    photo_id = await site.upload(private=private)
    await site.send("PATCH", "/photos/{}", photo_id, private=True)
    with site.world.photos.editing(photo_id) as stored:
        del stored["tracks_publication"]
        stored.pop("published_at", None)

    await site.send("PATCH", "/photos/{}", photo_id, private=False)

    document = await site.status(photo_id)
    expected = document["created_at"] if keeps_place else time_of_last("photo.edited", document)
    assert document["published_at"] == expected
