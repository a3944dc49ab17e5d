"""Turn benchmark results into the measured blocks of the manual and the README."""

import re
import textwrap
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from bench.capacity import processor_kind
from bench.report import BY_CPU, QUIET, TIMES_AS_FAST

ROOT: Final = Path(__file__).parents[2]
PAGES: Final = (
    ROOT / "docs" / "internals" / "performance.md",
    ROOT / "docs" / "guides" / "photographers.md",
    ROOT / "README.md",
)
RESULTS: Final = Path(__file__).with_name("results.json")
DETECTION: Final = ROOT / "docs" / "internals" / "detection-quality.md"

_BLOCK: Final = re.compile(r"(<!--measured:(\w+)-->).*?(<!--/measured-->)", re.DOTALL)
_LINE_LENGTH: Final = 120

SETS: Final = {"S": "1.5 megapixels", "M": "12 megapixels", "L": "24 megapixels"}
WAYS: Final = ("separate", "fused")
OTHERS: Final = {
    "Celery, plain Pillow": "Celery, plain Pillow",
    "Celery durable, plain Pillow": "Durable Celery, plain Pillow",
    "Celery": "Celery, our stages",
    "Celery durable": "Durable Celery, our stages",
    "Dramatiq": "Dramatiq, our stages",
    "floor": "Our stages without a queue",
}

FEED_CASES: Final = {
    "crowd": "One page, 16 connections",
    "popular": "16 pages, the first most often, 16 connections",
    "new": "New pages, one connection",
}

ARRIVALS: Final = {
    "queue": "A full queue",
    "burst": "One owner's burst",
    "import": "An import",
    "job": "A job",
}

SCORED_SIZES: Final = {
    "plain avif": "AVIF, no watermark",
    "default avif": "AVIF, under a watermark",
    "fine avif": "AVIF, `quality = 92`",
    "portfolio avif": "AVIF, the preset for photographers without `sharpen`",
    "libvips avif": "libvips, AVIF 63 at speed 8",
    "plain webp": "WebP, no watermark",
    "fine webp": "WebP, `quality = 92`",
    "libvips webp": "libvips, WebP 80",
}

PRESET_LINES: Final = {
    "sizes": "a size of 3840 pixels",
    "quality": "`quality = 92`",
    "sharpen": "`sharpen = 0.5`",
    "all": "the whole preset",
}
_SOURCES: Final = ("original", "rendition")

LISTENERS: Final = {
    "websocket": "`/ws/{id}`",
    "events": "`/events/{id}`",
    "owner": "`/ws`",
    "wait": "`?wait=`",
}

Results = Mapping[str, Any]


def with_results(text: str, results: Results) -> str:
    """Return the page *text* with each of its measured blocks written from *results*."""
    return _BLOCK.sub(lambda m: f"{m[1]}\n\n{BLOCKS[m[2]](results)}\n\n{m[3]}", text)


def _conditions(results: Results) -> str:
    runs: dict[str, list[str]] = {}
    for part, found in results.items():
        when = "on {date}, with {machine}".format_map(found["conditions"])
        when += f", {processor_kind(found)}"
        runs.setdefault(when, []).append(f"`{part}`")
    sentences = [
        f"`make bench` measured {'its figures' if len(runs) == 1 else ', '.join(parts)} {when}."
        for when, parts in runs.items()
    ]
    timed = (*results["pipeline"]["sets"].values(), results["models"], results["messages"])
    if any(part["photos_per_s_by"] == BY_CPU for part in timed):
        sentences.append("The machine was busy, so speeds were calculated from CPU times.")
    return _paragraph(*sentences)


def delivery_rows(results: Results) -> dict[str, Mapping[str, float]]:
    """Return the cost of each kind of request, by its title."""
    cases, library = results["delivery"]["cases"], results["delivery"]["library"]
    titles = {
        "rendition": "Rendition",
        "library": f"Among {library:,} photos",
        "signed": "Signed URL",
        "open": "Without a gate",
        "size": "Stored `w800`",
        "304": "`304` response",
        "list": "List of 50, repeated",
        "pages": "List of 50, new",
    }
    peers = {name: cases["rendition"][name] for name in ("nginx", "bare aiohttp", "thumbor")}
    return peers | {title: cases[case]["ours"] for case, title in titles.items()}


def _delivery(results: Results) -> str:
    rows = (
        (title, f"{c['server_ms']:.2f}", _optional(c["database_ms"], 2), f"{c['times_bare']:.1f}")
        for title, c in delivery_rows(results).items()
    )
    return _table(("CPU per request", "Server, ms", "MongoDB, ms", "Times bare aiohttp"), rows)


