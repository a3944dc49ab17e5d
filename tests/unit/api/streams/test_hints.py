"""Observers see every hint, but only the hints that a client wants are decoded."""

from unittest.mock import patch

import pytest
from structlog.testing import capture_logs

from photo_pipeline.api.streaming.change_feed import ChangeFeed
from photo_pipeline.api.streaming.hints import ChangeHeader, HintRouter
from photo_pipeline.domain.messages.bodies import StatusHint, latest_event, status_hint
from photo_pipeline.storage.photos import RevisionAndOwner
from support.fakes.photos import FakePhotos
from support.pipeline import make_photo

CHANGES = [latest_event(make_photo(owner=owner)) for owner in ("ada", "ben")]
BODY = status_hint(CHANGES).encode()


@pytest.fixture
def headers() -> list[ChangeHeader]:
    return []


@pytest.fixture
def router(headers: list[ChangeHeader]) -> HintRouter:
    photos = FakePhotos()
    return HintRouter(photos, ChangeFeed(photos), headers.append)


def test_hint_without_a_client_is_observed_but_not_decoded(router, headers) -> None:
    with router.subscribe("another photo"), patch.object(StatusHint, "decode") as decode:
        router.on_body(BODY)
    decode.assert_not_called()
    seen = [(each.type, each.photo_id, each.revision, each.owner) for each in headers]
    assert seen == [(each.type, each.photo_id, each.revision, each.owner) for each in CHANGES]


@pytest.mark.parametrize("change", CHANGES, ids=["earlier", "last"])
async def test_follower_gets_its_change_from_a_shared_hint(router, change) -> None:
    with router.subscribe(change.photo_id) as inbox:
        router.on_body(BODY)
        assert await inbox.next(RevisionAndOwner(0, change.owner), lambda: False) == change


@pytest.mark.parametrize("body", [b"", b"[]", BODY.replace(b"photo.queued", b"photo.unknown", 1)])
def test_malformed_hint_is_logged_and_dropped(router, headers, body) -> None:
    with capture_logs() as logs:
        router.on_body(body)
    assert [entry["event"] for entry in logs] == ["feed.malformed"]
    assert headers == []
