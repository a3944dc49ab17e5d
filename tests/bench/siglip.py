"""Compare our SigLIP 2 with transformers on PyTorch: CPU time in one thread, and the vectors.

    python -m venv /tmp/torch && /tmp/torch/bin/pip install torch transformers pillow
    python tests/bench/siglip.py /tmp/torch/bin/python

Each side has a process of its own. They take turns, so that a busy machine slows both. The time
includes scaling the picture and tokenizing the text. transformers downloads 1.5 GB.
"""

import argparse
import json
import math
import os
import resource
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Final

from PIL import Image, ImageOps

SAMPLES: Final = Path(__file__).parents[2] / "samples"
TEXTS: Final = ("a dog on a beach", "una taza de café", "ein Berg im Nebel", "astronaut")
MAX_SIDE: Final = 1280
ONE_THREAD: Final = dict.fromkeys(("OMP_NUM_THREADS", "OPENBLAS_NUM_THREADS"), "1")

Embedders = Mapping[str, Callable[[Any], Any]]


def load_ours(_: str) -> Embedders:
    from photo_pipeline.detectors.inference import siglip  # noqa: PLC0415  # only in this process

    return {"picture": siglip.picture_vector, "text": siglip.text_vector}


def load_transformers(checkpoint: str) -> Embedders:
    import torch  # noqa: PLC0415  # likewise
    from transformers import AutoModel, AutoProcessor  # noqa: PLC0415

    torch.set_num_threads(1)
    torch.set_grad_enabled(False)
    model, prepare = (
        AutoModel.from_pretrained(checkpoint),
        AutoProcessor.from_pretrained(checkpoint),
    )

    def picture(image: Image.Image) -> Any:
        return model.vision_model(**prepare(images=image, return_tensors="pt")).pooler_output[0]

    def text(words: str) -> Any:
        tokens = prepare(
            text=words.lower(), padding="max_length", max_length=64, return_tensors="pt"
        )
        return model.text_model(tokens["input_ids"]).pooler_output[0]

    return {"picture": picture, "text": text}


SIDES: Final = {"ours": load_ours, "transformers": load_transformers}


def serve(side: str, checkpoint: str) -> None:
    """Respond to each kind and input on stdin with CPU milliseconds, vector and peak memory."""
    embedders = SIDES[side](checkpoint)
    for kind, given in map(json.loads, sys.stdin):
        value = given
        if kind == "picture":
            value = ImageOps.exif_transpose(Image.open(given)).convert("RGB")
            value.thumbnail((MAX_SIDE, MAX_SIDE))
        start = time.process_time()
        vector = embedders[kind](value)
        spent = (time.process_time() - start) * 1000
        peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss // 1024
        print(json.dumps({"ms": spent, "vector": vector.tolist(), "mib": peak}), flush=True)


def ask(process: subprocess.Popen[str], kind: str, given: str) -> dict[str, Any]:
    print(json.dumps([kind, given]), file=process.stdin, flush=True)
    assert process.stdout is not None
    return json.loads(process.stdout.readline())


def cosine(one: list[float], other: list[float]) -> float:
    product = sum(a * b for a, b in zip(one, other, strict=True))
    return product / math.hypot(*one) / math.hypot(*other)


def main() -> None:
    """Print the median CPU time of both sides, and how similar their vectors are."""
    from photo_pipeline.detectors.models import IMAGE_MODEL  # noqa: PLC0415  # see load_ours

    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("python", help="a Python that has torch and transformers")
    parser.add_argument("--checkpoint", default=IMAGE_MODEL.repository, help="name or folder")
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    inputs = {"picture": [str(path) for path in sorted(SAMPLES.glob("*.[jpw]*g*"))], "text": TEXTS}
    with ExitStack() as stack:
        sides = [
            stack.enter_context(
                subprocess.Popen(
                    [python, "-P", __file__, "--serve", side, arguments.checkpoint],
                    env=os.environ | ONE_THREAD,
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    text=True,
                )
            )
            for side, python in zip(SIDES, (sys.executable, arguments.python), strict=True)
        ]
        for kind, values in inputs.items():
            every = [values[0], *values * arguments.rounds]
            _, *turns = [[ask(side, kind, value) for side in sides] for value in every]  # warm up
            ours, theirs = (statistics.median(turn[i]["ms"] for turn in turns) for i in (0, 1))
            cosines = [cosine(one["vector"], other["vector"]) for one, other in turns]
            print(
                f"{kind}: {ours:.0f} ms, transformers {theirs:.0f} ms, {theirs / ours:.1f} times; "
                f"cosine {statistics.median(cosines):.3f}, at least {min(cosines):.3f}; "
                f"peak MiB so far {turns[-1][0]['mib']} and {turns[-1][1]['mib']}"
            )


if __name__ == "__main__":
    serve(*sys.argv[2:]) if sys.argv[1:2] == ["--serve"] else main()
