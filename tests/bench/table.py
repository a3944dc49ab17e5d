"""Turn benchmark results into the measured blocks of the manual and the README.

The blocks show no difference that is within the noise: a figure has two significant digits, and a
ratio near 1 is written in words.
"""

import re
import textwrap
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from bench.capacity import mixed_ms, processor_kind, stream_memory_mb
from bench.report import BY_CPU

ROOT: Final = Path(__file__).parents[2]
PAGES: Final = (
    ROOT / "docs" / "internals" / "performance.md",
    ROOT / "docs" / "guides" / "photographers.md",
    ROOT / "README.md",
)
RESULTS: Final = Path(__file__).with_name("results.json")

MAX_NOISE: Final = 1.2
"""The factor by which two times of the same work differ on an idle virtual machine."""
WAYS: Final = ("separate", "fused")
SETS: Final = {"M": "12 megapixels", "S": "1.5 megapixels"}
PLAIN_PILLOW: Final = "Celery, plain Pillow"
USUAL_JPEG: Final = "JPEG, 12 megapixels"

_BLOCK: Final = re.compile(r"(<!--measured:(\w+)-->).*?(<!--/measured-->)", re.DOTALL)
_LINE_LENGTH: Final = 120

Results = Mapping[str, Any]


def with_results(text: str, results: Results) -> str:
    """Return the page *text* with each of its measured blocks written from *results*."""
    return _BLOCK.sub(lambda m: f"{m[1]}\n\n{BLOCKS[m[2]](results)}\n\n{m[3]}", text)


def rounded(value: float) -> str:
    """Format a measured *value* with two significant digits."""
    return f"{float(f'{value:.2g}'):,g}"


def relative(ratio: float) -> str:
    """Format the *ratio* of two times."""
    if 1 / MAX_NOISE < ratio < MAX_NOISE:
        return "about the same"
    return f"{rounded(round(ratio, 1))} times"


def _processor(part: Results) -> str:
    conditions = part["conditions"]
    return f"{conditions['cores']} cores ({conditions['processor']}, {processor_kind(part)})"


def _conditions(results: Results) -> str:
    runs: dict[str, list[str]] = {}
    for name, part in results.items():
        conditions = part["conditions"]
        run = (
            f"on {conditions['date']}, with {_processor(part)}, "
            f"{conditions['memory_gib']} GiB of memory and Python {conditions['python']}"
        )
        runs.setdefault(run, []).append(f"`{name}`")
    sentences = [
        f"`make bench` measured {'all figures' if len(runs) == 1 else ', '.join(parts)} {run}."
        for run, parts in runs.items()
    ]
    if results["models"]["photos_per_s_by"] == BY_CPU:
        sentences.append("The machine was busy, so speeds were calculated from CPU times.")
    return _paragraph(*sentences)


def _parts(results: Results) -> str:
    return _paragraph(f"The parts are {', '.join(f'`{name}`' for name in results)}.")


def _models(results: Results) -> str:
    part = results["models"]
    rows = []
    for models, title in {"tags": "Tags, faces and NSFW", "none": "None"}.items():
        way = f"ours, separate, {models}"
        latency_s = part["latency"][way]["outcome_ms"] / 1000
        rows.append((title, f"{part['ways'][way]['photos_per_s']:.1f}", f"{latency_s:.1f}"))
    return _table(("Models", "Photos per second", "Latency, s"), rows)


def _stages(results: Results) -> str:
    cpu = results["stages"]["cpu_ms"]
    blurring_ms = cpu["detect: and blurring"] - cpu["detect: and its models"]
    times = {
        "`resize`": mixed_ms(cpu, "resize"),
        "`watermark`": mixed_ms(cpu, "watermark"),
        f"`detect`, {processor_kind(results['stages'])}": mixed_ms(cpu, "detect: and its models"),
        "`detect` without models": cpu["detect"],
        "`blur_faces` in one rendition, in addition": blurring_ms,
    }
    return _table(("Stage", "CPU time, ms"), ((title, rounded(ms)) for title, ms in times.items()))


