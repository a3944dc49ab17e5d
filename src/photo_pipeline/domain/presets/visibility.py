"""Decide who may see each picture, from the pictures that it was made from.

A stage may restrict the pictures that exist before it runs: ``watermark`` restricts unwatermarked
pictures, and ``detect`` restricts pictures with visible faces. The stage's own renditions are
exempt from its restriction. But every rendition inherits the restrictions that earlier stages have
put on its sources.

A preset stores the result by picture name. Other code must ask ``Photo.access``, which also
considers moderation, edits, ``serve`` and whether the photo is private.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, field
from enum import Enum, IntEnum, auto
from typing import Final

from photo_pipeline.domain.presets.stored import (
    REDIRECTED,
    StoredStages,
    renditions_to_blur,
    unmarked_access,
)
from photo_pipeline.domain.values.pipeline import PIPELINE


class Access(Enum):
    """Who gets a picture of a photo. If several values apply, the last one counts.

    The original also needs the right to read the photo, even if it is PUBLIC.
    """

    PUBLIC = auto()  #: everybody
    SIGNED = auto()  #: clients with a signed URL or an API key, as for all pictures of the photo
    REDIRECTED = auto()  #: like RESERVED, but other clients are redirected to a watermarked copy
    RESERVED = auto()  #: like SIGNED, but never the source of an on-demand size
    WITHHELD = auto()  #: nobody, whatever the verdict
    HELD = auto()  #: nobody, because moderation has not released what it shows
    PENDING = auto()  #: nobody, until detection has passed the photo


FOR_NOBODY: Final = (Access.WITHHELD, Access.HELD, Access.PENDING)
NOT_FOR_VISITORS: Final = (Access.REDIRECTED, Access.RESERVED)
"""The preset keeps these pictures from the public. Documents call both kinds ``reserved``."""


class Restriction(IntEnum):
    """How the stages of a preset restrict a picture; a higher value is stricter."""

    NONE = 0  #: everybody who gets the photo
    REDIRECTED = 1  #: clients with a signed URL or an API key; others get a watermarked copy
    RESERVED = 2  #: clients with a signed URL or an API key
    WITHHELD = 3  #: nobody


UNWATERMARKED: Final = {"signed": Restriction.RESERVED, "withheld": Restriction.WITHHELD}
"""The restriction of all pictures without a watermark, by the parameter `unmarked`."""
WATERMARKED_AND_BLURRED: Final = "-watermarked-blurred"  # the end of such a copy's name


@dataclass(slots=True)
class Lineage:
    """The restrictions of a preset, collected stage by stage in pipeline order.

    ``stages`` has the restriction that applies to all renditions of a stage. It also covers
    renditions of earlier runs, which may have other names.
    """

    pictures: dict[str, Restriction] = field(default_factory=dict)
    stages: dict[str, Restriction] = field(default_factory=dict)

    def derive(self, stage: str, reads: Sequence[str], renditions: Sequence[str]) -> None:
        """Give each of the *renditions* of *stage* the strictest restriction of its sources."""
        rendition_levels = []
        for rendition in renditions:
            sources = sources_of(stage, rendition, reads)
            source_levels = (self.pictures.get(name, Restriction.NONE) for name in sources)
            strictest = max(source_levels, default=Restriction.NONE)
            rendition_levels.append(strictest)
            self.restrict(strictest, pictures=[rendition])
        # The stage gets the restriction that all its renditions share.
        self.restrict(min(rendition_levels, default=Restriction.NONE), stages=[stage])

    def restrict(
        self, restriction: Restriction, *, pictures: Iterable[str] = (), stages: Iterable[str] = ()
    ) -> None:
        """Raise the restriction of *pictures* and *stages* to at least *restriction*."""
        for levels, names in ((self.pictures, pictures), (self.stages, stages)):
            for name in names:
                if restriction > levels.get(name, Restriction.NONE):
                    levels[name] = restriction

    def preset_fields(self) -> dict[str, tuple[str, ...]]:
        """Return ``withheld``, ``reserved``, ``withheld_stages`` and ``reserved_stages``."""
        fields: dict[str, tuple[str, ...]] = {}
        for suffix, levels in (("", self.pictures), ("_stages", self.stages)):
            withheld = tuple(name for name in levels if levels[name] is Restriction.WITHHELD)
            reserved = tuple(name for name in levels if levels[name] is Restriction.RESERVED)
            # `withheld` includes the reserved names: queries/public_photos.py relies on that.
            fields |= {f"withheld{suffix}": withheld + reserved, f"reserved{suffix}": reserved}
        return fields


def sources_of(stage: str, rendition: str, reads: Sequence[str]) -> Sequence[str]:
    """Return the pictures whose pixels may be in *rendition*.

    Only built-in stages are known to make a copy such as ``640-blurred`` from ``640`` alone.
    """
    copied, _, _ = rendition.rpartition("-")
    return (copied,) if stage in PIPELINE and copied in reads else reads


def stored_restriction(
    name: str | None, withheld: Collection[str], reserved: Collection[str]
) -> Restriction:
    if name in reserved:
        return Restriction.RESERVED
    return Restriction.WITHHELD if name in withheld else Restriction.NONE


def clean_restriction(
    picture: str, stage: str | None, parameters: StoredStages, exempt: Collection[str]
) -> Restriction:
    """Return the restriction that ``unmarked = "redirected"`` puts on a rendition.

    It applies to all names but the *exempt* ones, because an earlier run may have used other names.
    A picture without a *stage* is no rendition: the original, the placeholder or an on-demand size.
    """
    if stage in (None, "watermark") or unmarked_access(parameters) != REDIRECTED:
        return Restriction.NONE
    if picture in exempt or picture.endswith(WATERMARKED_AND_BLURRED):
        return Restriction.NONE
    return Restriction.REDIRECTED


def unmarked_level(parameters: StoredStages) -> Restriction:
    """Return the restriction of the largest pictures without a watermark."""
    access = unmarked_access(parameters)
    if access == REDIRECTED:
        return Restriction.REDIRECTED
    return UNWATERMARKED.get(access, Restriction.NONE)


def allows_vector(parameters: StoredStages) -> bool:
    """Return whether a photo with these stage *parameters* may have a vector for search.

    The vector is computed before blurring, so searches could reveal a blurred face or plate.
    """
    return not renditions_to_blur(parameters)


def inherited_by_name(picture: str, stage: str | None, parameters: StoredStages) -> Restriction:
    """Return the restriction that a blurred copy inherits from an unwatermarked source.

    A preset does not list copies that an earlier run made with another preset, and some stored
    presets list no copies at all. So the source is inferred from the name of the copy.
    """
    if stage != "detect" or picture.endswith(WATERMARKED_AND_BLURRED):
        return Restriction.NONE
    return UNWATERMARKED.get(unmarked_access(parameters), Restriction.NONE)
