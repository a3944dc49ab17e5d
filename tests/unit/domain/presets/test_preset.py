"""Presets, checked against the registered stages."""

import json
from typing import Any, Literal

import pytest
from pydantic import Field

from photo_pipeline.domain.presets.preset import Preset, Presets, make_presets
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.stage import ORIGINAL, Output, Parameters, Stage
from photo_pipeline.errors import InvalidPresetError, UnknownPresetError
from photo_pipeline.pipeline.stages import load


def _presets(tables: dict[str, Any]) -> Presets:
    return make_presets(tables, {name: load(name) for name in PIPELINE})


def test_the_default_preset_always_exists_with_all_stages() -> None:
    default = _presets({}).named(None)
    assert default.name == "default"
    assert set(default.stages) == set(PIPELINE)
    assert default.stages["resize"]["sizes"] == [2048, 1280, 640, 320]


def test_the_error_for_an_unknown_preset_lists_the_known_ones() -> None:
    with pytest.raises(UnknownPresetError, match="known presets: default, web"):
        _presets({"web": {}}).named("print")


@pytest.mark.parametrize(
    ("tables", "expected"),
    [
        ({"a": 3}, "a: must be a table"),
        ({"a": {"resize": 3}}, "a.resize: must be a table, or false to leave the stage out"),
        ({"a": {"resise": {}}}, "a.resise: unknown key"),
        ({"a": {"resize": {"sizes": []}}}, "set sizes or renditions"),
        ({"a": {"resize": {"sizes": [0]}}}, "a.resize.sizes.0: "),
        ({"a": {"resize": {"renditions": [{"name": "x"}]}}}, "a.resize.renditions.0: needs either"),
        ({"a": {"resize": {"size": 1}}}, "a.resize.size"),
        ({"a": {"detect": {"rendition": "641"}}}, "a.detect: reads rendition '641'"),
        (
            {"a": {"resize": {"sizes": [640]}, "watermark": False, "detect": {"rendition": "1"}}},
            "(available: original, 640)",
        ),
        ({"a": {"resize": False, "watermark": False, "detect": False}}, "a: must not leave out"),
        ({"a": {"detect": False, "gate": "hold"}}, "a.gate: needs the detector 'unsafe'"),
        ({"a": {"watermark": {"opacity": 7}}}, "a.watermark.opacity"),
        (
            {"a": {"watermark": {"tile": {"angel": 7}}}},
            "a.watermark.tile.angel: unknown key (allowed",
        ),
        (
            {"a": {"resize": {"metadata": {"kept": []}}}},
            "kept: unknown key (allowed: ",
        ),
    ],
)
def test_errors_name_the_key_and_the_problem(tables: dict[str, Any], expected: str) -> None:
    with pytest.raises(InvalidPresetError) as caught:
        _presets(tables)
    assert expected in str(caught.value)


def test_all_errors_are_reported_except_consequences_of_others() -> None:
    invalid = {"resize": {"quality": 0}, "watermark": {"tile": {"gap": 9}, "renditions": ["none"]}}
    with pytest.raises(InvalidPresetError) as caught:
        _presets({"a": invalid, "b": {"nothing": {}}})
    keys = [error.split(":")[0] for error in str(caught.value).split("; ")]
    assert keys == ["a.resize.quality", "a.watermark.tile.gap", "b.nothing"]


@pytest.mark.parametrize(
    ("stage", "table", "expected"),
    [
        ("watermark", {"renditions": [{"name": "a", "tile": {"gap": 9}}]}, "renditions.0.tile.gap"),
        ("watermark", {"renditions": [True, "640"]}, "renditions.0"),
        ("watermark", {"tile": "yes"}, "tile"),
        ("watermark", {"encoding": {"format": "gif"}}, "encoding.format"),
    ],
)
def test_error_is_reported_once_with_its_key(
    stage: str, table: dict[str, Any], expected: str
) -> None:
    with pytest.raises(InvalidPresetError) as caught:
        _presets({"a": {stage: table}})
    assert str(caught.value).startswith(f"a.{stage}.{expected}: ")
    assert ";" not in str(caught.value)


@pytest.mark.parametrize("name", ["", "Web", "print proof", "-x", "é", "x" * 65])
def test_names_have_only_plain_characters(name: str) -> None:
    with pytest.raises(InvalidPresetError, match="a name must"):
        _presets({name: {}})


