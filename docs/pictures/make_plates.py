#!/usr/bin/env python3
"""Make the pictures of the guide to blurring: a drawn car, with the guide's preset and its cover.

Run it after ``download-models --plates``: ``.venv/bin/python docs/pictures/make_plates.py``.
"""

import io
import json
import re
import sys
import tomllib
from pathlib import Path
from typing import Final

from PIL import Image, ImageDraw

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tests"))

from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.stage import ORIGINAL, Subject
from photo_pipeline.pipeline.stages import load_all
from support.cars import car

HERE: Final = Path(__file__).resolve().parent
GUIDE: Final = HERE.parent / "guides" / "blurring.md"
WIDTH, HEIGHT, GAP = 640, 480, 12


def process(photo: Image.Image, edit: PhotoEdit | None = None) -> dict[str, bytes]:
    """Return the pictures that the guide's preset makes of *photo*."""
    stages = load_all()
    presets_file = re.findall(r"```toml\n(.+?)```", GUIDE.read_text("utf-8"), re.DOTALL)[0]
    preset = make_presets(tomllib.loads(presets_file), stages).named("cars")
    original = io.BytesIO()
    photo.save(original, "JPEG", quality=95)
    pictures = {ORIGINAL: original.getvalue()}
    for name, table in preset.stages.items():
        stage = stages[name]
        parameters = stage.for_photo(stage.typed(table), Subject(edit=edit))
        output = stage.transform(pictures, parameters)
        pictures |= {picture.name: picture.data for picture in output.pictures}
    return pictures


def save_pair(name: str, before: bytes, after: bytes) -> None:
    both = Image.new("RGB", (2 * WIDTH + GAP, HEIGHT), "white")
    both.paste(Image.open(io.BytesIO(before)), (0, 0))
    both.paste(Image.open(io.BytesIO(after)), (WIDTH + GAP, 0))
    both.save(HERE / name)


def main() -> None:
    photo = car()
    pictures = process(photo)
    save_pair("plates.webp", pictures["640"], pictures["640-blurred"])

    draw = ImageDraw.Draw(photo)
    draw.text((640, 326), "202 555 0143", "white", anchor="mm", font_size=48)
    (regions,) = re.findall(r'"regions": (\[.*\])', GUIDE.read_text("utf-8"))
    covered = process(photo, PhotoEdit(cover=json.loads(regions)))
    save_pair("cover.webp", process(photo)["640-blurred"], covered["640-blurred"])


if __name__ == "__main__":
    main()
