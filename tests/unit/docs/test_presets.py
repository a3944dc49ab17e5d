"""The presets, formats and limits in the pages match the code."""

import re
import tomllib

from photo_pipeline.api.uploading.file_names import MAX_NAME_LENGTH
from photo_pipeline.domain.presets.metadata import MAX_FIELD
from photo_pipeline.domain.presets.preset import Serve, make_presets
from photo_pipeline.domain.presets.quality import equal_quality
from photo_pipeline.domain.presets.shared import make_site_presets
from photo_pipeline.domain.rules.sizes.size_sources import AVIF_QUALITY, REDUCED_AVIF_QUALITY
from photo_pipeline.domain.values.moderation import Gate
from photo_pipeline.domain.values.pictures.formats import FORMATS
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.imaging.decode import header, limited_reads
from photo_pipeline.imaging.decode.animation import MAX_DECODED_PIXELS
from photo_pipeline.imaging.decode.readers import gif, jpeg, profiles
from photo_pipeline.pipeline.stages import load
from support.guides import with_presets
from support.manual import DOCS, PACKAGE, PAGES, blocks, page, section


def test_the_page_lists_all_input_formats() -> None:
    table = section(page("reference/input-files"), "Formats")
    rows = re.findall(r"^\| ([A-Z][^|]*) \| (`.*?`) \|", table, flags=re.MULTILINE)
    assert {title: tuple(re.findall(r"`(\w+)`", suffixes)) for title, suffixes in rows} == {
        format_.title: format_.suffixes for format_ in FORMATS.values()
    }


def test_the_page_states_the_limits_of_pictures() -> None:
    rows = section(page("reference/input-files"), "Limits")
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
    del examples["docs/guides/own-check.md"]  # likewise
    del examples["docs/guides/watermarks.md"]  # it needs a logo, so tests/e2e/manual loads it
    for example in (one for each in examples.values() for one in each):
        make_site_presets({}, tomllib.loads(example), stages)
    shop, *_ = examples["docs/reference/presets.md"]
    sizes = make_presets(tomllib.loads(shop), stages).named("shop").stages["resize"]["sizes"]
    assert list(sizes) == [2048, 640]
    without_moderators, family = examples["docs/reference/moderation.md"]
    assert make_presets(tomllib.loads(without_moderators), stages).named(None).gate is Gate.OFF
    assert make_presets(tomllib.loads(family), stages).named("family").gate is Gate.HOLD
    signed, sold = examples["docs/reference/access.md"]
    assert make_presets(tomllib.loads(sold), stages).named("agency").reserved
    assert make_presets(tomllib.loads(signed), stages).named("members").serve is Serve.SIGNED


def test_every_example_of_a_watermark_protects_the_clean_pictures() -> None:
    pages = (text for name, text in PAGES.items() if name != "docs/reference/extending.md")
    examples = [example for text in pages for example in blocks("toml", text)]
    examples.append((DOCS / "example/presets.toml").read_text())
    templates = [path.read_text() for path in PACKAGE.glob("site/init_templates/presets.toml")]
    examples += [re.sub(r"(?m)^# (?=\S+ = |\[)", "", text) for text in templates]  # uncommented
    presets = [table for example in examples for table in tomllib.loads(example).values()]
    watermarked = [table for table in presets if isinstance(table, dict) and table.get("watermark")]
    assert watermarked
    stages = {name: load(name) for name in PIPELINE}
    for table in watermarked:
        assert table["watermark"].get("unmarked") != "served", table
        # Only reading a file loads a logo, and a text from right to left needs FriBiDi.
        if table["watermark"].pop("image_file", None) or table["watermark"].get("text"):
            table["watermark"]["text"] = "an own text"
        assert make_site_presets({}, {"a": table}, stages).warnings == ()


def test_the_page_states_the_qualities_of_sizes() -> None:
    text = section(page("reference/pictures"), "On-demand sizes")
    rows = re.findall(r"(\d+) \| \1 \| (\d+) \| (\d+) \|", text)
    assert len(rows) == 3
    for quality, *others in (map(int, row) for row in rows):
        assert others == [equal_quality(quality, "jpeg", format_) for format_ in ("webp", "avif")]
    assert f"| {AVIF_QUALITY}, or {REDUCED_AVIF_QUALITY} from" in text


def test_the_guides_extend_the_file_of_a_site_one_after_the_other() -> None:
    stages = {name: load(name) for name in PIPELINE}
    text = (PACKAGE / "site/init_templates/presets.toml").read_text()
    for guide in ("build-an-app", "moderation", "text-in-pictures", "blurring"):
        for block in blocks("toml", page(f"guides/{guide}")):
            text = with_presets(text, block)
            presets = make_site_presets({}, tomllib.loads(text), stages)
    for name in ("default", "listing", "avatar", "race", "cars"):
        preset = presets.named(name)
        assert preset.gate is Gate.HOLD
        assert "email" in preset.stages["detect"]["review_text"]
        assert {"gun", "blade"} <= preset.stages["detect"]["rules"].keys()
        assert "pet" not in preset.stages["detect"]["rules"]
    assert "detect" not in presets.named("document").stages


def test_the_example_of_blurred_faces_works_by_itself() -> None:
    (example,) = re.findall(r"`(detect\.blur_faces = .*?)`", page("reference/detection"))
    stages = {name: load(name) for name in PIPELINE}
    preset = make_presets({"blurred": tomllib.loads(example)}, stages).named("blurred")
    assert len(preset.stages["detect"]["blur_faces"]) == 2


def test_the_example_of_blurred_plates_serves_only_its_copies() -> None:
    (example,) = blocks("toml", page("guides/blurring"))
    stages = {name: load(name) for name in PIPELINE}
    preset = make_presets(tomllib.loads(example), stages).named("cars")
    assert preset.withholds("original")
    assert not preset.withholds("640-blurred", "detect")


def test_the_example_of_inherited_restrictions_matches_its_table() -> None:
    text = section(page("reference/access"), "Who gets which picture")
    (agency,) = blocks("toml", text)
    (blurring,) = re.findall(r"`(detect\.blur_faces = .*?)`", text)
    stages = {name: load(name) for name in PIPELINE}
    preset = make_presets(tomllib.loads(agency + blurring), stages).named("agency")
    rows = re.findall(r"^\| .*`.*", text.partition(blurring)[2], re.MULTILINE)
    nobody, signed, everyone = ({*re.findall(r"`([\w-]+)`", row)} for row in rows)
    assert {"original", *nobody} <= {*preset.withheld} - {*preset.reserved}
    assert signed == {*preset.reserved}
    assert everyone.isdisjoint(preset.withheld)
