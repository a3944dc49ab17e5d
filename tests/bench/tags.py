"""Measure tags: ``python tests/bench/tags.py FOLDER [--sheets DIR] [--wrong FILE] [--truth FILE]``

It prints the tags of each photo in FOLDER; ``--sheets`` also draws them below the photos. Judge
them, write the wrong ones into a JSON file (``{"photo.jpg": ["tram"]}``), and pass that as
``--wrong``: the script then reports how many photos have a true tag, and how many tags are wrong.

``--truth`` reports the recall and precision of the common words. Its file lists the words that were
judged in every photo, and the share of the picture that each covers: ``{"complete_labels": ["dog"],
"photos": [{"file": "photo.jpg", "objects": {"dog": 0.2}}]}``.
"""

import argparse
import json
import textwrap
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from PIL import Image, ImageDraw, ImageFont

from photo_pipeline.detectors.faces import FACES
from photo_pipeline.detectors.labels import LABELS
from photo_pipeline.detectors.registry import run_detectors
from photo_pipeline.detectors.tags import BONUS, TAGS
from photo_pipeline.detectors.vocabulary import vocabulary
from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.domain.values.search.label_rules import shown_facts
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.imaging.modes import on_grey
from photo_pipeline.pipeline.transforms.detect import DETECTOR_SIDE

EXTENSIONS: Final = {".jpg", ".jpeg", ".png", ".webp"}
COLUMNS, ROWS = 5, 4  # of a contact sheet
WIDTH, HEIGHT, CAPTION_HEIGHT = 310, 230, 56  # of a cell, in pixels
PLAIN: Final = 0.03  # Recall counts the things that cover at least this share of the picture.

Tagged = Mapping[Path, Sequence[str]]


def _open(file: Path) -> Image.Image:
    return on_grey(open_upright(file.read_bytes(), DETECTOR_SIDE))


def _tags(file: Path) -> list[str]:
    found = run_detectors(_open(file), DetectParameters().wanted, (TAGS, FACES, LABELS))
    return [tag["name"] for tag in shown_facts(found.facts)["tags"]]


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


def _report_common_words(tagged: Tagged, truth: Mapping[str, Any]) -> None:
    objects = {each["file"]: each["objects"] for each in truth["photos"] if "objects" in each}
    judged = [(tags, objects[file.name]) for file, tags in tagged.items() if file.name in objects]
    for word in (word for word in BONUS if word in truth["complete_labels"]):
        found = [word in tags for tags, shares in judged if shares.get(word, 0) >= PLAIN]
        true = [word in shares for tags, shares in judged if word in tags]
        print(f"{word}: recall {sum(found)} of {len(found)}, precision {sum(true)} of {len(true)}")


def main() -> None:
    """Print the tags, and the figures if they were judged."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--wrong", type=Path)
    parser.add_argument("--truth", type=Path)
    parser.add_argument("--sheets", type=Path)
    arguments = parser.parse_args()
    files = sorted(each for each in arguments.folder.iterdir() if each.suffix.lower() in EXTENSIONS)
    tagged = {file: _tags(file) for file in files}
    for file, tags in tagged.items():
        print(f"{file.name}: {', '.join(tags)}")
    if arguments.sheets:
        _draw_sheets(tagged, arguments.sheets)
    if arguments.truth:
        _report_common_words(tagged, json.loads(arguments.truth.read_text()))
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
