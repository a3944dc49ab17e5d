"""Compare the detectors of another source tree with those of this one: CPU time and facts.

    git worktree add ../before COMMIT
    python tests/bench/detectors.py ../before/src [PICTURE ...]

Each tree has a process of its own. They take turns, so that a busy machine slows both. Without
pictures, the samples are used, as ``resize`` makes them for ``detect``.
"""

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any, Final

ROOT: Final = Path(__file__).parents[2]
MAX_SIDE: Final = 1280
THRESHOLDS: Final = {
    "labels": {"label": 0.15, "group": 0.4},
    "faces": {"score": 0.9},
    "unsafe": {"review": 0.2, "block": 0.8},
}
BLUR_SCORE: Final = 0.6

Result = dict[str, tuple[float, Any]]
"""CPU milliseconds and facts by detector."""


def serve() -> None:
    """Respond to each path on stdin with the cost and facts of all detectors."""
    from photo_pipeline.detectors.faces_to_blur import faces_to_hide  # noqa: PLC0415  # see main
    from photo_pipeline.detectors.registry import DETECTORS  # noqa: PLC0415
    from photo_pipeline.imaging.decode.opening import open_upright  # noqa: PLC0415
    from photo_pipeline.imaging.modes import on_grey  # noqa: PLC0415

    detectors = {each.name: each for each in DETECTORS}

    def timed(work: Callable[[], Any]) -> tuple[float, Any]:
        start = time.process_time()
        result = work()
        return (time.process_time() - start) * 1000, result

    for line in sys.stdin:
        data = Path(line.rstrip("\n")).read_bytes()
        spent, picture = timed(lambda data=data: on_grey(open_upright(data, MAX_SIDE)))
        costs = {"decoding": (spent, picture.size)}
        for name, thresholds in THRESHOLDS.items():
            costs[name] = timed(lambda: detectors[name].detect(picture, thresholds))  # noqa: B023
        costs["faces to blur"] = timed(lambda: faces_to_hide(picture, BLUR_SCORE).faces)  # noqa: B023
        print(json.dumps(costs), flush=True)


@contextmanager
def detectors_of(source: Path) -> Iterator[Callable[[Path], Result]]:
    """Start a process that runs the detectors of the tree *source*."""
    with subprocess.Popen(
        [sys.executable, __file__, "--serve"],
        env=os.environ | {"PYTHONPATH": str(source.resolve())},
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    ) as process:
        assert process.stdin is not None
        assert process.stdout is not None
        stdin, stdout = process.stdin, process.stdout

        def ask(picture: Path) -> Result:
            print(picture, file=stdin, flush=True)
            return dict(json.loads(stdout.readline()))

        yield ask
        stdin.close()


def samples(folder: Path) -> list[Path]:
    """Write the rendition that ``detect`` reads of each sample to *folder*."""
    from photo_pipeline.domain.values.stage import ORIGINAL  # noqa: PLC0415
    from photo_pipeline.pipeline.stages.resize import ResizeParameters, resize  # noqa: PLC0415

    paths = []
    for photo in sorted((ROOT / "samples").glob("*.[jpw]*g*")):
        made = resize({ORIGINAL: photo.read_bytes()}, ResizeParameters()).pictures
        paths.append(folder / photo.name)
        paths[-1].write_bytes(next(each.data for each in made if each.name == str(MAX_SIDE)))
    return paths


def main() -> None:
    """Print the median cost of each detector in both trees, and which facts differ."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("before", type=Path, help="folder that contains photo_pipeline")
    parser.add_argument("pictures", type=Path, nargs="*")
    parser.add_argument("--rounds", type=int, default=9)
    stdin = parser.parse_args()
    costs: dict[str, list[tuple[float, float]]] = defaultdict(list)
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        trees = [stack.enter_context(detectors_of(each)) for each in (stdin.before, ROOT / "src")]
        for picture in stdin.pictures or samples(folder):
            first = [ask(picture) for ask in trees]  # loads the models too, so it does not count
            rounds = [[ask(picture) for ask in trees] for _ in range(stdin.rounds)]
            for name in first[0]:
                if first[0][name][1] != first[1][name][1]:
                    print(f"{picture.name}: {name} differs")
                before, now = (
                    statistics.median(turn[tree][name][0] for turn in rounds) for tree in (0, 1)
                )
                costs[name].append((before, now))
    costs["decoding and detectors"] = [
        (sum(each[0] for each in photo), sum(each[1] for each in photo))
        for photo in zip(*(costs[name] for name in ("decoding", *THRESHOLDS)), strict=True)
    ]
    print(f"{'median CPU ms':24}{'before':>8}{'now':>8}{'ratio':>8}")
    for name, each in costs.items():
        before, now = (statistics.median(photo[tree] for photo in each) for tree in (0, 1))
        ratio = statistics.median(later / earlier for earlier, later in each)
        print(f"{name:24}{before:8.1f}{now:8.1f}{ratio:8.2f}")


if __name__ == "__main__":
    serve() if sys.argv[1:] == ["--serve"] else main()
