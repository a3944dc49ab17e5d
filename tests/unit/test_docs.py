"""The docs match the code: names, tables, links and examples."""

import json
import re
import runpy
import sys
import tomllib
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
from types import ModuleType, SimpleNamespace
from typing import Any

import pytest
from PIL import Image, ImageChops, ImageStat

from photo_pipeline import errors, sdk
from photo_pipeline.api.contract.openapi.document import openapi_document
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.api.uploading.file_names import MAX_NAME_LENGTH
from photo_pipeline.domain.moderation import Gate
from photo_pipeline.domain.pictures.formats import FORMATS
from photo_pipeline.domain.pipeline import PIPELINE
from photo_pipeline.domain.presets.metadata import MAX_FIELD, MetadataParameters
from photo_pipeline.domain.presets.preset import Serve, make_presets
from photo_pipeline.domain.presets.rendition import RenditionParameters
from photo_pipeline.domain.stage import ORIGINAL
from photo_pipeline.domain.status import EventType
from photo_pipeline.imaging.decode import header, limited_reads
from photo_pipeline.imaging.decode.animation import MAX_DECODED_PIXELS
from photo_pipeline.imaging.decode.readers import gif, jpeg, profiles
from photo_pipeline.imaging.watermark.style import PhotoInputs
from photo_pipeline.metrics import Metrics
from photo_pipeline.roles import GROUPS, ROLES
from photo_pipeline.settings import SECTIONS, read_settings
from photo_pipeline.stages import load
from photo_pipeline.tools.soak.fleet import replicas
from photo_pipeline.tools.soak.plan import KINDS, make_plan
from support.paths import ROOT, SAMPLES

DOCS = ROOT / "docs"
PACKAGE = ROOT / "src" / "photo_pipeline"
PAGES = {
    str(path.relative_to(ROOT)): path.read_text()
    for path in (*ROOT.glob("*.md"), *DOCS.rglob("*.md"))
} | {str(path.relative_to(ROOT)): path.read_text() for path in (ROOT / "deploy").glob("*.md")}
ALL = "\n".join(PAGES.values())


def page(name: str) -> str:
    return PAGES[f"docs/{name}.md"]


def blocks(language: str, text: str) -> list[str]:
    return re.findall(rf"```{language}\n(.*?)```", text, flags=re.DOTALL)


def prose(text: str) -> str:
    return re.sub(r"```.*?```", "", text, flags=re.DOTALL)


def section(text: str, heading: str) -> str:
    return text.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]


def first_cells(text: str, heading: str) -> list[str]:
    """The code names in the first column of the table with this *heading* there."""
    _, _, rest = text.partition(f"\n| {heading} | ")
    assert rest, heading
    rows = rest.partition("\n\n")[0].splitlines()[2:]
    return [name for row in rows for name in re.findall(r"`([^`]+)`", row.split(" | ")[0])]


# -- links -----------------------------------------------------------------------------------


