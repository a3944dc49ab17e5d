"""Compute the table of docs/operations/capacity.md from its inputs.

That page has the assumptions and the sizes, and results.json has the times. Without arguments,
this computes the page's rows again, and adjusts the queue lengths of the autoscaler. With
``--uploads``, it only prints a plan.
"""

import argparse
import json
import re
from collections.abc import Mapping
from math import ceil
from pathlib import Path
from typing import Any, Final

ROOT: Final = Path(__file__).parents[2]
PAGE: Final = ROOT / "docs" / "operations" / "capacity.md"
RESULTS: Final = ROOT / "tests" / "bench" / "results.json"
AUTOSCALING: Final = ROOT / "deploy" / "components" / "autoscaling" / "stages.yaml"

DAY_S: Final = 86_400
COLUMNS: Final = (10_000, 100_000, 1_000_000)  # uploads a day
STAGES: Final = ("resize", "watermark", "detect")
HDR_SHARE: Final = 0.5
"""The share of photos with a gain map, in the plan and in the benchmark of the models."""
MINIMUM: Final = {"resize": 3, "watermark": 2, "detect": 2, "api": 2}
"""The replicas of ``deploy/base``, with which the loss of a node goes unnoticed."""
MAXIMUM: Final = {"resize": 50, "watermark": 10, "detect": 80, "api": 40}
"""The processes at the replica limits of the overlay ``production``."""
UPLOADS_STEP: Final = 100_000  # what those limits suffice for is rounded down to this
OTHERS: Final = 7  # 2 notify, 2 archive, 1 monitor and 2 reconcile
MEMORY_MIB: Final = {"resize": 151, "watermark": 159, "detect": 466, "api": 87, "others": 65}
"""The PSS of a process and its child after the sample photos; 154 MiB of detect are its model."""
S3_REQUESTS: Final = {
    "`resize` per photo": 2,
    "`resize` per size": 5,
    "`watermark` per photo": 2,
    "`detect` per photo": 1,
}
"""The requests in series, during which a slot is idle."""
ARCHIVE_MS: Final = 50  # the CPU time for a photo, from archive.py
ARCHIVE_REQUESTS: Final = 13  # in series, for a photo
ARCHIVE_SLOTS: Final = 8
MIN_ARCHIVES: Final = 2
TARGET_WAIT_S: Final = 10.0
"""The autoscaler adds a replica for as many waiting photos as one processes in this time."""
WITH_VNNI: Final = "with VNNI"
WITHOUT_VNNI: Final = "without VNNI"
DETECT_FACTORS: Final = {WITH_VNNI: 1, WITHOUT_VNNI: 3}
"""The relative CPU time of ``detect`` on each kind of processor. It comes from stages.py on two
AMD EPYCs, with the time of ``resize`` as the unit on each."""
API_LIMITS: Final = {"Compose with separate stages": (512, 1), "Kubernetes manifests": (1024, 2)}
"""The memory limit of ``api`` in MiB, and the processes that share it."""
STREAMS_SHARE: Final = 0.8  # of that limit; uploads, pictures and sockets need the rest

Figures = dict[str, float]
Results = Mapping[str, Any]


def inputs(page: str, results: Results) -> Figures:
    """Return the measured times, and the rows of the *page*'s tables with a single value."""
    rows = re.findall(r"^\| ([^|]+) \| ([\d.,]+)[^|]* \|$", page, flags=re.MULTILINE)
    return {name: float(value.replace(",", "")) for name, value in rows} | times_ms(results)


def processor_kind(part: Results) -> str:
    """Return the kind of processor that measured the results *part*."""
    return WITH_VNNI if part["conditions"]["vnni"] else WITHOUT_VNNI


def on_processor(given: Figures, kind: str) -> Figures:
    """Return *given* with the time that ``detect`` takes on this *kind* of processor."""
    return given | {"`detect` per photo": given[f"`detect` per photo, {kind}"]}


def mixed_ms(stages: Figures, name: str) -> float:
    """Return the mean time of the work *name*, for photos with and without a gain map."""
    return (1 - HDR_SHARE) * stages[name] + HDR_SHARE * stages[f"{name}, HDR"]


