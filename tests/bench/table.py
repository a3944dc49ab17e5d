"""Write the tables of docs/internals/performance.md from the results of one run."""

import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from bench.report import BY_CPU, FUSED, is_ours

PAGE: Final = Path(__file__).parents[2] / "docs" / "internals/performance.md"
BEGIN: Final = "<!-- measured: -->\n"
END: Final = "<!-- :measured -->"

SETS: Final = {"S": "1.5 megapixels", "M": "12 megapixels", "L": "24 megapixels"}
WAYS: Final = ("separate", "fused")
OTHERS: Final = {
    "Celery, plain Pillow": "Celery with plain Pillow, as a tutorial has it",
    "Celery durable, plain Pillow": "the same, durable",
    "Celery": "Celery with our own stages",
    "Celery durable": "the same, durable",
    "Dramatiq": "Dramatiq with our own stages",
    "floor": "the floor: our own stages on files, in bare processes",
}
BUSY: Final = """
Other programs kept the machine busy during this run: photos/s are what the CPU times allow on two
cores, as if nobody ever waited.
"""


def table(found: Mapping[str, Any]) -> str:
    """Return the tables for the manual, in Markdown."""
    parts = [*found["sets"].values(), found["messages"]]
    tables = [_ratios(found["sets"])]
    if "models" in found:
        parts.append(found["models"])
        ways = {way: each for way, each in found["models"]["ways"].items() if is_ours(way)}
        tables.append(_rates("12 megapixels, with all detection models", ways))
    if "s3" in found:
        tables.append(_in_s3(found["s3"]))
    tables.append(_rates("messages and status writes only", found["messages"]["ways"]))
    busy = any(part["photos_per_s_by"] == BY_CPU for part in parts)
    return "\n".join(tables) + (BUSY if busy else "")


def _ratios(sets: Mapping[str, Any]) -> str:
    rows = [
        [title, *(" / ".join(_ratio(one, way, other) for way in WAYS) for one in sets.values())]
        for other, title in OTHERS.items()
        if all({other, f"{other}, {FUSED}"} & one["ways"].keys() for one in sets.values())
    ]
    return _markdown([["times as fast as", *(SETS[name] for name in sets)], *rows])


def _ratio(one: Mapping[str, Any], way: str, other: str) -> str:
    ratios = one["times_as_fast"][f"ours, {way}"]
    return f"{ratios.get(f'{other}, {way}') or ratios[other]:.2f}"  # of the same mode, if any


def _in_s3(found: Mapping[str, Any]) -> str:
    ratios = found["times_as_fast"]
    row = [f"{ratios[f'ours, {way}, S3'][f'ours, {way}, files']:.2f}" for way in WAYS]
    head = "12 megapixels: times as fast as with photos in files"
    return _markdown([[head, *WAYS], ["photos in S3, with the server on the same machine", *row]])


def _rates(title: str, ways: Mapping[str, Any]) -> str:
    rows = [
        [way, f"{each['photos_per_s']:.1f}", f"{each['cpu_ms']:.1f}"] for way, each in ways.items()
    ]
    return _markdown([[title, "photos/s", "ms CPU a photo"], *rows])


def _markdown(rows: Sequence[Sequence[str]]) -> str:
    heads, *others = rows
    rule = ["---", *("--:" for _ in heads[1:])]
    return "".join(f"| {' | '.join(row)} |\n" for row in (heads, rule, *others))


def tables_in(text: str) -> str:
    """Return the tables in *text*, the manual's page."""
    return text.partition(BEGIN)[2].partition(END)[0]


def replace_tables(text: str, found: Mapping[str, Any]) -> str:
    """Return *text*, the manual's page, with its tables replaced by those of *found*."""
    between = re.compile(f"{re.escape(BEGIN)}.*?{re.escape(END)}", re.DOTALL)
    return between.sub(lambda _: f"{BEGIN}{table(found)}{END}", text)
