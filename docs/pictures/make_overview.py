#!/usr/bin/env python3
"""Draw overview.jpg: sample uploads, and the renditions and tags that the stages make of them.

Run it after ``make demo``: ``.venv/bin/python docs/pictures/make_overview.py``.
"""

import io
import sys
from pathlib import Path
from typing import Any, Final

from PIL import Image, ImageDraw, ImageFont

from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.pipeline.stages import load

HERE: Final = Path(__file__).resolve().parent
SAMPLES: Final = HERE.parents[1] / "samples"
PHOTOGRAPHERS: Final = {
    "dogs-orientation-6.jpg": "Aitzol Berasategi",
    "dandelion-16mp.jpg": "Clemens Engelhardt",
}

# The layout, in pixels.
HEIGHT: Final = 240
WIDTHS: Final = {"portrait": 180, "square": 240, "proof": 300}
UPLOAD, RENDITIONS, TAGS, RIGHT = 24, 396, 1172, 1380
TOP, GAP = 60, 12

INK, ACCENT, PALE = "#1f2933", "#2563eb", "#e5eaf2"
FONT: Final = ImageFont.load_default(20)


def process(name: str) -> tuple[dict[str, bytes], list[dict[str, Any]]]:
    """Run all stages on the sample *name*; return its pictures and its best three tags."""
    crops = [
        {"name": crop, "width": width, "height": HEIGHT, "fit": "fill", "format": "png"}
        for crop, width in WIDTHS.items()
    ]
    proof = {"name": "proof", "text": "PROOF", "tile": True, "scale": 0.25, "contrast": 1}
    table = {
        "resize": {"sizes": [1280], "renditions": crops},
        "watermark": {
            "renditions": ["portrait", "square", proof | {"opacity": 0.5}],
            "text": f"© {PHOTOGRAPHERS[name]}",
            "scale": 0.8,
            "margin": 0.04,
            "opacity": 0.9,
        },
    }
    stages = {stage: load(stage) for stage in PIPELINE}
    preset = make_presets({"overview": table}, stages).named("overview")
    pictures, facts = {ORIGINAL: (SAMPLES / name).read_bytes()}, {}
    for stage_name, stage in stages.items():
        output = stage.transform(pictures, stage.typed(preset.stages[stage_name]))
        pictures |= {picture.name: picture.data for picture in output.pictures}
        facts |= output.facts
    return pictures, facts["tags"][:3]


def draw_row(sheet: Image.Image, top: int, name: str) -> None:
    """Draw one photo from left to right."""
    pictures, tags = process(name)
    draw, middle = ImageDraw.Draw(sheet), top + HEIGHT // 2
    with Image.open(io.BytesIO(pictures[ORIGINAL])) as upload:
        upload.thumbnail((RENDITIONS - UPLOAD - 52, HEIGHT), Image.Resampling.LANCZOS)
        sheet.paste(upload, (UPLOAD, middle - upload.height // 2))
    draw.regular_polygon((RENDITIONS - 28, middle, 12), 3, rotation=-90, fill=ACCENT)
    left = RENDITIONS
    for crop, width in WIDTHS.items():
        sheet.paste(Image.open(io.BytesIO(pictures[f"{crop}-watermarked"])), (left, top))
        left += width + GAP
    for index, tag in enumerate(tags):
        y = middle + 52 * index - 26 * len(tags)
        draw.text((TAGS, y), tag["name"], INK, FONT)
        draw.text((RIGHT, y), f"{tag['score']:.2f}", INK, FONT, anchor="ra")
        draw.rectangle((TAGS, y + 30, RIGHT, y + 35), PALE)
        draw.rectangle((TAGS, y + 30, TAGS + (RIGHT - TAGS) * tag["score"], y + 35), ACCENT)


def main() -> None:
    """Write the picture to the path given, or beside this script."""
    row_height = HEIGHT + 2 * GAP
    sheet = Image.new("RGB", (RIGHT + UPLOAD, TOP + len(PHOTOGRAPHERS) * row_height), "white")
    titles = {UPLOAD: "Upload, as stored", RENDITIONS: "Watermarked renditions", TAGS: "Tags"}
    for left, title in titles.items():
        ImageDraw.Draw(sheet).text((left, 20), title, INK, FONT)
    for row, name in enumerate(PHOTOGRAPHERS):
        draw_row(sheet, TOP + row * row_height, name)
    target = Path(sys.argv[1]) if len(sys.argv) > 1 else HERE / "overview.jpg"
    sheet.save(target, quality=86, optimize=True, progressive=True)


if __name__ == "__main__":
    main()