def times_ms(results: Results) -> Figures:
    """Return the time of each kind of work; a stage's includes its share of the overhead."""
    stages = results["stages"]["cpu_ms"]
    overhead = results["messages"]["ways"]["ours, separate"]["cpu_ms"] / len(STAGES)
    way = "ours, separate, tags"
    photo = results["models"]["ways"][way]
    view = results["delivery"]["servers"]["ours, any photo"]
    page = results["feed"]["cases"]["new"]["ours"]
    times = {
        "`resize` per photo": mixed_ms(stages, "resize") + overhead,
        "`resize` per size": results["first-view"]["ours"]["sizes"]["cpu_ms"]["ours, watermarked"],
        "`watermark` per photo": mixed_ms(stages, "watermark") + overhead,
        "`archive` per photo": ARCHIVE_MS,
        "`api` per photo": results["models"]["latency"][way]["upload_ms"],
        "`api` per picture request": view["server_ms"],
        "`api` per list": page["server_ms"],
        "Hints in each `api` per photo": results["streams"]["hints_per_photo_ms"],
        "RabbitMQ per photo": photo["broker_ms"] + photo["upload_broker_ms"],
        "MongoDB per photo": photo["database_ms"] + photo["upload_database_ms"],
        "MongoDB per picture request": view["database_ms"],
        "MongoDB per list": page["database_ms"],
    }
    own_factor = DETECT_FACTORS[processor_kind(results["stages"])]
    detect = mixed_ms(stages, "detect: and its models") / own_factor
    for kind, factor in DETECT_FACTORS.items():
        times[f"`detect` per photo, {kind}"] = detect * factor + overhead
    return times


def stream_memory_mb(restart: Figures) -> float:
    """Return the memory for 1,000 stream clients, which is highest while they all resume."""
    return restart["peak_growth_mb"] / restart["clients"] * 1000


def _limit_cells(given: Figures, restart: Figures) -> dict[str, str]:
    """Return the uploads that hints and replicas allow, and the clients that fit in memory."""
    rate = round(1000 / given["Hints in each `api` per photo"], -2)
    cells = {
        "status hints, which then take all the time of every `api` process": (
            f"about {rate:,.0f} photos a second | "
            "[Fused stages](running.md#fused-stages) send fewer hints."
        ),
        "the [replica limits](kubernetes.md#scaling), with local files and without VNNI": (
            f"{most_uploads(on_processor(given, WITHOUT_VNNI)):,} uploads a day"
        ),
    }
    for name, (limit_mib, processes) in API_LIMITS.items():
        free_mb = STREAMS_SHARE * limit_mib * 2**20 / 1e6 - processes * restart["idle_mb"]
        clients = int(free_mb / stream_memory_mb(restart) * 2) * 500  # rounded down
        cells[name] = f"{limit_mib:,} MiB | {processes} | {clients:,}"
    return cells


def most_uploads(given: Figures) -> int:
    """Return the uploads a day that the processes in MAXIMUM suffice for."""
    uploads = 0
    while True:
        column = needs(given, uploads + UPLOADS_STEP)
        if any(column[f"`{role}` processes"] > most for role, most in MAXIMUM.items()):
            return uploads
        uploads += UPLOADS_STEP


def needs(given: Figures, uploads_per_day: float) -> Figures:
    """Return a column of the table, for one kind of processor."""
    uploads = uploads_per_day / DAY_S * given["Peak factor"]
    views = uploads * given["Picture requests per upload"] * (1 - given["Cache hit rate"] / 100)
    rates = {
        "photo": uploads,
        "size": uploads * given["Sizes per upload"],
        "picture request": views,
    }

    utilization = given["Utilization"] / 100
    s3_ms = given["S3 latency"]
    s3_times = {work: given[work] + requests * s3_ms for work, requests in S3_REQUESTS.items()}
    archive_slot_ms = given["`archive` per photo"] + ARCHIVE_REQUESTS * s3_ms
    s3_times["`archive` per photo"] = max(
        given["`archive` per photo"], archive_slot_ms / ARCHIVE_SLOTS
    )

    def cores(name: str, times: Figures = given) -> float:
        busy_ms = sum(rate * times.get(f"{name} per {work}", 0) for work, rate in rates.items())
        return busy_ms / 1000 / utilization

    hint_share = cores("Hints in each `api`")  # every process reads the hints of all photos
    if hint_share >= 1:
        raise SystemExit("status hints alone would fill every api process")
    role_cores = {role: cores(f"`{role}`") for role in MINIMUM}
    role_cores["api"] /= 1 - hint_share
    processes = {role: max(least, ceil(role_cores[role])) for role, least in MINIMUM.items()}
    with_s3 = {
        role: max(MINIMUM.get(role, MIN_ARCHIVES), ceil(cores(f"`{role}`", s3_times)))
        for role in (*STAGES, "archive")
    }
    memory = sum(n * MEMORY_MIB[role] for role, n in {**processes, "others": OTHERS}.items())
    stored_kb = given["Status document"] + given["Indexes"] + given["Vector"]
    lists = uploads * given["Lists per upload"]
    list_ms = given["`api` per list"] + given["MongoDB per list"]
    return {
        "Uploads per second": uploads,
        "Uncached picture requests per second": views,
        **{f"`{role}` processes": number for role, number in processes.items()},
        **{f"`{role}` processes with S3": number for role, number in with_s3.items()},
        "Cores for the roles": sum(role_cores.values()),
        "Memory for the roles, GiB": memory / 1024,
        "RabbitMQ cores": cores("RabbitMQ"),
        "MongoDB cores": cores("MongoDB"),
        "Further cores for lists": lists * list_ms / 1000 / utilization,
        "New files, GB a day": uploads_per_day * (given["Original"] + given["Renditions"]) / 1000,
        "New MongoDB data, GB a day": uploads_per_day * stored_kb / 1e6,
    }