def anchors(text: str) -> set[str]:
    """The anchors that GitHub gives to the headings of a page."""
    headings = re.findall(r"^#+ (.*)$", prose(text), flags=re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def links() -> Iterator[tuple[str, str]]:
    for name, text in PAGES.items():
        for target in re.findall(r"\]\(([^)\s]+)\)", prose(text)):
            if not re.match(r"https?://", target):
                yield name, target


@pytest.mark.slow
@pytest.mark.parametrize(("name", "target"), [*links()])
def test_link_target_exists(name: str, target: str) -> None:
    path, _, anchor = target.partition("#")
    found = (ROOT / name).parent / path if path else ROOT / name
    assert found.exists()
    assert not anchor or anchor in anchors(found.read_text())


def test_every_page_is_in_the_table_of_the_readme() -> None:
    for path in DOCS.rglob("*.md"):
        assert f"]({path.relative_to(ROOT)})" in PAGES["README.md"], path


def test_the_named_files_exist() -> None:
    for path in set(re.findall(r"`((?:tests|src|deploy|docs|samples)/[\w/.-]+)`", ALL)):
        if path not in first_files(page("reference/extending")):
            assert (ROOT / path).exists(), path


def test_the_files_of_the_architecture_exist() -> None:
    text = page("internals/architecture")
    tables = section(text, "Source tree") + section(text, "Where to add what")
    names = set(re.findall(r"`((?:[\w-]+/)*(?:[\w-]+/|[\w-]+\.py))`", tables))
    assert len(names) > 30
    for name in names - {"src/photo_pipeline/"}:
        assert any(PACKAGE.rglob(name.rstrip("/"))), name  # some are relative to their row's folder


def first_files(text: str) -> set[str]:
    """The files that the reader of the page creates."""
    return set(re.findall(r"Create `([^`]+)`", text))


# -- names -----------------------------------------------------------------------------------


def test_every_setting_is_in_the_tables_and_no_other() -> None:
    fields = [f"PHOTO_{name.upper()}" for each in SECTIONS.values() for name in each.model_fields]
    documented = re.findall(r"^\| `(PHOTO_\w+)` \|", page("reference/settings"), flags=re.MULTILINE)
    assert sorted(documented) == sorted(fields)
    named = set(re.findall(r"(?<!\.)\bPHOTO_[A-Z_]+\b", ALL))
    assert {name.removesuffix("_FILE") for name in named - set(fields)} <= set(fields)


def test_the_settings_have_the_defaults_of_the_tables() -> None:
    defaults = dict(
        re.findall(r"^\| `PHOTO_(\w+)` \| (.*?) \|", page("reference/settings"), flags=re.MULTILINE)
    )
    settings = read_settings({})
    for name, section in SECTIONS.items():
        for field in section.model_fields:
            if not (literal := re.fullmatch(r"`([^`]*)`", defaults[field.upper()])):
                continue  # a default in words
            value = getattr(getattr(settings, name), field)
            text = ",".join(f"{v:g}" for v in value) if isinstance(value, tuple) else value
            shown = f"{text:g}" if isinstance(text, float) else str(text)
            assert literal[1] == shown, field


def test_every_role_is_in_the_table() -> None:
    assert sorted(first_cells(page("operations/running"), "role")) == sorted((*ROLES, *GROUPS))


def test_every_metric_is_in_the_table() -> None:
    own = {
        sample.name + ("_total" if sample.type == "counter" else "")
        for sample in Metrics().registry.collect()
        if sample.name.startswith("photo_")
    }
    assert set(first_cells(page("operations/running"), "metric")) == own
    others = {"photo_events", "photo_pipeline", "photo_id", *every_error(errors.PhotoPipelineError)}
    assert set(re.findall(r"`(photo_\w+)`", ALL)) - others <= own


def test_every_endpoint_is_in_the_table() -> None:
    served = {endpoint.call for endpoint in all_endpoints() if endpoint.tag}
    assert set(first_cells(page("reference/http-api"), "endpoint")) == served
    named = set(re.findall(r"`((?:GET|POST|DELETE|PUT) /[^`?]*)", ALL))
    assert named <= served


def problem_codes() -> set[tuple[str, str]]:
    """Status and code of every problem that the API documents."""
    documents = [
        json.loads(openapi_document(all_endpoints(), with_keys=with_keys))
        for with_keys in (True, False)
    ]
    responses = [
        (status, json.dumps(response))
        for document in documents
        for item in document["paths"].values()
        for operation in item.values()
        for status, response in operation["responses"].items()
        if int(status) >= 400
    ]
    return {
        (status, code)
        for status, text in responses
        for code in re.findall(r'"code": "(\w+)"', text)
    } | {("404", "not_found"), ("405", "method_not_allowed")}


def test_every_problem_code_is_in_the_table_with_its_status() -> None:
    rows = re.findall(r"^\| (\d{3}) \| (.*?) \|", page("reference/http-api"), flags=re.MULTILINE)
    documented = {
        (status, code) for status, codes in rows for code in re.findall(r"`(\w+)`", codes)
    }
    assert documented == problem_codes()


def every_error(kind: type[errors.PhotoPipelineError]) -> Iterator[str]:
    """Yield the codes of the service; clients raise errors of their own."""
    yield kind.code
    for each in kind.__subclasses__():
        if not each.__module__.startswith(("photo_pipeline.client", "photo_pipeline.tools.client")):
            yield from every_error(each)


def test_every_error_code_is_in_one_of_the_tables() -> None:
    ends_the_process = {"setup", "settings", "embedded_server", "consumer_stuck"}
    in_responses = {code for _, code in problem_codes()}
    failures = set(first_cells(page("operations/dead-letters"), "code"))
    known = set(every_error(errors.PhotoPipelineError))
    assert failures <= known
    assert known - ends_the_process == failures | (in_responses & known)


def test_every_event_of_a_photo_that_a_page_names_exists() -> None:
    assert set(re.findall(r"`(photo\.\w+)`", ALL)) <= {str(event) for event in EventType}


def test_every_parameter_of_a_preset_is_in_its_table() -> None:
    fields = {name: set(load(name).parameters.model_fields) for name in PIPELINE}
    presets, detection = page("reference/presets"), page("reference/detection")
    # These come from the photo, not from a preset.
    metadata = set(MetadataParameters.model_fields) - {"alt_text", "texts", "sidecar"}
    resize = fields["resize"] - {"edit", "focal_point", "faces", "metadata"}
    resize |= {f"metadata.{name}" for name in metadata}
    assert set(first_cells(presets, "`resize`")) == resize
    assert set(first_cells(presets, "a table in `renditions`")) == set(
        RenditionParameters.model_fields
    )
    watermark = fields["watermark"] - set(PhotoInputs._fields) | {"font_files"}
    assert set(first_cells(presets, "`watermark`")) == watermark
    assert set(first_cells(detection, "`detect`")) == fields["detect"] - {"edit", "phrase_vectors"}
    for stage, name in re.findall(r"`(resize|watermark|detect)\.([a-z_]+)", ALL):
        assert name in {*fields[stage], "font_files"}, (stage, name)


def test_the_modules_to_rely_on_exist() -> None:
    modules = first_cells(
        section(page("reference/extending"), "Which names you may rely on"), "module"
    )
    for name in modules:
        import_module(f"photo_pipeline.{name}")


def test_the_page_lists_the_sdk_and_its_examples_import_nothing_else() -> None:
    text = page("reference/extending")
    table = section(text, "Which names you may rely on").partition("| for | names |")[2]
    assert sorted(re.findall(r"`(\w+)`", table.partition("\n\n")[0])) == sorted(sdk.__all__)
    assert all(hasattr(sdk, name) for name in sdk.__all__)
    assert set(re.findall(r"^from (photo_pipeline\S*)", text, re.MULTILINE)) == {sdk.__name__}


# -- examples --------------------------------------------------------------------------------


def test_the_page_lists_all_input_formats() -> None:
    table = section(page("reference/presets"), "Input formats")
    rows = re.findall(r"^\| ([A-Z][^|]*) \| (`.*?`) \|", table, flags=re.MULTILINE)
    assert {title: tuple(re.findall(r"`(\w+)`", suffixes)) for title, suffixes in rows} == {
        format_.title: format_.suffixes for format_ in FORMATS.values()
    }


def test_the_page_states_the_limits_of_pictures() -> None:
    rows = section(page("reference/presets"), "Input formats").partition("\n### Limits\n")[2]
    for limit in (
        header.MAX_SIDE,
        limited_reads.MAX_READS,
        *(jpeg.MAX_SCANS, gif.MAX_SUB_BLOCKS, gif.MAX_FRAMES, MAX_NAME_LENGTH, MAX_FIELD),
    ):
        assert f"| {limit:,}" in rows
    for limit in (jpeg.MAX_SCANNED_PIXELS, MAX_DECODED_PIXELS):
        assert f" {limit // 10**6:,} million pixels" in rows
    assert f"{profiles.HEAD_BYTES >> 20} MiB each" in rows


def test_the_presets_of_the_pages_are_valid() -> None:
    stages = {name: load(name) for name in PIPELINE}
    examples = {name: blocks("toml", text) for name, text in PAGES.items()}
    del examples["docs/reference/extending.md"]  # for a stage that is not installed here
    assert sum(map(len, examples.values())) == 8
    for example in (one for each in examples.values() for one in each):
        make_presets(tomllib.loads(example), stages)
    shop = examples["docs/reference/presets.md"][0]
    sizes = make_presets(tomllib.loads(shop), stages).named("shop").stages["resize"]["sizes"]
    assert list(sizes) == [2048, 640]
    held, _ = examples["docs/reference/moderation.md"]
    assert make_presets(tomllib.loads(held), stages).named("community").gate is Gate.HOLD
    signed, sold = examples["docs/reference/access.md"]
    assert make_presets(tomllib.loads(sold), stages).named("agency").reserved
    assert make_presets(tomllib.loads(signed), stages).named("members").serve is Serve.SIGNED


def test_the_example_of_blurred_faces_works_by_itself() -> None:
    (example,) = re.findall(r"`(detect\.blur_faces = .*?)`", page("reference/detection"))
    stages = {name: load(name) for name in PIPELINE}
    preset = make_presets({"blurred": tomllib.loads(example)}, stages).named("blurred")
    assert len(preset.stages["detect"]["blur_faces"]) == 2


def test_soak_example_matches_its_seed() -> None:
    (example,) = re.findall(
        r"^(# seed 1: .*?)^#     …$", page("internals/reliability"), flags=re.DOTALL | re.MULTILINE
    )
    plan = make_plan(photos=500, kinds=KINDS, seed=1, workers=list(replicas(fused=False)))
    assert "".join(f"# {line}\n" for line in plan.lines()).startswith(example)


def program(heading: str) -> ModuleType:
    """The module that a section of docs/reference/extending.md shows."""
    (source,) = blocks("python", section(page("reference/extending"), heading))
    module = ModuleType("example")
    exec(source, module.__dict__)  # noqa: S102  # our own page
    return module


def test_the_stage_of_the_page_fits_every_preset_and_makes_its_picture() -> None:
    stage = program("Your own stage").STAGE
    first, *others = PIPELINE
    stages = {first: load(first), "monochrome": stage} | {name: load(name) for name in others}
    preset = make_presets({"default": {"monochrome": True}}, stages).named("default")
    for name in ("coffee-gps.jpg", "fig-cutout-alpha.png"):
        inputs = {ORIGINAL: (SAMPLES / name).read_bytes()}
        output = stage.transform(inputs, stage.typed(preset.stages["monochrome"]))
        assert [picture.name for picture in output.pictures] == ["monochrome"]
        assert output.facts["side"] == max(output.pictures[0].width, output.pictures[0].height)


async def test_the_subscriber_of_the_page_handles_an_outcome() -> None:
    opened = program("A subscriber in your package").SUBSCRIBER.open
    found: list[Any] = []
    opened.__wrapped__.__globals__["log"] = SimpleNamespace(
        info=lambda _, **facts: found.append(facts)
    )
    photo = SimpleNamespace(filename="a.jpg", detection={"colours": [{"name": "red"}]})
    async with opened(None) as handle:
        await handle(SimpleNamespace(type=EventType.PHOTO_DONE, photo=photo))
        await handle(SimpleNamespace(type=EventType.PHOTO_FAILED, photo=photo))
    assert found == [{"filename": "a.jpg", "colours": ["red"]}]


@pytest.mark.slow
def test_overview_picture_matches_its_script(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    shown, drawn = DOCS / "pictures" / "overview.jpg", tmp_path / "overview.jpg"
    assert shown.stat().st_size < 300_000
    monkeypatch.setattr(sys, "argv", ["make_overview.py", str(drawn)])
    runpy.run_path(str(DOCS / "pictures" / "make_overview.py"), run_name="__main__")
    with Image.open(shown) as one, Image.open(drawn) as other:
        difference = ImageStat.Stat(ImageChops.difference(one, other))
    assert max(difference.mean) < 1
