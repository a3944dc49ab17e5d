"""Read the fields of sidecars: XMP files that programs store beside a photo."""

from collections.abc import Iterable
from typing import Final

from photo_pipeline.domain.values.texts.camera import EXPOSURE
from photo_pipeline.domain.values.texts.fields import STORED, TOLD_BY
from photo_pipeline.imaging.containers.blocks import Block, BlockKind
from photo_pipeline.imaging.metadata import xmp
from photo_pipeline.imaging.metadata.file_metadata import read_blocks

FIELDS: Final = frozenset({*STORED, *xmp.FIELDS.values()}) - {TOLD_BY, *EXPOSURE.values()}
"""The same fields as in embedded XMP. TOLD_BY is left out, because it is derived, not read."""


def read_sidecars(packets: Iterable[bytes]) -> dict[str, str]:
    """Return the fields of XMP *packets*; the first packet that has a field wins."""
    blocks = [Block(BlockKind.XMP, packet) for packet in packets]
    texts = read_blocks(lambda: blocks).texts
    return {name: text for name, text in texts.items() if name in FIELDS}
