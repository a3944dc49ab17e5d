"""The stage ``inspect`` of a package: it gives every photo the flags that its preset names."""

import shutil
from collections.abc import Mapping
from pathlib import Path

from photo_pipeline.sdk import ORIGINAL, Output, Parameters, Stage


class InspectParameters(Parameters):
    flags: tuple[str, ...] = ()


def _inspect(_: Mapping[str, bytes], parameters: InspectParameters) -> Output:
    return Output(flags=parameters.flags)


STAGE = Stage(
    version=1,
    parameters=InspectParameters,
    transform=_inspect,
    reads=lambda _: (ORIGINAL,),
    confined=True,
)


def install(folder: Path) -> None:
    """Install this module in *folder*, as pip would."""
    about = folder / "photo_inspect-1.0.dist-info"
    about.mkdir(parents=True)
    (about / "METADATA").write_text("Metadata-Version: 2.4\nName: photo-inspect\nVersion: 1.0\n")
    (about / "entry_points.txt").write_text("[photo_pipeline.stages]\ninspect = photo_inspect\n")
    shutil.copy(__file__, folder / "photo_inspect.py")
