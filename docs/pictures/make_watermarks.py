#!/usr/bin/env python3
"""Draw logo.png, and the pictures of the watermark guide from the presets in that guide.

Run it after ``make demo``: ``.venv/bin/python docs/pictures/make_watermarks.py``.
"""

import io
import re
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from PIL import Image, ImageDraw

from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.values.stage import ORIGINAL, Attribution, Subject
from photo_pipeline.pipeline.stages import load
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.runtime.settings import read_settings

HERE: Final = Path(__file__).resolve().parent
GUIDE: Final = HERE.parent / "guides" / "watermarks.md"
SAMPLES: Final = HERE.parents[1] / "samples"
SAMPLE_BY_PRESET: Final = {
    "branded": "rocket-adobe-rgb.jpg",
    "faint": "photographer-gray.jpg",
    "proof": "rocket-adobe-rgb.jpg",
    "credited": "coffee-gps.jpg",
}
SUBJECT: Final = Subject(attribution=Attribution(year="2021", owner_name="Mary Anning"))
SIZE: Final = (640, 640)
GOLD, ORANGE, TEAL, NAVY = "#ffc233", "#f2642c", "#19b8c4", "#16304d"


def draw_logo() -> Image.Image:
    """Return the logo of an invented studio, with broad shapes and dark lettering."""
    logo = Image.new("RGBA", (1800, 600))
    draw = ImageDraw.Draw(logo)
    draw.pieslice((20, 60, 560, 600), 180, 360, GOLD)
    for row in range(3):
        inset = 70 * row
        top = 370 + 75 * row
        draw.rounded_rectangle((20 + inset, top, 560 - inset, top + 44), 22, TEAL)
    draw.text((630, 330), "Lakeview", ORANGE, anchor="ls", font_size=270, stroke_width=7)
    draw.text((640, 550), "PHOTO STUDIO", NAVY, anchor="ls", font_size=154, stroke_width=5)
    return logo.reduce(3)


def watermarked(preset: Preset, sample: str) -> Image.Image:
    """Return the watermarked rendition ``1280`` of *sample*."""
    pictures = {ORIGINAL: (SAMPLES / sample).read_bytes()}
    for name in ("resize", "watermark"):
        stage = load(name)
        parameters = stage.for_photo(stage.typed(preset.stages[name]), SUBJECT)
        output = stage.transform(pictures, parameters)
        pictures |= {picture.name: picture.data for picture in output.pictures}
    return Image.open(io.BytesIO(pictures["1280-watermarked"]))


def main() -> None:
    """Write the pictures into the folder given, or beside this script."""
    target = Path(sys.argv[1]) if len(sys.argv) > 1 else HERE
    logo = draw_logo()
    logo.save(target / "logo.png", optimize=True)
    examples = re.findall(r"```toml\n(.*?)```", GUIDE.read_text(), flags=re.DOTALL)
    with TemporaryDirectory() as folder:
        logo.save(Path(folder, "logo.png"))
        presets_file = Path(folder, "presets.toml")
        presets_file.write_text("\n".join(examples))
        variables = {"PHOTO_PRESETS_FILE": str(presets_file)}
        plans = read_plans(read_settings(variables))
    for name, sample in SAMPLE_BY_PRESET.items():
        picture = watermarked(plans.presets.named(name), sample)
        picture.thumbnail(SIZE, Image.Resampling.LANCZOS)
        picture.save(target / f"watermark-{name}.webp", quality=80)


if __name__ == "__main__":
    main()
