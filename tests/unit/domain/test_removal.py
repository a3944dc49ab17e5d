"""The states of a deleted photo, as its stored fields encode them."""

from datetime import timedelta

import pytest

from photo_pipeline.domain.photo import CLOSED, Removal, Trash, utc_now
from photo_pipeline.domain.values.status import PhotoStatus
from support.pipeline import make_photo

SAVED = {"status": PhotoStatus.DONE}
DAY = timedelta(days=1)


@pytest.mark.parametrize(
    ("status", "trash", "removal"),
    [
        (PhotoStatus.DONE, None, Removal.NONE),
        (PhotoStatus.DELETED, Trash(until=utc_now() + DAY, fields=SAVED), Removal.RESTORABLE),
        (PhotoStatus.DELETED, Trash(until=utc_now() - DAY, fields=SAVED), Removal.RETAINED),
        (PhotoStatus.DELETED, Trash(until=CLOSED, fields=SAVED), Removal.RETAINED),
        (PhotoStatus.DELETED, Trash(until=CLOSED), Removal.EMPTYING),
        (PhotoStatus.DELETED, None, Removal.GONE),
    ],
)
def test_removal_follows_from_the_stored_trash(status, trash, removal):
    photo = make_photo().model_copy(update={"status": status, "trash": trash})

    assert photo.removal is removal
