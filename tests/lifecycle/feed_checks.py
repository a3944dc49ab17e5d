"""Check the feed: it has exactly the public photos, and their time of publication never moves."""

from collections.abc import Mapping, Sequence
from datetime import datetime
from itertools import cycle
from typing import Any

from lifecycle.model import BACK_END, LICENCES, Photo
from lifecycle.presets import Gets
from lifecycle.service import Service

SEARCHES = (
    *(("licence", url) for url in LICENCES),
    *(("orientation", shape) for shape in ("landscape", "portrait", "square")),
)


class FeedChecks:
    """Remembers each photo's ``published_at`` from the first response that had one."""

    def __init__(self, service: Service) -> None:
        self._service = service
        self._searches = cycle(SEARCHES)
        self._times: dict[str, str] = {}
        self._times_in_backup: dict[str, str] = {}

    def photo(self, document: Mapping[str, Any]) -> None:
        """Check a status document or a list item."""
        photo_id, at = document["id"], document["published_at"]
        assert at or not document.get("public"), f"a public photo has no time: {document}"
        assert at == self._times.get(photo_id, at), f"{self._times[photo_id]} has moved: {document}"
        if at:
            self._times[photo_id] = at

    def lists(self, served: Sequence[Photo]) -> None:
        """Check the feeds of a key and of visitors, who get the photos *served*."""
        self._feed("public=true", [photo.id for photo in served])
        items = self._feed("view=visitor", [photo.id for photo in served])
        for photo in served:
            if not photo.running:
                licence = photo.licence if Gets.METADATA in photo.rules.gets else None
                assert items[photo.id].get("licence") == licence, f"{items[photo.id]}: {photo}"
        term, value = next(self._searches)  # they take turns, to save requests
        found = [id_ for id_, item in items.items() if _terms_of(item)[term] == value]
        self._feed(f"view=visitor&{term}={value}", found)

    def _feed(self, terms: str, expected_ids: Sequence[str]) -> dict[str, Any]:
        """Check the feed with these *terms*, and return its items by id."""
        url = f"/photos?order=published&{terms}&limit=100"
        items = self._service.call(BACK_END, "GET", url)["items"]
        assert sorted(item["id"] for item in items) == sorted(expected_ids), f"{url}: {items}"
        times = [datetime.fromisoformat(item["published_at"]) for item in items]
        assert times == sorted(times, reverse=True), f"{url} has another order: {times}"
        for item in items:
            self.photo(item)
        return {item["id"]: item for item in items}

    def back_up(self) -> None:
        self._times_in_backup = dict(self._times)

    def restore(self) -> None:
        """Forget the times that the backup lacks, which ``recover`` may have to guess."""
        self._times = dict(self._times_in_backup)


def _terms_of(item: Mapping[str, Any]) -> dict[str, str | None]:
    """Return the values that must find a visitor's *item*. No edit leaves a nearly square photo."""
    orientation = "landscape" if item["width"] > item["height"] else "portrait"
    if item["width"] == item["height"]:
        orientation = "square"
    return {"licence": item.get("licence"), "orientation": orientation}
