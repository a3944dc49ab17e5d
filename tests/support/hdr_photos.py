"""Draw HDR photos as phones write them, and read what an HDR screen would show.

Nothing here uses the code that it tests: Pillow finds the pictures by the file's index.
"""

import io
import re
import struct
from functools import cache
from typing import Any, Final

import numpy as np
from PIL import Image, ImageDraw, ImageFilter
from PIL.MpoImagePlugin import MpoImageFile

from support.pictures import as_stored, save

HDRGM: Final = "http://ns.adobe.com/hdr-gain-map/1.0/"
SIZE: Final = (800, 600)
SUN: Final = (0.7, 0.3)
"""Centre of the bright spot."""
STOPS: Final = 2.0
"""How much brighter than white it is."""


def scene(size: tuple[int, int] = SIZE) -> Image.Image:
    """Return a grainy grey picture with a white sun."""
    return _scene(size).copy()


@cache
def _scene(size: tuple[int, int]) -> Image.Image:
    grain = np.random.default_rng(1).normal(128, 40, (size[1], size[0])).clip(0, 255)
    dark = Image.fromarray(grain.astype(np.uint8)).convert("RGB")
    return Image.composite(Image.new("RGB", size, "white"), dark, spot(size))


def spot(size: tuple[int, int]) -> Image.Image:
    """Return 255 at the sun and 0 elsewhere."""
    image = Image.new("L", size)
    x, y, radius = SUN[0] * size[0], SUN[1] * size[1], 0.15 * size[1]
    ImageDraw.Draw(image).ellipse((x - radius, y - radius, x + radius, y + radius), fill=255)
    return image.filter(ImageFilter.GaussianBlur(radius / 10))


def xmp(**numbers: str) -> bytes:
    """Return a packet with *numbers* of a gain map."""
    listed = "".join(f' hdrgm:{name}="{value}"' for name, value in numbers.items())
    return (
        '<x:xmpmeta xmlns:x="adobe:ns:meta/">'
        '<rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">'
        f'<rdf:Description xmlns:hdrgm="{HDRGM}" hdrgm:Version="1.0"{listed}/>'
        "</rdf:RDF></x:xmpmeta>"
    ).encode()


NUMBERS: Final = {"GainMapMax": str(STOPS), "HDRCapacityMax": str(STOPS)} | dict.fromkeys(
    ("OffsetSDR", "OffsetHDR"), "0"
)


def iso(headroom: float = STOPS, most: float = STOPS, version: int = 0) -> bytes:
    """Return a segment with the same numbers as ISO 21496-1 stores them."""
    numbers = [0, 1, round(headroom * 100), 100, 0, 1, round(most * 100), 100, 1, 1, 0, 1, 0, 1]
    payload = struct.pack(">HHB4IiIiI2IiIiI", version, 0, 0x40, *numbers)
    name = b"urn:iso:std:iso:ts:21496:-1\0"
    return b"\xff\xe2" + struct.pack(">H", 2 + len(name + payload)) + name + payload


def with_segment(data: bytes, segment: bytes) -> bytes:
    """Return the JPEG *data* with *segment* at its beginning."""
    return data[:2] + segment + data[2:]


def gain_map(orientation: int = 1, **options: Any) -> bytes:
    """Return the second picture of a phone's photo."""
    stored = as_stored(spot((200, 150)), orientation)
    return save(stored, "JPEG", **{"xmp": xmp(**NUMBERS), "quality": 95} | options)


def phone_photo(second: bytes | None = None, orientation: int = 1, **options: Any) -> bytes:
    """Return a photo with *second* (default: its gain map) behind it.

    It is stored as by a phone held in *orientation*.
    """
    exif = Image.Exif()
    exif[0x0112] = orientation
    first = save(
        as_stored(scene(), orientation),
        "JPEG",
        **{"quality": 95, "exif": exif, "xmp": xmp()} | options,
    )
    return first + (gain_map() if second is None else second)


def with_gain_map(base: Image.Image, gains: Image.Image, **numbers: str) -> bytes:
    """Return a JPEG of *base* with any picture as its gain map: *gains*, L or RGB, of its shape.

    *numbers* override NUMBERS. On a plain *base*, an HDR screen shows the picture *gains*.
    """
    second = save(gains, "JPEG", xmp=xmp(**NUMBERS | numbers), quality=95)
    return save(base, "JPEG", xmp=xmp(), quality=95) + second


def with_unknown_map(base: Image.Image, gains: Image.Image) -> bytes:
    """Return a JPEG whose gain map cannot be read. A gate holds it, whatever the models say."""
    second = with_segment(save(gains, "JPEG"), iso(version=9))
    return save(base, "JPEG", xmp=xmp()) + second


def hidden_in_gain_map(picture: Image.Image) -> bytes:
    """Return a grey JPEG that shows *picture* on an HDR screen.

    It has grain, because the renditions of a flat picture are WebP files, which have no map.
    """
    grain = np.random.default_rng(1).normal(64, 4, picture.size[::-1])
    base = Image.fromarray(grain.astype(np.uint8)).convert("RGB")
    return with_gain_map(base, picture, GainMapMax="5")


def stored_gain_map(data: bytes) -> Image.Image | None:
    """Return the gain map of the rendition *data*, or None if it has none."""
    if b"MPF\0" not in data:
        return None
    with MpoImageFile(io.BytesIO(data)) as image:
        image.seek(1)
        return image.copy()


def shown_light(data: bytes) -> np.ndarray[Any, np.dtype[np.float64]]:
    """Return how bright a screen with enough headroom shows the rendition *data*; white is 1."""
    with MpoImageFile(io.BytesIO(data)) as image:  # ``Image.open`` ignores the map
        assert image.n_frames == 2
        values = np.asarray(image.convert("L"), np.float64) / 255
        image.seek(1)
        stops = np.asarray(image.convert("L").resize(values.shape[::-1]), np.float64) / 255
    (max_gain,) = re.findall(rb'hdrgm:GainMapMax="([\d.]+)"', data)
    linear = np.where(values <= 0.04045, values / 12.92, ((values + 0.055) / 1.055) ** 2.4)
    light: np.ndarray[Any, np.dtype[np.float64]] = linear * 2 ** (stops * float(max_gain))
    return light


def brightest(data: bytes) -> tuple[float, float]:
    """Return the centre of the highlights that are brighter than white, in fractions."""
    light = shown_light(data)
    rows, columns = np.nonzero(light > 2)
    return float(columns.mean() / light.shape[1]), float(rows.mean() / light.shape[0])
