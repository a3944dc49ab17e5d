"""Count the photos that a preset's rules hold.

    python tests/bench/preset_rules.py FILE PRESET FOLDER...

FILE is a presets file. Each FOLDER has JPEG photos of one kind, such as guns or everyday scenes.
"""

import argparse
import sys
import tomllib
from collections import Counter
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.quality.rules import analyse_with
from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.domain.presets.validation import IN_PRESETS_FILE


def main() -> None:
    """Print a line for each folder."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("file", type=Path)
    parser.add_argument("preset")
    parser.add_argument("folders", type=Path, nargs="+")
    arguments = parser.parse_args()
    table = tomllib.loads(arguments.file.read_text("utf-8"))[arguments.preset]["detect"]
    parameters = DetectParameters.model_validate(table, context=IN_PRESETS_FILE)
    for folder in arguments.folders:
        photos = analyse_with(sorted(folder.glob("*.jpg")), parameters)
        met = [photo.detection.rules for photo in photos]
        counts = Counter(rule["name"] for rules in met for rule in rules)
        by_rule = ", ".join(f"{name} {counts[name]}" for name in parameters.rules)
        print(f"{folder.name}: {sum(map(bool, met))} of {len(photos)} held; {by_rule}")


if __name__ == "__main__":
    main()
