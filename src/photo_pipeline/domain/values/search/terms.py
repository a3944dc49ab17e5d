"""Search terms of photos: tags, faces, colours and perceptual hashes."""

from collections.abc import Mapping
from itertools import pairwise
from typing import Annotated, Any, Final, Self

from pydantic import BaseModel, BeforeValidator, Field

from photo_pipeline.domain.values.facts.detect import DetectFacts
from photo_pipeline.domain.values.search.label_rules import PERSON, shown_facts, shows_person
from photo_pipeline.runtime.omitted_fields import is_empty

NAMED: Final = (
    ("black", "#000000 #1c1c1c #1a1420 #141a1e #1e1810"),
    ("grey", "#3c3c3c #595959 #808080 #a6a6a6 #c0c0c0 #6b7480 #8a8580"),
    ("white", "#ffffff #ececec #f2f0ea #e8eef2"),
    ("brown", "#4a2c17 #6b4423 #8b5a2b #5c4033 #7a5c48 #a0693a #3a2618"),
    ("beige", "#f5f0dc #d9c7a5 #c8b08a #e6d5b8 #b8a284"),
    ("red", "#ff0000 #cc1a1a #8b0a0a #b22222 #e04040 #5e0a0a"),
    ("orange", "#ff8000 #ffa500 #e2711d #f4a460 #cc5500 #d86a38"),
    ("yellow", "#ffff00 #ffd700 #f5e050 #c8b400 #fff380 #e0c040"),
    (
        "green",
        "#00ff00 #008000 #2e8b57 #6b8e23 #90ee90 #1e4d2b #556b2f #9acd32 #7d9471 #d4eed0 #a9c9ad",
    ),
    ("turquoise", "#00ffff #40e0d0 #008b8b #20b2aa #a0e8e0 #0a5a5a"),
    (
        "blue",
        "#0000ff #1e50c8 #000080 #4682b4 #87ceeb #1e90ff #14284b #0f1f5c #6f93b5 #b0d0e8 #cce2f8",
    ),
    ("purple", "#800080 #8a2be2 #4b0082 #9370db #c8a2e8 #5a3070 #301848"),
    ("pink", "#ffc0cb #ff69b4 #ff1493 #ff00ff #e08ca0 #f4a6b8 #d87093"),
)
"""Basic colour names (Berlin and Kay 1969) with beige and turquoise, and samples of each. A colour
gets the name of the nearest sample in Lab."""

COLOUR_NAMES: Final = tuple(name for name, _ in NAMED)


class IndexedFacts(BaseModel, frozen=True, extra="ignore"):
    """A copy of searchable facts, which exists only for database indexes.

    ``hash`` is the DCT hash. The difference hash is not used, because it confuses all objects with
    the same outline on a plain background.
    """

    tags: tuple[str, ...] = ()  # tags, labels, groups and objects, in lower case
    faces: int | None = None  # the number of faces; None if the detector did not run
    colours: tuple[str, ...] = ()
    hash: str | None = None
    bands: tuple[str, ...] = ()  # the parts of `hash`
    text: str = Field(default="", exclude_if=is_empty)  # what was read in the picture

    @classmethod
    def of(cls, facts: Mapping[str, Any]) -> Self:
        """Return the search terms in the *facts* of the ``detect`` stage."""
        detection = DetectFacts(facts)
        dct_hash = detection.dct_hash
        return cls(
            tags=tuple(sorted(_words(facts))),
            faces=detection.face_count,
            colours=tuple(dict.fromkeys(detection.colour_names)),
            hash=dct_hash,
            bands=bands(dct_hash) if dct_hash else (),
            text=" ".join(line["text"] for line in detection.text if "view" not in line),
        )


def detail_tags(facts: Mapping[str, Any]) -> set[str]:
    """Return the tags in *facts* that are only details, and no label, group or object too."""
    detection = DetectFacts(facts)
    main_tags = detection.main_tags
    if len(main_tags) == len(detection.tags):
        return set()
    return _words(facts) - _words({**facts, "tags": main_tags})


def _words(facts: Mapping[str, Any]) -> set[str]:
    """Return all tags; the synonyms in a label are separate tags."""
    shown = DetectFacts(shown_facts(facts))
    names = [each["name"] for each in (*shown.tags, *shown.labels, *shown.groups)]
    names += shown.object_names
    if shows_person(facts):  # also if the detector `tags` has not run
        names.append(PERSON)
    tags = (as_tag(synonym) for name in names for synonym in name.split(","))
    return set(filter(None, tags))


def as_tag(text: str) -> str:
    return " ".join(text.casefold().split())


MAX_TAG_LENGTH: Final = 100  # the longest class name of ImageNet has 60 characters

Tag = Annotated[str, Field(min_length=1, max_length=MAX_TAG_LENGTH), BeforeValidator(as_tag)]


HASH_BITS: Final = 64
MAX_DUPLICATE_DISTANCE: Final = 6
"""Two pictures are duplicates if their hashes differ in at most this many bits. Scaling, another
format or slight brightening change 0 to 6 bits. Unrelated pictures differ in 32 bits on average,
and only one pair in 200 billion is this close."""
BANDS: Final = MAX_DUPLICATE_DISTANCE + 1
"""The number of parts of a hash. If at most 6 bits differ, at least one of 7 parts is equal. A part
has 9 or 10 bits, so a photo shares a part with 1.2 % of all other photos."""


def hamming(first: str, second: str) -> int:
    return (int(first, 16) ^ int(second, 16)).bit_count()


def bands(value: str) -> tuple[str, ...]:
    """Return the parts of a 64-bit hexadecimal hash with their positions, to be indexed.

    Similar hashes share at least one part; candidates must then be compared with ``hamming``.
    Returns nothing if almost all bits are equal, as in blank pictures and even gradients, because
    these would all be similar to each other.
    """
    number = int(value, 16)
    if not MAX_DUPLICATE_DISTANCE < number.bit_count() < HASH_BITS - MAX_DUPLICATE_DISTANCE:
        return ()
    edges = [HASH_BITS * i // BANDS for i in range(BANDS + 1)]
    # Each part has the bits from `low` up to, but not including, `high`.
    parts = ((number % 2**high) >> low for low, high in pairwise(edges))
    return tuple(f"{index}:{part:03x}" for index, part in enumerate(parts))
