"""Publish benchmark results: the plot, its numbers and the tables in docs/internals/performance.md.

Run it on the output of ``make bench``: ``plot.py data/bench-system.json``.
"""

import argparse
import json
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

import matplotlib as mpl
from matplotlib.figure import Figure

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.report import BY_CPU
from bench.table import PAGE, SETS, replace_tables

RESULTS: Final = Path(__file__).with_name("results.json")
PLOT: Final = Path(__file__).with_name("results.svg")

INK: Final = "#333333"
COLOURS: Final = {"ours": "#1f6fb4", "floor": "#d9d9d9"}  # by the first word of the system's name
OTHERS: Final = "#e0a458"


def draw(found: Mapping[str, Any]) -> Figure:
    """Plot photos per second: one panel per set of photos, and one for messages only."""
    figure = Figure(figsize=(10, 6.6), facecolor="white", layout="constrained")
    bars = [len(one["ways"]) for one in (*found["sets"].values(), found["messages"])]
    above, below = figure.subfigures(2, 1, height_ratios=(bars[0], bars[-1]))
    panels = above.subplots(1, len(found["sets"]), sharey=True, squeeze=False)[0]
    for panel, (name, one) in zip(panels, found["sets"].items(), strict=True):
        _bars(panel, SETS[name], one)
    _bars(below.subplots(), "Messages and status writes only", found["messages"])
    return figure


def _bars(panel: Any, title: str, one: Mapping[str, Any]) -> None:
    """Draw one bar with its number per system, the first on top."""
    ways = one["ways"]
    rates = [each["photos_per_s"] for each in ways.values()]
    colours = [COLOURS.get(way.partition(",")[0], OTHERS) for way in ways]
    bars = panel.barh(list(ways), rates, color=colours, height=0.72)
    panel.bar_label(bars, [f"{rate:.3g}" for rate in rates], padding=3, color=INK)
    clock = f" by {BY_CPU}" if one["photos_per_s_by"] == BY_CPU else ""
    panel.set_title(f"{title}: photos/s{clock}", loc="left", fontsize=10, color=INK)
    panel.set_xlim(0, max(rates) * 1.15)  # space for the number of the longest bar
    panel.set_ylim(len(ways) - 0.5, -0.5)
    panel.spines[:].set_visible(False)
    panel.tick_params(length=0, labelbottom=False, labelcolor=INK)


def main() -> None:
    """Write the plot, the numbers and the tables of the manual."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("results", type=Path, nargs="?", default=RESULTS)
    found = json.loads(parser.parse_args().results.read_text(encoding="utf-8"))
    # Keep text as text, and make the file reproducible.
    mpl.rcParams.update({"svg.fonttype": "none", "svg.hashsalt": "bench", "font.size": 9})
    draw(found).savefig(PLOT, metadata={"Date": None})
    RESULTS.write_text(json.dumps(found, indent=2) + "\n", encoding="utf-8")
    PAGE.write_text(replace_tables(PAGE.read_text(encoding="utf-8"), found), encoding="utf-8")


if __name__ == "__main__":
    main()