def _feed(results: Results) -> str:
    rows = []
    for case, title in FEED_CASES.items():
        costs = (results["feed"]["cases"][case][order] for order in ("published", "newest"))
        rows.append((title, *(f"{c['server_ms']:.1f} + {c['database_ms']:.1f}" for c in costs)))
    return _table(("API + MongoDB per page, ms", "`order=published`", "`order=newest`"), rows)


def _first_view(results: Results) -> str:
    found = results["first-view"]["ours"]
    sizes, gallery, flood = found["sizes"], found["gallery"], found["flood"]
    ratios = {
        name: (f"{each['cpu']:.2f}", f"{each['bytes']:.2f}")
        for name, each in sizes["ours_to"].items()
    }
    rows = (
        (title, f"{sizes['cpu_ms'][name]:.0f}", *ratios.get(name, ("", "")))
        for name, title in _SIZERS.items()
    )
    first, second = gallery["ready"]
    others = _paragraph(
        f"Of {gallery['sizes']} sizes `w{gallery['width']}` requested at once, {first} are ready "
        f"at the first request, and {second} at the second, {gallery['pause_s']} s later.",
        f"While {flood['clients']} clients request new sizes, the median upload "
        f"without models takes {flood['times_idle']:.1f} times as long.",
        f"In Chrome, a chart takes {found['chart']['times_stored']:.0%} of the bytes of its "
        "lossless rendition.",
    )
    heads = ("New size", "CPU, ms", "Our relative CPU", "Our relative bytes")
    return f"{_table(heads, rows)}\n\n{others}"


_SIZERS: Final = {
    "ours": "Ours",
    "ours, watermarked": "Ours, default preset",
    "libvips": "libvips",
    "thumbor": "thumbor",
}


def _formats(results: Results) -> str:
    found = results["formats"]
    avif, webp = (found["formats"][name]["bytes_at_equal_score"] for name in ("avif", "webp"))
    return _paragraph(
        f"At equal SSIMULACRA2 scores, AVIF takes {avif:.0%} and WebP {webp:.0%} of the bytes of "
        f"our JPEG. These are geometric means over {found['pictures']} pictures that are "
        f"{' and '.join(map(str, found['widths']))} pixels wide."
    )


def _picture_quality(results: Results) -> str:
    found = results["picture-quality"]["rows"]
    rows = []
    for row, title in SCORED_SIZES.items():
        figures = found[row]
        scores = f"{figures['score']:.1f}", f"{figures['worst']:.1f}"
        rows.append((title, *scores, str(figures["kb"]), _optional(figures.get("of_vips", 0), 2)))
    return _table(("`w1600`", "Median score", "Worst", "kB", "Times libvips's bytes"), rows)


def _preset_costs(results: Results) -> str:
    ratios = results["preset-costs"]["ratios"]
    rows = (
        (title, f"{ratios[f'{line} cpu']:.2f}", f"{ratios[f'{line} bytes']:.2f}")
        for line, title in PRESET_LINES.items()
    )
    return _table(("Compared with the default", "CPU time of `resize`", "Stored bytes"), rows)


def _sharpening(results: Results) -> str:
    ratios = results["preset-costs"]["ratios"]
    rows = (
        (f"{side} pixels", *(f"{ratios[f'{side} from {source}']:.2f}" for source in _SOURCES))
        for side in (640, 1600)
    )
    return _table(("Fine detail, against none", "From the original", "From `2048`"), rows)


def _speedup(found: Results, way: str, other: str) -> float:
    ratios = found[TIMES_AS_FAST][f"ours, {way}"]
    return float(ratios.get(f"{other}, {way}") or ratios[other])  # of the same mode, if any


def _pipeline(results: Results) -> str:
    sets = results["pipeline"]["sets"]
    rows = (
        (title, *(" / ".join(f"{_speedup(s, w, other):.2f}" for w in WAYS) for s in sets.values()))
        for other, title in OTHERS.items()
    )
    return _table(("Times as fast as", *(SETS[name] for name in sets)), rows)


def _messages(results: Results) -> str:
    separate, fused = (
        {name: results["messages"]["ways"][f"{name}, {way}"]["cpu_ms"] for name in _SENDERS}
        for way in WAYS
    )
    rows = (
        (title, f"{separate[name]:.1f}", f"{fused[name]:.1f}") for name, title in _SENDERS.items()
    )
    return _table(("CPU per photo", "Separate, ms", "Fused, ms"), rows)


_SENDERS: Final = {
    "ours": "Photo Pipeline",
    "Celery": "Durable Celery",
    "Dramatiq": "Dramatiq",
    "aio-pika and Motor alone": "Bare drivers",
}


