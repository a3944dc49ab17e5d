"""The names and examples of the page about extensions work."""

import re
from types import ModuleType, SimpleNamespace
from typing import Any

from photo_pipeline import sdk
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.domain.values.status import EventType
from photo_pipeline.pipeline.stages import load
from support.manual import blocks, page, section
from support.paths import SAMPLES


def test_the_page_lists_the_sdk_and_its_examples_import_nothing_else() -> None:
    text = page("reference/extending")
    names = section(text, "Which names you may rely on").partition("\n- ")[2]
    assert sorted(re.findall(r"`(\w+)`", names.partition("\n\n")[0])) == sorted(sdk.__all__)
    assert all(hasattr(sdk, name) for name in sdk.__all__)
    assert set(re.findall(r"^from (photo_pipeline\S*)", text, re.MULTILINE)) == {sdk.__name__}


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
