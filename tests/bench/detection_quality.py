"""Measure rules, text and the blocklist for docs/internals/detection-quality.md.

    python tests/bench/detection_quality.py PHOTOS [--parts rules text blocklist]

PHOTOS is a folder of everyday JPEG photos from COCO 2017. The part ``rules`` also needs their
annotations in it, as ``instances*.json`` in COCO's format. The parts are in ``quality/``.
"""

import argparse
import sys
from importlib import import_module
from pathlib import Path
from typing import Final

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.quality.table import Row, markdown

PARTS: Final = ("rules", "text", "blocklist")


def main() -> None:
    """Measure the chosen parts, and print their rows."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("photos", type=Path)
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS)
    arguments = parser.parse_args()
    if not any(arguments.photos.glob("*.jpg")):
        parser.error(f"{arguments.photos} has no .jpg files")
    rows: list[Row] = []
    for part in arguments.parts:
        rows += import_module(f"bench.quality.{part}").measure(arguments.photos)
    print(markdown(rows))


if __name__ == "__main__":
    main()
