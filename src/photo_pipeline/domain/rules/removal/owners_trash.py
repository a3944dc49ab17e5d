"""Decide which deleted photos count in their owner's trash, and so limit the owner's uploads.

A photo counts from its deletion with the owner's token until that token cannot restore it any more.
Once a moderator has preserved it, it never counts, because its owner could not make room.
"""

from collections.abc import Mapping
from dataclasses import replace

from photo_pipeline.domain.photo import Photo, Trash
from photo_pipeline.domain.values.owners import Usage, UsageChange

Changes = Mapping[str, UsageChange]


def entering_trash(photo: Photo, trash: Trash, changes: Changes) -> Changes:
    """Add to the usage *changes* of a deletion that *photo* enters *trash*."""
    return _with_trash(photo, trash, changes, Usage(1, photo.bytes))


def leaving_trash(tombstone: Photo, changes: Changes) -> Changes:
    """Add to the usage *changes* that the owner's trash loses *tombstone*."""
    return _with_trash(tombstone, tombstone.trash, changes, Usage(-1, -tombstone.bytes))


def _with_trash(photo: Photo, trash: Trash | None, changes: Changes, usage: Usage) -> Changes:
    counts = trash is not None and trash.by_owner and photo.preservation is None
    if photo.owner is None or not counts:
        return changes
    change = changes.get(photo.owner, UsageChange())
    return {photo.owner: replace(change, trash=usage)}
