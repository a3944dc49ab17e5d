"""Measure tags: ``python tests/bench/tags.py FOLDER [--wrong FILE] [--sheets DIR]``.

It prints the tags of each photo in FOLDER; ``--sheets`` also draws them below the photos. Judge
them, write the wrong ones into a JSON file (``{"photo.jpg": ["tram"]}``), and pass that as
``--wrong``: the script then reports how many photos have a true tag, and how many tags are wrong.
"""

import argparse
import json
import textwrap
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from PIL import Image, ImageDraw, ImageFont

from photo_pipeline.detectors.tags import TAGS
from photo_pipeline.detectors.vocabulary import vocabulary
from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.imaging.modes import on_grey
from photo_pipeline.transforms.detect import DETECTOR_SIDE

EXTENSIONS: Final = {".jpg", ".jpeg", ".png", ".webp"}
COLUMNS, ROWS = 5, 4  # of a contact sheet
WIDTH, HEIGHT, CAPTION_HEIGHT = 310, 230, 56  # of a cell, in pixels

Tagged = Mapping[Path, Sequence[str]]


def _open(file: Path) -> Image.Image:
    return on_grey(open_upright(file.read_bytes(), DETECTOR_SIDE))


def _tags(file: Path) -> list[str]:
    facts = TAGS.detect(_open(file), DetectParameters().wanted[TAGS.name])
    return [tag["name"] for tag in facts["tags"]]


def _draw_sheets(tagged: Tagged, folder: Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    files, font, row = list(tagged), ImageFont.load_default(14), HEIGHT + CAPTION_HEIGHT
    for start in range(0, len(files), COLUMNS * ROWS):
        sheet = Image.new("RGB", (COLUMNS * WIDTH, ROWS * row), "white")
        for n, file in enumerate(files[start : start + COLUMNS * ROWS]):
            left, top = n % COLUMNS * WIDTH, n // COLUMNS * row
            picture = _open(file)
            picture.thumbnail((WIDTH - 4, HEIGHT))
            sheet.paste(picture, (left, top))
            caption = textwrap.fill(f"{file.stem}: {', '.join(tagged[file])}", 44)
            ImageDraw.Draw(sheet).text((left, top + HEIGHT), caption, "black", font)
        sheet.save(folder / f"{files[start].stem}.png")


def _report(title: str, tagged: Tagged, wrong: Mapping[str, Sequence[str]]) -> None:
    judged = [
        [tag not in wrong.get(file.name, ()) for tag in tags] for file, tags in tagged.items()
    ]
    count, true = sum(map(len, judged)), sum(map(sum, judged))
    print(
        f"{title}: {count / len(judged):.1f} a photo; {sum(map(any, judged))} of {len(judged)} "
        f"photos have a true one; {count - true} of {count} are wrong"
    )


def main() -> None:
    """Print the tags, and the figures if they were judged."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--wrong", type=Path)
    parser.add_argument("--sheets", type=Path)
    arguments = parser.parse_args()
    files = sorted(each for each in arguments.folder.iterdir() if each.suffix.lower() in EXTENSIONS)
    tagged = {file: _tags(file) for file in files}
    for file, tags in tagged.items():
        print(f"{file.name}: {', '.join(tags)}")
    if arguments.sheets:
        _draw_sheets(tagged, arguments.sheets)
    if arguments.wrong:
        wrong = json.loads(arguments.wrong.read_text())
        broader = {word.name: word.broader for word in vocabulary()}
        specific = {
            file: [tag for tag in tags if not any(tag in broader[other] for other in tags)]
            for file, tags in tagged.items()
        }
        _report("all tags", tagged, wrong)
        _report("without the broader tags that others imply", specific, wrong)


if __name__ == "__main__":
    main()