def _models(results: Results) -> str:
    found = results["models"]
    titles = {"none": "None", "off": "Without tags", "tags": "All"}
    columns = (
        ("ways", "photos_per_s", ".1f"),
        ("ways", "cpu_ms", ".0f"),
        ("latency", "outcome_p50_ms", ".0f"),
    )
    rows = (
        [title]
        + [
            " / ".join(f"{found[kind][f'ours, {way}, {models}'][figure]:{spec}}" for way in WAYS)
            for kind, figure, spec in columns
        ]
        for models, title in titles.items()
    )
    return _table(("Models", "Photos/s", "CPU, ms", "Latency, ms"), rows)


def _s3(results: Results) -> str:
    ratios = results["s3"][TIMES_AS_FAST]
    separate, fused = (ratios[f"ours, {way}, S3"][f"ours, {way}, files"] for way in WAYS)
    return _paragraph(
        f"With an S3 server on the same machine and no models, separate stages reach "
        f"{separate:.0%} of their speed with local files, and fused stages {fused:.0%}."
    )


def _stages(results: Results) -> str:
    found = results["stages"]["M"]
    cpu = found["cpu_ms"]
    titles = {
        "resize": "`resize`",
        "watermark": "`watermark`",
        "detect": "`detect` without models",
        "detect: and its models": "`detect`",
        "detect: and blurring": "`detect` with `blur_faces`",
    }
    rows = (
        (title, f"{cpu[way]:.0f}", _optional(cpu.get(f"{way}, HDR", 0), 0))
        for way, title in titles.items()
    )
    table = _table(("Stage", "CPU, ms", "HDR photo, ms"), rows)
    similarity = min(ways["ours"][0] for ways in found["likeness_to_plain"].values())
    others = _paragraph(
        f"For the same four renditions, plain Pillow takes {cpu['resize: plain Pillow']:.0f} ms. "
        "Our renditions and Pillow's have a structural similarity of at least "
        f"{int(similarity * 1000) / 1000}."
    )
    return f"{table}\n\n{others}"


def _start(results: Results) -> str:
    rows = (
        (f"`{role}`", f"{each['ready_s']:.1f}", f"{each['idle_mb']:.0f}")
        for role, each in results["start"]["ours"].items()
    )
    return _table(("Role", "Ready after, s", "Idle memory, MB"), rows)


def _kinds(results: Results) -> str:
    times = ("`resize`, ms", "`watermark`, ms", "libvips, ms")
    heads = ("File", *times, "Relative CPU", "Bytes", "Peak memory, MB")
    rows = (
        (
            kind,
            *(f"{found[name]:.0f}" for name in ("resize_ms", "watermark_ms", "libvips_ms")),
            f"{found['resize_ms'] / found['libvips_ms']:.2f}",
            f"{found['bytes'] / found['libvips_bytes']:.2f}",
            f"{found['peak_mb']:.0f}",
        )
        for kind, found in results["kinds"]["ours"].items()
    )
    count = results["kinds"]["real_photos"]
    photos = f"{count} photos from cameras" if count else "generated photos"
    return f"{_table(heads, rows)}\n\nThis run used {photos}."


def _raw_files(results: Results) -> str:
    heads = ("DNG", "`resize`, ms", "LibRaw, ms", "Relative CPU", "Peak memory, MB")
    rows = (
        (
            f"{megapixels} megapixels",
            *(f"{found[name]:.0f}" for name in ("resize_ms", "libraw_ms")),
            f"{found['resize_ms'] / found['libraw_ms']:.1f}",
            f"{found['peak_mb']:.0f}",
        )
        for megapixels, found in results["raw-files"]["ours"].items()
    )
    return _table(heads, rows)


