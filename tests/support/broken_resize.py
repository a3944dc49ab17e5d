"""Replace the stage ``resize`` by one with three faults."""

import os
from pathlib import Path

from photo_pipeline.pipeline.stages import resize
from support.paths import ROOT

_BROKEN = '''
"""Resize, broken in three ways; the width of the PNG selects the fault."""
import importlib.util
from dataclasses import replace
from photo_pipeline.errors import UnreadableImageError

spec = importlib.util.spec_from_file_location("real_resize", REAL)
real = importlib.util.module_from_spec(spec)
spec.loader.exec_module(real)

def _share(width):
    return width / (width - width)  # the same message as below, but raised elsewhere

def _scale(width):
    return 1 / (width - width)

def transform(inputs, parameters):
    width = int.from_bytes(inputs["original"][16:20])
    if width % 3 == 0:
        raise UnreadableImageError(f"a photo of {width} pixels is not to the taste of this stage")
    return _share(width) if width % 3 == 1 else _scale(width)

STAGE = replace(real.STAGE, transform=transform)
'''


def break_resize(folder: Path) -> dict[str, str]:
    """Return the environment of a process with the broken ``resize``."""
    folder.mkdir()
    assert resize.__file__ is not None
    (folder / "resize.py").write_text(_BROKEN.replace("REAL", repr(resize.__file__)))
    (folder / "sitecustomize.py").write_text(
        f"from photo_pipeline.pipeline import stages; stages.__path__.insert(0, {str(folder)!r})"
    )
    return {"PYTHONPATH": os.pathsep.join([str(folder), str(ROOT / "src")])}
