"""Decide whether the blocklist holds a photo, for requests, workers and tools alike."""

from collections.abc import Awaitable, Callable
from functools import partial

from photo_pipeline.domain.moderation import DoubtfulLabel, blocklist_label_of
from photo_pipeline.domain.photo import DETECT, Photo
from photo_pipeline.domain.removal.blocklist import (
    approved,
    hashed_pictures,
    likenesses,
)
from photo_pipeline.storage.mongo.blocklist import MongoBlocklist


async def find_label(photo: Photo, label_of: Callable[..., Awaitable[str | None]]) -> str | None:
    """Return the label of an entry that matches any view of *photo*, preferably a certain one."""
    doubtful = None
    for likeness, fingerprint in hashed_pictures(photo):
        look_up = partial(label_of, fingerprint=fingerprint) if fingerprint else label_of
        label = await look_up(likeness)
        if isinstance(label, DoubtfulLabel):
            doubtful = doubtful or label
        elif label is not None:
            return label
    return doubtful


async def label_to_hold(photo: Photo, blocklist: MongoBlocklist) -> str | None:
    """Return the label of the blocklist entry for which *photo* must be held, or None."""
    if approved(photo):
        return None
    if (label := await find_label(photo, blocklist.label_of)) is not None:
        return label
    # Reprocessing without detection removes the photo's perceptual hash, so it cannot match again.
    # Such a photo stays held as long as the blocklist has any entry with its earlier label.
    label = blocklist_label_of(photo.moderation)
    was_detected = any(entry.stage == DETECT for entry in photo.timeline)
    lost_hash = was_detected and not any(likeness.hash for likeness in likenesses(photo))
    if isinstance(label, DoubtfulLabel):  # detection by release 0.4.0 also removes fingerprints
        lost_hash = not photo.detection.fingerprints
    stays_held = label and lost_hash and await blocklist.page(before=None, limit=1, label=label)
    return label if stays_held else None
