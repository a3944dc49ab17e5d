"""Measure the blurring of licence plates through the running service.

    python tests/bench/plates.py [BENCHMARK PHOTOS] [--motorcycles FOLDER] [--sheet plates.jpg]

BENCHMARK is the folder ``endtoend`` of github.com/openalpr/benchmarks. PHOTOS has JPEG photos of
COCO 2017 and their ``instances*.json``. FOLDER is ``test`` of
github.com/telattar/Egyptian-motorcycle-license-plate-dataset. PHOTO_UNSAFE_MODEL, PHOTO_MODELS_DIR
and PHOTO_UNDERSTANDING apply.
"""

import argparse
import asyncio
import sys
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from statistics import mean, median
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

from PIL import Image, ImageOps

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench import ours
from bench.processes import family, pss_mb
from bench.quality.coco import photos_without
from bench.quality.plate_photos import (
    COLLAGES,
    PANORAMAS,
    Scene,
    annotations,
    car,
    grids,
    motorcycles,
)
from bench.quality.service import Service, blurring_service
from bench.servers import bench_servers
from photo_pipeline.imaging.scale import Region
from support.cars import shows_number

PRESETS: Final = """
[default]
gate = "off"
resize.sizes = [2048]
watermark = false

[plates]
resize.sizes = [2048]
watermark = false
detect.blur_plates = ["2048"]
"""
VEHICLES: Final = {"car", "bus", "truck", "motorcycle"}
MIN_WIDTH: Final = 40  # pixels of a plate in a collage or panorama
CELL: Final = (400, 250)


class Blurring(NamedTuple):
    """A scene, its served copy, its patches in pixels, and the CPU time of the search."""

    scene: Scene
    served: Image.Image
    patches: list[Region]
    cpu_ms: float

    def covers(self, plate: Region) -> bool:
        """Return whether a patch of at most eight times its area has nine tenths of *plate*."""
        for patch in self.patches:
            common = (
                *map(max, patch[:2], plate[:2], strict=True),
                *map(min, patch[2:], plate[2:], strict=True),
            )
            if _area(common) >= 0.9 * _area(plate) and _area(patch) <= 8 * _area(plate):
                return True
        return False


def _area(region: Sequence[float]) -> float:
    left, top, right, bottom = region
    return max(0, right - left) * max(0, bottom - top)


def without_vehicles(folder: Path) -> Iterator[Scene]:
    for path in photos_without(VEHICLES, folder):
        yield Scene(Image.open(path).convert("RGB"), {})


async def blur(scenes: Iterable[Scene], service: Service, file: Path) -> list[Blurring]:
    results = []
    for scene in scenes:
        scene.picture.save(file, quality=95)
        served, detection = await service.publish(file, "plates")
        patches = [_in_pixels(each["box"], scene.picture.size) for each in detection["plates"]]
        results.append(Blurring(scene, served, patches, detection["timings_ms"]["plates"]))
    return results


def _in_pixels(box: Sequence[float], size: tuple[int, int]) -> Region:
    left, top, box_width, box_height = box
    width, height = size
    return left * width, top * height, (left + box_width) * width, (top + box_height) * height


def report(name: str, results: Sequence[Blurring], min_width: int = 0) -> None:
    """Print how many plates are covered, and how many OCR reads in a crop around the plate."""
    covered, read_before, read_after = [], 0, 0
    for result in results:
        picture = result.scene.picture
        served = result.served.resize(picture.size)
        for plate, number in result.scene.plates.items():
            left, top, right, bottom = plate
            width = right - left
            if width < min_width:
                continue
            covered.append(result.covers(plate))
            around = (left - width / 2, top - width / 2, right + width / 2, bottom + width / 2)
            read_before += shows_number(picture.crop(around), number)
            read_after += shows_number(served.crop(around), number)
    print(
        f"{name}: {sum(covered)} of {len(covered)} plates covered; OCR reads {read_before} before "
        f"and {read_after} after; {median(each.cpu_ms for each in results):.0f} ms of CPU"
    )


def report_motorcycles(results: Sequence[Blurring]) -> None:
    """Print how many plates are covered. The annotations have no numbers to compare with OCR."""
    covered = [result.covers(plate) for result in results for plate in result.scene.plates]
    print(
        f"motorcycles: {sum(covered)} of {len(covered)} plates covered in {len(results)} photos; "
        f"{median(each.cpu_ms for each in results):.0f} ms of CPU"
    )


def report_false_alarms(results: Sequence[Blurring]) -> None:
    patched = sum(bool(each.patches) for each in results)
    one_run_ms = median(each.cpu_ms for each in results)  # most photos need one run
    runs = mean(round(each.cpu_ms / one_run_ms) for each in results)
    print(
        f"no vehicle: {patched} of {len(results)} photos get a patch; "
        f"{runs:.2f} runs of {one_run_ms:.0f} ms on average"
    )


def contact_sheet(results: Sequence[Blurring]) -> Image.Image:
    width, height = CELL
    sheet = Image.new("RGB", (5 * width, 8 * height))
    for index, result in enumerate(results[:40]):
        row, column = divmod(index, 5)
        sheet.paste(ImageOps.pad(result.served, CELL), (column * width, row * height))
    return sheet


def _covers_all(result: Blurring) -> bool:
    return all(map(result.covers, result.scene.plates))


async def measure_cars(
    arguments: argparse.Namespace, service: Service, upload: Path
) -> list[Blurring]:
    """Print the cost, the recall and the false alarms. Return the results for single cars."""
    files = annotations(arguments.benchmark)
    photos = [file.with_suffix(".jpg") for file in files[:5]]
    for preset in ("default", "plates"):
        documents = await ours.processed(service.api, photos, service.http, preset)
        cpu_ms = median(sum(each["detection"]["timings_ms"].values()) for each in documents)
        print(f"{preset}: {pss_mb(family(service.detect_pid)):.0f} MB, detectors {cpu_ms:.0f} ms")

    cars = await blur(map(car, files[: arguments.cars]), service, upload)
    report("one car", cars)
    for name, shapes in (("collages", COLLAGES), ("panoramas", PANORAMAS)):
        scenes = grids(files[::-1], shapes * 2)
        report(name, await blur(scenes, service, upload), MIN_WIDTH)
    report_false_alarms(await blur(without_vehicles(arguments.photos), service, upload))
    return cars


async def measure(arguments: argparse.Namespace, folder: Path) -> None:
    upload = folder / "upload.jpg"
    vehicles = []
    async with (
        bench_servers(folder) as servers,
        blurring_service(servers, folder / "plates", PRESETS) as service,
    ):
        if arguments.benchmark:
            vehicles += await measure_cars(arguments, service, upload)
        if arguments.motorcycles:
            results = await blur(motorcycles(arguments.motorcycles), service, upload)
            report_motorcycles(results)
            vehicles += results
    if arguments.sheet:
        contact_sheet(sorted(vehicles, key=_covers_all)).save(arguments.sheet, quality=90)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("benchmark", type=Path, nargs="?")
    parser.add_argument("photos", type=Path, nargs="?")
    parser.add_argument("--cars", type=int, default=80, help="the number of photos of one car")
    parser.add_argument("--motorcycles", type=Path, metavar="FOLDER")
    parser.add_argument("--sheet", type=Path, help="where to save 40 copies, with the misses first")
    arguments = parser.parse_args()
    if not (arguments.photos if arguments.benchmark else arguments.motorcycles):
        parser.error("give BENCHMARK and PHOTOS, or --motorcycles")
    with TemporaryDirectory() as folder:
        asyncio.run(measure(arguments, Path(folder)))


if __name__ == "__main__":
    main()
