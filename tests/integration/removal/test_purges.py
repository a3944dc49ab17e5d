"""Pending purges in MongoDB, and the requests that settle them."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import timedelta

import pytest

from photo_pipeline.api.services.erasure import start_owner_erasure
from photo_pipeline.domain.photo import Erasure, Photo, StageError, utc_now
from photo_pipeline.domain.presets.preset import Serve
from photo_pipeline.domain.rules import changes
from photo_pipeline.domain.rules.review_changes import photo_judged
from photo_pipeline.domain.rules.runs.editing import run_edited, with_edit
from photo_pipeline.domain.rules.runs.reprocessing import rerun
from photo_pipeline.domain.values.actor import NOBODY
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import WebhookFailedError
from photo_pipeline.pipeline import purging
from photo_pipeline.pipeline.purging import CachePurger, send_purges
from photo_pipeline.pipeline.webhooks import purge
from photo_pipeline.pipeline.webhooks.purge import Purge
from photo_pipeline.pipeline.webhooks.receiver import Receiver
from photo_pipeline.pipeline.webhooks.response import ReceiverResponse
from photo_pipeline.roles.resources import mongo_stores
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.photos import mark_deleted
from photo_pipeline.storage.stores import Stores
from support.pipeline import make_photo
from support.waiting import until

ERROR = StageError(code="broken", message="broken", retryable=False)
HOUR_S = 3600
CLOUDFLARE = "https://api.cloudflare.com/client/v4/zones/a/purge_cache"
FUNCTION = "https://function.example/purge"


@dataclass
class Cache:
    """Accepts requests with at most ``max_tags``, unless it has an ``error``."""

    stores: Stores
    name: str = "a"
    error: WebhookFailedError | None = None
    max_tags: int = 100
    url: str = CLOUDFLARE
    stated_batch: int | None = None
    setting: int | None = None
    requests: int = 0
    accepted: list[list[str]] = field(default_factory=list)

    def __post_init__(self) -> None:
        request = Purge(url=self.url, token=None, send=self, receiver=Receiver(""))
        self.purger = CachePurger(
            cache=self.name,
            purge=request,
            store=self.stores.purges,
            retry_delays_s=[0],
            batch=self.setting,
        )

    async def request(self, url: str, body: bytes, headers: Mapping[str, str]) -> ReceiverResponse:
        tags = json.loads(body)["tags"]
        assert headers["Surrogate-Key"].split() == tags
        self.requests += 1
        if len(tags) > self.max_tags:
            raise WebhookFailedError("too many")
        if self.error:
            raise self.error
        self.accepted.append(tags)
        return ReceiverResponse(200, purge_batch=self.stated_batch)

    async def drain(self) -> list[int]:
        """Send what is due; return the sizes of all accepted requests so far."""
        await self.stores.purges.assign([self.name], reassign=False)
        while await self.purger.send_next():
            pass
        return [len(tags) for tags in self.accepted]


@pytest.fixture
async def stores(database: Database, monkeypatch: pytest.MonkeyPatch) -> Stores:
    monkeypatch.setattr(purge, "REPEAT_AFTER_S", -1)  # the first purge also serves as repetition
    stores = mongo_stores(database)
    await stores.photos.ensure_indexes()
    await stores.purges.lead("earlier process", -1, {})
    return stores


async def stored(stores: Stores, **fields: object) -> Photo:
    photo = make_photo().model_copy(update=fields)
    await stores.photos.insert(photo)
    return photo


async def deleted(stores: Stores, count: int = 1, **fields: object) -> list[Photo]:
    photos = [await stored(stores, **fields) for _ in range(count)]
    return [(await mark_deleted(stores.photos, photo.id)).photo for photo in photos]


async def pending(stores: Stores) -> int:
    return (await stores.purges.backlog()).pending


def _judged(verdict: Verdict):
    moderation = Moderation(gate=Gate.OFF, verdict=verdict, by="ada")
    return lambda photo: photo_judged(photo, moderation, at=utc_now())


def _rerun(photo: Photo, **preset: object) -> changes.Change:
    other = photo.preset.model_copy(update=preset)
    return rerun(photo, preset=other, pipeline=photo.pipeline, from_stage=None, at=utc_now())


def _cropped(photo: Photo) -> changes.Change:
    edited = with_edit(photo, PhotoEdit(crop=(0, 0, 0.5, 0.5)), None, at=utc_now())
    return run_edited(photo, edited, preset=photo.preset, pipeline=photo.pipeline, at=utc_now())


@pytest.mark.parametrize(
    ("status", "change", "needs_purge"),
    [
        ("processing", lambda _: changes.photo_done(at=utc_now()), False),
        ("processing", lambda _: changes.photo_done(at=utc_now(), run=2), True),
        ("processing", lambda _: changes.photo_failed(ERROR, "resize", at=utc_now()), False),
        ("processing", lambda _: changes.photo_failed(ERROR, "resize", at=utc_now(), run=2), True),
        ("done", _judged(Verdict.APPROVED), False),
        ("done", _judged(Verdict.REJECTED), True),
        ("done", _rerun, False),
        ("done", lambda photo: _rerun(photo, serve=Serve.SIGNED), True),
        ("done", lambda photo: _rerun(photo, gate=Gate.HOLD), True),
        ("done", _cropped, True),
    ],
)
async def test_only_changes_that_outdate_pictures_need_a_purge(
    stores: Stores, status: str, change, needs_purge: bool
) -> None:
    photo = await stored(stores, status=PhotoStatus(status))
    assert (await stores.photos.apply(photo.id, photo.run, change(photo))).applied
    assert await pending(stores) == needs_purge


async def test_an_early_purge_is_repeated(stores: Stores, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(purge, "REPEAT_AFTER_S", HOUR_S)
    cache = Cache(stores)
    await deleted(stores)
    assert (await cache.drain(), await pending(stores)) == ([1], 1)
    monkeypatch.setattr(purge, "REPEAT_AFTER_S", -1)
    assert (await cache.drain(), await pending(stores)) == ([1, 1], 0)


async def test_many_purges_wait_for_a_full_request(
    stores: Stores, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(purging, "BULK_INTERVAL_S", HOUR_S)
    cache = Cache(stores)
    await deleted(stores, 5)
    assert await cache.drain() == [5]
    await deleted(stores, 99)
    assert await cache.drain() == [5]
    await deleted(stores, 2)
    assert (await cache.drain(), await pending(stores)) == ([5, 100], 1)


async def test_takedowns_are_purged_before_reprocessed_photos(stores: Stores) -> None:
    photo = await stored(stores, status=PhotoStatus.PROCESSING)
    await stores.photos.apply(photo.id, photo.run, changes.photo_done(at=utc_now(), run=2))
    (later,) = await deleted(stores)
    cache = Cache(stores)
    await cache.drain()
    assert cache.accepted == [[later.id, photo.id]]


async def test_retry_after_pauses_the_cache(stores: Stores) -> None:
    cache = Cache(stores, error=WebhookFailedError("429", wait_s=HOUR_S))
    await deleted(stores)
    for _ in range(3):
        await cache.drain()
    assert (cache.requests, await pending(stores)) == (1, 1)


async def test_failures_never_end_the_attempts(stores: Stores) -> None:
    cache = Cache(stores, error=WebhookFailedError("500"))
    await deleted(stores)
    for _ in range(15):
        await cache.drain()
    cache.error = None
    assert (await cache.drain(), cache.requests, await pending(stores)) == ([1], 16, 0)


@pytest.mark.parametrize(
    ("url", "stated_batch", "setting", "sizes"),
    [
        (FUNCTION, None, None, [1, 1, 1, 1]),
        (FUNCTION, 2, None, [1, 2, 1]),
        (FUNCTION, None, 3, [3, 1]),
        (FUNCTION, 100, 1, [1, 1, 1, 1]),
        (CLOUDFLARE, None, None, [4]),
        (CLOUDFLARE, None, 2, [2, 2]),
    ],
)
async def test_only_a_cache_that_accepts_batches_gets_them(
    stores: Stores, url: str, stated_batch: int | None, setting: int | None, sizes: list[int]
) -> None:
    cache = Cache(stores, url=url, stated_batch=stated_batch, setting=setting)
    await deleted(stores, 4)
    assert (await cache.drain(), await pending(stores)) == (sizes, 0)


@pytest.mark.parametrize("max_tags", [1, 100], ids=["refuses the batch", "reads one id"])
async def test_a_cache_that_stops_accepting_batches_misses_no_purge(
    stores: Stores, max_tags: int
) -> None:
    cache = Cache(stores, url=FUNCTION, stated_batch=100)
    photos = await deleted(stores)
    await cache.drain()
    cache.stated_batch, cache.max_tags = None, max_tags
    photos += await deleted(stores, 3)
    for _ in range(2):
        await cache.drain()
    assert {tags[0] for tags in cache.accepted} == {photo.id for photo in photos}


async def test_a_change_during_the_request_needs_another_purge(stores: Stores) -> None:
    purges, (photo,) = stores.purges, await deleted(stores)
    await purges.assign(["a"], reassign=False)
    due = await purges.due("a", utc_now(), 10)
    await purges.add(photo.id, photo.updated_at + timedelta(milliseconds=1))
    await purges.assign(["a"], reassign=False)
    await purges.settle("a", due, utc_now())
    assert await pending(stores) == 1


async def test_an_event_needs_a_purge_only_if_its_change_did_not(stores: Stores) -> None:
    (photo,), by_earlier_release = await deleted(stores), await stored(stores)
    await Cache(stores).drain()
    await stores.purges.add(photo.id, photo.updated_at)
    assert await pending(stores) == 0
    await stores.purges.add(by_earlier_release.id, utc_now())
    assert await pending(stores) == 1


async def test_a_broken_cache_delays_no_other_and_its_successor_takes_over(stores: Stores) -> None:
    good, broken = Cache(stores), Cache(stores, "b", WebhookFailedError("b is down"))
    (photo,) = await deleted(stores)

    async def only_one_is_missing() -> bool:
        return bool(good.accepted) and (await stores.purges.backlog()).error == "b is down"

    async def is_settled() -> bool:
        return await pending(stores) == 0

    async with run_in_background(send_purges(stores.purges, [good.purger, broken.purger])):
        await until(only_one_is_missing)
        assert not await stores.purges.lead("another process", 1, {})
    assert await pending(stores) == 1
    successor = Cache(stores, "c")
    async with run_in_background(send_purges(stores.purges, [good.purger, successor.purger])):
        await until(is_settled)
    assert successor.accepted == [[photo.id]]


async def test_a_repeated_erasure_waits_for_the_purges_of_the_first(stores: Stores) -> None:
    (photo,) = await deleted(stores, owner="ada")
    await deleted(stores, owner="grace")
    first = await start_owner_erasure("ada", stores, NOBODY)
    await stores.erasures.erase_photo(photo, Erasure(job=first.id))
    await stores.erasures.finish(await stores.photos.get(photo.id), complete=True)
    second = await start_owner_erasure("ada", stores, NOBODY)
    assert (second.total, second.purges_owed, second.finished_at) == (0, 1, None)
    await Cache(stores).drain()
    assert await stores.purges.count_of(second) == 0


async def test_purges_stay_but_do_not_count_without_a_purge_url(stores: Stores) -> None:
    await deleted(stores)
    await stores.purges.retire(utc_now())
    assert await pending(stores) == 0
    await stores.purges.lead("configured again", 1, {})
    assert await pending(stores) == 1
