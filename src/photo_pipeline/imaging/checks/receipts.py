"""Check encoded renditions, and return a receipt for each."""

from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from types import MappingProxyType

from PIL import Image

from photo_pipeline.domain.values.receipt import Receipt
from photo_pipeline.domain.values.stage import Picture
from photo_pipeline.errors import FidelityViolationError, PrivacyViolationError
from photo_pipeline.imaging.checks.colour_profile import rendition_gamut
from photo_pipeline.imaging.checks.fidelity import WHITE, Made, Reference, compare, sample
from photo_pipeline.imaging.checks.padding import crop_padding
from photo_pipeline.imaging.checks.privacy import privacy
from photo_pipeline.imaging.decode.colour import Gamut
from photo_pipeline.imaging.gain_map.container import split
from photo_pipeline.imaging.metadata.file_metadata import Metadata, read_metadata


@dataclass(frozen=True, slots=True)
class Expected:
    """An encoded rendition, with what it should show and which metadata it should contain.

    *source* is the metadata of the stage's input, and *fields* are the fields to keep. *gamut*
    is the colour space of the reference, which the rendition must declare.
    """

    made: Made
    source: Metadata
    fields: Mapping[str, str]
    gamut: Gamut = Gamut.SRGB


def make_receipt(
    data: bytes,
    image: Image.Image,
    source: bytes,
    *,
    fields: Mapping[str, str] = MappingProxyType({}),
    background: str = WHITE,
) -> Receipt:
    """Check that the encoded picture *data* shows *image*, and has no metadata but *fields*.

    *image* (RGB or RGBA), *fields* and *background* are what ``encode`` got. *source* is the file
    that the stage has read; the receipt names which of its metadata was removed. Do not return a
    picture from ``Stage.transform`` if its receipt has ``violations()``.
    """
    made = Made(data, Reference(image), background=background)
    (receipt,) = _check_all([Expected(made, read_metadata(source), fields)])
    return receipt


def receipts(expected: Mapping[str, Expected]) -> dict[str, Receipt]:
    """Return a receipt for each rendition, by name; equal renditions are checked once."""
    distinct = {_identity(each.made): each for each in expected.values()}
    by_identity = dict(zip(distinct, _check_all(distinct.values()), strict=True))
    return {name: by_identity[_identity(each.made)] for name, each in expected.items()}


def _identity(made: Made) -> Hashable:
    """Return what equal renditions share: the same bytes object, region and background."""
    return id(made.data), made.region, made.background


def _check_all(renditions: Iterable[Expected]) -> list[Receipt]:
    """Return the receipts of *renditions*, in order. Their pixels are compared in one batch."""
    pictures = []
    samples = []
    privacy_receipts = []
    for each in renditions:
        picture_bytes, gain_map = split(each.made.data)
        picture = crop_padding(replace(each.made, data=picture_bytes))
        # The comparison ignores profiles. An unexpected one fails the privacy check.
        if each.gamut is Gamut.P3 and rendition_gamut(picture_bytes) is not Gamut.P3:
            picture = replace(picture, data=b"")  # an empty file fails the fidelity check
        pictures.append(picture)
        # Call ``sample`` before ``privacy``: it finds the segments of a watermarked JPEG faster,
        # and caches them for ``privacy``.
        samples.append(sample(picture))
        privacy_receipt = privacy(picture_bytes, each.source, each.fields, gain_map, each.gamut)
        privacy_receipts.append(privacy_receipt)
    fidelity_receipts = compare(pictures, samples)
    return [
        Receipt(privacy=privacy_receipt, fidelity=fidelity_receipt)
        for privacy_receipt, fidelity_receipt in zip(
            privacy_receipts, fidelity_receipts, strict=True
        )
    ]


def certified(pictures: Sequence[Picture], expected: Mapping[str, Expected]) -> tuple[Picture, ...]:
    """Check *pictures* before they are published, and return them with their receipts.

    Raises PrivacyViolationError or FidelityViolationError for the first one that fails.
    """
    return with_receipts(pictures, receipts(expected))


def with_receipts(
    pictures: Sequence[Picture], by_name: Mapping[str, Receipt]
) -> tuple[Picture, ...]:
    """Like ``certified``, for *pictures* that have been checked already."""
    for name, receipt in by_name.items():
        if receipt.leaks:
            raise PrivacyViolationError(f"rendition {name}: {', '.join(receipt.leaks)}")
        if receipt.deviations:
            raise FidelityViolationError(f"rendition {name}: {', '.join(receipt.deviations)}")
    return tuple(replace(picture, receipt=by_name[picture.name]) for picture in pictures)
