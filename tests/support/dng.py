"""Write DNG files (Digital Negative 1.7) of a camera whose colours are those of linear sRGB."""

import io
import struct
from collections.abc import Mapping, Sequence

import numpy as np
from PIL import Image

BYTE, ASCII, SHORT, LONG, RATIONAL, UNDEFINED, SIGNED_RATIONAL = 1, 2, 3, 4, 5, 7, 10
BLACK, WHITE = 256, 16383
XYZ_TO_SRGB = (3.2406, -1.5372, -0.4986, -0.9689, 1.8758, 0.0415, 0.0557, -0.2040, 1.0570)
NEUTRAL = (0.5, 1.0, 0.625)
"""The sensor's response to white light."""

Tags = Mapping[int, tuple[int, Sequence[float] | bytes]]


def dng(
    image: Image.Image,
    *,
    previews: Sequence[Image.Image | bytes] = (),
    linear: bool = False,
    tags: Tags | None = None,
    sensor_tags: Tags | None = None,
    falloff: float = 1,
) -> bytes:
    """Return a DNG of *image*: a Bayer mosaic, or with *linear* three values a pixel.

    The first of *previews* (pixels, or a JPEG file) is the first page. The right edge gets
    1/*falloff* of the light. It has a camera, a date taken and a location.
    """
    file = bytearray(b"II*\0\0\0\0\0")

    def append(data: bytes) -> int:
        file.extend(data + bytes(len(data) % 2))
        return len(file) - len(data) - len(data) % 2

    def directory(entries: Tags) -> int:
        table = struct.pack("<H", len(entries))
        for tag, (kind, values) in sorted(entries.items()):
            data = _packed(kind, values)
            value = data if len(data) <= 4 else struct.pack("<I", append(data))
            table += struct.pack("<HHI4s", tag, kind, len(values), value)
        return append(table + bytes(4))

    def page(size: tuple[int, int], data: bytes, bits: Sequence[int], *codes: int) -> Tags:
        subfile, compression, photometric = codes
        longs = {254: subfile, 256: size[0], 257: size[1], 273: append(data), 278: size[1]}
        shorts = {259: compression, 262: photometric, 277: len(bits)}
        return {
            **{tag: (LONG, [value]) for tag, value in (longs | {279: len(data)}).items()},
            **{tag: (SHORT, [value]) for tag, value in shorts.items()},
            258: (SHORT, bits),
        }

    pages = [
        page(Image.open(io.BytesIO(each)).size, each, [8] * 3, 1, 7, 6)
        if isinstance(each, bytes)
        else page(each.size, each.tobytes(), [8] * 3, 1, 1, 2)
        for each in previews
    ]
    values = _sensor_data(image, falloff, linear=linear)
    bits, photometric = ([16] * 3, 34892) if linear else ([16], 32803)
    pages.append(
        {
            **page(image.size, values, bits, 0, 1, photometric),
            **({} if linear else {33421: (SHORT, [2, 2]), 33422: (BYTE, b"\0\1\1\2")}),
            50714: (SHORT, [BLACK] * len(bits)),
            50717: (SHORT, [WHITE] * len(bits)),
            **(sensor_tags or {}),
        }
    )
    matrix = [value * NEUTRAL[at // 3] for at, value in enumerate(XYZ_TO_SRGB)]
    first = {
        **pages[0],
        **({330: (LONG, [directory(each) for each in pages[1:]])} if previews else {}),
        271: (ASCII, b"Acme\0"),
        272: (ASCII, b"Phone 9\0"),
        34665: (LONG, [directory({36867: (ASCII, b"2024:05:06 07:08:09\0")})]),
        34853: (LONG, [directory({1: (ASCII, b"N\0"), 2: (RATIONAL, [48, 8, 15])})]),
        50706: (BYTE, b"\1\4\0\0"),
        50721: (SIGNED_RATIONAL, matrix),
        50728: (RATIONAL, NEUTRAL),
        50778: (SHORT, [21]),  # D65
        **(tags or {}),
    }
    file[4:8] = struct.pack("<I", directory(first))
    return bytes(file)


def _packed(kind: int, values: Sequence[float] | bytes) -> bytes:
    if isinstance(values, bytes):
        return values
    if kind in {RATIONAL, SIGNED_RATIONAL}:
        return b"".join(struct.pack("<ii", round(value * 10_000), 10_000) for value in values)
    return struct.pack(f"<{len(values)}{'H' if kind == SHORT else 'I'}", *values)


def _sensor_data(image: Image.Image, falloff: float, *, linear: bool) -> bytes:
    coded = np.asarray(image.convert("RGB")) / 255
    light = np.where(coded <= 0.04045, coded / 12.92, ((coded + 0.055) / 1.055) ** 2.4) * NEUTRAL
    light /= np.linspace(1, falloff, image.width)[:, None]
    if not linear:
        rows, columns = np.indices(light.shape[:2])
        light = light[rows, columns, rows % 2 + columns % 2]
    return (BLACK + light * (WHITE - BLACK)).round().astype("<u2").tobytes()
