"""Compute the table of docs/operations/capacity.md from its inputs.

That page has the assumptions and the sizes, and docs/internals/performance.md has the times.
Without arguments, this copies the measurements from results.json into both pages, computes the
table again, and adjusts the queue lengths of the autoscaler. With ``--uploads``, it only prints a
plan.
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
TIMES_PAGE: Final = ROOT / "docs" / "internals" / "performance.md"
RESULTS: Final = ROOT / "tests" / "bench" / "results.json"
AUTOSCALING: Final = ROOT / "deploy" / "components" / "autoscaling" / "stages.yaml"

DAY_S: Final = 86_400
COLUMNS: Final = (10_000, 100_000, 1_000_000)  # uploads a day
STAGES: Final = ("resize", "watermark", "detect")
HDR_SHARE: Final = 0.5
"""The share of photos with a gain map, in the plan and in the benchmark of the models."""
MINIMUM: Final = {"resize": 3, "watermark": 2, "detect": 2, "api": 2}
"""The replicas of ``deploy/base``, with which the loss of a node goes unnoticed."""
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
ARCHIVE_REQUESTS: Final = 13  # in series, for a photo
ARCHIVE_SLOTS: Final = 8
MIN_ARCHIVES: Final = 2
TARGET_WAIT_S: Final = 10.0
"""The autoscaler adds a replica for as many waiting photos as one processes in this time."""
WITH_VNNI: Final = "with VNNI"
WITHOUT_VNNI: Final = "without VNNI"
DETECT_FACTORS: Final = {WITH_VNNI: 1, WITHOUT_VNNI: 2}
"""The relative CPU time of ``detect`` on each kind of processor; TIMES_PAGE has the method."""
API_LIMITS: Final = {"Compose with separate stages": (512, 1), "Kubernetes manifests": (1024, 2)}
"""The memory limit of ``api`` in MiB, and the processes that share it."""
LISTENERS_SHARE: Final = 0.8  # of that limit; uploads, pictures and sockets need the rest

Figures = dict[str, float]
Pages = dict[Path, str]


def read_pages() -> Pages:
    """Return the text of the pages that have the plan and its inputs."""
    return {path: path.read_text(encoding="utf-8") for path in (TIMES_PAGE, PAGE)}


def inputs(pages: Pages) -> Figures:
    """Return the rows of the tables with a single value."""
    text = "".join(pages.values())
    rows = re.findall(r"^\| ([^|]+) \| ([\d.,]+)[^|]* \|$", text, flags=re.MULTILINE)
    return {name: float(value.replace(",", "")) for name, value in rows}


def processor_kind(part: Mapping[str, Any]) -> str:
    """Return the kind of processor that measured the results *part*."""
    return WITH_VNNI if part["conditions"]["vnni"] else WITHOUT_VNNI


def on_processor(given: Figures, kind: str) -> Figures:
    """Return *given* with the time that ``detect`` takes on this *kind* of processor."""
    return given | {"`detect` per photo": given[f"`detect` per photo, {kind}"]}


def mixed_ms(stages: Figures, name: str) -> float:
    """Return the mean time of the work *name*, for photos with and without a gain map."""
    return (1 - HDR_SHARE) * stages[name] + HDR_SHARE * stages[f"{name}, HDR"]


def measured(results: Mapping[str, Any]) -> dict[str, str]:
    """Return the cells of the inputs that follow from ``make bench``."""
    stages, way = results["stages"]["M"]["cpu_ms"], "ours, separate, tags"
    messages = results["messages"]["ways"]["ours, separate"]["cpu_ms"] / len(STAGES)
    photo, view = results["models"]["ways"][way], results["delivery"]["cases"]["library"]["ours"]
    own_kind = processor_kind(results["stages"])
    detect = mixed_ms(stages, "detect: and its models") / DETECT_FACTORS[own_kind]
    size = results["first-view"]["ours"]["sizes"]["cpu_ms"]["ours, watermarked"]
    page = results["feed"]["cases"]["new"]["published"]
    times = {
        "`resize` per photo": round(mixed_ms(stages, "resize") + messages),
        "`watermark` per photo": round(mixed_ms(stages, "watermark") + messages),
        "`resize` per size": round(size),
        "`api` per photo": round(results["models"]["latency"][way]["upload_p50_ms"]),
        "`api` per picture request": round(view["server_ms"], 2),
        "MongoDB per picture request": round(view["database_ms"], 2),
        "`api` per list": round(page["server_ms"]),
        "MongoDB per list": round(page["database_ms"]),
    }
    cells = {name: f"{ms:g} ms" for name, ms in times.items()}
    cells |= _listener_cells(results["listeners"]["ours"])
    cells["RabbitMQ per photo"] = _server_cell(photo, "broker_ms")
    cells["MongoDB per photo"] = _server_cell(photo, "database_ms")
    for kind, factor in DETECT_FACTORS.items():
        note = "" if kind == own_kind else ", estimated"
        cells[f"`detect` per photo, {kind}"] = f"{detect * factor + messages:.0f} ms{note}"
    return cells | {"HDR photos": f"{HDR_SHARE:.0%}"}


def _listener_cells(ours: Mapping[str, Any]) -> dict[str, str]:
    """Return the cost of hints, the rate that they allow, and the listeners that fit in memory."""
    hints = ours["hints_per_photo"]
    followed_rate = round(1000 / hints["followed_ms"], -1)
    unfollowed_rate = round(1000 / hints["unfollowed_ms"], -1)
    cells = {
        "Hints in each `api` per photo": f"{hints['followed_ms']:.1f} ms",
        "status hints, which then take all the time of every `api` process": (
            f"{followed_rate:,.0f} photos a second, or {unfollowed_rate:,.0f} if no key follows "
            "`/ws` | [Fused stages](running.md#fused-stages) send fewer hints."
        ),
    }
    memory = ours["memory_mb"]
    restart_mb = ours["restart"]["peak_growth_mb"] / ours["restart"]["listeners"] * 1000
    thousand_mb = max(restart_mb, *(memory[kind] for kind in ours["idle"]))
    cells["An `api` process without listeners"] = f"{memory['at_rest']} MB"
    cells["1,000 listeners, also while they all reconnect"] = f"{thousand_mb:.0f} MB"
    for name, (limit_mib, processes) in API_LIMITS.items():
        free_mb = LISTENERS_SHARE * limit_mib * 2**20 / 1e6 - processes * memory["at_rest"]
        listeners = int(free_mb / thousand_mb * 2) * 500  # rounded down
        cells[name] = f"{limit_mib:,} MiB | {processes} | {listeners:,}"
    return cells


def _server_cell(photo: Figures, figure: str) -> str:
    """Return a server's time for the upload and the processing of a photo."""
    upload_ms = photo[f"upload_{figure}"]
    return f"{photo[figure] + upload_ms:.0f} ms"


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


