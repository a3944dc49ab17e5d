"""Summarize the turns of all systems: medians, and ratios within each round."""

import statistics
from collections.abc import Mapping, Sequence
from dataclasses import fields, replace
from typing import Any, Final

from bench.turns import Turn

OURS: Final = "ours"
QUIET: Final = 0.05
BY_CPU: Final = "CPU time"
CORES: Final = 2  # assumed when photos/s are calculated from CPU times
MAX_DISSENT: Final = 0.25
"""The share of the rounds that may have another winner than the median."""

Turns = Mapping[str, Sequence[Turn]]


def ratio_in_rounds(ours: Sequence[float], theirs: Sequence[float]) -> float:
    """Return the median of the ratios per round, or 1 if the rounds disagree about the winner.

    A busy moment slows both sides of a round, so these ratios vary less than the times.
    """
    ratios = [our / their for our, their in zip(ours, theirs, strict=True)]
    median = statistics.median(ratios)
    dissenting = sum((ratio > 1) != (median > 1) for ratio in ratios)
    if dissenting > MAX_DISSENT * len(ratios):
        return 1.0
    return round(median, 3)


def compared(turns: Turns, loads: Sequence[float]) -> dict[str, Any]:
    """Return each system's medians, and the ratios of our CPU time to that of the others.

    *loads* has the CPU share of other programs in each round. Above QUIET they distort the clock,
    so photos/s are calculated from CPU times.
    """
    load = statistics.median(loads)
    if load > QUIET:
        turns = {way: [_allowed(turn) for turn in taken] for way, taken in turns.items()}
    return {
        "load_of_others": round(load, 3),
        "photos_per_s_by": BY_CPU if load > QUIET else "clock",
        "ways": {way: _medians(taken) for way, taken in turns.items()},
        "times_the_cpu": _cpu_ratios(turns),
    }


def _allowed(turn: Turn) -> Turn:
    return replace(turn, photos_per_s=CORES * 1000 / turn.cpu_ms)


def _medians(turns: Sequence[Turn]) -> dict[str, float]:
    return {
        field.name: round(statistics.median(getattr(turn, field.name) for turn in turns), 2)
        for field in fields(Turn)
    }


def _cpu_ratios(turns: Turns) -> dict[str, dict[str, float]]:
    """Return the ratios of each of our modes to every other system."""
    times = {way: [turn.cpu_ms for turn in taken] for way, taken in turns.items()}
    return {
        ours: {way: ratio_in_rounds(times[ours], times[way]) for way in times if way != ours}
        for ours in times
        if ours.startswith(OURS)
    }


def show(title: str, found: Mapping[str, Any]) -> None:
    """Print the result of ``compared`` as a table."""
    ratios = found["times_the_cpu"]
    print(f"\n{title}; the last columns have the relative CPU time of: {'; '.join(ratios)}")
    print(f"{'photos/s':>9}{'ms CPU':>8}")
    for way, each in found["ways"].items():
        cells = "".join(f"{of_ours.get(way, 1):7.2f}" for of_ours in ratios.values())
        print(f"{each['photos_per_s']:9.1f}{each['cpu_ms']:8.1f}{cells}  {way}")
    if found["photos_per_s_by"] == BY_CPU:
        print(
            f"  Other programs used {found['load_of_others']:.0%} of the machine, so "
            f"photos/s are calculated from CPU times for {CORES} cores."
        )
