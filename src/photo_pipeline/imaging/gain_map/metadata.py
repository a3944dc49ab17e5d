"""Read and write the metadata of a gain map, which ISO 21496-1 and Adobe store differently."""

import struct
from collections.abc import Sequence
from math import isfinite
from typing import Final, NamedTuple, Self

from photo_pipeline.imaging.metadata.xmp import read_packet

HDRGM: Final = "http://ns.adobe.com/hdr-gain-map/1.0/"
DENOMINATOR: Final = 1 << 16  # The ISO form stores fractions; we write them with this denominator.
MAX_NUMBER: Final = 64  # Real maps stay far below this many stops.
HEAD: Final = struct.Struct(">HHB")
"""Minimum reader version, writer version, flags (ISO 21496-1, annex C)."""
THREE_CHANNELS, BASE_COLOURS, ONE_DENOMINATOR = 0x80, 0x40, 0x08
"""The flags. BASE_COLOURS means that the gains apply in the colour space of the SDR photo."""
CHANNELS: Final = 3


class Gain(NamedTuple):
    """How to turn the values of one channel into stops, named as in XMP.

    A value from 0 to 1, to the power of 1 / ``gamma``, interpolates between the two limits.
    """

    min_stops: float
    max_stops: float
    gamma: float
    offset_sdr: float
    offset_hdr: float

    @property
    def neutral(self) -> int:
        """The value, 0 to 255, that changes nothing, or as little as possible."""
        span = self.max_stops - self.min_stops
        share = -self.min_stops / span if span > 0 else 0.0
        return round(255 * float(min(1.0, max(0.0, share)) ** self.gamma))


_CAPACITY: Final = ("HDRCapacityMin", "HDRCapacityMax")
_NAMES: Final = ("GainMapMin", "GainMapMax", "Gamma", "OffsetSDR", "OffsetHDR")
_DEFAULTS: Final = {
    "GainMapMin": 0.0,
    "Gamma": 1.0,
    "OffsetSDR": 1 / 64,
    "OffsetHDR": 1 / 64,
    "HDRCapacityMin": 0.0,
}


class GainMapMetadata(NamedTuple):
    """The metadata of a gain map: one Gain for all channels, or one for each.

    ``headroom`` is two numbers of stops above white. The map starts to have an effect on a screen
    that reaches the first number, and has its full effect from the second.
    """

    headroom: tuple[float, float]
    gains: tuple[Gain, ...]

    @classmethod
    def from_iso(cls, data: bytes) -> Self:
        """Read the binary form; raise ValueError if it is damaged, or from another version."""
        try:
            version, _, flags = HEAD.unpack_from(data)
            channel_count = CHANNELS if flags & THREE_CHANNELS else 1
            # Two numbers of headroom come first, then the five fields of each Gain.
            if flags & ONE_DENOMINATOR:
                denominator, *numerators = struct.unpack_from(
                    ">III" + "iiIii" * channel_count, data, HEAD.size
                )
                numbers = [number / denominator for number in numerators]
            else:  # each number is a numerator, followed by its own denominator
                pairs = struct.unpack_from(">IIII" + "iIiIIIiIiI" * channel_count, data, HEAD.size)
                numbers = [a / b for a, b in zip(pairs[::2], pairs[1::2], strict=True)]
        except (struct.error, ZeroDivisionError) as error:
            raise ValueError("damaged metadata") from error
        if version or flags & ~(THREE_CHANNELS | BASE_COLOURS | ONE_DENOMINATOR):
            raise ValueError("an unknown version")
        headroom = numbers[:2]
        field_count = len(Gain._fields)
        gains = [numbers[at : at + field_count] for at in range(2, len(numbers), field_count)]
        return cls.checked(headroom, gains)

    @classmethod
    def from_xmp(cls, packet: bytes) -> Self:
        """Read Adobe's form; raise ValueError if it is damaged."""
        numbers_by_name: dict[str, list[float]] = {}
        for path, _, text in read_packet(packet).values:
            namespace, name = path[-1] if path else ("", "")
            if (namespace, name) == (HDRGM, "BaseRenditionIsHDR") and text.lower() == "true":
                raise ValueError("the photo itself is HDR")
            if namespace == HDRGM and name in {*_NAMES, *_CAPACITY}:
                numbers_by_name.setdefault(name, []).append(float(text))

        def numbers(name: str) -> list[float]:
            if name not in numbers_by_name and name not in _DEFAULTS:
                raise ValueError(f"no {name}")
            return numbers_by_name.get(name) or [_DEFAULTS[name]]

        # A row has one field of Gain: a number for each channel, or one number for all channels.
        rows = [numbers(name) for name in _NAMES]
        channel_count = max(map(len, rows))
        if any(len(row) not in {1, channel_count} for row in rows):
            raise ValueError("inconsistent channel counts")
        full_rows = [row * channel_count if len(row) == 1 else row for row in rows]
        gains = list(zip(*full_rows, strict=True))  # one per channel
        return cls.checked([numbers(name)[0] for name in _CAPACITY], gains)

    @classmethod
    def checked(cls, headroom: Sequence[float], gains: Sequence[Sequence[float]]) -> Self:
        """Round the numbers to 1 / DENOMINATOR, so that the ISO and XMP forms agree.

        Raises ValueError if the numbers are impossible.
        """
        all_numbers = [*headroom, *(number for gain in gains for number in gain)]
        if not all(isfinite(number) and abs(number) < MAX_NUMBER for number in all_numbers):
            raise ValueError("values out of range")
        low, high = (round(number * DENOMINATOR) / DENOMINATOR for number in headroom)
        rounded = [
            Gain(*(round(number * DENOMINATOR) / DENOMINATOR for number in gain)) for gain in gains
        ]
        if not 0 <= low < high:
            raise ValueError("the photo itself is HDR")
        is_invalid = any(gain.gamma <= 0 or gain.min_stops > gain.max_stops for gain in rounded)
        if len(rounded) not in {1, CHANNELS} or is_invalid:
            raise ValueError("values out of range")
        return cls((low, high), tuple(rounded))

    def iso(self) -> bytes:
        flags = BASE_COLOURS | (THREE_CHANNELS if len(self.gains) > 1 else 0)
        numbers = [*self.headroom, *(number for gain in self.gains for number in gain)]
        pairs = (struct.pack(">iI", round(number * DENOMINATOR), DENOMINATOR) for number in numbers)
        return HEAD.pack(0, 0, flags) + b"".join(pairs)

    def xmp(self) -> str:
        """Return Adobe's form: an element to put into ``rdf:RDF``."""
        rows = {name: [number] for name, number in zip(_CAPACITY, self.headroom, strict=True)}
        rows |= {name: [gain[index] for gain in self.gains] for index, name in enumerate(_NAMES)}
        texts = {name: [f"{number:.6f}" for number in row] for name, row in rows.items()}
        # Write single numbers as attributes, because some programs read only attributes.
        attributes = "".join(
            f' hdrgm:{key}="{row[0]}"' for key, row in texts.items() if len(row) == 1
        )
        elements = "".join(
            f"<hdrgm:{name}><rdf:Seq><rdf:li>{'</rdf:li><rdf:li>'.join(row)}</rdf:li></rdf:Seq>"
            f"</hdrgm:{name}>"
            for name, row in texts.items()
            if len(row) > 1
        )
        return (
            f'<rdf:Description rdf:about="" xmlns:hdrgm="{HDRGM}" hdrgm:Version="1.0"{attributes}>'
            f"{elements}</rdf:Description>"
        )