def updated(pages: Pages, times: Mapping[str, str]) -> Pages:
    """Return *pages* with these *times*, and with the table that follows from them."""
    for name, cell in times.items():
        pages = _with_row(pages, name, cell)
    columns = [plan(inputs(pages), uploads) for uploads in COLUMNS]
    for name in columns[0]:
        pages = _with_row(pages, name, " | ".join(column[name] for column in columns))
    return pages


def _with_row(pages: Pages, name: str, cells: str) -> Pages:
    row = re.compile(rf"^\| {re.escape(name)} \|.*$", flags=re.MULTILINE)
    assert len(row.findall("".join(pages.values()))) == 1, name
    return {path: row.sub(f"| {name} | {cells} |", text) for path, text in pages.items()}


def with_queue_lengths(manifest: str, given: Figures) -> str:
    """Return *manifest* with queue lengths of a little less than TARGET_WAIT_S of work."""
    given = on_processor(given, WITHOUT_VNNI)  # so that no processor needs longer

    def adjust(found: re.Match[str]) -> str:
        most = TARGET_WAIT_S * 1000 / given[f"`{found[2]}` per photo"]
        length = int(found[3])
        return f'{found[1]}"{length if 0.75 * most <= length <= most else round(0.9 * most)}"'

    return re.sub(r'(queueName: (\w+)\s+mode: QueueLength\s+value: )"(\d+)"', adjust, manifest)


def main() -> None:
    """Update the pages, or print a plan."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--uploads", type=float, help="photos a day")
    parser.add_argument(
        "--views", type=float, help="picture requests a day, of all photos together"
    )
    parser.add_argument("--lists", type=float, help="requests for a page of 50 photos, a day")
    parser.add_argument("--hit-rate", type=float, help="the percentage that caches serve")
    parser.add_argument("--sizes", type=float, help="on-demand sizes that are made of each photo")
    arguments = parser.parse_args()
    pages = read_pages()
    if not arguments.uploads:
        options = (arguments.views, arguments.lists, arguments.hit_rate, arguments.sizes)
        if any(each is not None for each in options):
            parser.error("a plan needs --uploads")
        pages = updated(pages, measured(json.loads(RESULTS.read_bytes())))
        for path, text in pages.items():
            path.write_text(text, encoding="utf-8")
        manifest = with_queue_lengths(AUTOSCALING.read_text(encoding="utf-8"), inputs(pages))
        AUTOSCALING.write_text(manifest, encoding="utf-8")
        return
    given = inputs(pages)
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
