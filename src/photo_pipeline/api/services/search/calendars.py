"""Map the cursors of a list to days, for the order by upload and for the order by date taken.

Photo ids sort by upload time, so a day of uploads is a range of sort keys. In the order by date
taken, a cursor stands for a ``TakenKey``. Both lists begin with the latest photo.
"""

from dataclasses import dataclass, replace
from datetime import date, datetime, time, timedelta
from typing import Final
from zoneinfo import ZoneInfo

from photo_pipeline.domain.photo import created_at, first_id
from photo_pipeline.domain.values.search.taken_order import AFTER_PERIOD, TakenKey
from photo_pipeline.domain.values.texts.capture_time import local_time
from photo_pipeline.storage.photos import ScopedPhotos, Selection

_DAY: Final = timedelta(days=1)


@dataclass(frozen=True, slots=True)
class UploadCalendar:
    """The days of upload in a time zone."""

    photos: ScopedPhotos
    selection: Selection
    has_terms: bool
    zone: ZoneInfo

    def after(self, cursor: str | None) -> Selection:
        return replace(self.selection, before=cursor)

    def day_at(self, cursor: str) -> date | None:
        return created_at(cursor).astimezone(self.zone).date()

    def cursor_before(self, day: date) -> str:
        return self.cursor_after(day + _DAY)

    def cursor_after(self, day: date) -> str:
        return first_id(datetime.combine(day, time(), self.zone))

    def older(self, *cursors: str) -> str:
        return min(cursors)

    async def count(self, day: date) -> int | None:
        """Count the photos of *day* in an index; None if there are too many to count quickly."""
        if day == date.max:  # its end cannot be computed, because no date follows
            return 0
        begin = self.cursor_after(day)
        end = self.cursor_before(day)
        if not self.has_terms:
            return await self.photos.counts.between(begin, end)
        # Count only the part of the day that is within the period of the search.
        first = max(begin, self.selection.begin or begin)
        last = min(end, self.selection.end or end)
        return await self.photos.counts.selected(replace(self.selection, begin=first, end=last))


@dataclass(frozen=True, slots=True)
class TakenCalendar:
    """The local days on which photos were taken. Undated photos come last."""

    photos: ScopedPhotos
    selection: Selection

    def after(self, cursor: str | None) -> Selection:
        position = TakenKey.parse(cursor) if cursor else None
        return replace(self.selection, by_taken=True, after_taken=position)

    def day_at(self, cursor: str) -> date | None:
        taken_at = TakenKey.parse(cursor).taken_at
        return local_time(taken_at).date() if taken_at else None

    def cursor_before(self, day: date) -> str:
        return TakenKey.before_day(day).cursor

    def cursor_after(self, day: date) -> str:
        return self.cursor_before(day - _DAY)

    def older(self, *cursors: str) -> str:
        return min(cursors, key=TakenKey.parse)

    async def count(self, day: date) -> int | None:
        """Count the photos of *day* in an index; None if there are too many to count quickly."""
        iso_day = day.isoformat()
        # The limits are prefixes of times, such as "2024" or "2024-06-20T10:42"; "" means no
        # limit. Count only the part of the day that is within them.
        first = max(self.selection.taken_from or "", iso_day)
        last = min(self.selection.taken_to or "", iso_day, key=lambda each: each + AFTER_PERIOD)
        if first >= last + AFTER_PERIOD:
            return 0
        one_day = replace(self.selection, taken_from=first, taken_to=last)
        return await self.photos.counts.selected(one_day)


type Calendar = UploadCalendar | TakenCalendar
