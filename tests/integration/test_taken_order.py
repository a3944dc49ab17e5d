"""Paging by date taken: one suite over the fake and the real store."""

from dataclasses import replace
from typing import Any

import pytest

from photo_pipeline.domain.search.taken_order import TakenKey
from photo_pipeline.domain.status import NOT_DELETED
from photo_pipeline.storage.photos import Photos, Selection
from support.pipeline import make_photo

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
        ({"undated": True}, slice(8, None)),
        ({"words": ("photo",), "begin": "00000000-0000-7000-8000-000000000000"}, slice(None)),
    ],
)
async def test_pages_have_each_photo_once_and_undated_ones_last(
    photos: Photos, terms: dict[str, Any], matching: slice
) -> None:
    stored = [make_photo(taken_at=time) for time in (*TIMES[1::2], *TIMES[::2])]
    for photo in stored:
        await photos.insert(photo)
    keys = sorted((TakenKey(photo.taken_at or "", photo.id) for photo in stored), reverse=True)
    selection = Selection(statuses=NOT_DELETED, by_taken=True, **terms)
    found: list[TakenKey] = []
    while page := await photos.page(
        replace(selection, after_taken=found[-1] if found else None), 2
    ):
        found += [TakenKey(photo.taken_at or "", photo.id) for photo in page]
    assert found == keys[matching]
    assert await photos.counts.selected(selection) == len(found)
    ids = [each async for some in photos.ids(replace(selection, by_taken=False)) for each in some]
    assert sorted(ids) == sorted(key.id for key in found)
