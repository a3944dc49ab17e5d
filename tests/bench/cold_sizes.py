"""Compare the CPU time and the bytes of a new on-demand size with thumbor.

thumbor makes an AVIF of the same dimensions from the original, with libaom at speed 8. It gets the
quality at which its SSIMULACRA2 score equals ours. Both scores have the same reference: the
original, scaled by Pillow. thumbor draws no watermark, so our compared sizes have none either.
"""

import asyncio
import io
import statistics
from collections import defaultdict
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import aiohttp
from PIL import Image, ImageCms, ImageOps
from ssimulacra2 import compute_ssimulacra2

from bench.ours import BROWSER, fetch, processed
from bench.peers.picture_servers import resizing_thumbor
from bench.processes import Role, cpu_ms, family_cpu_ms
from bench.rate_curve import Match, match_score
from bench.report import ratio_in_rounds

UNWATERMARKED: Final = "unwatermarked"
PRESETS: Final = {"ours": UNWATERMARKED, "ours, watermarked": "default"}
ROUNDS: Final = 5
MAX_QUALITY: Final = 80
"""If thumbor needs more, it is held back by its scaling, not by its encoder. Its bytes would
flatter us, so they do not count."""
SCORERS: Final = 2  # a score takes a core for a second per megapixel or more

Dimensions = tuple[int, int]
Encoder = Callable[[Path, Dimensions, int], Awaitable[bytes]]
"""Makes an AVIF of a photo, with these dimensions and this quality."""


@dataclass(frozen=True, slots=True)
class ScoredSize:
    """Our size of a photo, and thumbor's quality and bytes at the same score."""

    photo: Path
    dimensions: Dimensions
    bytes: int
    score: float
    thumbor: Match


@dataclass(frozen=True, slots=True, kw_only=True)
class Comparison:
    """A running API, and the *roots* of all processes that work for it, with the servers."""

    api: Role
    roots: Sequence[int]
    http: aiohttp.ClientSession
    photos: Sequence[Path]

    async def run(self, widths: Sequence[int], rounds: int, folder: Path) -> dict[str, Any]:
        """Return the mean CPU times, and our ratios to thumbor, of the sizes in *widths*."""
        async with resizing_thumbor(self.photos, folder, self.http) as (thumbor_pid, thumbor):
            sizes = await self._scored(widths, thumbor)  # this also warms both up
            times = defaultdict(list)
            for _ in range(rounds):
                for name, preset in PRESETS.items():
                    times[name].append(await self._our_turn(sizes, preset))
                before = cpu_ms([thumbor_pid])
                for size in sizes:
                    await thumbor(size.photo, size.dimensions, size.thumbor.quality)
                times["thumbor"].append((cpu_ms([thumbor_pid]) - before) / len(sizes))
        return {
            "photos": len({size.photo for size in sizes}),
            "widths": widths,
            "score": round(statistics.mean(size.score for size in sizes), 1),
            "cpu_ms": {name: round(statistics.median(each), 1) for name, each in times.items()},
            "times_the_cpu": ratio_in_rounds(times["ours"], times["thumbor"]),
            "times_the_bytes": _bytes_ratio(sizes),
        }

    async def _upload(self, preset: str) -> dict[Path, Mapping[str, Any]]:
        documents = await processed(self.api, self.photos, self.http, preset)
        return dict(zip(self.photos, documents, strict=True))

    async def _fetch(self, document: Mapping[str, Any], width: int) -> bytes:
        url = f"{self.api.url}/photos/{document['id']}/w{width}"
        return await fetch(url, self.http, BROWSER["Accept"])

    async def _scored(self, widths: Sequence[int], thumbor: Encoder) -> list[ScoredSize]:
        """Score our size of each photo in each width that is smaller than the photo."""
        pictures = [
            (photo, await self._fetch(document, width))
            for photo, document in (await self._upload(UNWATERMARKED)).items()
            for width in widths
            if width < document["width"]
        ]
        if not pictures:
            raise ValueError(f"no photo is wider than {min(widths)} pixels")
        scorers = asyncio.Semaphore(SCORERS)

        async def in_turn(photo: Path, picture: bytes) -> ScoredSize:
            async with scorers:
                return await _score_size(photo, picture, thumbor)

        return await asyncio.gather(*(in_turn(*each) for each in pictures))

    async def _our_turn(self, sizes: Sequence[ScoredSize], preset: str) -> float:
        """Return the CPU time per size, of photos that were uploaded again and so have none."""
        documents = await self._upload(preset)
        before = family_cpu_ms(self.roots)
        for size in sizes:
            await self._fetch(documents[size.photo], size.dimensions[0])
        return (family_cpu_ms(self.roots) - before) / len(sizes)


async def _score_size(photo: Path, picture: bytes, thumbor: Encoder) -> ScoredSize:
    ours = Image.open(io.BytesIO(picture))
    reference = await asyncio.to_thread(_pixels, photo.read_bytes(), ours.size)

    def score(data: bytes) -> float:
        return float(compute_ssimulacra2(io.BytesIO(reference), io.BytesIO(_pixels(data))))

    async def probe(quality: int) -> tuple[int, float]:
        data = await thumbor(photo, ours.size, quality)
        return len(data), await asyncio.to_thread(score, data)

    target = await asyncio.to_thread(score, picture)
    match = await match_score(probe, target)
    print(
        f"{photo.name:30.30} w{ours.width:<5}{ours.format:5}{len(picture):7} bytes, score "
        f"{target:.1f}; thumbor at {match.quality}: ours x {len(picture) / match.bytes:.2f}",
        flush=True,
    )
    return ScoredSize(photo, ours.size, len(picture), target, match)


def _pixels(data: bytes, dimensions: Dimensions | None = None) -> bytes:
    """Return the picture as a browser shows it, upright and in sRGB, as a BMP file."""
    image = ImageOps.exif_transpose(Image.open(io.BytesIO(data)))
    profile = image.info.get("icc_profile")
    image = image.resize(dimensions or image.size, Image.Resampling.LANCZOS)
    if profile:
        srgb = ImageCms.createProfile("sRGB")
        image = ImageCms.profileToProfile(image, io.BytesIO(profile), srgb, outputMode="RGB")
    file = io.BytesIO()
    image.convert("RGB").save(file, "BMP")
    return file.getvalue()


def _bytes_ratio(sizes: Sequence[ScoredSize]) -> float:
    """Return our share of thumbor's bytes."""
    fair = [size for size in sizes if size.thumbor.quality <= MAX_QUALITY] or sizes
    return round(statistics.geometric_mean(size.bytes / size.thumbor.bytes for size in fair), 2)
