"""Measure ``/days`` and an owner's ``/labels`` against a new list.

The library has a period of small days, one of medium days, and one of large days. The large days
belong to one owner. A photo is taken on the day of its upload.
"""

import argparse
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, Final

import structlog

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.command import run_command
from bench.list_meter import Meter, serving
from photo_pipeline.domain.photo import first_id
from photo_pipeline.domain.values.search.taken_order import TakenKey
from photo_pipeline.embedded.mongod import MONGOD, start_mongod
from photo_pipeline.embedded.programs import choose_program
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.many_photos import fill

TERMS: Final = {"none": "", "word": "&q=wedding", "visitor": "&view=visitor"}
PHOTOS_PER_HIT: Final = 5  # one of these photos has the word
PAGE_SIZE: Final = 50  # of the list that the labels are compared with


@dataclass(frozen=True, slots=True)
class Period:
    """Days with equally many photos, up to the beginning of *year*."""

    year: int
    days: int
    day_size: int
    owner: str = "amateur"

    @property
    def end(self) -> datetime:
        return datetime(self.year, 1, 1, tzinfo=UTC)

    def cursors(self) -> dict[str, str]:
        """Return the cursor of the period in each order."""
        last_day = self.end.date() - timedelta(days=1)
        return {"uploaded": first_id(self.end), "taken": TakenKey.before_day(last_day).cursor}

    def photos(self) -> Iterator[dict[str, Any]]:
        for number in range(self.days * self.day_size):
            at = self.end - timedelta(days=(number + 0.5) / self.day_size)
            yield {
                "_id": first_id(at),
                "owner": self.owner,
                "filename": "street.jpg" if number % PHOTOS_PER_HIT else "wedding.jpg",
                "taken_at": f"{at:%Y-%m-%dT%H:%M:%S}",
            }


async def fill_library(database: Database, periods: Sequence[Period]) -> None:
    photos = [photo for period in periods for photo in period.photos()]
    await fill(database, len(photos), rare=1, history=False, fields_of=photos.__getitem__)
    rare = {"$push": {"found.tags": "zebra"}}
    await database["photos"].update_one({"_id": photos[-1]["_id"]}, rare)
    await MongoPhotos(database).ensure_indexes()


async def measure_days(meter: Meter, period: Period, rounds: int) -> list[dict[str, Any]]:
    rows = []
    for by, cursor in period.cursors().items():
        path = f"/days?by={by}&limit={period.days}&cursor={cursor}"
        row: dict[str, Any] = {"by": by, "days": period.days, "day_size": period.day_size}
        for name, terms in TERMS.items():
            row[name] = await meter.ratio(meter.operator, path + terms, rounds)
        print(row, flush=True)
        rows.append(row)
    return rows


async def measure_label(meter: Meter, period: Period, rounds: int) -> dict[str, float]:
    path = f"/labels?prefix=zeb&owner={period.owner}"
    assert (await meter.operator.json(path))["labels"] == [{"name": "zebra", "photos": 1}]
    ratio = await meter.times_list(meter.operator, path, PAGE_SIZE, rounds)
    found = {"photos": period.days * period.day_size, "times_list": ratio}
    print(found)
    return found


async def measure(arguments: argparse.Namespace, folder: Path) -> dict[str, Any]:
    large = Period(2024, days=arguments.large_days, day_size=2500, owner="studio")
    periods = (Period(2022, days=200, day_size=10), Period(2023, days=50, day_size=100), large)
    binary = await choose_program(MONGOD)
    assert binary is not None, "no mongod: install the extra 'embedded'"
    mongod = await start_mongod(binary, arguments.data or folder)
    try:
        async with open_database(mongod.url) as database:
            if not await database["photos"].estimated_document_count():
                await fill_library(database, periods)
            async with serving(database, mongod.pid) as meter:
                rows = []
                for period in periods:
                    rows += await measure_days(meter, period, arguments.rounds)
                return {"days": rows, "label": await measure_label(meter, large, arguments.rounds)}
    finally:
        await mongod.stop()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--large-days", type=int, default=20)
    parser.add_argument("--data", type=Path, help="keep the library in this folder")
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger("warning"))
    run_command(parser, measure)
