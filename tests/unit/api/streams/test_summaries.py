"""The stream of all photos, for clients that also want summaries."""

import asyncio
import json
from collections.abc import Sequence
from typing import Any

import pytest

from photo_pipeline.api.streaming.all_photos import stream_all_photos
from photo_pipeline.api.streaming.summaries import SUMMARY_EVENTS, RecentSummaries
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.views.summary import summary
from support.mongo_stores import RealPhotos
from support.photo_lifecycle import REVISIONS, PhotoLifecycle

Frame = dict[str, Any]


class CountedPhotos(RealPhotos):
    """Remembers which photos were read together."""

    def __init__(self) -> None:
        super().__init__()
        self.reads: list[Sequence[str]] = []

    async def get_all(self, photo_ids: Sequence[str]) -> list[Photo]:
        self.reads.append(photo_ids)
        await asyncio.sleep(0)
        return await super().get_all(photo_ids)


@pytest.fixture
def photos() -> CountedPhotos:
    return CountedPhotos()


async def _shown(photos: RealPhotos, photo_id: str) -> Frame:
    shown: Frame = json.loads(summary(await photos.get(photo_id)).model_dump_json())
    return shown


async def test_each_change_that_a_list_shows_has_the_photo_of_that_moment(
    photos: CountedPhotos,
) -> None:
    photo, frames = await PhotoLifecycle.begin(photos), RecentSummaries(photos).frames
    for _ in range(REVISIONS - 1):
        change = await photo.turn()
        (sent,) = await frames([change])
        frame = json.loads(sent.text)
        shown = frame.pop("photo", None)
        assert frame == json.loads(change.encode())
        assert shown == (await _shown(photos, photo.id) if change.type in SUMMARY_EVENTS else None)


async def test_of_changes_that_come_at_once_the_last_has_the_photo(photos: CountedPhotos) -> None:
    frames = RecentSummaries(photos).frames
    lives = [await PhotoLifecycle.begin(photos) for _ in range(3)]
    changes = [change for life in lives for change in await life.turns()]
    some = await asyncio.gather(frames(changes), frames(changes))
    assert photos.reads == [[life.id for life in lives]]  # once for both clients
    for sent in some:
        received = [json.loads(frame.text) for frame in sent]
        with_photo = [frame for frame in received if "photo" in frame]
        assert [frame["revision"] for frame in with_photo] == [REVISIONS] * 3
        assert [frame["photo"] for frame in with_photo] == [
            await _shown(photos, life.id) for life in lives
        ]


async def test_a_replay_reads_no_photo_twice(photos: CountedPhotos) -> None:
    photo = await PhotoLifecycle.begin(photos)
    await photo.turns()
    events = stream_all_photos(
        photos, asyncio.Queue(), utc_now(), summaries=RecentSummaries(photos)
    )
    received = [json.loads((await anext(events)).text) for _ in range(REVISIONS)]
    assert [frame["revision"] for frame in received] == list(range(1, REVISIONS + 1))
    assert received[-1]["photo"] == await _shown(photos, photo.id)
    assert photos.reads == []