def _against_plain_pillow(results: Results, name: str, way: str) -> str:
    ratios = results["pipeline"]["sets"][name]["times_the_cpu"]
    return relative(ratios[f"ours, {way}"][PLAIN_PILLOW])


def _pipeline(results: Results) -> str:
    rows = (
        (title, *(_against_plain_pillow(results, name, way) for way in WAYS))
        for name, title in SETS.items()
    )
    return _table(("Our CPU time, against Celery", "Separate stages", "Fused stages"), rows)


def _messages(results: Results) -> str:
    ways = results["messages"]["ways"]
    rows = (
        (title, *(f"{ways[f'{name}, {way}']['cpu_ms']:.0f}" for way in WAYS))
        for name, title in {"ours": "Photo Pipeline", "Celery": "Celery"}.items()
    )
    return _table(("Overhead per photo", "Separate stages, ms", "Fused stages, ms"), rows)


def _against_libvips(kind: Results) -> str:
    return relative(kind["resize_ms"] / kind["libvips_ms"])


def _kinds(results: Results) -> str:
    kinds = results["kinds"]["ours"]
    times = {title: kind["resize_ms"] + kind["watermark_ms"] for title, kind in kinds.items()}
    rows = (
        (
            title,
            "" if title == USUAL_JPEG else relative(times[title] / times[USUAL_JPEG]),
            _against_libvips(kind),
            rounded(kind["peak_mb"]),
        )
        for title, kind in kinds.items()
    )
    return _table(("File", "Against the JPEG", "Against libvips", "Peak memory, MB"), rows)


def _delivery(results: Results) -> str:
    part = results["delivery"]
    servers = part["servers"]
    ratios = {
        "Our CPU time, against thumbor": servers["thumbor"]["ours_to_it"],
        "Our CPU time, against nginx": servers["nginx"]["ours_to_it"],
        f"Any of {part['library']:,} photos, against a popular picture": (
            1 / servers["ours, any photo"]["ours_to_it"]
        ),
    }
    rows = [("CPU time for a popular picture", f"{servers['ours']['cpu_ms']:.1f} ms")]
    rows += [(title, relative(ratio)) for title, ratio in ratios.items()]
    return _table(("One request", "Result"), rows)


def _feed(results: Results) -> str:
    titles = {
        "crowd": "One page, 16 connections",
        "popular": "16 pages, the first most often, 16 connections",
        "new": "New pages, one connection",
    }
    cases = results["feed"]["cases"]
    rows = ((title, rounded(cases[case]["ours"]["cpu_ms"])) for case, title in titles.items())
    return _table(("Requests", "CPU time per page, ms"), rows)


def _first_view(results: Results) -> str:
    sizes = results["first-view"]["ours"]["sizes"]
    gallery = results["first-view"]["ours"]["gallery"]
    first, second = gallery["ready"]
    return _paragraph(
        f"A new size takes {rounded(sizes['cpu_ms']['ours, watermarked'])} ms of CPU time.",
        f"Against thumbor, the CPU time is {relative(sizes['times_the_cpu'])},",
        f"for {sizes['times_the_bytes']:.2f} times the bytes.",
        f"If a gallery requests {gallery['sizes']} new sizes from one worker at once,",
        f"{first} are ready at the first request, and {second} after {gallery['pause_s']} seconds.",
    )


def _formats(results: Results) -> str:
    formats = results["formats"]["formats"]
    avif, webp = (formats[name]["bytes_at_equal_score"] for name in ("avif", "webp"))
    return f"At equal scores, AVIF takes {avif:.0%} and WebP {webp:.0%} of the bytes of our JPEG."


def _picture_quality(results: Results) -> str:
    titles = {
        "default": "With a watermark",
        "plain": "Without a watermark",
        "fine": "The same with `quality = 92`",
    }
    rows = []
    for row, title in titles.items():
        figures = results["picture-quality"]["rows"][row]
        scores = f"{figures['score']:.0f}", f"{figures['worst']:.0f}"
        rows.append((title, *scores, rounded(figures["kb"]), f"{figures['of_vips']:.2f} times"))
    return _table(("AVIF", "Median score", "Worst score", "kB", "Bytes, against libvips"), rows)


