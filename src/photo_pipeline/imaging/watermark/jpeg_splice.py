"""Replace some rows of a JPEG, and keep all others bit for bit.

A row (or strip) is a row of pixel blocks (MCUs) between two restart markers. It can be decoded
alone (ITU-T T.81, E.1.4), and re-encoding only the changed rows takes a tenth of the time.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import override

from PIL import Image

from photo_pipeline.domain.presets.encoding import Encoding
from photo_pipeline.domain.values.stage import Picture
from photo_pipeline.imaging.containers.jpeg_segments import EOI, MARKER_BYTES
from photo_pipeline.imaging.decode.colour import Gamut
from photo_pipeline.imaging.decode.header import only_our_errors, reopened
from photo_pipeline.imaging.decode.jpeg.strips import SEPARATORS, Strips, strips
from photo_pipeline.imaging.decode.orientation import UPRIGHT, orientation
from photo_pipeline.imaging.encode import Fields, encode


class Drawn(Strips):
    """The strips of a JPEG together with changed rows that are not encoded yet."""

    rows_drawn: McuRows

    @property
    @override
    def drawn(self) -> range:
        return self.rows_drawn.numbers

    @override
    def decoded(self, numbers: Sequence[int], scale: int) -> Image.Image:
        """Return the rows *numbers* with their changes, one below the other, at 1/*scale*."""
        changed_rows = self.rows_drawn
        if changed_rows.numbers.start <= min(numbers) and max(numbers) < changed_rows.numbers.stop:
            size = self.decoded_size(numbers, scale)
            image = Image.new("RGB", size)  # all rows are replaced below
        else:
            image = super().decoded(numbers, scale)
        for position, number in enumerate(numbers):
            if number in changed_rows.numbers:
                top = number * self.height - changed_rows.top
                bottom = min(top + self.height, changed_rows.image.height)
                row = changed_rows.image.reduce(scale, (0, top, self.size[0], bottom))
                image.paste(row, (0, position * self.height // scale))
        return image


@dataclass(frozen=True, slots=True)
class McuRows:
    """Some rows of MCUs of a JPEG, decoded into an ``image`` (RGB) to draw on."""

    source: Strips
    numbers: range
    image: Image.Image
    gamut: Gamut = Gamut.SRGB

    @property
    def top(self) -> int:
        return self.numbers[0] * self.source.height

    def whole(self) -> Strips:
        """Return the whole JPEG with the changes in these rows, for decoding only."""
        drawn = Drawn(*self.source)
        drawn.rows_drawn = self
        return drawn


def open_rows(data: bytes, top: int, bottom: int, gamut: Gamut = Gamut.SRGB) -> McuRows | None:
    """Decode the rows of a picture that contain the pixels from *top* to before *bottom*.

    Returns None if the file cannot be cut into strips, or if its pixels are not displayed as
    stored, because of a rotation or another colour profile than that of *gamut*. Raises the errors
    of ``open_upright``.
    """
    source = strips(data)
    if source is None:
        return None
    image = reopened(data)
    is_in_gamut = image.info.get("icc_profile", b"") == (gamut.profile or b"")
    if not is_in_gamut or orientation(image) != UPRIGHT:
        return None
    _, picture_height = source.size
    first = max(0, top // source.height)
    last = (min(bottom, picture_height) - 1) // source.height
    numbers = range(first, last + 1)
    with only_our_errors():
        return McuRows(source, numbers, source.decoded(numbers, 1), gamut)


def with_rows(name: str, rows: McuRows, encoding: Encoding, fields: Fields) -> Picture | None:
    """Encode *rows*, and put them into their JPEG.

    Returns None if *encoding* differs from the JPEG's. The whole picture must then be encoded.
    """
    old = rows.source
    data = encode(name, rows.image, encoding, fields, rows.gamut).data
    new = strips(data)
    if new is None or new.coding != old.coding:
        return None
    width, height = old.size
    first_changed = rows.numbers[0]
    first_below = rows.numbers[-1] + 1
    # The new headers have the height of the changed rows only, so put in that of the picture.
    before_height = data[: new.height_at]
    after_height = data[new.height_at + 2 : new.rows[0]]
    rows_above = old.data[old.rows[0] : old.rows[first_changed]]
    parts = [before_height, height.to_bytes(2, "big"), after_height, rows_above]
    ends = [*new.rows[1:], len(data)]
    for number, start, end in zip(rows.numbers, new.rows, ends, strict=True):
        restart_marker = SEPARATORS[number % len(SEPARATORS)]  # numbered by the row's position
        parts.append(data[start : end - MARKER_BYTES])  # without the row's own marker
        parts.append(restart_marker)
    if first_below < len(old.rows):
        parts.append(old.data[old.rows[first_below] :])
    else:
        parts[-1] = EOI  # replaces the restart marker after the last row
    return Picture(name=name, data=b"".join(parts), width=width, height=height, format="jpeg")
