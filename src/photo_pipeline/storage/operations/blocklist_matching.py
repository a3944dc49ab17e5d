"""Decide whether the blocklist holds a photo, for requests, workers and tools alike.

A *view* is a picture that the photo's file can show, such as a frame of an animation. A match
returns the *label* of the blocklist entry. That is a ``DoubtfulLabel`` if the photo only resembles
the entry, and a plain string if the match is certain.
"""

from collections.abc import Awaitable, Callable
from functools import partial

from photo_pipeline.domain.photo import DETECT, Photo
from photo_pipeline.domain.rules.removal.blocklist import (
    approved,
    basic_hashes_of_views,
    hashed_pictures,
)
from photo_pipeline.domain.values.moderation import DoubtfulLabel, blocklist_label_of
from photo_pipeline.storage.mongo.blocklist import MongoBlocklist


async def find_label(photo: Photo, label_of: Callable[..., Awaitable[str | None]]) -> str | None:
    """Return the label of an entry that matches any view of *photo*, preferably a certain one."""
    doubtful_label = None
    for basic_hashes, fingerprint in hashed_pictures(photo):
        look_up = partial(label_of, fingerprint=fingerprint) if fingerprint else label_of
        label = await look_up(basic_hashes)
        if isinstance(label, DoubtfulLabel):
            doubtful_label = doubtful_label or label
        elif label is not None:
            return label
    return doubtful_label


async def label_to_hold(photo: Photo, blocklist: MongoBlocklist) -> str | None:
    """Return the label of the blocklist entry for which *photo* must be held, or None."""
    if approved(photo):
        return None
    if (label := await find_label(photo, blocklist.label_of)) is not None:
        return label
    # Reprocessing without detection removes the photo's perceptual hash, so it cannot match again.
    # Such a photo stays held as long as the blocklist has any entry with its earlier label.
    earlier_label = blocklist_label_of(photo.moderation)
    if isinstance(earlier_label, DoubtfulLabel):
        # A doubtful match needs the picture fingerprints, which a stored detection may lack too.
        has_lost_hash = not photo.detection.fingerprints
    else:
        was_detected = any(entry.stage == DETECT for entry in photo.timeline)
        has_lost_hash = was_detected and not any(
            basic_hashes.hash for basic_hashes in basic_hashes_of_views(photo)
        )
    if not earlier_label or not has_lost_hash:
        return None
    entries = await blocklist.page(before=None, limit=1, label=earlier_label)
    return earlier_label if entries else None
