"""Summarize the turns of all systems: medians, and ratios within each round."""

import statistics
from collections.abc import Mapping, Sequence
from dataclasses import fields, replace
from typing import Any, Final

from bench.turns import Turn

OURS: Final = "ours"
FLOOR: Final = "floor"
FUSED: Final = "fused"

QUIET: Final = 0.05
BY_CPU: Final = "CPU time"
TIMES_AS_FAST: Final = "times_as_fast"
TIMES_THE_CPU: Final = "times_the_cpu"
SPEED: Final = "photos_per_s"
COST: Final = "cpu_ms"
CORES: Final = 2  # assumed when photos/s are calculated from CPU times

Turns = Mapping[str, Sequence[Turn]]


def is_ours(way: str) -> bool:
    """Return whether *way* is a mode of our own pipeline."""
    return way.startswith(OURS)


def floor_of(way: str) -> str:
    """Return the name of the floor that *way* is compared with."""
    return f"{FLOOR}, {FUSED if FUSED in way else 'separate'}"


def compared(turns: Turns, loads: Sequence[float]) -> dict[str, Any]:
    """Return each system's medians and share of its floor, and the ratios of ours to the others.

    *loads* has the CPU share of other programs in each round. Above QUIET they distort the clock,
    so photos/s are calculated from CPU times.
    """
    load = statistics.median(loads)
    if load > QUIET:
        turns = {way: [_allowed(turn) for turn in taken] for way, taken in turns.items()}
    return {
        "load_of_others": round(load, 3),
        "photos_per_s_by": BY_CPU if load > QUIET else "clock",
        "ways": {way: _medians(way, turns) for way in turns},
        TIMES_AS_FAST: _ratios(turns, SPEED),
        TIMES_THE_CPU: _ratios(turns, COST),
    }


def _allowed(turn: Turn) -> Turn:
    return replace(turn, photos_per_s=CORES * 1000 / turn.cpu_ms)


def _medians(way: str, turns: Turns) -> dict[str, float]:
    figures = [field.name for field in fields(Turn)]
    found = {
        figure: round(statistics.median(getattr(turn, figure) for turn in turns[way]), 2)
        for figure in figures
    }
    floor_turns = turns.get(floor_of(way))
    return {**found, "of_floor": _ratio(turns[way], floor_turns, SPEED)} if floor_turns else found


def _ratios(turns: Turns, figure: str) -> dict[str, dict[str, float]]:
    """Return the ratios of each of our modes to every other system."""
    return {
        ours: {way: _ratio(turns[ours], turns[way], figure) for way in turns if way != ours}
        for ours in turns
        if is_ours(ours)
    }


def _ratio(one: Sequence[Turn], other: Sequence[Turn], figure: str) -> float:
    """Return the median of the ratios per round, because a busy moment slows both sides."""
    rounds = zip(one, other, strict=True)
    return round(statistics.median(getattr(a, figure) / getattr(b, figure) for a, b in rounds), 3)


def show(
    title: str, found: Mapping[str, Any], unlike: Mapping[str, str], ratio: str = TIMES_AS_FAST
) -> None:
    """Print a table with this *ratio*; *unlike* names the guarantees that a system lacks."""
    ours = list(found[ratio])
    numbered = ", ".join(f"({i}) {way}" for i, way in enumerate(ours, 1))
    print(f"\n{title}; {ratio.replace('_', ' ')}: {numbered}")
    numbers = "".join(f"{f'({i})':>7}" for i, _ in enumerate(ours, 1))
    print(f"{'photos/s':>9}{'ms CPU':>8}{'writes':>8}{'of floor':>10}{numbers}")
    for way, each in found["ways"].items():
        share = f"{each['of_floor']:.2f}" if "of_floor" in each else ""
        ratios = [found[ratio][one].get(way) for one in ours]
        cells = "".join(f"{times:7.2f}" if times else " " * 7 for times in ratios)
        note = f" ({unlike[way]})" if unlike.get(way) else ""
        print(
            f"{each['photos_per_s']:9.1f}{each['cpu_ms']:8.1f}{each['status_writes']:8.0f}"
            f"{share:>10}{cells}  {way}{note}"
        )
    if found["photos_per_s_by"] == BY_CPU:
        print(
            f"  Other programs used {found['load_of_others']:.0%} of the machine, so "
            f"photos/s are calculated from CPU times for {CORES} cores."
        )
