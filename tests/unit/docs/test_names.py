"""The settings, endpoints, metrics and other names that a page mentions exist."""

import re

from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.status import EventType
from photo_pipeline.errors import error_class
from photo_pipeline.pipeline.stages import load
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.runtime.settings import SECTIONS
from support.manual import ALL, PAGES


def test_named_settings_exist() -> None:
    fields = {f"PHOTO_{name.upper()}" for each in SECTIONS.values() for name in each.model_fields}
    # The changelog also names deleted settings.
    manual = "\n".join(text for name, text in PAGES.items() if name != "CHANGELOG.md")
    named = set(re.findall(r"(?<!\.)\bPHOTO_[A-Z0-9_]+\b", manual))
    assert {name.removesuffix("_FILE") for name in named - fields} <= fields


def test_named_metrics_exist() -> None:
    metrics = {
        family.name + ("_total" if family.type == "counter" else "")
        for family in Metrics().registry.collect()
    }
    named = {name for name in re.findall(r"`(photo_\w+)`", ALL) if not error_class(name)}
    others = {"photo_events", "photo_pipeline", "photo_id", "photo_vectors"}
    assert named - others <= metrics


def test_named_endpoints_exist() -> None:
    named = set(re.findall(r"`((?:GET|POST|DELETE|PUT|PATCH) /[^`?]*)", ALL))
    named -= {"GET /review/{id}/original"}  # `original` is a value of `{rendition}` there
    assert named <= {endpoint.call for endpoint in all_endpoints() if endpoint.tag}


def test_named_events_exist() -> None:
    fields = {"photo.revision", "photo.public", "photo.moderation", "photo.py"}
    assert set(re.findall(r"`(photo\.\w+)`", ALL)) - fields <= set(map(str, EventType))


def test_named_preset_parameters_exist() -> None:
    fields = {name: set(load(name).parameters.model_fields) for name in PIPELINE}
    for stage, name in re.findall(r"`(resize|watermark|detect)\.([a-z_]+)", ALL):
        assert name in {*fields[stage], "font_files", "image_file"}, (stage, name)
