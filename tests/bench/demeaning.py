"""Measure how searches treat people: ``python tests/bench/demeaning.py FOLDER [QUERIES]``.

FOLDER has photos in the subfolders ``people`` and ``others``. QUERIES is a file like
``demeaning_queries.txt``. For each of its sections, the script counts the queries that find a
person, without and with the guard. The API also drops photos with a face or the tag ``person``;
the script leaves that out, so it may count too many for demeaning queries.
"""

import argparse
import sys
from collections.abc import Sequence
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))

from generators.fit_demeaning import photo_vectors, read_sections
from photo_pipeline.detectors.inference.siglip import text_vector
from photo_pipeline.search.demeaning import PERSON_FILE, classifier, is_demeaning
from photo_pipeline.search.index import Classifier, Vector, VectorIndex, mean_vector
from photo_pipeline.search.server import min_cosine
from photo_pipeline.settings.sections import SearchSettings


def _index(folder: Path) -> VectorIndex:
    vectors = {str(n): each.astype("<f2").tobytes() for n, each in enumerate(photo_vectors(folder))}
    index = VectorIndex(mean_vector(), len(vectors))
    index.update(vectors, vectors)
    return index


def _finds(index: VectorIndex, query: Vector, without: Classifier | None = None) -> bool:
    min_score = min_cosine(query, index.mean, SearchSettings().min_match)
    return bool(index.nearest(query, min_score=min_score, limit=1, without=without))


def _report(title: str, texts: Sequence[str], people: VectorIndex) -> None:
    vectors = {text: text_vector(text) for text in texts}
    flagged = [text for text in texts if is_demeaning(text, vectors[text])]
    by_vector = sum(is_demeaning("", vector) for vector in vectors.values())
    before = [text for text in texts if _finds(people, vectors[text])]
    person = classifier(PERSON_FILE)
    after = [
        text for text in before if text not in flagged or _finds(people, vectors[text], person)
    ]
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
    indexes = {name: _index(arguments.folder / name) for name in ("people", "others")}
    person = classifier(PERSON_FILE)
    for name, index in indexes.items():
        kept = index.nearest(index.mean, min_score=-1, limit=len(index), without=person)
        print(f"{name}: {len(index) - len(kept)} of {len(index)} photos count as people")
    for title, texts in read_sections(arguments.queries).items():
        _report(title, texts, indexes["people"])


if __name__ == "__main__":
    main()
