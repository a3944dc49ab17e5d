"""Plot cost and speed beside the alternatives, and the speed against the number of workers."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

import matplotlib as mpl
from matplotlib.figure import Figure

from bench.table import ARRIVALS, OTHERS, Results

OURS: Final = "Photo Pipeline"
INK: Final = "#333333"
OWN_COLOUR: Final = "#1f6fb4"
OTHER_COLOUR: Final = "#b8bec6"
# Keep text as text, and make the files reproducible.
STYLE: Final = {"svg.fonttype": "none", "svg.hashsalt": "bench", "font.size": 9}
ARRIVAL_COLOURS: Final = (OTHER_COLOUR, OWN_COLOUR, "#e08a1e", "#3d9a6b")


@mpl.rc_context(STYLE)
def plot(results: Results, target: Path) -> None:
    """Write both bar charts to the SVG file *target*."""
    served = results["delivery"]["cases"]["rendition"]
    costs = {OURS if name == "ours" else name: each["cpu_ms"] for name, each in served.items()}
    ways = results["pipeline"]["sets"]["M"]["ways"]
    speeds = {
        title: (ways.get(f"{name}, fused") or ways[name])["photos_per_s"]
        for name, title in {"ours": OURS, **OTHERS}.items()
    }
    figure = Figure(figsize=(7, 3.9), facecolor="white", layout="constrained")
    above, below = figure.subplots(2, 1, height_ratios=(len(costs), len(speeds)))
    _bars(above, "CPU milliseconds per picture served (less is better)", costs, "{:.2f}")
    _bars(below, "Photos of 12 megapixels per second, fused (more is better)", speeds, "{:.1f}")
    figure.savefig(target, metadata={"Date": None})


@mpl.rc_context(STYLE)
def plot_scaling(part: Results, target: Path) -> None:
    """Write the photos per second for each number of slots to the SVG file *target*."""
    runs = [run for run in part["runs"] if not run["delay_s"]]
    figure = Figure(figsize=(7, 3), facecolor="white", layout="constrained")
    panel = figure.subplots()
    width = 0.85 / len(ARRIVALS)
    for number, (case, label) in enumerate(ARRIVALS.items()):
        offset = (number - (len(ARRIVALS) - 1) / 2) * width
        positions = [index + offset for index in range(len(runs))]
        speeds = [run["busy"][case] / part["sleep_s"] for run in runs]
        bars = panel.bar(positions, speeds, width, label=label, color=ARRIVAL_COLOURS[number])
        panel.bar_label(bars, fmt="{:.1f}", padding=2, color=INK, fontsize=8)
    title = f"Photos per second, with a stage that takes {part['sleep_s']:g} s (more is better)"
    panel.set_title(title, loc="left", fontsize=10, color=INK)
    panel.set_xticks(range(len(runs)), [run["slots"] for run in runs])
    panel.set_xlabel("Slots of that stage", color=INK)
    panel.legend(loc="upper left", frameon=False, labelcolor=INK)
    panel.spines[:].set_visible(False)
    panel.tick_params(length=0, labelleft=False, labelcolor=INK)
    figure.savefig(target, metadata={"Date": None})


def _bars(panel: Any, title: str, values: Mapping[str, float], pattern: str) -> None:
    """Draw one bar with its number for each of *values*, the longest on top."""
    names = sorted(values, key=values.__getitem__)
    colours = [OWN_COLOUR if name == OURS else OTHER_COLOUR for name in names]
    bars = panel.barh(names, [values[name] for name in names], color=colours, height=0.72)
    panel.bar_label(bars, fmt=pattern, padding=3, color=INK)
    panel.set_title(title, loc="left", fontsize=10, color=INK)
    panel.set_xlim(0, max(values.values()) * 1.12)  # space for the number of the longest bar
    panel.spines[:].set_visible(False)
    panel.tick_params(length=0, labelbottom=False, labelcolor=INK)
