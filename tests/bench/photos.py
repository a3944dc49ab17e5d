"""Generate photos of 1.5 (S), 12 (M) and 24 (L) megapixels, and a chart.

The photos are enlarged crops of real photographs with added sensor noise: softer than a camera's
own photos, but with as many bytes to decode. The same seed gives the same photos.
"""

import io
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import numpy as np
from PIL import Image, ImageDraw

from support.hdr_photos import NUMBERS, xmp
from support.pictures import save

SAMPLES: Final = Path(__file__).parents[2] / "samples"
SOURCES: Final = (
    "dandelion-16mp.jpg",
    "dogs-orientation-6.jpg",
    "mountains-orientation-3.jpg",
    "drum-orientation-5.jpg",
)
WALLPAPER_FOLDER: Final = Path("/usr/share/backgrounds")
WALLPAPERS: Final = tuple(
    WALLPAPER_FOLDER / f"{name}.jpg"
    for name in (
        *("mate/nature/Garden", "mate/nature/LadyBird", "mate/nature/Wood"),
        *("Bridge_by_Sander_Klootwijk", "aitzgorri_by_Aitzol_Berasategi"),
        *("sunset_by_Aitzol_Berasategi", "Dragonfly_by_Bolly", "Picture_0B_by_freespace"),
        *("life_by_Aitzol_Berasategi", "picosdeeuropa_by_Aitzol_Berasategi"),
        *("friends_by_Aitzol_Berasategi", "Wine_by_Jakkub_Mede"),  # these two are upright
    )
)
"""Real photos that ``make bench`` installs. The samples would flatter the encoder, which was tuned
on them."""
SHARE: Final = (0.6, 0.95)
"""Minimum and maximum share of a source in a crop."""
GAIN_MAP_REDUCTION: Final = 4  # of each side


@dataclass(frozen=True, slots=True)
class PhotoSet:
    """Size in pixels, JPEG quality and noise (standard deviation of 255) of one set."""

    width: int
    height: int
    quality: int
    noise: float


SETS: Final = {
    "S": PhotoSet(1500, 1000, 85, 3.0),
    "M": PhotoSet(4000, 3000, 92, 5.5),
    "L": PhotoSet(6000, 4000, 92, 5.0),
}
DIFFERENT: Final = {"S": 12, "M": 6, "L": 4}


def make_photos(name: str, count: int, seed: int = 1, hdr_share: float = 0) -> list[bytes]:
    """Return *count* JPEGs of the set *name*; every third is rotated (EXIF orientation 6).

    The photos with a gain map are evenly spread among them.
    """
    chance = np.random.default_rng([seed, ord(name)])
    sources = [Image.open(SAMPLES / source).convert("RGB") for source in SOURCES]
    photos = []
    for i in range(count):
        is_hdr = int((i + 1) * hdr_share) > int(i * hdr_share)
        source = sources[i % len(sources)]
        photos.append(_photo(SETS[name], source, chance, turned=i % 3 == 2, hdr=is_hdr))
    return photos


def photo_files(name: str, count: int, folder: Path, hdr_share: float = 0) -> list[Path]:
    """Return *count* files of the set *name*; many are the same, because creating them is slow."""
    made = []
    for i, data in enumerate(make_photos(name, min(count, DIFFERENT[name]), hdr_share=hdr_share)):
        made.append(folder / f"{name}-{i}.jpg")
        made[-1].write_bytes(data)
    return [made[i % len(made)] for i in range(count)]


def make_chart(size: tuple[int, int]) -> bytes:
    """Return a PNG of a bar chart with a grid, and with red and blue text."""
    image, (width, height) = Image.new("RGB", size, "white"), size
    draw, chance = ImageDraw.Draw(image), np.random.default_rng(1)
    for y in range(60, height - 40, 60):
        draw.line((60, y, width - 20, y), "lightgray")
        draw.text((15, y - 8), str(height - y), "black", font_size=14)
    for week, x in enumerate(range(80, width - 80, 75), 1):
        top, colour = int(chance.integers(60, height - 100)), ("red", "blue")[week % 2]
        draw.rectangle((x, top, x + 50, height - 60), colour)
        draw.text((x, top - 20), f"Week {week}", colour, font_size=14)
    out = io.BytesIO()
    image.save(out, "PNG")
    return out.getvalue()


def _photo(
    kind: PhotoSet, source: Image.Image, chance: np.random.Generator, *, turned: bool, hdr: bool
) -> bytes:
    share = chance.uniform(*SHARE)
    width = min(source.width, source.height * kind.width / kind.height) * share
    height = width * kind.height / kind.width
    left = chance.uniform(0, source.width - width)
    top = chance.uniform(0, source.height - height)
    image = source.resize(
        (kind.width, kind.height),
        Image.Resampling.BICUBIC,
        box=(left, top, left + width, top + height),
    )
    # Sensors measure one colour per pixel, so their noise spreads over neighbours.
    coarse = chance.normal(0, kind.noise, (kind.height // 2 + 1, kind.width // 2 + 1))
    spots = Image.fromarray(coarse.astype(np.float32)).resize(
        (kind.width, kind.height), Image.Resampling.BICUBIC
    )
    grain = np.asarray(spots)[:, :, None]
    noisy = np.clip(np.asarray(image, np.float32) + grain, 0, 255).astype(np.uint8)
    exif = Image.Exif()
    if turned:
        exif[0x0112] = 6
    exif[0x010F] = "Bench"
    photo = Image.fromarray(noisy)
    if not hdr:
        return save(photo, "JPEG", quality=kind.quality, exif=exif)
    # Like a phone's gain map, this one brightens the highlights most.
    gains = photo.convert("L").reduce(GAIN_MAP_REDUCTION).point(lambda level: level**2 // 255)
    gain_map = save(gains, "JPEG", quality=kind.quality, xmp=xmp(**NUMBERS))
    return save(photo, "JPEG", quality=kind.quality, exif=exif, xmp=xmp()) + gain_map
