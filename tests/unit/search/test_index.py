"""The index of vectors in memory, and how it follows the store."""

import asyncio
from collections.abc import AsyncIterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta

import numpy as np
import pytest

from photo_pipeline.domain.messages.search import Hit
from photo_pipeline.domain.rules.vectors import DIMENSIONS
from photo_pipeline.errors import SearchUnavailableError, StoreUnavailableError
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.search import index as index_module
from photo_pipeline.search.index import VectorIndex
from photo_pipeline.search.live_index import LiveIndex
from photo_pipeline.search.ranking import Query
from photo_pipeline.search.vector_math import Classifier, as_array, mean_vector
from support.fakes.vectors import FakeVectors
from support.vectors import vector
from support.waiting import DEADLINE_S

QUERY = as_array(vector())


@pytest.fixture(autouse=True)
def small_blocks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(index_module, "BLOCK_ROWS", 16)


def _random_vectors(count: int) -> dict[str, bytes]:
    values = mean_vector() + np.random.default_rng(1).normal(0, 0.025, (count, DIMENSIONS))
    values /= np.linalg.norm(values, axis=1, keepdims=True)
    return {f"{number:03}": row.astype("<f2").tobytes() for number, row in enumerate(values)}


def _index(vectors: Mapping[str, bytes], capacity: int = 1000) -> VectorIndex:
    index = VectorIndex(mean_vector(), capacity)
    index.update(vectors, vectors)
    return index


def _nearest(index, query, **fields):
    return index.nearest(Query(vector=query, **fields))


async def _ids(live):
    ranking = await live.rank(Query(vector=QUERY, min_score=-1, limit=1000))
    return {photo_id for _, photo_id in ranking.hits}


def test_scores_are_cosines_after_removals_and_replacements() -> None:
    vectors = _random_vectors(100)
    index, query = _index(vectors), as_array(vectors["007"])
    removed, replaced = list(vectors)[10:90:2], {"001": vectors["007"]}
    index.update([*removed, "unknown", *replaced], replaced)
    expected = {
        photo_id: float(as_array(each) @ query)
        for photo_id, each in (vectors | replaced).items()
        if photo_id not in removed
    }
    hits = _nearest(index, query, min_score=0, limit=1000)
    assert {photo_id: score for score, photo_id in hits} == pytest.approx(expected, abs=0.002)
    assert hits == sorted(hits, reverse=True)
    assert [photo_id for _, photo_id in _nearest(index, query, min_score=0.9, limit=9)] == [
        "007",
        "001",
    ]


def test_pages_neither_repeat_nor_skip_equal_scores() -> None:
    index = _index({f"{number:02}": vector(0.9 - number // 10 / 10) for number in range(40)})
    paged = list[Hit]()
    while page := _nearest(index, QUERY, min_score=0, limit=7, after=paged[-1] if paged else None):
        paged += page
    assert paged == _nearest(index, QUERY, min_score=0, limit=40)
    assert len(paged) == 40


def test_among_gives_the_same_scores() -> None:
    index, among = _index(_random_vectors(100)), ["003", "050", "099", "099", "unknown"]
    every = _nearest(index, QUERY, min_score=-1, limit=100)
    chosen = _nearest(index, QUERY, min_score=-1, limit=100, among=among)
    assert chosen == [hit for hit in every if hit[1] in among]
    assert _nearest(index, QUERY, min_score=-1, limit=100, among=[]) == []


@pytest.mark.parametrize("outlier", [0, 0.6], ids=["even query", "query with an outlier"])
def test_estimates_lose_no_hit_on_any_page(outlier):
    vectors = _random_vectors(1000)
    index = _index(vectors)
    chance = np.random.default_rng(2)
    half = Classifier(chance.normal(0, 1, DIMENSIONS).astype(np.float32), 0)
    for without in (None, half):
        query = chance.normal(0, 0.03, DIMENSIONS).astype(np.float32)
        query[0] += outlier  # text vectors have one, which makes their int8 values coarse
        fields = {"min_score": float(mean_vector() @ query), "without": without}
        rescored = _nearest(index, query, among=vectors, limit=1000, **fields)
        paged = []
        while page := _nearest(index, query, limit=5, after=(paged or [None])[-1], **fields):
            paged += page
        assert paged == rescored
        assert 50 < len(paged) < 1000


def test_invalid_vector_does_not_affect_the_others() -> None:
    invalid = np.full(DIMENSIONS, np.nan, "<f2")
    invalid[:3] = np.inf, -np.inf, -65_000
    index = _index({"invalid": invalid.tobytes(), "valid": vector(0.9)})
    assert [photo_id for _, photo_id in _nearest(index, QUERY, min_score=0.5, limit=9)] == ["valid"]


class FailingVectors(FakeVectors):
    """A store that can be unavailable."""

    is_down = False

    def changes(self, since: datetime | None) -> AsyncIterator[Mapping[str, datetime]]:
        if self.is_down:
            raise StoreUnavailableError
        return super().changes(since)


@pytest.fixture
def store() -> FailingVectors:
    return FailingVectors()


@pytest.fixture
async def live(store: FailingVectors) -> AsyncIterator[LiveIndex]:
    with ThreadPoolExecutor(1) as thread:
        live = LiveIndex(VectorIndex(mean_vector(), 3), store, thread)
        with pytest.raises(SearchUnavailableError, match="loading"):
            await live.check_loaded()
        async with run_in_background(live.follow()):
            await asyncio.wait_for(live.loaded.wait(), DEADLINE_S)
            yield live


async def test_read_sees_all_earlier_writes(live: LiveIndex, store: FailingVectors) -> None:
    await store.put("a", 1, vector(), recipe=None)
    assert await _ids(live) == {"a"}
    await store.put("b", 1, vector(), recipe=None)
    await store.remove("a", 2)
    assert await _ids(live) == {"b"}
    await store.put("late", 1, vector(), recipe=None)
    late = store.entries["late"]
    store.entries["late"] = late._replace(at=late.at - timedelta(seconds=4))
    assert await _ids(live) == {"b", "late"}


async def test_index_serves_during_an_outage_and_catches_up(
    live: LiveIndex, store: FailingVectors
) -> None:
    store.is_down = True
    await store.put("a", 1, vector(), recipe=None)
    assert await _ids(live) == set()
    store.is_down = False
    assert await _ids(live) == {"a"}


async def test_full_index_drops_the_oldest_and_reports_it(
    live: LiveIndex, store: FailingVectors
) -> None:
    await live.check_capacity()
    for photo_id in "abcde":
        await store.put(photo_id, 1, vector(), recipe=None)
    assert await _ids(live) == await _ids(live) == {"c", "d", "e"}
    with pytest.raises(SearchUnavailableError, match=r"2 oldest.*PHOTO_SEARCH_MAX_PHOTOS"):
        await live.check_capacity()