def _preset_costs(results: Results) -> str:
    titles = {
        "sizes": "a size of 3840 pixels",
        "quality": "`quality = 92`",
        "sharpen": "`sharpen = 0.5`",
        "all": "the whole preset",
    }
    ratios = results["preset-costs"]["ratios"]
    rows = (
        (title, f"{ratios[f'{line} cpu']:.2f}", f"{ratios[f'{line} bytes']:.2f}")
        for line, title in titles.items()
    )
    return _table(("Compared with the default", "CPU time of `resize`", "Stored bytes"), rows)


def _streams(results: Results) -> str:
    restart = results["streams"]["restart"]
    crowd = results["streams"]["crowd"]
    idle_ms_per_s = (crowd["cpu_ms_per_s"] + crowd["mongodb_ms_per_s"]) / crowd["clients"] * 1000
    resuming_s = restart["cpu_s"] / restart["clients"] * 1000
    rows = {
        "Memory without clients": f"{rounded(restart['idle_mb'])} MB",
        "Memory for each 1,000 clients": f"{rounded(stream_memory_mb(restart))} MB",
        "CPU time for 1,000 idle clients, with MongoDB's": f"{rounded(idle_ms_per_s)} ms a second",
        "CPU time for 1,000 clients that resume": f"{resuming_s:.0f} s",
        "Median delay until a client gets a change": f"{crowd['median_delay_ms']:.0f} ms",
    }
    return _table((f"One API process with {crowd['clients']:,} clients", "Result"), rows.items())


def _scaling(results: Results) -> str:
    rows = []
    for run in results["scaling"]["runs"]:
        busy = run["busy"]
        fewest = min(busy["burst"], busy["import"], busy["job"])
        rows.append((str(run["slots"]), f"{busy['queue']:.0f}", f"{fewest:.0f}"))
    return _table(
        ("Slots", "Busy with a full queue", "Busy with a burst, an import or a job"), rows
    )


def _headlines(results: Results) -> str:
    large, small = (_against_plain_pillow(results, name, "separate") for name in SETS)
    renditions = _against_libvips(results["kinds"]["ours"][USUAL_JPEG])
    new_size = relative(results["first-view"]["ours"]["sizes"]["times_the_cpu"])
    serving = relative(results["delivery"]["servers"]["thumbor"]["ours_to_it"])
    rows = (
        (f"Resize and watermark a photo of {SETS['M']}", "Celery with plain Pillow", large),
        (f"The same for {SETS['S']}", "Celery with plain Pillow", small),
        ("Make the renditions of a JPEG", "libvips", renditions),
        ("Make a new AVIF size on demand", "thumbor", new_size),
        ("Serve a popular picture", "thumbor", serving),
    )
    speed = results["models"]["ways"]["ours, separate, tags"]["photos_per_s"]
    whole_job = _paragraph(
        f"With all models, {_processor(results['models'])} process {speed:.1f} photos",
        f"of {SETS['M']} a second.",
    )
    return f"{_table(('Work', 'Compared with', 'Our CPU time'), rows)}\n\n{whole_job}"


def _paragraph(*sentences: str) -> str:
    return textwrap.fill(" ".join(sentences), _LINE_LENGTH, break_on_hyphens=False)


def _table(heads: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    head, *lines = (f"| {' | '.join(row)} |" for row in (heads, *rows))
    return "\n".join((head, "|---|" + "--:|" * (len(heads) - 1), *lines))


BLOCKS: Final[Mapping[str, Callable[[Results], str]]] = {
    "conditions": _conditions,
    "models": _models,
    "stages": _stages,
    "pipeline": _pipeline,
    "messages": _messages,
    "kinds": _kinds,
    "delivery": _delivery,
    "feed": _feed,
    "first_view": _first_view,
    "formats": _formats,
    "picture_quality": _picture_quality,
    "preset_costs": _preset_costs,
    "streams": _streams,
    "scaling": _scaling,
    "parts": _parts,
    "headlines": _headlines,
}
