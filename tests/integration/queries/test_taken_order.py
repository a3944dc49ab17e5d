"""Paging by date taken."""

from dataclasses import replace
from typing import Any

import pytest

from photo_pipeline.domain.values.search.taken_order import TakenKey
from photo_pipeline.domain.values.status import NOT_DELETED
from photo_pipeline.runtime.urls.public_url import UNKNOWN
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import Selection
from support.pipeline import make_photo

SECOND = "2021-01-01T10:00:00"
TIMES = (
    "2021-01-02T00:00:00",
    "2021-01-01T00:30:00+13:00",
    *["1974-01-01T00:00:00"] * 5,
    "1890-05-01T00:00:00",
    *[None] * 3,
)


@pytest.mark.parametrize(
    ("terms", "matching"),
    [
        ({}, slice(None)),
        ({"taken_from": "1974", "taken_to": "2021-01-01"}, slice(1, 7)),
        ({"taken_to": "1973"}, slice(7, 8)),
        ({"taken_from": "2021-01"}, slice(2)),
        ({"taken_from": "2021", "taken_to": "1974"}, slice(0)),
        ({"taken_from": "2021-01-01T00:30", "taken_to": "2021-01-01T00:30"}, slice(1, 2)),
        ({"taken_from": "2021-01-01T00:30:01"}, slice(1)),
        ({"undated": True}, slice(8, None)),
        ({"words": ("photo",), "begin": "00000000-0000-7000-8000-000000000000"}, slice(None)),
    ],
)
@pytest.mark.parametrize("oldest_first", [False, True])
async def test_pages_have_each_photo_once_and_undated_ones_last(
    photos: MongoPhotos, terms: dict[str, Any], matching: slice, *, oldest_first: bool
) -> None:
    stored = [make_photo(taken_at=time) for time in (*TIMES[1::2], *TIMES[::2])]
    for photo in stored:
        await photos.insert(photo)
    keys = sorted((TakenKey(photo.taken_at or "", photo.id) for photo in stored), reverse=True)
    selection = Selection(statuses=NOT_DELETED, by_taken=True, oldest_first=oldest_first, **terms)
    found: list[TakenKey] = []
    while page := await photos.page(
        replace(selection, after_taken=found[-1] if found else None), 2
    ):
        found += [TakenKey(photo.taken_at or "", photo.id) for photo in page]
    expected = keys[matching]
    if oldest_first:
        expected.sort(key=lambda key: (not key.taken_at, key))
    assert found == expected
    assert await photos.counts.selected(selection) == len(found)
    ids = [each async for some in photos.ids(replace(selection, by_taken=False)) for each in some]
    assert sorted(ids) == sorted(key.id for key in found)


async def listed_names(photos: MongoPhotos, selection: Selection, limit: int) -> list[str]:
    names = []
    while page := await photos.summaries(selection, limit, UNKNOWN):
        names += [each.item.filename for each in page]
        last = page[-1].item
        selection = replace(selection, after_taken=TakenKey(last.taken_at or "", last.id))
    return names


@pytest.mark.parametrize("limit", [1, 2, 4, 20])
@pytest.mark.parametrize(("oldest_first", "expected"), [(False, "abcdefg"), (True, "gfedcba")])
async def test_burst_is_in_the_order_of_its_fractions(
    emptied_photos: MongoPhotos, limit: int, expected: str, *, oldest_first: bool
) -> None:
    photos = emptied_photos
    shots = {"a": "", "c": "5", "e": "090", "b": "900", "f": "", "d": "100", "g": "999"}
    times = {"a": "2021-01-01T10:00:01", "g": "2021-01-01T09:59:59"}
    for name, subsecond in shots.items():
        time = times.get(name, SECOND)
        embedded = {"taken_at": time, "subsecond": subsecond}
        await photos.insert(make_photo(filename=name, taken_at=time, embedded=embedded))
    selection = Selection(statuses=NOT_DELETED, by_taken=True, oldest_first=oldest_first)
    assert await listed_names(photos, selection, limit) == list(expected)
    # The photo of a cursor may have been deleted.
    gone = replace(selection, after_taken=TakenKey(SECOND, "1"))
    assert [photo.filename for photo in await photos.page(gone, 9)] == list(expected[1:])


@pytest.mark.parametrize("limit", [1, 4, 20])
@pytest.mark.parametrize("oldest_first", [False, True])
@pytest.mark.parametrize("is_corrected", [False, True])
async def test_burst_without_fractions_is_in_the_order_of_its_names(
    emptied_photos: MongoPhotos, limit: int, *, oldest_first: bool, is_corrected: bool
) -> None:
    embedded = {"taken_at": "2021-01-01T09:00:00", "subsecond": "5"} if is_corrected else {}
    for number in (7, 12, 10, 11, 9, 8):
        photo = make_photo(filename=f"Hall-{number}.jpg", taken_at=SECOND, embedded=embedded)
        await emptied_photos.insert(photo)
    selection = Selection(statuses=NOT_DELETED, by_taken=True, oldest_first=oldest_first)

    names = await listed_names(emptied_photos, selection, limit)

    expected = [f"Hall-{number}.jpg" for number in range(7, 13)]
    assert names == (expected if oldest_first else expected[::-1])


async def test_burst_does_not_compare_the_names_of_two_owners(emptied_photos: MongoPhotos) -> None:
    for owner, filename in (("sam", "z"), ("ada", "m"), ("sam", "a")):
        await emptied_photos.insert(make_photo(owner=owner, filename=filename, taken_at=SECOND))
    selection = Selection(statuses=NOT_DELETED, by_taken=True, oldest_first=True)

    assert await listed_names(emptied_photos, selection, 9) == ["m", "a", "z"]
