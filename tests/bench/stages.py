"""Compare the stages' CPU time with plain Pillow. ``kinds.py`` compares it with libvips.

All process the same photos in turns, so that a busy machine slows all of them; the median of the
rounds counts. For the quality, the similarity of each rendition to plain Pillow's is measured too.
Run by ``make bench``.
"""

import argparse
import io
import json
import os
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, Final

from PIL import Image

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench import certifying, rivals
from bench.likeness import psnr, ssim
from bench.nsfw_model import write_nsfw_model
from bench.photos import SETS, make_photos
from photo_pipeline.domain.values.stage import ORIGINAL, Attribution, Subject
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.worker.sandbox.process import CHILD_ENVIRONMENT
from support.models import change_model_settings

PHOTOS: Final = {"S": 12, "M": 6, "L": 4}
ROUNDS: Final = 5
COMPARED: Final = 3  # photos per set that are compared with plain Pillow's
SUBJECT: Final = Subject(attribution=Attribution(year="2027", creator="Mary Anning"))

Renditions = Mapping[str, bytes]


def run_stage(name: str, known: Renditions, **preset: Any) -> dict[str, bytes]:
    """Run the stage *name* and return its pictures; *preset* overrides the default parameters."""
    stage = load(name)
    parameters = stage.for_photo(stage.parameters(**preset), SUBJECT)
    inputs = {wanted: known[wanted] for wanted in stage.reads(parameters)}
    return {p.name: p.data for p in stage.transform(inputs, parameters).pictures}


def measure(photos: list[bytes], hdr_photos: list[bytes], rounds: int) -> dict[str, float]:
    """Return the CPU milliseconds per photo of each implementation, medians over *rounds*."""
    logo = Image.new("RGBA", (400, 80), (255, 255, 255, 150))
    made = [run_stage("resize", {ORIGINAL: photo}) for photo in photos]
    made_hdr = [run_stage("resize", {ORIGINAL: photo}) for photo in hdr_photos]
    ways: dict[str, Callable[[int], Any]] = {
        "resize: plain Pillow": lambda i: rivals.plain_resize(photos[i]),
        "resize": lambda i: run_stage("resize", {ORIGINAL: photos[i]}),
        "watermark: plain Pillow": lambda i: rivals.plain_watermark(made[i], logo),
        "watermark: decode and encode": lambda i: rivals.recoded(made[i]),
        "watermark": lambda i: run_stage("watermark", made[i]),
        "detect: plain Pillow": lambda i: rivals.plain_detect(made[i]["640"]),
        "detect": lambda i: run_stage("detect", made[i], detectors=()),
        "detect: and its models": lambda i: run_stage("detect", made[i]),
        "detect: and blurring": lambda i: run_stage("detect", made[i], blur_faces=("1280",)),
        "resize, HDR": lambda i: run_stage("resize", {ORIGINAL: hdr_photos[i]}),
        "watermark, HDR": lambda i: run_stage("watermark", made_hdr[i]),
        "detect: and its models, HDR": lambda i: run_stage("detect", made_hdr[i]),
    }
    for work in ways.values():
        work(0)  # loads libraries and models
    times: dict[str, list[float]] = {way: [] for way in ways}
    for _ in range(rounds):
        for way, work in ways.items():
            start = time.process_time()
            for i in range(len(photos)):
                work(i)
            times[way].append((time.process_time() - start) * 1000 / len(photos))
    return {way: statistics.median(taken) for way, taken in times.items()}


