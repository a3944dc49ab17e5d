import json
import re
import tomllib
from collections.abc import Iterator
from hashlib import sha256
from importlib.resources import files
from typing import Any

import pytest
from openapi_schema_validator import OAS31Validator
from openapi_spec_validator import OpenAPIV31SpecValidator

from photo_pipeline import __version__, errors
from photo_pipeline.api.contract.openapi.document import openapi_document
from photo_pipeline.api.contract.parts import EXAMPLES
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.domain.values.texts.fields import SENT

PROBLEM_JSON = "application/problem+json"

# Only workers and background tasks raise these, so no response has them.
WORKERS_ONLY = {
    errors.DecoderCrashedError.code,
    errors.SandboxUnavailableError.code,
    errors.ServiceUnavailableError.code,
    errors.StageTimeoutError.code,
    errors.WebhookFailedError.code,
    errors.WebhookGoneError.code,
}
# Problem codes without an error class.
WITHOUT_CLASS = {"bad_request", "internal", "method_not_allowed", "not_found"}


@pytest.fixture(scope="module")
def document() -> dict[str, Any]:
    parsed: dict[str, Any] = json.loads(openapi_document(all_endpoints(), with_keys=True))
    return parsed


def operations(document: dict[str, Any]) -> Iterator[tuple[str, str, dict[str, Any]]]:
    for path, item in document["paths"].items():
        for method, operation in item.items():
            yield method.upper(), path, operation


def bodies(operation: dict[str, Any]) -> Iterator[tuple[str, str, dict[str, Any]]]:
    for status, response in operation["responses"].items():
        for content_type, body in response.get("content", {}).items():
            yield status, content_type, body


def error_classes() -> Iterator[type[errors.PhotoPipelineError]]:
    pending: list[type[errors.PhotoPipelineError]] = [errors.PhotoPipelineError]
    while pending:
        cls = pending.pop()
        pending.extend(cls.__subclasses__())
        if cls.__module__ != errors.__name__:
            continue  # an error of the client, not of the API
        if cls.http_status != 500 and "code" in vars(cls) and cls.code not in WORKERS_ONLY:
            yield cls


@pytest.mark.slow
def test_is_valid_openapi(document: dict[str, Any]) -> None:
    faults = [str(fault) for fault in OpenAPIV31SpecValidator(document).iter_errors()]
    assert faults == []
    assert document["openapi"].startswith("3.1.")
    assert document["info"]["version"] == __version__
    assert document["servers"] == [{"url": "/"}]


def test_follows_redocly_and_spectral_rules(document: dict[str, Any]) -> None:
    """Rules of Redocly (security-defined) and Spectral (array-items)."""
    assert "security" in document
    arrays = [each for each in _schemas(document) if each.get("type") == "array"]
    assert len(arrays) > 10
    assert all("items" in each for each in arrays)


def test_generators_find_no_default_and_no_bound_of_pydantic(document: dict[str, Any]) -> None:
    parameters = [operation.get("parameters", []) for _, _, operation in operations(document)]
    fields = [each.get("properties", {}) for each in document["components"]["schemas"].values()]
    schemas = _schemas([parameters, [list(each.values()) for each in fields]])
    keywords = {key for each in schemas for key in each}
    assert not keywords & {"default", "ge", "gt", "le", "lt"}
    lifetime = document["components"]["schemas"]["UploadAddressBody"]["properties"]["lifetime_s"]
    assert (lifetime["minimum"], lifetime["x-default"]) == (1, 3600)
    assert lifetime["description"].endswith(" Default: `3600`.")


def _schemas(value: Any) -> Iterator[dict[str, Any]]:
    if isinstance(value, dict):
        yield value
    if isinstance(value, dict | list):
        for inner in value.values() if isinstance(value, dict) else value:
            yield from _schemas(inner)


def test_describes_every_problem_code(document: dict[str, Any]) -> None:
    described = set(re.findall(r"\| `(\w+)` \|", document["info"]["description"]))
    without_keys = json.loads(openapi_document(all_endpoints()))
    for _, _, operation in [*operations(document), *operations(without_keys)]:
        for _, content_type, body in bodies(operation):
            if content_type == PROBLEM_JSON:
                described |= set(body["examples"])
    assert described == {cls.code for cls in error_classes()} | WITHOUT_CLASS


def test_each_code_appears_with_its_status(document: dict[str, Any]) -> None:
    statuses = {cls.code: cls.http_status for cls in error_classes()}
    for _, path, operation in operations(document):
        for status, content_type, body in bodies(operation):
            if content_type == PROBLEM_JSON:
                for code, example in body["examples"].items():
                    assert example["value"]["code"] == code, path
                    assert example["value"]["status"] == int(status), path
                    assert statuses.get(code, int(status)) == int(status), path


