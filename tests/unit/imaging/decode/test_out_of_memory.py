"""Codecs that run out of memory raise MemoryError, and damaged files do not."""

import io
import os
import subprocess
import sys

import pillow_heif
import pytest
from PIL import Image

from support.jpeg_xl import jxl
from support.pictures import save

pytestmark = pytest.mark.slow

PHOTO = Image.linear_gradient("L").convert("RGB").resize((900, 700))

WITH_RISING_LIMIT = """
import os, resource, sys
from contextlib import suppress
from photo_pipeline.errors import PhotoPipelineError
from photo_pipeline.imaging.decode.opening import open_noted
from photo_pipeline.imaging.decode.out_of_memory import is_out_of_memory
from photo_pipeline.pipeline.stages.resize import ResizeParameters
from photo_pipeline.pipeline.transforms.resize import resize
from photo_pipeline.pipeline.worker.sandbox.memory import report_out_of_memory_crashes
from photo_pipeline.pipeline.worker.sandbox.protocol import OUT_OF_MEMORY_STATUS

def decode():
    return open_noted(data).notes

def render():
    rendition = {"name": "a", "longest_side": 900, "format": "webp"}
    return resize(data, ResizeParameters(sizes=(), renditions=[rendition])).facts.get("notes")

def try_with(spare_bytes):
    used = int(open("/proc/self/statm").read().split()[0]) * resource.getpagesize()
    resource.setrlimit(resource.RLIMIT_AS, (used + spare_bytes,) * 2)
    try:
        result = action() or "done"
    except PhotoPipelineError as error:
        result = error.code
    except Exception as error:
        if isinstance(error, MemoryError) or is_out_of_memory():
            os._exit(OUT_OF_MEMORY_STATUS)
        result = repr(error)
    print(result, spare_bytes, flush=True)
    os._exit(0)

report_out_of_memory_crashes()
action = globals()[sys.argv[1]]
for data in map(bytes.fromhex, sys.stdin.readlines()):
    with suppress(PhotoPipelineError):
        action()  # loads the libraries
    for spare_bytes in range(2**20, 2**26, 2**20):
        if os.fork() == 0:
            try_with(spare_bytes)
        if os.waitstatus_to_exitcode(os.wait()[1]) != OUT_OF_MEMORY_STATUS:
            break
"""


def first_outcomes(action: str, *files: bytes) -> list[tuple[str, int]]:
    """Return each file's first outcome that is no MemoryError, and the spare memory that it had."""
    environment = {"PYTHONPATH": os.pathsep.join(sys.path), "OPENBLAS_NUM_THREADS": "1"}
    environment["MALLOC_MMAP_THRESHOLD_"] = "65536"  # so that no run reuses the memory of another
    output = subprocess.check_output(
        [sys.executable, "-c", WITH_RISING_LIMIT, action],
        input="\n".join(data.hex() for data in files), text=True, env=os.environ | environment,
    )  # fmt: skip
    lines = (line.rpartition(" ") for line in output.splitlines())
    return [(result, int(spare_bytes)) for result, _, spare_bytes in lines]


def test_decoders_raise_memory_error_only_for_lack_of_memory() -> None:
    progressive = save(PHOTO, "JPEG", progressive=True)
    heic = io.BytesIO()
    pillow_heif.from_pillow(PHOTO).save(heic, enc_params={"preset": "ultrafast"})
    files = [
        progressive,
        jxl(PHOTO),
        save(PHOTO, "PNG"),
        save(PHOTO, "WEBP", method=0),
        save(PHOTO, "AVIF", speed=10),
        heic.getvalue(),
    ]
    *intact, damaged = first_outcomes("decode", *files, progressive[: len(progressive) // 2])
    assert [result for result, _ in intact] == ["done"] * len(files)
    assert min(spare_bytes for _, spare_bytes in intact) > 2**20, "each has run out of memory"
    assert damaged[0] == "unreadable_image"


def test_encoder_and_fidelity_check_raise_memory_error() -> None:
    """Neither a PNG in place of the WebP nor a fidelity violation may hide the lack of memory."""
    ((result, spare_bytes),) = first_outcomes("render", save(PHOTO, "JPEG"))
    assert result == "done"
    assert spare_bytes > 2**20
