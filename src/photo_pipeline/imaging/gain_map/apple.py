"""Convert Apple's gain maps to ISO 21496-1.

The headroom is how many stops brighter than white the highlights are.
Source: Apple, "Applying Apple HDR effect to your photos".
"""

import struct
from math import log2
from typing import Final

from PIL import ExifTags, Image

from photo_pipeline.imaging.gain_map.metadata import Gain, GainMapMetadata
from photo_pipeline.imaging.metadata.xmp import read_packet

HEADROOM: Final = ("http://ns.apple.com/HDRGainMap/1.0/", "HDRGainMapHeadroom")
MAKER_NOTE: Final = b"Apple iOS\0\0\1MM"
TIFF_ENTRY: Final = struct.Struct(">HHII")  # tag, type, count, and the offset of the value
FRACTION: Final = 10  # The EXIF type SRATIONAL: two signed integers.
BRIGHTNESS, GAIN = 33, 48  # The tags in the maker note that determine the headroom.


def to_standard(
    gain_map: Image.Image, packet: bytes, photo: Image.Image
) -> tuple[Image.Image, GainMapMetadata]:
    """Return the map with values in stops, and its metadata.

    *packet* is the XMP of the map. *photo* is the undecoded picture with the maker note. Raises
    ValueError if neither contains the headroom.
    """
    headroom = _headroom(packet, photo)
    gain = Gain(min_stops=0, max_stops=headroom, gamma=1, offset_sdr=0, offset_hdr=0)
    metadata = GainMapMetadata.checked((0, headroom), [gain])
    max_boost = 2**headroom - 1  # Apple's map scales linear light by 1 + max_boost * value
    table = []
    for level in range(256):
        stops = log2(1 + max_boost * _linear(level / 255))
        share_of_headroom = stops / headroom
        table.append(round(255 * share_of_headroom))
    return gain_map.convert("L").point(table), metadata


def _headroom(packet: bytes, photo: Image.Image) -> float:
    """Read the headroom from the XMP *packet*, or else compute it from the photo's maker note."""
    for path, _, text in read_packet(packet).values:
        if path[-1:] == (HEADROOM,):
            return log2(float(text))
    note = Image.Image.getexif(photo).get_ifd(ExifTags.IFD.Exif).get(ExifTags.Base.MakerNote, b"")
    if not note.startswith(MAKER_NOTE):
        raise ValueError("no headroom")
    values_by_tag: dict[int, float] = {}
    count_at = len(MAKER_NOTE)
    (count,) = struct.unpack_from(">H", note, count_at)
    entries_at = count_at + 2  # after the count
    entries = note[entries_at : entries_at + TIFF_ENTRY.size * count]
    for tag, kind, _, offset in TIFF_ENTRY.iter_unpack(entries):
        if tag in {BRIGHTNESS, GAIN} and kind == FRACTION:
            numerator, denominator = struct.unpack_from(">ii", note, offset)
            values_by_tag[tag] = numerator / denominator
    if not values_by_tag:
        raise ValueError("no headroom")
    gain = values_by_tag.get(GAIN, 0.0)
    is_bright = values_by_tag.get(BRIGHTNESS, 0.0) >= 1
    if gain <= 0.01:  # noqa: PLR2004  # the formula from Apple's article
        return 3.0 - 70 * gain if is_bright else 1.8 - 20 * gain
    return 2.303 - 0.303 * gain if is_bright else 1.601 - 0.101 * gain


def _linear(value: float) -> float:
    """Return the linear light of a value by ITU-R BT.709."""
    if value < 0.081:  # noqa: PLR2004  # the linear part of the curve
        return value / 4.5
    return float(((value + 0.099) / 1.099) ** (1 / 0.45))
