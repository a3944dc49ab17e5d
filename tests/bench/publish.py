"""Write the results of ``make bench`` into results.json, the manual and the README.

A part without new results keeps its published ones.
"""

import argparse
import json
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.run import FOLDER, PARTS
from bench.table import PAGES, RESULTS, with_results


def main() -> None:
    """Publish the results, and print which parts are new."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, nargs="?", default=FOLDER)
    folder = parser.parse_args().folder
    published = json.loads(RESULTS.read_text(encoding="utf-8"))
    results = {}
    for part in PARTS:
        file = folder / f"{part}.json"
        results[part] = json.loads(file.read_bytes()) if file.exists() else published[part]
        print(f"{part:16}{file if file.exists() else 'NOT MEASURED, the earlier results stay'}")
    pages = {page: with_results(page.read_text(encoding="utf-8"), results) for page in PAGES}
    RESULTS.write_text(json.dumps(results, indent=1) + "\n", encoding="utf-8")
    for page, text in pages.items():
        page.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
