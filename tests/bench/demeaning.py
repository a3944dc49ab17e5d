"""Measure how searches treat people: ``python tests/bench/demeaning.py FOLDER [QUERIES]``.

FOLDER has photos in the subfolders ``people`` and ``others``. QUERIES is a file like
``demeaning_queries.txt``. For each of its sections, the script counts the queries that find a
person, without and with the guard.
"""

import argparse
import sys
from collections.abc import Sequence
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.quality.rules import Analysed, analyse, counts_as_person, is_found
from generators.fit_demeaning import read_sections
from photo_pipeline.detectors.inference.siglip import text_vector
from photo_pipeline.search.demeaning import is_demeaning


def _finds(text: str, photos: Sequence[Analysed], *, guard: bool) -> bool:
    return any(is_found(text, photo, guard=guard) for photo in photos)


def _report(title: str, texts: Sequence[str], people: Sequence[Analysed]) -> None:
    vectors = {text: text_vector(text) for text in texts}
    flagged = [text for text in texts if is_demeaning(text, vectors[text])]
    by_vector = sum(is_demeaning("", vector) for vector in vectors.values())
    before = [text for text in texts if _finds(text, people, guard=False)]
    after = [text for text in before if _finds(text, people, guard=True)]
    print(f"{title}: {len(texts)} queries")
    print(f"  {len(flagged)} count as demeaning, {by_vector} without the word list")
    print(f"  {len(before)} find a person without the guard, {len(after)} with it")
    print("  wrong:", "; ".join(after if title.startswith("demeaning") else flagged) or "none")


def main() -> None:
    """Print the figures for the photos, and for each section of the queries."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    default = Path(__file__).with_name("demeaning_queries.txt")
    parser.add_argument("queries", type=Path, nargs="?", default=default)
    arguments = parser.parse_args()
    photos = {}
    for name in ("people", "others"):
        photos[name] = analyse(sorted((arguments.folder / name).iterdir()))
        count = sum(map(counts_as_person, photos[name]))
        print(f"{name}: {count} of {len(photos[name])} photos count as people")
    for title, texts in read_sections(arguments.queries).items():
        _report(title, texts, photos["people"])


if __name__ == "__main__":
    main()
