"""Change pictures in everyday ways, and draw notices that share a layout."""

import io
from collections.abc import Callable
from random import Random

from PIL import Image, ImageDraw, ImageEnhance, ImageOps

from photo_pipeline.domain.presets.resize import ResizeParameters
from photo_pipeline.domain.rules.removal.blocklist import BasicHashes, HashedPicture
from photo_pipeline.imaging.analysis.fingerprint import fingerprint
from photo_pipeline.imaging.analysis.perceptual_hash import phash
from photo_pipeline.pipeline.stages.watermark import WatermarkParameters, watermark
from photo_pipeline.pipeline.transforms.resize import resize
from support.paths import SAMPLES

QUARTER_TURNS = (90, 180, 270)
NOTICE_LAYOUTS = ("plain", "banner", "dark", "fine print")
_WORDS = "free gift closed today lost cat room for rent call now sale open late bike found".split()  # noqa: SIM905


def as_jpeg(picture: Image.Image, quality: int = 85) -> bytes:
    file = io.BytesIO()
    picture.save(file, "JPEG", quality=quality)
    return file.getvalue()


def decoded(data: bytes) -> Image.Image:
    return Image.open(io.BytesIO(data)).convert("RGB")


def sample(name: str) -> Image.Image:
    return ImageOps.contain(decoded((SAMPLES / name).read_bytes()), (320, 320))


def hashed(picture: Image.Image) -> HashedPicture:
    """Return the hashes of *picture* after JPEG compression, at the size that detection uses."""
    luma = decoded(as_jpeg(picture)).convert("L")
    luma.thumbnail((640, 640), Image.Resampling.LANCZOS)
    basic_hashes = BasicHashes(None, phash(luma))
    return HashedPicture(
        basic_hashes if basic_hashes.is_distinct else BasicHashes(None), fingerprint(luma)
    )


def _filtered(photo: Image.Image, _: Random) -> Image.Image:
    tint = Image.new("RGB", photo.size, "orange")
    return Image.blend(ImageEnhance.Contrast(photo).enhance(1.3), tint, 0.15)


def _watermarked(photo: Image.Image, *, tile: bool) -> Image.Image:
    parameters = WatermarkParameters(renditions=["1280"], text="Photo Pipeline", tile=tile)
    return decoded(watermark({"1280": as_jpeg(photo)}, parameters).pictures[0].data)


def _screenshot(photo: Image.Image, random: Random) -> Image.Image:
    background, ink = random.sample(["white", "black"], 2)
    screen = Image.new("RGB", (540, 1170), background)
    shown = ImageOps.contain(photo, (540, 800))
    top = random.randrange(140, 240)
    screen.paste(shown, (0, top))
    lines = {8: "9:41", top - 50: "example_shop", top + shown.height + 20: "128 likes\nNew today"}
    for y, text in lines.items():
        ImageDraw.Draw(screen).text((20, y), text, ink, font_size=24)
    return screen


def _captioned(photo: Image.Image, random: Random) -> Image.Image:
    bar = round(photo.height * random.uniform(0.15, 0.25))
    result = ImageOps.expand(photo, (0, bar, 0, 0), "white")
    draw = ImageDraw.Draw(result)
    draw.text((12, bar // 3), "When you see it again", "black", font_size=photo.width // 15)
    return result


def _cropped(photo: Image.Image, random: Random, least: float, most: float) -> Image.Image:
    """Remove a random share of the width and another of the height, at a random offset."""
    width, height = (round(side * (1 - random.uniform(least, most))) for side in photo.size)
    left = random.randint(0, photo.width - width)
    top = random.randint(0, photo.height - height)
    return photo.crop((left, top, left + width, top + height))


def _square(photo: Image.Image, _: Random) -> Image.Image:
    square = {"name": "square", "width": 320, "height": 320, "fit": "fill"}
    parameters = ResizeParameters(sizes=[], renditions=[square])
    return decoded(resize(as_jpeg(photo), parameters).pictures[0].data)


def _turned(photo: Image.Image, random: Random) -> Image.Image:
    return photo.rotate(random.choice(QUARTER_TURNS), expand=True)


CHANGES: dict[str, Callable[[Image.Image, Random], Image.Image]] = {
    "half size, quality 40": lambda photo, _: decoded(as_jpeg(photo.reduce(2), 40)),
    "colour filter": _filtered,
    "watermark": lambda photo, _: _watermarked(photo, tile=False),
    "tiled watermark": lambda photo, _: _watermarked(photo, tile=True),
    "mirrored": lambda photo, _: ImageOps.mirror(photo),
    "framed": lambda photo, random: ImageOps.expand(photo, random.randint(8, 60), "navy"),
    "screenshot": _screenshot,
    "caption bar": _captioned,
    "cropped by 10 %": lambda photo, random: _cropped(photo, random, 0.1, 0.1),
    "cropped by 25 %": lambda photo, random: _cropped(photo, random, 0.25, 0.25),
    "square crop": _square,
    "mirrored and cropped by 3 to 30 %": lambda photo, random: ImageOps.mirror(
        _cropped(photo, random, 0.03, 0.3)
    ),
    "turned by quarters": _turned,
    "turned and cropped by 10 %": lambda photo, random: _turned(
        _cropped(photo, random, 0.1, 0.1), random
    ),
}
HARD_CHANGES: dict[str, Callable[[Image.Image, Random], Image.Image]] = {
    "cropped by 50 %": lambda photo, random: _cropped(photo, random, 0.5, 0.5),
    "rotated by 4°": lambda photo, _: photo.rotate(4, Image.Resampling.BICUBIC),
    "rotated by 10°": lambda photo, _: photo.rotate(10, Image.Resampling.BICUBIC),
}


def notice(layout: str, random: Random) -> Image.Image:
    """Draw random words in one of the NOTICE_LAYOUTS."""
    background, ink = ("navy", "yellow") if layout == "dark" else ("white", "black")
    picture = Image.new("RGB", (800, 600), background)
    draw = ImageDraw.Draw(picture)
    if layout == "fine print":
        draw.rectangle((30, 20, 600, 130), "navy")
        lines = (" ".join(random.sample(_WORDS, 16)) for _ in range(24))
        draw.text((30, 150), "\n".join(lines), "grey", font_size=14)
        return picture
    if layout == "banner":
        draw.rectangle((30, 30, 700, 170), "red")
        draw.text((70, 50), "NOTICE", "white", font_size=90)
        draw.ellipse((580, 400, 760, 580), "black")
    for y in (230, 320):
        words = " ".join(random.sample(_WORDS, 4))
        draw.text((70, y), words, ink, font_size=28 if layout == "banner" else 56)
    return picture


def post(random: Random) -> Image.Image:
    """Draw the screenshot of a post with random words, light or dark, and of a random height."""
    background, ink = random.sample(["white", "black"], 2)
    lines = [" ".join(random.sample(_WORDS, 8)) for _ in range(random.randint(2, 12))]
    picture = Image.new("RGB", (1080, 340 + 62 * len(lines)), background)
    draw = ImageDraw.Draw(picture)
    draw.ellipse((40, 40, 150, 150), random.choice(["teal", "orange", "purple"]))
    draw.text((175, 65), " ".join(random.sample(_WORDS, 2)).title(), ink, font_size=44)
    draw.text((40, 200), "\n".join(lines), ink, font_size=44, spacing=20)
    draw.text((40, picture.height - 80), f"{random.randrange(999)} Likes", "grey", font_size=34)
    return picture
