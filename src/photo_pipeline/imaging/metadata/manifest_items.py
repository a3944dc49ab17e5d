"""Classify the values in C2PA manifests, such as locations and people, for the privacy check."""

import re
from collections.abc import Iterator
from functools import lru_cache
from itertools import chain, islice
from typing import Any, Final

from photo_pipeline.domain.values.texts.groups import Group
from photo_pipeline.imaging.content_credentials.jumbf import VALUES, Content, read_contents
from photo_pipeline.imaging.metadata.items import Item
from photo_pipeline.imaging.metadata.xmp import PATTERNS

MAX_ITEMS: Final = 10_000
MAX_PATH_LENGTH: Final = 200  # in characters, for the labels and keys that lead to a value
SIGNATURE: Final = "c2pa.signature"
ID: Final = "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"
HARMLESS: Final = re.compile(
    rf"self#jumbf=(/c2pa/urn:c2pa:{ID}/)?c2pa\.[a-z0-9./]+|c2pa\.[A-Za-z.]+|xmp:iid:{ID}|parentOf"
    r"|sha256|Photo Pipeline|2\.4|http://cv\.iptc\.org/newscodes/digitalsourcetype/[A-Za-z]+"
)
"""All strings that occur in the manifests that we sign."""
OUR_KEYS: Final = frozenset(
    {
        *("actions", "action", "digitalSourceType", "parameters", "ingredients", "relationship"),
        *("url", "hash", "exclusions", "start", "length", "alg", "pad", "name"),
        *("instanceID", "claim_generator_info", "signature", "created_assertions"),
        *("specVersion", "allActionsIncluded"),
    }
)
HASH_BYTES: Final = 32


def manifest_items(store: bytes) -> Iterator[Item]:
    """Yield an item for the manifests, and one for each value that we would not write.

    Signatures are not read: a certificate names the organisation that signs.
    """
    yield Item(Group.CREDENTIALS)
    boxes = (box for box in read_contents(store) if SIGNATURE not in box.labels)
    items = chain.from_iterable(map(_box_items, boxes))
    try:
        yield from islice(items, MAX_ITEMS)
        if next(items, None):  # there are more than MAX_ITEMS
            yield Item(Group.UNKNOWN)
    except ValueError, RecursionError:
        yield Item(Group.UNKNOWN)


def _box_items(box: Content) -> Iterator[Item]:
    # A box that is not CBOR or JSON is a file, such as a thumbnail, and counts as one value.
    values = _values(box.value(), ()) if box.kind in VALUES else iter([((), None)])
    for path, value in values:
        if not _is_ours(path, value):
            names = (*box.labels[2:], *path)  # without the labels of the store and the manifest
            yield Item(_group(" ".join(names)[:MAX_PATH_LENGTH]))


def _values(value: Any, path: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], Any]]:
    """Yield each scalar in the nested *value*, with the keys that lead to it."""
    if isinstance(value, dict):
        for key, each in value.items():
            yield from _values(each, (*path, str(key)))
    elif isinstance(value, list):
        for each in value:
            yield from _values(each, path)
    else:
        yield path, value


def _is_ours(path: tuple[str, ...], value: Any) -> bool:
    """Return whether a manifest that we sign could have *value* at *path*."""
    if not path or not OUR_KEYS.issuperset(path):
        return False
    match value:
        case str():
            return HARMLESS.fullmatch(value) is not None
        case bytes():
            return len(value) == HASH_BYTES or not value.strip(b"\0")
        case _:
            return isinstance(value, int)


@lru_cache(maxsize=1024)
def _group(names: str) -> Group:
    """Return what a value is about; cached, because the manifests of a camera are alike."""
    if "thumbnail" in names:
        return Group.THUMBNAIL
    return next((group for group, pattern in PATTERNS if re.search(pattern, names)), Group.UNKNOWN)
