"""Count the decisions of moderators for each check: ``photo-pipeline holds``."""

from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Iterator, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Final, NamedTuple

from rich.console import Console
from rich.progress import Progress, TextColumn
from rich.table import Table
from rich.text import Text

from photo_pipeline.cli.remote.connection import Headers, Json, open_service, with_retries
from photo_pipeline.client import Client
from photo_pipeline.client.client import MAX_PAGE_SIZE
from photo_pipeline.domain.values.moderation import WAITING, Gate, Verdict
from photo_pipeline.runtime.console import (
    print_json,
    print_message,
    print_parts,
    printable,
    standard_error,
    standard_output,
)

MAX_DECISIONS: Final = 10_000  # older ones were probably made under other rules
STEPS: Final = (0.05, 0.1, 0.15, 0.2, 0.25, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9, 0.95, 0.99)
MIN_STEPS: Final = 4

_OTHER: Final = "other"
_LEGEND: Final = "A row with a threshold counts the decided photos that it would still hold."


class _Check(NamedTuple):
    preset: str
    name: str


@dataclass(slots=True)
class _Tally:
    """The photos of one check. Scores have three digits, so their counter stays small."""

    verdicts: Counter[str] = field(default_factory=Counter)
    scores: Counter[tuple[str, float]] = field(default_factory=Counter)  # by verdict and score

    def add(self, verdict: str, score: float | None) -> None:
        self.verdicts[verdict] += 1
        if score is not None:
            self.scores[verdict, score] += 1

    def reaching(self, threshold: float) -> Counter[str]:
        """Count the photos whose score reaches *threshold*, by verdict."""
        verdicts = Counter[str]()
        for (verdict, score), count in self.scores.items():
            if score >= threshold:
                verdicts[verdict] += count
        return verdicts


_Tallies = defaultdict[_Check, _Tally]


async def show_holds(url: str, headers: Headers, *, as_json: bool) -> int:
    """Print how moderators have decided on the photos of each preset and check."""
    out = standard_output()
    err = standard_error()
    tallies: _Tallies = defaultdict(_Tally)
    async with open_service(url, headers) as service:
        has_more = await _count_photos(service, tallies, err)
    items = [_item(check, tallies[check]) for check in sorted(tallies, key=_other_last)]
    has_decisions = any(item["rejected"] or item["approved"] for item in items)
    if as_json:
        print_json(out, {"items": items})
    elif items:
        print_parts(out, _table(items))
    if not has_decisions:
        print_message(err if as_json else out, "no decisions of moderators yet")
    elif not as_json:
        print_message(out, _LEGEND)
    if has_more:
        print_message(err, f"there are more decisions; only the latest {MAX_DECISIONS:,} count")
    return 0


async def _count_photos(service: Client, tallies: _Tallies, console: Console) -> bool:
    """Add the decided and the held photos to *tallies*; return whether decisions were left out."""
    has_more = False
    column = TextColumn("read {task.completed:,.0f} {task.description}")
    with Progress(column, console=console, transient=True, disable=not console.is_terminal) as line:
        task = line.add_task("decisions")
        count = 0
        async for decision in _items(service, "review", "decisions"):
            if count == MAX_DECISIONS:
                has_more = True
                break
            _add(tallies, decision["photo"])
            count += 1
            line.advance(task)
        task = line.add_task("photos under review")
        async for photo in _items(service, "review"):
            if photo["moderation"]["verdict"] in WAITING:  # the others only have a report
                _add(tallies, photo)
            line.advance(task)
    return has_more


async def _items(service: Client, *path: str) -> AsyncIterator[Json]:
    """Yield the items of a list, and keep only one page in memory."""
    query = {"limit": str(MAX_PAGE_SIZE)}
    while True:
        page = await with_retries(partial(service.call, "GET", *path, query=query))
        for item in page["items"]:
            yield item
        if not page["next_cursor"]:
            return
        query["cursor"] = page["next_cursor"]


def _add(tallies: _Tallies, photo: Json) -> None:
    for name, score in _scores_by_check(photo).items():
        tallies[_Check(photo["preset"], name)].add(photo["moderation"]["verdict"], score)


def _scores_by_check(photo: Json) -> Mapping[str, float | None]:
    """Return the checks that have held *photo*, an item of the review list, with their scores."""
    moderation = photo["moderation"]
    rule_scores = {rule["name"]: rule["score"] for rule in photo["rules"]}
    scores: dict[str, float | None] = {}
    if moderation["gate"] != Gate.OFF and moderation["band"] in ("review", "block"):
        scores["unsafe"] = moderation["score"]
    for flag in moderation.get("flags", ()):
        kind, name = flag["kind"], flag["name"]
        if not flag["checked"]:
            scores["unchecked"] = None
        elif kind == "rule":
            scores[f"rule:{name}"] = rule_scores.get(name)  # a review stage's flag has no score
        elif kind == "text":
            scores[f"text:{name}"] = None
        else:
            scores[kind] = None
    return scores or {_OTHER: None}


def _other_last(check: _Check) -> tuple[str, bool, str]:
    return check.preset, check.name == _OTHER, check.name


def _item(check: _Check, tally: _Tally) -> Json:
    thresholds = [{"threshold": step, **_decided(tally.reaching(step))} for step in _steps(tally)]
    return {
        "preset": check.preset,
        "check": check.name,
        **_decided(tally.verdicts),
        "waiting": sum(tally.verdicts[verdict] for verdict in WAITING),
        "thresholds": thresholds,
    }


def _decided(verdicts: Counter[str]) -> dict[str, int]:
    return {"rejected": verdicts[Verdict.REJECTED], "approved": verdicts[Verdict.APPROVED]}


def _steps(tally: _Tally) -> tuple[float, ...]:
    """Return the steps above the lowest score. Others may lie below the preset's threshold."""
    if not tally.scores:
        return ()
    lowest_score = min(score for _, score in tally.scores)
    higher = tuple(step for step in STEPS if step > lowest_score)
    return higher if len(higher) >= MIN_STEPS else STEPS[-MIN_STEPS:]


def _table(items: list[Json]) -> Table:
    table = Table(box=None, padding=(0, 2, 0, 0), pad_edge=False)
    for title in ("Preset", "Check"):
        table.add_column(title, overflow="fold")
    for title in ("Threshold", "Rejected", "Approved", "Waiting"):
        table.add_column(title, justify="right", no_wrap=True)
    for item in items:
        for row in _rows(item):
            table.add_row(*(Text(printable(str(cell))) for cell in row))
    return table


def _rows(item: Json) -> Iterator[tuple[object, ...]]:
    """Yield the totals of a check, and then each step at which a count changes."""
    counts = (item["rejected"], item["approved"])
    yield item["preset"], item["check"], "", *counts, item["waiting"]
    for step in item["thresholds"]:
        at_step = (step["rejected"], step["approved"])
        if at_step != counts:
            yield "", "", step["threshold"], *at_step
        counts = at_step
