"""Measure the blurring of faces through the running service.

    python tests/bench/faces.py WIDER [--photos PHOTOS] [--tuning] [--against SRC]

WIDER has ``images`` and ``wider_face_val_bbx_gt.txt`` of the validation set of WIDER FACE. PHOTOS
has JPEG photos of COCO 2017 and their ``instances*.json``. SRC is the folder ``src`` of another
checkout, whose service gets each photo too, so that both have the same load on the machine.
PHOTO_MODELS_DIR and PHOTO_UNDERSTANDING apply.
"""

import argparse
import asyncio
import sys
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import AsyncExitStack
from pathlib import Path
from statistics import mean
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

import numpy as np

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.processes import SOURCE, cpu_ms, family
from bench.quality.coco import photos_without
from bench.quality.face_photos import (
    GROUPS,
    LONGEST_SIDE,
    MIN_LARGE_SIDE,
    Face,
    Scene,
    scene,
    wider,
)
from bench.quality.service import Service, blurring_service
from bench.servers import bench_servers
from photo_pipeline.domain.presets.detect import DetectParameters

PRESET: Final = """
[faces]
gate = "off"
watermark = false
resize.renditions = [{{ name = "whole", longest_side = {side}, format = "png" }}]
resize.sizes = []
detect.rendition = "whole"
detect.detectors = ["faces"]
detect.blur_faces = ["whole"]
detect.blur_score = {score}
"""
"""The pictures are lossless and keep their size, so only a patch changes a pixel."""
MIN_COVERED: Final = 0.8  # the share of a face's box
MIN_LARGE_AREA: Final = 0.05  # the share of a photo


class Blurring(NamedTuple):
    """What a service did to one photo, and the CPU time of ``detect`` and of its search."""

    covered: dict[Face, bool]
    changed_share: float
    stage_ms: float
    search_ms: float


async def blur(photo: Scene, service: Service, upload: Path) -> Blurring:
    before_ms = cpu_ms(family(service.detect_pid))
    served, detection = await service.publish(upload, "faces")
    stage_ms = cpu_ms(family(service.detect_pid)) - before_ms
    changed = (np.asarray(served.convert("RGB")) != np.asarray(photo.picture)).any(2)
    covered = {}
    for face in photo.faces:
        left, top, right, bottom = face.region
        covered[face] = changed[top:bottom, left:right].mean() >= MIN_COVERED
    return Blurring(covered, changed.mean(), stage_ms, detection["timings_ms"]["whole-blurred"])


async def blur_all(
    photos: Iterable[Scene], services: Mapping[Path, Service], upload: Path
) -> dict[Path, list[Blurring]]:
    """Give each photo to all *services* in turn, and return the results of each."""
    results = defaultdict(list)
    for photo in photos:
        photo.picture.save(upload, compress_level=1)
        for source, service in services.items():
            results[source].append(await blur(photo, service, upload))
    return results


def report_recall(results: Sequence[Blurring]) -> None:
    faces = [pair for result in results for pair in result.covered.items()]
    for name, includes in GROUPS.items():
        _print_share(name, [is_covered for face, is_covered in faces if includes(face)])
    large_by_photo = [
        [is_covered for face, is_covered in result.covered.items() if face.side >= MIN_LARGE_SIDE]
        for result in results
    ]
    _print_share("photos with all large faces covered", [all(e) for e in large_by_photo if e])
    stage_ms = mean(each.stage_ms for each in results)
    search_ms = mean(each.search_ms for each in results)
    print(
        f"  CPU time for a photo: {stage_ms:.0f} ms, of which the search takes {search_ms:.0f} ms"
    )


def report_false_alarms(results: Sequence[Blurring]) -> None:
    shares = [each.changed_share for each in results]
    _print_share("get a patch", [share > 0 for share in shares])
    _print_share("lose a large area", [share > MIN_LARGE_AREA for share in shares])
    print(f"  blurred area: {100 * mean(shares):.2f} %")


def _print_share(name: str, outcomes: Sequence[bool]) -> None:
    print(f"  {name}: {sum(outcomes)} of {len(outcomes)}, {100 * np.mean(outcomes):.1f} %")


def without_people(folder: Path) -> Iterator[Scene]:
    return map(scene, photos_without({"person"}, folder))


async def measure(arguments: argparse.Namespace, folder: Path) -> None:
    presets = PRESET.format(side=LONGEST_SIDE, score=arguments.blur_score)
    sources = [SOURCE, *arguments.against]
    parts = [("people", wider(arguments.wider, tuning=arguments.tuning), report_recall)]
    if arguments.photos:
        parts.append(("no people", without_people(arguments.photos), report_false_alarms))
    async with bench_servers(folder) as servers, AsyncExitStack() as stack:
        services = {}
        for number, source in enumerate(sources):
            starting = blurring_service(servers, folder / f"faces{number}", presets, source)
            services[source] = await stack.enter_async_context(starting)
        for name, photos, report in parts:
            results = await blur_all(photos, services, folder / "upload.png")
            for source in sources:
                print(f"{name}, {source}:")
                report(results[source])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("wider", type=Path)
    parser.add_argument("--photos", type=Path)
    parser.add_argument("--tuning", action="store_true", help="use the photos for tuning")
    parser.add_argument("--against", type=Path, action="append", default=[], metavar="SRC")
    parser.add_argument("--blur-score", type=float, default=DetectParameters().blur_score)
    with TemporaryDirectory() as folder:
        asyncio.run(measure(parser.parse_args(), Path(folder)))


if __name__ == "__main__":
    main()