def test_problem_details_are_one_line_without_markup(document: dict[str, Any]) -> None:
    for _, path, operation in operations(document):
        for _, content_type, body in bodies(operation):
            if content_type == PROBLEM_JSON:
                for code, example in body["examples"].items():
                    assert not re.search(r"[\n*]|``", example["value"]["detail"]), (path, code)


def test_503_has_retry_after(document: dict[str, Any]) -> None:
    for _, path, operation in operations(document):
        for status, content_type, _ in bodies(operation):
            if (status, content_type) == ("503", PROBLEM_JSON):
                assert "Retry-After" in operation["responses"]["503"]["headers"], path


def test_response_examples_match_their_schemas(document: dict[str, Any]) -> None:
    checked = 0
    for _, path, operation in operations(document):
        for status, _, body in bodies(operation):
            validator = OAS31Validator({**body["schema"], "components": document["components"]})
            values = [each["value"] for each in body.get("examples", {}).values()]
            values += [body["example"]] if "example" in body else []
            for value in values:
                assert [str(fault) for fault in validator.iter_errors(value)] == [], (path, status)
                checked += 1
    assert checked > 20


def test_recorded_responses_match_their_models() -> None:
    """If not, a model has changed: run tests/generators/record_examples.py."""
    used = {"streamStatus", "streamAll", "streamEvents 200", "getLiveness 200"}
    used |= {"getReadiness 200", "getReadiness 503"}  # the others without a model
    for endpoint in all_endpoints():
        for status, response in endpoint.responses.items():
            name = f"{endpoint.operation_id} {status}"
            if isinstance(response.content, type) and name in EXAMPLES:
                written = response.content.model_validate(EXAMPLES[name]).model_dump_json()
                assert json.loads(written) == EXAMPLES[name], name
                used.add(name)
    assert used == set(EXAMPLES)


def test_reprocess_example_names_a_shipped_preset(document: dict[str, Any]) -> None:
    request = document["paths"]["/photos/{id}/reprocess"]["post"]["requestBody"]
    example = request["content"]["application/json"]["examples"]["another preset"]["value"]
    shipped = tomllib.loads(files("photo_pipeline").joinpath("presets.toml").read_text())
    assert example["preset"] in shipped


def test_examples_keep_null_values(document: dict[str, Any]) -> None:
    response = document["paths"]["/status/{id}"]["get"]["responses"]["200"]
    assert response["content"]["application/json"]["example"]["error"] is None


def test_document_begins_with_upload_and_status(document: dict[str, Any]) -> None:
    assert list(document["paths"])[:2] == ["/upload/", "/status/{id}"]


def test_operation_ids_are_unique(document: dict[str, Any]) -> None:
    ids = [operation["operationId"] for _, _, operation in operations(document)]
    assert len(ids) == len(set(ids))


def test_upload_form_has_all_parts(document: dict[str, Any]) -> None:
    body = document["paths"]["/upload/"]["post"]["requestBody"]
    schema = body["content"]["multipart/form-data"]["schema"]
    assert set(schema["properties"]) == {
        "file",
        "preset",
        "focal_point",
        "metadata",
        "alt_text",
        *SENT,
        "sidecar",
        "owner",
        "folder",
        "private",
        "batch",
        "background",
    }
    assert schema["required"] == ["file"]
    focal_point = re.compile(schema["properties"]["focal_point"]["pattern"])
    assert all(focal_point.search(point) for point in ("", "0,1", "0.5,0.25", "1.0,0"))
    assert not any(focal_point.search(point) for point in ("0.5", "2,0", "-1,0", "a,b", "1.5,0"))


def test_stream_description_shows_valid_frames(document: dict[str, Any]) -> None:
    operation = document["paths"]["/ws/{id}"]["get"]
    assert "101" in operation["responses"]
    assert "StatusEvent" in document["components"]["schemas"]
    shown = [line for line in operation["description"].splitlines() if line.startswith("{")]
    validator = OAS31Validator(
        {**document["components"]["schemas"]["StatusEvent"], "components": document["components"]}
    )
    frames = [json.loads(line.replace("{…}", "{}")) for line in shown]
    assert frames[0]["type"] == "snapshot"
    for frame in frames[1:]:
        assert [str(fault) for fault in validator.iter_errors(frame)] == []


@pytest.mark.parametrize("library", ["preact", "swagger-ui", "tus-js-client"])
def test_vendored_files_match_their_readme(library: str) -> None:
    folder = files("photo_pipeline").joinpath("web", "vendor", library)
    readme = folder.joinpath("README.md").read_text()
    expected = dict(
        re.findall(r"^\| `(\S+)` \| [\d,]+ \| `([0-9a-f]{64})` \|$", readme, re.MULTILINE)
    )
    found = {
        each.name: sha256(each.read_bytes()).hexdigest()
        for each in folder.iterdir()
        if each.name != "README.md"
    }
    assert found == expected
