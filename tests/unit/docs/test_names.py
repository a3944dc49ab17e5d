"""The settings, endpoints, metrics and other names that a page mentions exist."""

import json
import re
from collections.abc import Iterator

from photo_pipeline import errors
from photo_pipeline.api.contract.openapi.document import openapi_document
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.domain.pipeline import PIPELINE
from photo_pipeline.domain.presets.metadata import MetadataParameters
from photo_pipeline.domain.presets.rendition import RenditionParameters
from photo_pipeline.domain.status import EventType
from photo_pipeline.imaging.watermark.style import PhotoInputs
from photo_pipeline.metrics import Metrics
from photo_pipeline.settings import SECTIONS, read_settings
from photo_pipeline.stages import load
from support.manual import (
    ALL,
    first_cells,
    page,
)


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
