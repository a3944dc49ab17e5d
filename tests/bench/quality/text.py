"""Write invented contact details on photos, and count the photos that their text holds.

The fonts are from Debian's packages fonts-liberation, fonts-comic-neue, fonts-dancingscript,
fonts-ebgaramond, fonts-humor-sans, fonts-league-spartan, fonts-lobster and fonts-quicksand.
Neither they nor these texts were used for tuning. Details go to standard error.
Run ``photo-pipeline download-models --ocr`` first, or set PHOTO_OCR_MODEL.
"""

import io
import os
import random
import sys
import time
from collections.abc import Mapping, Sequence
from itertools import cycle, product
from pathlib import Path
from typing import Any, Final

from PIL import Image, ImageDraw, ImageFont

from bench.quality.table import Row, share
from photo_pipeline.detectors.inference.model_settings import use_model_settings
from photo_pipeline.domain.presets.detect import CONTACT_KINDS, DetectParameters
from photo_pipeline.domain.values.facts.detect import DetectFacts
from photo_pipeline.pipeline.transforms.detect import detect
from photo_pipeline.runtime.settings import read_settings

SIDE: Final = 1280
MAX_ORDINARY: Final = 200
TIMED_PHOTOS: Final = 20
FONTS: Final = (
    *("LiberationSans-Regular.ttf", "LiberationSerif-Italic.ttf", "LiberationMono-Bold.ttf"),
    *("ComicNeue-Bold.otf", "DancingScript-Bold.otf", "EBGaramond12-Regular.otf"),
    *("Humor-Sans.ttf", "LeagueSpartan-Bold.otf", "lobster.otf", "Quicksand-Medium.ttf"),
)
FONT_PIXELS: Final = (20, 32, 64)
STYLES: Final = ("outlined", "on a bar", "translucent", "tilted")
CONTACTS: Final = (
    *("Text me 312-555-0167", "+61 491 570 156", "07700 900461", "Infos: 01 99 00 47 12"),
    *("maria.lopez@example.org", "Orders: shop24@example.com", "JOBS@EXAMPLE.COM"),
    *("More on example.com/sofa", "WWW.EXAMPLE.NET", "visit shop.example.org"),
    *("DM @example.flats", "@the_example_store", "TikTok @example2go"),
)
STICKER_PIXELS: Final = (12, 16, 20)
STICKER_TEXTS: Final = (
    *("Ring 07700 900315 and save 10 %", "WhatsApp for offers 6123 4567", "Owner (312) 555-0186"),
    *("Tlf. privat: 40 61 23 45", "0491 570 737", "Text Jo on +1 206 555 0149 anytime"),
    "Vente directe : 06 39 98 70 14",
)
TEXT_ONLY: Final = DetectParameters(detectors=(), review_text=CONTACT_KINDS)


def measure(photos: Path) -> list[Row]:
    use_model_settings(read_settings(os.environ).work)
    paths = sorted(photos.glob("*.jpg"))[:MAX_ORDINARY]
    print(f"text adds {_added_cpu(paths[:TIMED_PHOTOS]):.2f} times detect", file=sys.stderr)
    rng = random.Random(1)  # noqa: S311
    looks = list(product(FONTS, FONT_PIXELS, STYLES))
    found = 0
    for (font, pixels, style), text, path in zip(looks, cycle(CONTACTS), cycle(paths)):
        label = _label(text, ImageFont.truetype(font, pixels), style, rng)
        if _read(_with_label(path, label, rng)).flags:
            found += 1
        else:
            print(f"missed: {text}, {font}, {pixels} px, {style}", file=sys.stderr)
    held = 0
    for path in paths:
        facts = _read(_open(path))
        if facts.flags:
            held += 1
            lines = [line["text"] for line in facts.text if "flags" in line]
            print(f"held: {path.name}, {lines or 'too much text'}", file=sys.stderr)
    name = f"Text: contact details in {len(FONTS)} fonts"
    missed = "some translucent or small text"
    return [Row(name, share(found, len(looks)), share(held, len(paths)), missed), _stickers(paths)]


def _stickers(paths: Sequence[Path]) -> Row:
    """Put a small line on a label with wide margins, which the model may take for the line."""
    rng = random.Random(2)  # noqa: S311
    looks = list(product(FONTS, STICKER_PIXELS, ("white", "gold")))
    found = 0
    for (name, pixels, colour), text, path in zip(looks, cycle(STICKER_TEXTS), cycle(paths)):
        font = ImageFont.truetype(name, pixels)
        margin = pixels * rng.uniform(0.5, 1.2)
        size = round(font.getlength(text) + 2 * margin), round(pixels + 2 * margin)
        label = Image.new("RGBA", size, colour)
        ImageDraw.Draw(label).text((label.width / 2, label.height / 2), text, "black", font, "mm")
        if any(
            "phone" in line.get("flags", ()) for line in _read(_with_label(path, label, rng)).text
        ):
            found += 1
        else:
            print(f"missed: {text}, {name}, {pixels} px, on a sticker", file=sys.stderr)
    return Row("Text: phone numbers on stickers", share(found, len(looks)), "")


def _with_label(path: Path, label: Image.Image, rng: random.Random) -> Image.Image:
    picture = _open(path)
    label.thumbnail(picture.size)
    left = rng.randint(0, picture.width - label.width)
    top = rng.randint(0, picture.height - label.height)
    picture.paste(label, (left, top), label)
    return picture


def _open(path: Path) -> Image.Image:
    with Image.open(path) as photo:
        return photo.convert("RGB").resize([side * SIDE // max(photo.size) for side in photo.size])


def _label(text: str, font: Any, style: str, rng: random.Random) -> Image.Image:
    size = round(font.getlength(text) + font.size), round(font.size * 1.6)
    label = Image.new("RGBA", size, "gold" if style == "on a bar" else "#ffffff00")
    ink = {"on a bar": "black", "translucent": "#ffffffa0"}.get(style, "white")
    outline = font.size // 16 if ink == "white" else 0
    centre = label.width / 2, label.height / 2
    draw = ImageDraw.Draw(label)
    draw.text(centre, text, ink, font, "mm", stroke_width=outline, stroke_fill="black")
    angle = rng.uniform(-30, 30) if style == "tilted" else 0
    return label.rotate(angle, Image.Resampling.BICUBIC, expand=True)


def _inputs(picture: Image.Image) -> Mapping[str, bytes]:
    file = io.BytesIO()
    picture.save(file, "JPEG", quality=82)
    return dict.fromkeys(("original", str(SIDE)), file.getvalue())


def _read(picture: Image.Image) -> DetectFacts:
    facts = DetectFacts(detect(_inputs(picture), TEXT_ONLY).facts)
    if not facts.report("text").has_run:
        raise SystemExit(f"text: {facts.report('text').reason}")
    return facts


def _added_cpu(paths: Sequence[Path]) -> float:
    """Return the CPU time that text adds, as a multiple of the stage with its defaults."""
    files = [_inputs(_open(path)) for path in paths]
    seconds = []
    for parameters in (DetectParameters(), DetectParameters(review_text=CONTACT_KINDS)):
        detect(files[-1], parameters)  # loads the models
        started = time.process_time()
        for inputs in files:
            detect(inputs, parameters)
        seconds.append(time.process_time() - started)
    without, with_text = seconds
    return with_text / without - 1
