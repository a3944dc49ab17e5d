"""Check that an encoded rendition contains no metadata but the fields to keep.

The check reads every byte of the file by the rules of its container, and does not trust the
encoder. It accepts EXIF and XMP from any program, but only if they contain nothing besides the
fields. So no data can hide in bytes that a parser skips.
"""

from collections import Counter
from collections.abc import Mapping
from functools import lru_cache
from typing import Final

from photo_pipeline.domain.values.receipt import PrivacyReceipt
from photo_pipeline.domain.values.texts.groups import Group
from photo_pipeline.imaging.checks.colour_profile import is_our_profile
from photo_pipeline.imaging.containers.blocks import Block, BlockKind
from photo_pipeline.imaging.decode.colour import Gamut
from photo_pipeline.imaging.metadata.exif import DISPLAY_TAG, has_hidden_bytes
from photo_pipeline.imaging.metadata.file_metadata import Metadata, block_items, file_blocks
from photo_pipeline.imaging.metadata.items import Item

STANDARDS: Final = frozenset({BlockKind.EXIF, BlockKind.XMP})  # Only these may contain kept fields.
_FOR_DECODING: Final = frozenset({BlockKind.ICC, BlockKind.TECHNICAL})  # the latter is Adobe's


def privacy(
    data: bytes,
    source: Metadata,
    expected: Mapping[str, str],
    gain_map: bytes = b"",
    gamut: Gamut = Gamut.SRGB,
    *,
    is_copy: bool = False,
) -> PrivacyReceipt:
    """Return the receipt of the rendition *data*, made from a photo with metadata *source*.

    *expected* are the fields that the rendition should contain, with their values. Its *gain_map*,
    from ``gain_map.container.split``, must contain no metadata. If its *gamut* is Display P3, it
    may have our colour profile. If it *is_copy* of a JPEG's coded picture, it may have any profile,
    Adobe's marker, an orientation and a print resolution. The receipt's ``found`` counts all other
    metadata by group, and is empty for a clean rendition.
    """
    kept_fields: dict[str, str] = {}
    leaks: list[str] = []
    rendition_groups = set()
    if gain_map:
        rendition_groups.add(Group.FURTHER_PICTURES)
        for block in file_blocks(gain_map, every_byte=True):
            leaks += (str(item.group) for item in _checked(block))
    for block in file_blocks(data, every_byte=True):
        if gamut is Gamut.P3 and is_our_profile(block):
            rendition_groups.add(Group.ICC_PROFILE)
            continue
        for item in _checked(block):
            rendition_groups.add(item.group)
            if is_copy and (block.kind in _FOR_DECODING or item == DISPLAY_TAG):
                continue
            if block.kind in STANDARDS and item.field and expected.get(item.field) == item.value:
                kept_fields[item.field] = item.value
            # Content Credentials are allowed. Private data in them is reported under other groups.
            elif item.group is not Group.CREDENTIALS:
                leaks.append(str(item.group))
    removed_groups = source.groups - rendition_groups
    return _receipt(removed_groups, tuple(kept_fields.items()), tuple(sorted(leaks)))


@lru_cache(maxsize=4)
def _checked(block: Block) -> tuple[Item, ...]:
    """Return the metadata in *block*; cached, because a photo's renditions have the same blocks."""
    items = tuple(item for _, item in block_items(block))
    if block.kind is BlockKind.EXIF and has_hidden_bytes(block.data):
        return *items, Item(Group.UNKNOWN)
    return items


@lru_cache(maxsize=4)
def _receipt(
    removed: frozenset[Group], kept: tuple[tuple[str, str], ...], found: tuple[str, ...]
) -> PrivacyReceipt:
    """Build a receipt; cached, because most renditions of a photo have the same receipt."""
    return PrivacyReceipt(
        removed=tuple(sorted(map(str, removed))), kept=dict(kept), found=dict(Counter(found))
    )