@pytest.mark.parametrize("description", [3, "x" * 201])
def test_a_description_must_be_short_text(description: Any) -> None:
    with pytest.raises(InvalidPresetError, match=r"web\.description: must be text"):
        _presets({"web": {"description": description}})
    assert _presets({"web": {"description": "For pages"}}).named("web").description == "For pages"


def test_the_version_depends_only_on_the_parameters() -> None:
    one = _presets({"a": {"resize": {"quality": 80}}, "b": {"description": "x"}})
    other = _presets({"a": {"resize": {"quality": 81}}, "b": {"description": "y"}})
    assert one.named("a").version != other.named("a").version
    assert one.named("b").version == other.named("b").version == one.named("default").version
    stored = Preset.model_validate(one.named("a").model_dump(mode="python"))
    assert stored.version == one.named("a").version


def test_a_preset_can_withhold_everything_without_a_watermark() -> None:
    watermark = {"renditions": ["640"], "unmarked": "withheld"}
    sized = {"resize": {"sizes": [640, 320]}, "detect": {"rendition": "320"}}
    found = _presets({"a": {**sized, "watermark": watermark}, "b": {}})
    assert found.named("a").withheld == ("original", "640", "320")
    assert found.named("a").withheld_stages == ("resize",)
    assert found.named("b").withheld == found.named("b").withheld_stages == ()


@pytest.mark.parametrize(
    ("tables", "withheld", "reserved"),
    [
        ({"watermark": {"unmarked": "signed"}}, (), ("original", "640")),
        (
            {"detect": {"blur_faces": ["640"], "unblurred": "signed"}},
            ("placeholder",),
            ("original", "640", "640-watermarked"),
        ),
        (
            {
                "watermark": {"unmarked": "withheld"},
                "detect": {"blur_faces": ["640-watermarked"], "unblurred": "signed"},
            },
            ("original", "640", "placeholder"),
            ("640-watermarked",),
        ),
        (
            {
                "watermark": {"unmarked": "signed"},
                "detect": {"blur_faces": ["640-watermarked"]},
            },
            ("original", "640", "placeholder", "640-watermarked"),
            (),
        ),
    ],
)
def test_a_preset_can_reserve_pictures(
    tables: Any, withheld: tuple[str, ...], reserved: tuple[str, ...]
) -> None:
    preset = _presets({"a": {"resize": {"sizes": [640]}, "watermark": True, **tables}}).named("a")
    assert {name for name in preset.withheld if preset.withholds(name)} == set(withheld)
    assert set(preset.reserved) == set(reserved)
    # The query for public photos relies on this.
    assert set(preset.withheld) == {*withheld, *reserved}
    assert preset.withheld_stages == (
        ("resize", "watermark") if "detect" in tables else ("resize",)
    )


def _stages(**tables: Any) -> dict[str, Any]:
    return dict(_presets({"a": tables}).named("a").stages)


@pytest.mark.parametrize(
    ("resize", "watermarked", "detected"),
    [
        ({}, ["2048", "1280"], "1280"),
        ({"sizes": [4000, 2048, 1280]}, ["2048", "1280", "4000"], "1280"),
        ({"sizes": [1600, 800]}, ["1600", "800"], "1600"),
        ({"sizes": [4000, 1600, 800]}, ["4000", "1600", "800"], "1600"),
        ({"sizes": [640]}, ["640"], "640"),
        ({"sizes": [], "renditions": [{"name": "card", "width": 400}]}, ["card"], "original"),
        (False, ["original"], "original"),
    ],
)
def test_defaults_follow_the_sizes(resize: Any, watermarked: list[str], detected: str) -> None:
    stages = _stages(resize=resize, watermark=True)
    assert stages["watermark"]["renditions"] == watermarked
    assert stages["detect"]["rendition"] == detected


def test_a_preset_can_leave_a_stage_out() -> None:
    preset = _presets({"a": {"watermark": False, "detect": True}}).named("a")
    assert set(preset.stages) == {"resize", "detect"}
    assert preset.left_out == ("watermark",)
    assert preset.version != _presets({}).named("default").version
    assert _stages(watermark={"renditions": []})["watermark"]["renditions"] == []