def _listeners(results: Results) -> str:
    part = results["listeners"]
    ours = part["ours"]
    idle_heads = (f"One of {part['idle_listeners']} idle listeners", "Queries/s", "CPU, ms/s")
    idle_heads += ("Memory, kB",)
    idle_rows = (
        (
            LISTENERS[kind],
            f"{cost['queries_per_s']:.3f}",
            f"{cost['cpu_ms_per_s']:.3f}",
            str(ours["memory_mb"][kind]),  # megabytes for 1,000
        )
        for kind, cost in ours["idle"].items()
    )
    figures = {
        "rss_mb": "Memory, MB",
        "cpu_ms_per_s": "API, ms/s",
        "mongodb_ms_per_s": "MongoDB, ms/s",
        "queries_per_s": "Queries/s",
        "median_delay_ms": "Median delay, ms",
    }
    crowd_rows = (
        (f"{int(count):,}", *(f"{found[name]:,.0f}" for name in figures))
        for count, found in part["crowds"].items()
    )
    examined = ours["examined"]
    hints = ours["hints"]
    per_photo = ours["hints_per_photo"]
    sentences = [
        f"Without other listeners, the median delay is {ours['quiet_delay_ms']:.0f} ms.",
        f"A hint with two changes that no client wants takes {hints['cpu_ms']:.2f} ms.",
        f"That is {hints['times_dropping']:.1f} times the CPU time of dropping it with aio-pika.",
        f"The five hints of a photo with separate stages take {per_photo['unfollowed_ms']:.1f} ms,",
        f"or {per_photo['followed_ms']:.1f} ms while a key follows `/ws` without `photos=true`.",
        "For an owner of 3 photos, beside 900 photos that have just changed, MongoDB examines",
        f"{examined['stream']} documents for the stream and {examined['list']} for the list.",
    ]
    if part["load_of_others"] > QUIET:
        sentences.append("The machine was busy, which lengthens the delays.")
    crowds = _table(("Streams", *figures.values()), crowd_rows)
    tables = (_table(idle_heads, idle_rows), crowds, _rushes(ours))
    return "\n\n".join((*tables, _paragraph(*sentences)))


def _rushes(ours: Results) -> str:
    heads = ("Connecting at once", "All open, s", "API CPU, s", "Peak memory, MB")
    heads += ("Longest status request, s", "Longest upload, s", "Load average")
    rows = []
    for case, listeners in {"rush": "owners", "restart": "streams, after a kill"}.items():
        found = ours[case]
        waits = found["longest_wait_s"]
        costs = (f"{found[name]:,.0f}" for name in ("seconds", "cpu_s", "peak_mb"))
        others = (f"{waits['status']:.1f}", f"{waits['upload']:.1f}", str(found["load_average"]))
        rows.append((f"{found['listeners']:,} {listeners}", *costs, *others))
    return _table(heads, rows)


def _owners(results: Results) -> str:
    if "owners" not in results:
        return "No complete run has been published yet."
    part = results["owners"]
    burst, large_burst = part["burst"], part["large_burst"]
    few, many = part["costs"]
    few_ms, many_ms = (cost["reconcile_ms"] + cost["database_ms"] for cost in (few, many))
    owners = f"{many['owners']} busy owners against {few['owners']}"
    overtaking = "Photos of a burst of {:,} that finish while another owner's photo waits"
    rows = (
        (
            overtaking.format(burst["photos"]),
            f"{burst['overtaking']}; without turns {burst['overtaking_without_turns']}",
        ),
        (overtaking.format(large_burst["photos"]), str(large_burst["overtaking"])),
        (
            f"Time for a burst of {burst['photos']:,}, against no turns",
            f"{burst['times_as_long']:.2f}",
        ),
        (
            f"CPU of `reconcile` and MongoDB per photo, {owners}",
            f"{many_ms / few_ms:.2f} ({many_ms:.0f} and {few_ms:.0f} ms)",
        ),
    )
    return _table(("With `PHOTO_OWNER_MAX_QUEUED=10`", "Result"), rows)


def _scaling(results: Results) -> str:
    cases = [case for case in ARRIVALS if case != "queue"]
    rows = []
    for run in results["scaling"]["runs"]:
        slots = str(run["slots"])
        if run["delay_s"]:
            slots += f", MongoDB {run['delay_s'] * 1000:.0f} ms away"
        full = run["busy"]["queue"]
        rows.append((slots, f"{full:.1f}", *(f"{run['busy'][case] / full:.2f}" for case in cases)))
    heads = ("Slots", "Busy with a full queue", *(ARRIVALS[case] for case in cases))
    return _table(heads, rows)


def _days(results: Results) -> str:
    part = results["days"]
    rows = (
        (
            f"{row['days']} days of {row['day_size']:,} photos, `by={row['by']}`",
            *(f"{row[terms]:.1f}" for terms in ("none", "word", "visitor")),
        )
        for row in part["days"]
    )
    table = _table(("Times a list of as many items", "No terms", "A word", "`view=visitor`"), rows)
    label = part["label"]
    others = _paragraph(
        f"`/labels` finds a rare label among an owner's {label['photos']:,} photos in "
        f"{label['times_list']:.1f} times the CPU time of a new list of 50."
    )
    return f"{table}\n\n{others}"