def likeness(photos: list[bytes]) -> dict[str, dict[str, tuple[float, float]]]:
    """Return the similarity to plain Pillow's renditions by size: SSIM, and PSNR in decibels.

    Compare the pixels before encoding, because the encoder's loss would dominate the difference.
    The least similar of *photos* counts.
    """
    found: dict[str, dict[str, list[tuple[float, float]]]] = {}
    for photo in photos:
        tables = tuple({"name": str(n), "longest_side": n, "format": "png"} for n in rivals.SIZES)
        ways = {
            "ours": run_stage("resize", {ORIGINAL: photo}, sizes=(), renditions=tables),
            "libvips": rivals.vips_resize(photo, ".png[compression=1,strip]"),
        }
        for way, made in ways.items():
            pictures = [Image.open(io.BytesIO(data)) for data in made.values()]
            plain = rivals.plain_pixels(photo, [picture.size for picture in pictures])
            for side, picture, wanted in zip(made, pictures, plain, strict=True):
                alike = ssim(picture, wanted), psnr(picture, wanted)
                found.setdefault(side, {}).setdefault(way, []).append(alike)
    return {side: {way: min(all_) for way, all_ in ways.items()} for side, ways in found.items()}


def report(name: str, count: int, rounds: int) -> dict[str, Any]:
    """Return the times, ratios and similarities of *count* photos of the set *name*."""
    photos = make_photos(name, count)
    times = measure(photos, make_photos(name, count, hdr_share=1), rounds)
    total = {
        way: sum(times[f"{stage}{way}"] for stage in ("resize", "watermark", "detect"))
        for way in (": plain Pillow", "")
    }
    return {
        "set": name,
        "mean_bytes": round(statistics.mean(map(len, photos))),
        "cpu_ms": {way: round(taken, 2) for way, taken in times.items()},
        "ratios": {
            "resize, plain Pillow / ours": times["resize: plain Pillow"] / times["resize"],
            "watermark, ours / decode and encode": times["watermark"]
            / times["watermark: decode and encode"],
            "three stages, plain Pillow / ours": total[": plain Pillow"] / total[""],
        },
        "receipts": {
            stage: {"cpu_ms": round(ms, 2), "share": round(share, 4)}
            for stage, (ms, share) in certifying.shares(photos, rounds).items()
        },
        "likeness_to_plain": likeness(photos[:COMPARED]),
    }


def show(found: Mapping[str, Any]) -> None:
    """Print the report of one set."""
    kind = SETS[found["set"]]
    print(f"{found['set']}: {kind.width} x {kind.height}, {found['mean_bytes'] / 1e6:.2f} MB")
    for way, taken in found["cpu_ms"].items():
        print(f"  {taken:8.1f} ms CPU  {way}")
    for what, ratio in found["ratios"].items():
        print(f"  {ratio:8.2f}         {what}")
    for stage, cost in found["receipts"].items():
        print(f"  {cost['share']:8.1%}         of {stage} for receipts ({cost['cpu_ms']:.1f} ms)")
    for side, ways in found["likeness_to_plain"].items():
        parts = [f"{way} {alike:.4f} ({noise:.1f} dB)" for way, (alike, noise) in ways.items()]
        print(f"  SSIM of {side} to plain Pillow's: {', '.join(parts)}")


def main() -> None:
    """Measure, print, and write JSON if requested."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--sets", default="M", help="sets of photos, separated by commas")
    parser.add_argument("--photos", type=int, help="photos per round")
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--json", type=Path, help="write the results to this file")
    arguments = parser.parse_args()
    reports = {}
    with tempfile.TemporaryDirectory(prefix="photo-bench-") as folder:
        change_model_settings(understanding="tags", unsafe_model=write_nsfw_model(Path(folder)))
        for name in arguments.sets.split(","):
            reports[name] = report(name, arguments.photos or PHOTOS[name], arguments.rounds)
            show(reports[name])
    if arguments.json:
        arguments.json.write_text(json.dumps(reports, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    # glibc and OpenBLAS have read their variables by now. Without those of the sandbox, the idle
    # threads of OpenBLAS would count as the CPU time of a stage.
    environment = os.environ | CHILD_ENVIRONMENT
    if environment != os.environ:
        os.execve(sys.executable, sys.orig_argv, environment)  # noqa: S606
    main()
