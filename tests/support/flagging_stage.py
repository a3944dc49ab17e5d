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
)


def install(folder: Path, stage: str = "inspect", source: str = __file__) -> None:
    """Install this module, or another *source*, in *folder*, as pip would."""
    about = folder / f"photo_{stage}-1.0.dist-info"
    about.mkdir(parents=True)
    (about / "METADATA").write_text(f"Metadata-Version: 2.4\nName: photo-{stage}\nVersion: 1.0\n")
    (about / "entry_points.txt").write_text(f"[photo_pipeline.stages]\n{stage} = photo_{stage}\n")
    shutil.copy(source, folder / f"photo_{stage}.py")
