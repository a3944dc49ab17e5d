"""Stages and subscribers of installed packages: discovery, order and errors."""

import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from photo_pipeline.domain.photo import Photo, Rendition, utc_now
from photo_pipeline.domain.presets.preset import Preset, make_presets
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.rules.runs.reprocessing import rerun
from photo_pipeline.domain.rules.sizes.uncropped import whole_pictures
from photo_pipeline.domain.values import pipeline
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.stage import Output, Picture
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.views.document import status_document
from photo_pipeline.errors import InvalidPresetError, SetupError
from photo_pipeline.pipeline import extensions, stages, subscribers
from photo_pipeline.pipeline.broker.topology import Names, build_topology
from photo_pipeline.pipeline.worker.execution.stage_runner import make_rendition, with_slot
from photo_pipeline.pipeline.worker.sandbox.responses import decode_output, encode_output
from photo_pipeline.roles import expand_roles
from support.pipeline import make_photo

STAGE = """
from photo_pipeline.domain.values.stage import ORIGINAL, Output, Parameters, Stage

STAGE = Stage(
    version=1,
    parameters=Parameters,
    transform=lambda inputs, parameters: Output(),
    reads=lambda parameters: ({reads},),
    writes=lambda parameters: ("{name}",),
    {more}
)
"""

Install = Callable[..., None]


@pytest.fixture
def install(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Install]:
    """Install a package with one stage or subscriber, as pip leaves it."""
    monkeypatch.syspath_prepend(str(tmp_path))
    before = set(sys.modules)

    def install(
        name: str,
        source: str | None = None,
        *,
        group: str = extensions.STAGES,
        package: str = "",
        reads: str = "ORIGINAL",
        more: str = "",
    ) -> None:
        package = package or f"photo-{name}"
        module = package.replace("-", "_")
        about = tmp_path / f"{module}-1.0.dist-info"
        about.mkdir()
        (about / "METADATA").write_text(f"Metadata-Version: 2.4\nName: {package}\nVersion: 1.0\n")
        (about / "entry_points.txt").write_text(f"[{group}]\n{name} = {module}\n")
        source = source or STAGE.format(name=name, reads=reads, more=more)
        (tmp_path / f"{module}.py").write_text(source)
        extensions._entry_points.cache_clear()

    yield install
    extensions._entry_points.cache_clear()
    for name in set(sys.modules) - before:
        if name.startswith("photo_") and not name.startswith("photo_pipeline"):
            del sys.modules[name]


def _preset(**table: object) -> tuple[Plans, Preset]:
    installed = stages.load_all()
    plans = Plans(make_presets({"own": table}, installed), installed)
    return plans, plans.presets.named("own")


def test_a_stage_of_a_package_has_a_role_and_queues(install: Install) -> None:
    install("sepia")
    assert expand_roles("workers") == (*PIPELINE, "sepia")
    assert expand_roles("Sepia") == ("sepia",)
    topology = build_topology(Names("x."), retry_delays_s=())
    assert {"x.sepia", "x.sepia.dead"} <= {queue.name for queue in topology.queues}


def test_stages_are_ordered_by_after(install: Install) -> None:
    install("print", more='after="detect"')
    install("frame", more='after="sepia"')
    install("sepia")
    install("grain")
    order = ["resize", "grain", "sepia", "frame", "watermark", "detect", "print"]
    assert list(stages.load_all()) == order


def test_cyclic_stage_order_is_reported(install: Install) -> None:
    install("one", more='after="two"')
    install("two", more='after="one"')
    with pytest.raises(SetupError, match="one after 'two', two after 'one'; stages: resize"):
        stages.load_all()


def test_a_stage_runs_only_for_presets_that_name_it(install: Install) -> None:
    _, before = _preset()
    install("sepia")
    plans, preset = _preset()
    assert preset == before  # so that photos, versions and recipes stay the same
    assert plans.stages_of(preset) == PIPELINE
    assert plans.stages_of(preset.model_copy(update={"left_out": ()})) == PIPELINE
    for own in (True, {}):
        plans, preset = _preset(sepia=own)
        assert plans.stages_of(preset) == ("resize", "sepia", "watermark", "detect")
    plans, preset = _preset(sepia=False)
    assert preset == before


def test_a_stage_can_run_for_every_preset(install: Install) -> None:
    install("sepia", more="in_every_preset=True")
    plans, preset = _preset()
    assert "sepia" in plans.stages_of(preset)
    plans, preset = _preset(sepia=False)
    assert plans.stages_of(preset) == PIPELINE


def test_preset_with_a_missing_stage_is_refused() -> None:
    with pytest.raises(InvalidPresetError) as caught:
        _preset(monochrome=True)
    assert str(caught.value) == (
        "own.monochrome: no stage with this name is installed here "
        "(installed: resize, watermark, detect)"
    )


@pytest.mark.parametrize(
    ("reads", "withheld"), [("ORIGINAL", True), ('"1280"', True), ('"1280-watermarked"', False)]
)
def test_picture_derived_from_a_withheld_one_is_withheld(
    install: Install, reads: str, withheld: bool
) -> None:
    install("print", reads=reads, more='after="detect"')
    _, preset = _preset(watermark={"unmarked": "withheld"}, print=True)
    assert ("print" in preset.withheld, "print" in preset.withheld_stages) == (withheld,) * 2


def test_an_own_stage_can_replace_what_it_withholds(install: Install) -> None:
    install("mark", reads='"1280"', more="withholds=lambda parameters, earlier: earlier")
    _, preset = _preset(mark=True, watermark=False, detect=False)
    assert "1280" in preset.withheld
    assert "mark" not in preset.withheld