def shown(value: float) -> str:
    """Format a number with about three significant digits."""
    digits = 0 if value == int(value) or value >= 100 else 2 if value < 1 else 1
    return f"{value:,.{digits}f}"


def plan(given: Figures, uploads_per_day: float) -> dict[str, str]:
    """Return the cells of a column; a cell has two figures if the kind of processor matters."""
    kinds = [needs(on_processor(given, kind), uploads_per_day) for kind in DETECT_FACTORS]
    return {name: " / ".join(dict.fromkeys(shown(k[name]) for k in kinds)) for name in kinds[0]}


def updated(page: str, results: Results) -> str:
    """Return the text of the *page* with the rows that follow from the *results*."""
    given = inputs(page, results)
    columns = [plan(given, uploads) for uploads in COLUMNS]
    rows = {name: " | ".join(column[name] for column in columns) for name in columns[0]}
    rows |= _limit_cells(given, results["streams"]["restart"])
    rows["HDR photos"] = f"{HDR_SHARE:.0%}"
    for name, cells in rows.items():
        row = re.compile(rf"^\| {re.escape(name)} \|.*$", flags=re.MULTILINE)
        page, count = row.subn(f"| {name} | {cells} |", page)
        assert count == 1, name
    return page


def with_queue_lengths(manifest: str, given: Figures) -> str:
    """Return *manifest* with queue lengths of a little less than TARGET_WAIT_S of work."""
    given = on_processor(given, WITHOUT_VNNI)  # so that no processor needs longer

    def adjust(found: re.Match[str]) -> str:
        most = TARGET_WAIT_S * 1000 / given[f"`{found[2]}` per photo"]
        length = int(found[3])
        if not 0.75 * most <= length <= most:
            length = min(round(0.9 * most), int(most))
        return f'{found[1]}"{length}"'

    return re.sub(r'(queueName: (\w+)\s+mode: QueueLength\s+value: )"(\d+)"', adjust, manifest)


def main() -> None:
    """Update the page, or print a plan."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--uploads", type=float, help="photos a day")
    parser.add_argument(
        "--views", type=float, help="picture requests a day, of all photos together"
    )
    parser.add_argument("--lists", type=float, help="requests for a page of 50 photos, a day")
    parser.add_argument("--hit-rate", type=float, help="the percentage that caches serve")
    parser.add_argument("--sizes", type=float, help="on-demand sizes that are made of each photo")
    arguments = parser.parse_args()
    page = PAGE.read_text(encoding="utf-8")
    results = json.loads(RESULTS.read_bytes())
    given = inputs(page, results)
    if not arguments.uploads:
        options = (arguments.views, arguments.lists, arguments.hit_rate, arguments.sizes)
        if any(each is not None for each in options):
            parser.error("a plan needs --uploads")
        PAGE.write_text(updated(page, results), encoding="utf-8")
        manifest = with_queue_lengths(AUTOSCALING.read_text(encoding="utf-8"), given)
        AUTOSCALING.write_text(manifest, encoding="utf-8")
        return
    if arguments.views is not None:
        given["Picture requests per upload"] = arguments.views / arguments.uploads
    if arguments.lists is not None:
        given["Lists per upload"] = arguments.lists / arguments.uploads
    if arguments.hit_rate is not None:
        given["Cache hit rate"] = arguments.hit_rate
    if arguments.sizes is not None:
        given["Sizes per upload"] = arguments.sizes
    for name, cell in plan(given, arguments.uploads).items():
        print(f"{cell:>14}  {name}")
    print(f"A pair means {' / '.join(DETECT_FACTORS)}.")


if __name__ == "__main__":
    main()
