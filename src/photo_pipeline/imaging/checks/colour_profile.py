"""Recognise the Display P3 profile of renditions."""

import zlib
from typing import Final

from photo_pipeline.imaging.containers.blocks import Block, BlockKind
from photo_pipeline.imaging.decode.colour import Gamut
from photo_pipeline.imaging.decode.colour_spaces.icc_profiles import DISPLAY_P3_PROFILE
from photo_pipeline.imaging.metadata.file_metadata import file_blocks

JPEG_PREFIX: Final = b"\1\1"  # segment 1 of 1
PNG_PREFIX: Final = b"ICC Profile\0\0"  # the name that Pillow writes, and the compression method


def is_our_profile(block: Block) -> bool:
    """Return whether *block* is the profile that ``encode`` writes, and nothing else."""
    if block.kind is not BlockKind.ICC:
        return False
    if not block.data.startswith(PNG_PREFIX):
        return block.data.removeprefix(JPEG_PREFIX) == DISPLAY_P3_PROFILE
    # Compare the decompressed bytes, because each version of zlib may compress differently.
    stream = zlib.decompressobj()
    try:
        profile = stream.decompress(block.data[len(PNG_PREFIX) :], len(DISPLAY_P3_PROFILE) + 1)
    except zlib.error:
        return False
    return profile == DISPLAY_P3_PROFILE and stream.eof and not stream.unused_data


def rendition_gamut(data: bytes) -> Gamut:
    blocks = file_blocks(data, every_byte=False)
    return Gamut.P3 if any(map(is_our_profile, blocks)) else Gamut.SRGB
