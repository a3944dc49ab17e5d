"""Check encoded renditions, and return a receipt for each."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from photo_pipeline.domain.receipt import Receipt
from photo_pipeline.domain.stage import Picture
from photo_pipeline.errors import FidelityViolationError, PrivacyViolationError
from photo_pipeline.imaging.checks.fidelity import Made, compare, sample
from photo_pipeline.imaging.checks.padding import crop_padding
from photo_pipeline.imaging.checks.privacy import privacy
from photo_pipeline.imaging.gain_map.container import split
from photo_pipeline.imaging.metadata.file_metadata import Metadata


@dataclass(frozen=True, slots=True)
class Expected:
    """An encoded rendition, with what it should show and which metadata it should contain.

    *source* is the metadata of the stage's input, and *fields* are the fields to keep.
    """

    made: Made
    source: Metadata
    fields: Mapping[str, str]


def receipts(expected: Mapping[str, Expected]) -> dict[str, Receipt]:
    """Return a receipt for each rendition, by name; equal renditions are checked once."""
    # Renditions are equal if they share the same bytes object, region and background.
    keys = {
        name: (id(each.made.data), each.made.region, each.made.background)
        for name, each in expected.items()
    }
    distinct = {keys[name]: each for name, each in expected.items()}
    photos = []
    samples = []
    privacy_by_key = {}
    for key, each in distinct.items():
        picture, gain_map = split(each.made.data)
        photo = crop_padding(replace(each.made, data=picture))
        photos.append(photo)
        # Call ``sample`` before ``privacy``: it finds the segments of a watermarked JPEG faster,
        # and caches them for ``privacy``.
        samples.append(sample(photo))
        privacy_by_key[key] = privacy(picture, each.source, each.fields, gain_map)
    compared = zip(distinct, compare(photos, samples), strict=True)
    found = {key: Receipt(privacy=privacy_by_key[key], fidelity=result) for key, result in compared}
    return {name: found[key] for name, key in keys.items()}


def certified(pictures: Sequence[Picture], expected: Mapping[str, Expected]) -> tuple[Picture, ...]:
    """Check *pictures* before they are published, and return them with their receipts.

    Raises PrivacyViolationError or FidelityViolationError for the first one that fails.
    """
    by_name = receipts(expected)
    for name, receipt in by_name.items():
        if receipt.leaks:
            raise PrivacyViolationError(f"rendition {name}: {', '.join(receipt.leaks)}")
        if receipt.deviations:
            raise FidelityViolationError(f"rendition {name}: {', '.join(receipt.deviations)}")
    return tuple(replace(picture, receipt=by_name[picture.name]) for picture in pictures)