@pytest.mark.parametrize(
    ("tables", "expected"),
    [
        ({"resize": {"renditions": [{"name": "a", "width": 9, "format": "jpg"}]}}, '"jpeg"'),
        ({"resize": {"renditions": [{"name": "a", "width": 9, "Format": "JPEG"}]}}, '"jpeg"'),
        ({"resize": {"renditions": {"name": "a", "width": 9, "gravity": "center"}}}, '"centre"'),
        (
            {"resize": {"metadata": {"keep": ["License", "capture time"]}}},
            '["capture_time", "licence"]',
        ),
        ({"resize": {"metadata": {"keep": "copyright"}}}, '["copyright"]'),
        ({"resize": {"sizes": "2000, 500"}}, "[2000, 500]"),
        ({"watermark": {"position": "Bottom-Left"}}, '"bottom-left"'),
        ({"watermark": {"position": "upper right"}}, '"top-right"'),
        ({"Watermark": {"renditions": 640}}, '["640"]'),
        ({"watermark": {"renditions": False}}, '"renditions": [], "unmarked"'),
        ({"watermark": {"encoding": {"background": "#FFAA00"}}}, '"#ffaa00"'),
        ({"watermark": {"encoding": {"background": "#fa0"}}}, '"#ffaa00"'),
        ({"watermark": {"encoding": {"background": "Light Gray"}}}, '"#d3d3d3"'),
        ({"watermark": {"encoding": {"chroma": "444"}}}, '"4:4:4"'),
        ({"detect": {"colors": 7}}, '"colours": 7'),
        ({"detect": {"min-face": 0.8}}, '"min_face": 0.8'),
        ({"detect": {"rendition": 640}}, '"rendition": "640"'),
    ],
)
def test_alternative_spellings_are_accepted(tables: dict[str, Any], expected: str) -> None:
    assert expected in json.dumps(_stages(**tables))
    assert expected not in json.dumps(_stages())


@pytest.mark.parametrize(
    ("tables", "expected"),
    [
        ({"resize": {"metadata": {"keep": ["lisence"]}}}, "did you mean licence?"),
        ({"detect": {"colors": 7, "colours": 5}}, "a.detect.colors: unknown key"),
        ({"detect": {"couleurs": 5}}, "did you mean colours?"),
        ({"Resize": {}, "resize": {}}, "a.Resize: unknown key"),
        ({"watermak": {}}, "did you mean watermark?"),
        ({"watermark": {"encoding": {"background": "whiet"}}}, "such as #ffffff or white"),
        ({"resize": {"renditions": [{"name": "Für alle", "width": 9}]}}, "a-z, 0-9, - and _"),
    ],
)
def test_typos_get_a_suggestion(tables: dict[str, Any], expected: str) -> None:
    with pytest.raises(InvalidPresetError) as caught:
        _stages(**tables)
    assert expected in str(caught.value)
    assert ";" not in str(caught.value).replace("; did", "")


@pytest.mark.slow
def test_the_stored_size_of_a_preset_is_limited() -> None:
    class Tables(Parameters):
        tables: tuple[str, ...] = ()

    stage = Stage(
        version=1,
        parameters=Tables,
        transform=lambda *_: Output(),
        reads=lambda _: (ORIGINAL,),
        in_every_preset=True,
    )

    def refusal(*tables: str) -> str:
        with pytest.raises(InvalidPresetError) as caught:
            make_presets({"a": {"own": {"tables": list(tables)}}}, {"own": stage})
        return str(caught.value)

    mib = 1024 * 1024
    make_presets({"a": {"own": {"tables": [str(n) * mib for n in range(20)]}}}, {"own": stage})
    assert refusal(*("x" * 1000 for _ in range(9000))) == (
        "a: short parameters must have at most 8 MiB, not 8.6"
    )
    assert "one parameter must have at most 15 MiB, not 16.0" in refusal("x" * 16 * mib)
    assert "at most 32 MiB, not 36.0" in refusal(*(chr(97 + n) * 9 * mib for n in range(4)))


def test_parameters_of_other_stages_keep_their_exact_spelling() -> None:
    class Own(Parameters):
        color: Literal["gray", "grey"] = "gray"
        colour: str = ""
        by_name: dict[str, Literal["A", "a"]] = Field(default_factory=dict)

    stage = Stage(
        version=1,
        parameters=Own,
        transform=lambda *_: Output(),
        reads=lambda _: (ORIGINAL,),
        in_every_preset=True,
    )
    table = {"color": "grey", "colour": "Gray", "by_name": {"Color": "a", "colour": "A"}}
    assert make_presets({"a": {"own": table}}, {"own": stage}).named("a").stages["own"] == table
