"""Measure the cost of decoding every rendition again for its receipt."""

import statistics
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from unittest.mock import patch

from photo_pipeline.domain.values.stage import ORIGINAL, Picture
from photo_pipeline.imaging.checks.receipts import Expected, certified
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.transforms import resize, watermark

TRANSFORMS = {"resize": resize, "watermark": watermark}


@dataclass
class Meter:
    """Create receipts as the stages do, and add up the CPU time."""

    seconds: float = 0.0

    def certified(
        self, pictures: Sequence[Picture], claims: Mapping[str, Expected]
    ) -> tuple[Picture, ...]:
        """Return *pictures* with their receipts."""
        start = time.process_time()
        done = certified(pictures, claims)
        self.seconds += time.process_time() - start
        return done


@contextmanager
def _metered(stage: str) -> Iterator[Meter]:
    meter = Meter()
    with patch.object(TRANSFORMS[stage], "certified", meter.certified):
        yield meter


def shares(photos: Sequence[bytes], rounds: int) -> dict[str, tuple[float, float]]:
    """Return the median CPU time (ms) of receipts, and its share.

    Each photo passes both stages before the next one, as in a worker, so that caches contain only
    what the photo's own stage has left there.
    """
    taken: dict[str, list[tuple[float, float]]] = {"resize": [], "watermark": []}
    for _ in range(rounds):
        for photo in photos:
            known = {ORIGINAL: photo}
            for name, times in taken.items():
                stage = load(name)
                parameters = stage.parameters()
                inputs = {wanted: known[wanted] for wanted in stage.reads(parameters)}
                with _metered(name) as meter:
                    start = time.process_time()
                    made = stage.transform(inputs, parameters).pictures
                    whole = time.process_time() - start
                times.append((meter.seconds * 1000, meter.seconds / whole))
                known = {picture.name: picture.data for picture in made}
    return {
        name: (statistics.median(ms for ms, _ in times), statistics.median(s for _, s in times))
        for name, times in taken.items()
    }
