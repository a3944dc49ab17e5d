"""Validate Kubernetes objects as strictly as a server.

Custom resources are checked against the CustomResourceDefinitions in the folder ``CRD_DIR``: YAML
files as the operators publish them. Without it, cloudcoil's packages cover KEDA and Prometheus.
"""

import json
import os
from collections.abc import Iterator
from functools import cache
from importlib import import_module
from pathlib import Path
from typing import Any, Final

import jsonschema
import kubernetes_validate
import pydantic
import pytest
import yaml

from support.deployment.manifests import Object

LATEST: Final[str] = kubernetes_validate.latest_version()
"""The newest Kubernetes whose schemas are known."""

PACKAGES: Final = {
    "keda.sh/v1alpha1": "cloudcoil.models.keda.v1alpha1",
    "monitoring.coreos.com/v1": "cloudcoil.models.prometheus_operator.v1",
}

# Keywords of Kubernetes alone, or with another meaning than in JSON Schema.
_UNKNOWN: Final = frozenset({"nullable", "format", "example", "default"})


def check_core(thing: Object, version: str = LATEST) -> None:
    """Raise if an object of Kubernetes' own kinds is not valid in this version."""
    _check_once(json.dumps(thing, sort_keys=True), version)


@cache
def _check_once(text: str, version: str) -> None:
    """Validate each object once, because the overlays have most objects in common."""
    kubernetes_validate.validate(json.loads(text), version, strict=True)


def faults(thing: Object) -> list[str]:
    """Return the errors of a custom resource, unknown fields included; skip without a schema."""
    version, kind = thing["apiVersion"], thing["kind"]
    if schema := _definitions(os.environ.get("CRD_DIR")).get((version, kind)):
        return list(_schema_faults(thing, schema))
    if version not in PACKAGES:
        pytest.skip(f"{kind} is NOT CHECKED: set CRD_DIR to a folder with its operator's CRD")
    return _model_faults(thing, getattr(import_module(PACKAGES[version]), kind))


@cache
def _definitions(folder: str | None) -> dict[tuple[str, str], Any]:
    """Return the schemas in *folder* by API version and kind."""
    paths = (
        [path for path in Path(folder).iterdir() if path.suffix in {".yaml", ".yml"}]
        if folder
        else []
    )
    documents = (each for path in paths for each in yaml.safe_load_all(path.read_text()) if each)
    specs = [each["spec"] for each in documents if each["kind"] == "CustomResourceDefinition"]
    return {
        (f"{spec['group']}/{version['name']}", spec["names"]["kind"]): version["schema"][
            "openAPIV3Schema"
        ]
        for spec in specs
        for version in spec["versions"]
    }


def _model_faults(thing: Object, model: type[pydantic.BaseModel]) -> list[str]:
    try:
        model.model_validate_json(json.dumps(thing), strict=True, extra="forbid", by_name=False)
    except pydantic.ValidationError as error:
        return [f"{each['loc']}: {each['msg']}" for each in error.errors()]
    return []


def _schema_faults(thing: Object, structural: Any) -> Iterator[str]:
    schema = _strict(structural)
    schema["properties"] |= {"apiVersion": {}, "kind": {}, "metadata": {}}
    for error in jsonschema.Draft202012Validator(schema).iter_errors(thing):
        yield f"{error.json_path}: {error.message}"


def _strict(schema: Any) -> Any:
    """Turn a structural schema into a JSON schema that refuses unknown fields."""
    if not isinstance(schema, dict):
        return schema
    strict = {k: v for k, v in schema.items() if k not in _UNKNOWN and not k.startswith("x-")}
    if "properties" in schema:
        strict["properties"] = {k: _strict(v) for k, v in schema["properties"].items()}
    for key in ("items", "additionalProperties"):
        if key in schema:
            strict[key] = _strict(schema[key])
    free = schema.get("x-kubernetes-preserve-unknown-fields") or "additionalProperties" in schema
    if "properties" in schema and not free:
        strict["additionalProperties"] = False
    if schema.get("x-kubernetes-int-or-string"):
        strict.pop("type", None)
        strict["anyOf"] = [{"type": "integer"}, {"type": "string"}]
    if schema.get("nullable") and "type" in strict:
        strict["type"] = [strict["type"], "null"]
    return strict
