"""Names that stages, subscribers and scripts could use can be used as before.

``/`` in ``functions.txt`` stands behind parameters whose names have changed since.
"""

import inspect
import io
import re
from importlib.util import find_spec

import pytest
from PIL import Image

from photo_pipeline.domain.presets.encoding import Encoding
from photo_pipeline.domain.status import StageStatus
from photo_pipeline.imaging import encode
from photo_pipeline.moved_names import PREFIX, REMOVED
from photo_pipeline.tools.submit.progress import Phase, Progress
from released.functions import find, function_lines, path_of
from released.pin import extending_page
from released.releases import lines_of
from support.paths import ROOT

OF_MTCNN = {
    *(f"detectors.faces.Cascade.{network}" for network in ("propose", "refine", "finish")),
    "detectors.faces.Candidates.moves",
}
"""Members that only the former face detector had."""
PROMISED = lines_of("functions.txt") - OF_MTCNN - REMOVED.keys()


@pytest.mark.filterwarnings("ignore:photo_pipeline:DeprecationWarning")
def test_released_names_can_be_imported_as_before() -> None:
    found = (re.match(r"([a-z_\d.]+)\.(\w+)", line) for line in PROMISED)
    for module, name in sorted({each.groups() for each in found if each}):
        _import(module, name)


@pytest.mark.filterwarnings("ignore:photo_pipeline:DeprecationWarning")
def test_released_functions_can_be_called_as_before() -> None:
    broken = {}
    for line in sorted(PROMISED):
        try:
            _call(line)
        except (AssertionError, AttributeError, ImportError, TypeError) as error:
            broken[line] = repr(error)
    assert not broken, "\n".join(f"{line}: {error}" for line, error in broken.items())


def test_next_release_pins_the_modules_that_the_manual_promises() -> None:
    lines = list(function_lines(extending_page(ROOT)))
    assert {line.partition(".")[0] for line in lines} == {"sdk", "client", "testing"}
    assert {"sdk.Stage", "client.Client.upload", "testing.Service"} <= set(map(path_of, lines))
    for line in lines:
        _call(line)


def _import(module: str, name: str) -> None:
    exec(f"from {PREFIX}{module} import {name}")  # noqa: S102  # names from our own files


def _call(line: str) -> None:
    """Bind all parameters of *line*, by position and by name, then only the required ones."""
    path, _, parameters = line.partition("(")
    found, is_method = find(path)
    if not parameters:
        return
    function = eval(f"lambda {parameters.removesuffix(')')}: None")  # noqa: S307  # our own file
    released = inspect.signature(function).parameters
    by_name = [n for n, each in released.items() if each.kind is each.KEYWORD_ONLY]
    positional = [n for n in released if n not in by_name]
    needed = [n for n, each in released.items() if each.default is each.empty]
    owner = ["self"] if is_method else []
    call = inspect.signature(found).bind
    given = call(*owner, *positional, **dict(zip(by_name, by_name, strict=True))).arguments
    if "/" not in parameters:
        assert all(name == value for name, value in given.items()), given
        call(*owner, **dict.fromkeys(needed))
        call(*owner, **dict.fromkeys(released))


@pytest.mark.parametrize("path", REMOVED)
def test_importing_a_removed_name_names_the_replacement(path: str) -> None:
    assert path in lines_of("functions.txt")
    module, _, name = path.rpartition(".")
    with pytest.raises(ImportError, match=rf"{name} was removed: .* use photo_pipeline\."):
        _import(module, name)


def test_moved_module_does_not_capture_a_top_level_import() -> None:
    assert find_spec(f"{PREFIX}embedded") is not None
    assert find_spec("embedded") is None


def test_quality_100_is_exact_as_before() -> None:
    """Stages of 4a95f8c could write graphics so."""
    noise = Image.effect_noise((64, 64), 90).convert("RGB")
    encoding = Encoding(format="webp").model_copy(update={"quality": encode.LOSSLESS})
    data = encode.encode("x", noise, encoding).data
    assert Image.open(io.BytesIO(data)).convert("RGB").tobytes() == noise.tobytes()


def test_scripts_can_watch_upload_progress_as_before() -> None:
    stages = {"resize": StageStatus.DONE, "detect": StageStatus.RUNNING}
    progress = Progress(phase=Phase.RUNNING, stages=stages)
    assert (progress.stages_done, progress.finished, progress.over) == (1, False, False)