def test_built_in_copies_inherit_what_an_own_stage_withholds(install: Install) -> None:
    install("hide", more='withholds=lambda parameters, earlier: ("2048",)')
    _, preset = _preset(hide=True)
    assert preset.withheld == ("2048", "2048-watermarked")


@pytest.mark.parametrize(
    ("source", "unmarked", "kept"),
    [("1280", "withheld", False), ("1280", "served", True), ("1280-watermarked", "withheld", True)],
)
def test_a_new_run_drops_renditions_of_unknown_lineage(
    install: Install, source: str, unmarked: str, kept: bool
) -> None:
    module = STAGE.format(name="print", reads="parameters.source", more='after="detect"')
    own = "class Own(Parameters):\n    source: str\n\nSTAGE ="
    install("print", module.replace("STAGE =", own).replace("=Parameters,", "=Own,"))
    watermark = {"unmarked": unmarked}
    plans, before = _preset(watermark=watermark, print={"source": source})
    _, after = _preset(watermark=watermark, print={"source": "1280-watermarked"})
    photo = make_photo(plans.pipeline, preset=before, status=PhotoStatus.DONE)
    picture = Picture(name="print", data=b"", width=1, height=1, format="jpeg")
    photo = with_slot(photo, "print", renditions=(make_rendition(photo, "r", "print", picture),))
    change = rerun(photo, preset=after, pipeline=plans.pipeline, from_stage=None, at=utc_now())
    assert bool(change.sets["stages"]["print"]["renditions"]) is kept


@pytest.mark.parametrize(("same", "widths"), [(False, ["640w"]), (True, ["640w", "1280w"])])
def test_srcset_includes_only_pictures_with_in_srcset(same: bool, widths: list[str]) -> None:
    photo = make_photo(("resize", "own", "watermark"), width=4000, height=3000)

    def made(stage: str, name: str, width: int, *, same: bool = False) -> Photo:
        output = Output(pictures=(_picture(name, width, same),))
        (picture,) = decode_output(encode_output(output)).pictures  # as the sandbox returns it
        rendition = make_rendition(photo, "recipe", stage, picture)
        rendition = Rendition.model_validate_json(rendition.model_dump_json())  # as it is stored
        return with_slot(photo, stage, renditions=(rendition,))

    photo = made("resize", "640", 640)
    photo = made("own", "sepia", 1280, same=same)
    photo = made("watermark", "sepia-watermarked", 1280)  # a copy shows what its source shows
    offered = status_document(photo).srcset["jpeg"].split(", ")
    assert [entry.split()[1] for entry in offered] == widths


def test_pictures_of_a_stage_added_to_the_source_are_in_the_srcset(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(pipeline, "PIPELINE", ("resize", "own"))
    photo = make_photo(pipeline.PIPELINE, width=4000, height=3000)
    for stage, name, width in (("resize", "640", 640), ("own", "sepia", 1280)):
        rendition = make_rendition(photo, "recipe", stage, _picture(name, width, same=False))
        photo = with_slot(photo, stage, renditions=(rendition,))

    offered = status_document(photo).srcset["jpeg"].split(", ")
    assert [entry.split()[1] for entry in offered] == ["640w", "1280w"]
    assert [r.name for r in whole_pictures(photo)] == ["640"], "the sources of on-demand sizes"


def _picture(name: str, width: int, same: bool) -> Picture:
    height = width * 3 // 4
    return Picture(name=name, data=b"", width=width, height=height, format="jpeg", in_srcset=same)


@pytest.mark.parametrize(
    ("source", "reason"),
    [
        ("import no_such_module", "ModuleNotFoundError: No module named 'no_such_module'"),
        ("1 / 0", "ZeroDivisionError: division by zero"),
        ("STAGE = 1", "TypeError: photo_sepia.STAGE is not a Stage"),
    ],
)
def test_a_broken_module_names_its_package(install: Install, source: str, reason: str) -> None:
    install("sepia", source)
    message = f"stage 'sepia' of package photo-sepia 1.0 cannot be loaded: {reason}"
    with pytest.raises(SetupError) as caught:
        stages.load("sepia")
    assert str(caught.value) == message
    assert stages.load("resize").confined  # a role that does not need it


def test_a_broken_subscriber_names_its_package(install: Install) -> None:
    install("tally", "SUBSCRIBER = 1", group=extensions.SUBSCRIBERS)
    with pytest.raises(SetupError, match=r"subscriber 'tally' .* is not a Subscriber"):
        subscribers.load("tally")


@pytest.mark.parametrize(
    ("name", "reason"),
    [
        ("resize", "the pipeline uses the name 'resize' already"),
        ("notify", "the pipeline uses the name 'notify' already"),
        ("workers", "the pipeline uses the name 'workers' already"),
        ("gate", "the pipeline uses the name 'gate' already"),
        ("My.Stage", "its name must consist of a-z, 0-9, - and _"),
    ],
)
def test_an_impossible_name_is_refused(install: Install, name: str, reason: str) -> None:
    install(name, package="photo-extras")
    with pytest.raises(SetupError) as caught:
        expand_roles("api")
    assert str(caught.value).startswith(f"stage {name!r} of package photo-extras 1.0: {reason}")


def test_two_packages_with_one_name_are_refused(install: Install) -> None:
    install("black-white", package="photo-one")
    install("black_white", group=extensions.SUBSCRIBERS, package="photo-two")
    with pytest.raises(SetupError) as caught:
        expand_roles("api")
    assert str(caught.value) == (
        "subscriber 'black_white' of package photo-two 1.0: "
        "stage 'black-white' of package photo-one 1.0 uses the name 'black-white' already"
    )