def _dead_letters(results: Results) -> str:
    part = results["dead-letters"]
    cost = part["cpu_ms"]
    cases = (
        ("Erase one photo", "photo", "no backlog", "photo alone"),
        (f"Erase an owner of {part['owner_photos']} photos", "owner", "no backlog", "owner alone"),
        ("`dead discard --fingerprint`", "group", "`POST /dead/discard`", "request"),
        (f"`dead discard` with {part['many_ids']} ids", "many ids", "one id", "one id"),
    )
    rows = (
        (title, f"{cost[case]:,.0f}", other_title, f"{cost[case] / cost[other]:.1f}")
        for title, case, other_title, other in cases
    )
    heads = (f"With {part['backlog']} dead letters", "CPU, ms", "Compared with", "Times as much")
    return _table(heads, rows)


def _tenfold(results: Results) -> str:
    rows = []
    for title, case in results["tenfold"]["cases"].items():
        small_ms, large_ms = case["cpu_ms"]
        small_input = f"{case['sizes'][0]:,} {case['unit']}"
        costs = f"{small_ms:,.0f}", f"{large_ms:,.0f}", f"{large_ms / small_ms:.1f}"
        rows.append((title, small_input, *costs))
    heads = ("Work", "Input", "CPU, ms", "Ten times the input, ms", "Growth")
    return _table(heads, rows)


def _headlines(results: Results) -> str:
    ways = results["models"]["ways"]

    def speed(models: str) -> str:
        rates = [ways[f"ours, {way}, {models}"]["photos_per_s"] for way in WAYS]
        digits = 1 if min(rates) < 5 else 0
        return f"{_span(rates, digits)} photos a second"

    library = results["delivery"]["library"]
    served = results["delivery"]["cases"]["library"]["ours"]
    rows = (
        (
            f"The default job with tags, faces and NSFW, for harmless photos of {SETS['M']}",
            speed("tags"),
        ),
        ("The same without the models", speed("none")),
        (f"Serve a stored picture, among {library:,} photos", f"{served['cpu_ms']:.1f} ms of CPU"),
    )
    return _table(("Task", "Result"), rows, align="---")


_QUALITY_TITLES: Final = {
    # Not the 25 rules with better results, whose phrases served to choose the threshold.
    "rules for 57 other things": (
        "Everyday things that cover at least 5 % of a photo, by moderation rules"
    ),
    "the same 57 with `parts`": 'The same with `detect.rule_detail = "parts"`',
    "Text: contact details in 10 fonts": "Contact details written on a photo, if a preset asks",
    "mirrored and cropped by 3 to 30 %": (
        "Mirrored and cropped copies of blocked photographs, if not tilted"
    ),
}


def quality_headlines(page: str) -> str:
    """Return the README's excerpt of the table that detection_quality.py made for *page*."""
    rows = []
    for name, title in _QUALITY_TITLES.items():
        (line,) = (each for each in page.splitlines() if each.startswith(f"| {name} |"))
        recall, false_alarms, *_ = re.findall(r"\| ([\d.]+ % of [\d,]+)", line)
        rows.append((title, recall, false_alarms))
    return _table(("Looking for", "Found", "False alarms"), rows)


def _span(values: Iterable[float], digits: int) -> str:
    return " to ".join(dict.fromkeys(f"{value:.{digits}f}" for value in sorted(values)))


def _optional(value: float, digits: int) -> str:
    return f"{value:.{digits}f}" if value else ""


def _paragraph(*sentences: str) -> str:
    return textwrap.fill(" ".join(sentences), _LINE_LENGTH, break_on_hyphens=False)


def _table(heads: Sequence[str], rows: Iterable[Sequence[str]], align: str = "--:") -> str:
    head, *lines = (f"| {' | '.join(row)} |" for row in (heads, *rows))
    return "\n".join((head, "|---|" + f"{align}|" * (len(heads) - 1), *lines))


BLOCKS: Final[Mapping[str, Callable[[Results], str]]] = {
    "conditions": _conditions,
    "delivery": _delivery,
    "feed": _feed,
    "first_view": _first_view,
    "formats": _formats,
    "picture_quality": _picture_quality,
    "preset_costs": _preset_costs,
    "sharpening": _sharpening,
    "pipeline": _pipeline,
    "messages": _messages,
    "models": _models,
    "s3": _s3,
    "stages": _stages,
    "kinds": _kinds,
    "raw_files": _raw_files,
    "listeners": _listeners,
    "owners": _owners,
    "scaling": _scaling,
    "days": _days,
    "dead_letters": _dead_letters,
    "tenfold": _tenfold,
    "start": _start,
    "headlines": _headlines,
    "quality": lambda _: quality_headlines(DETECTION.read_text(encoding="utf-8")),
}
