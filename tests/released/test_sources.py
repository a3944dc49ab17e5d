"""Stages and subscribers of each release, unchanged, import today's package and work."""

import io
import re
import sys
from collections.abc import Mapping
from importlib import import_module
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest
from PIL import Image, ImageStat

from photo_pipeline import stages, subscribers
from photo_pipeline.domain.pipeline import PIPELINE
from photo_pipeline.domain.stage import ORIGINAL, Output, Stage
from photo_pipeline.moved_names import MOVED, PREFIX
from released.releases import FOLDER, RELEASES, lines_of
from support.paths import SAMPLES

SAMPLE = SAMPLES / "astronaut.jpg"
PARAMETERS = {"detect": {"blur_faces": ["640", "1280-watermarked"], "rendition": "640"}}
WITH_BUILT_IN_STAGES = [each for each in RELEASES if (each / "sources/stages/resize.py").exists()]
"""Since 0.3.0, the names that the built-in stages import are no longer promised."""
WORKFLOWS = (
    *("blocklist_matching", "emptying", "erasing", "file_removal", "outbox", "purging"),
    *("reporting", "restoring", "takedowns"),
)
"""Up to 0.6.0, these modules lay at the top of the package. No manual names them."""

each_release = pytest.mark.parametrize("release", RELEASES, ids=lambda release: release.name)
may_use_old_names = pytest.mark.filterwarnings("ignore:photo_pipeline:DeprecationWarning")


def _load(path: Path) -> ModuleType:
    spec = spec_from_file_location(f"released_{path.stem}", path)
    assert spec is not None
    assert spec.loader is not None
    module = module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def _run(stage: Stage[Any], name: str, pictures: Mapping[str, bytes]) -> Output:
    parameters = stage.typed(PARAMETERS.get(name, {}))
    return stage.transform({n: pictures[n] for n in stage.reads(parameters)}, parameters)


@pytest.fixture(scope="module")
def todays() -> dict[str, Output]:
    """Return the output of the current stages for a sample."""
    pictures, outputs = {ORIGINAL: SAMPLE.read_bytes()}, {}
    for name in PIPELINE:
        outputs[name] = _run(stages.load(name), name, pictures)
        pictures |= {picture.name: picture.data for picture in outputs[name].pictures}
    assert "1280-watermarked-blurred" in pictures
    return outputs


@pytest.mark.slow
@pytest.mark.parametrize("release", WITH_BUILT_IN_STAGES, ids=lambda release: release.name)
@may_use_old_names
def test_released_stages_match_the_current_ones(release: Path, todays: dict[str, Output]) -> None:
    pictures = {ORIGINAL: SAMPLE.read_bytes()}
    for name, output in todays.items():
        released = _load(release / f"sources/stages/{name}.py").STAGE
        assert _run(released, name, pictures).pictures == output.pictures
        pictures |= {picture.name: picture.data for picture in output.pictures}


@each_release
@may_use_old_names
def test_released_subscribers_can_be_opened(release: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for path in release.glob("sources/subscribers/*.py"):
        module = _load(path)
        monkeypatch.setitem(sys.modules, f"photo_pipeline.subscribers.{path.stem}", module)
        subscriber = subscribers.load(path.stem)
        if hasattr(module, "SUBSCRIBER"):
            assert subscriber is module.SUBSCRIBER
        else:
            assert subscriber.open is module.open_subscriber
            assert subscriber.events == getattr(module, "EVENTS", subscribers.DEFAULT_EVENTS)


def test_the_stage_of_a_released_manual_makes_a_grey_picture() -> None:
    for path in FOLDER.glob("*/sources/stages/monochrome.py"):
        (picture,) = _run(_load(path).STAGE, "monochrome", {ORIGINAL: SAMPLE.read_bytes()}).pictures
        image = Image.open(io.BytesIO(picture.data))
        assert (picture.name, image.size) == ("monochrome", (512, 512))
        assert ImageStat.Stat(image.convert("HSV")).mean[1] < 1  # saturation


def test_old_name_warns_with_the_new_one() -> None:
    with pytest.warns(DeprecationWarning, match=r"imaging\.watermark\.style\.WatermarkStyle"):
        from photo_pipeline.imaging.look import Look  # noqa: PLC0415
    from photo_pipeline.imaging.watermark.style import WatermarkStyle  # noqa: PLC0415

    assert Look is WatermarkStyle


def test_an_unknown_name_of_a_moved_module_is_an_import_error() -> None:
    with pytest.raises(ImportError, match="nothing"):
        from photo_pipeline.imaging.look import nothing  # noqa: F401, PLC0415


@may_use_old_names
@pytest.mark.parametrize("module", WORKFLOWS)
def test_workflows_keep_their_old_import_paths(module: str) -> None:
    old = import_module(f"{PREFIX}{module}")
    new = import_module(f"{PREFIX}workflows.{module}")
    public = {name: value for name, value in vars(new).items() if not name.startswith("_")}
    assert {name: getattr(old, name) for name in public} == public


def test_every_entry_of_the_table_is_promised() -> None:
    """The table must hold only what was promised."""
    text = "".join(path.read_text() for path in FOLDER.glob("*/sources/*/*.py"))
    functions = "\n".join(lines_of("functions.txt"))
    for old in MOVED.keys() - WORKFLOWS:
        module, _, name = old.rpartition(".")
        assert (
            f"from {PREFIX}{old} import" in text
            or (f"from {PREFIX}{module} import" in text and name in text)
            or re.search(rf"^{re.escape(old)}\b", functions, re.MULTILINE)
        ), old
