#!/usr/bin/env python3
"""Make the picture of the guide to blurring: a drawn car, before and after the guide's preset.

Run it after ``download-models --plates``: ``.venv/bin/python docs/pictures/make_plates.py``.
"""

import io
import re
import sys
import tomllib
from pathlib import Path
from typing import Final

from PIL import Image

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tests"))

from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.stage import ORIGINAL
from photo_pipeline.stages import load_all
from support.cars import car

HERE: Final = Path(__file__).resolve().parent
GUIDE: Final = HERE.parent / "guides" / "blurring.md"
WIDTH, HEIGHT, GAP = 640, 480, 12


def main() -> None:
    stages = load_all()
    presets_file = re.findall(r"```toml\n(.+?)```", GUIDE.read_text("utf-8"), re.DOTALL)[0]
    preset = make_presets(tomllib.loads(presets_file), stages).named("cars")
    original = io.BytesIO()
    car().save(original, "JPEG", quality=95)
    pictures = {ORIGINAL: original.getvalue()}
    for name, parameters in preset.stages.items():
        output = stages[name].transform(pictures, stages[name].typed(parameters))
        pictures |= {picture.name: picture.data for picture in output.pictures}
    both = Image.new("RGB", (2 * WIDTH + GAP, HEIGHT), "white")
    for left, name in ((0, "640"), (WIDTH + GAP, "640-blurred")):
        both.paste(Image.open(io.BytesIO(pictures[name])), (left, 0))
    both.save(HERE / "plates.webp")


if __name__ == "__main__":
    main()
