"""The parameters of presets, from their models. Fields marked as ``Internal`` are left out."""

import inspect
import json
from collections.abc import Iterable, Iterator

from docs.generate.markdown import anchor, code, prose, table
from docs.generate.source import field_doc
from pydantic import BaseModel

from photo_pipeline.api.contract.schemas import Json
from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.domain.presets.encoding import Encoding
from photo_pipeline.domain.presets.keys import documented_keys, is_internal
from photo_pipeline.domain.presets.metadata import MetadataParameters
from photo_pipeline.domain.presets.preset import OWN_KEYS, Preset
from photo_pipeline.domain.presets.rendition import RenditionParameters
from photo_pipeline.domain.presets.resize import ResizeParameters
from photo_pipeline.imaging.watermark.style import Tile
from photo_pipeline.pipeline.stages.watermark import OwnLook, WatermarkParameters

_SECTIONS: dict[type[BaseModel], str] = {
    ResizeParameters: "resize",
    RenditionParameters: "resize.renditions",
    MetadataParameters: "resize.metadata",
    WatermarkParameters: "watermark",
    OwnLook: "watermark.renditions",
    Tile: "watermark.tile",
    DetectParameters: "detect",
    Encoding: "Encoding",
}
_HEADINGS = {model.__name__: heading for model, heading in _SECTIONS.items()}


def blocks() -> Iterator[str]:
    """Yield the page."""
    yield "# Preset parameters"
    yield prose(
        "This page lists every key of a presets file. To write and load such a file, see "
        "docs/reference/presets.md. Keys that you leave out have their defaults."
    )
    yield "## Top-level keys"
    yield prose(
        "A preset has these keys, and a table for each stage: `resize`, `watermark` and `detect`. "
        "To skip a stage, set it to `false`."
    )
    yield _table(Preset, OWN_KEYS)
    for model, heading in _SECTIONS.items():
        yield f"## {heading}"
        yield prose(inspect.getdoc(model))
        if model is OwnLook:
            yield prose(f"The table takes {code(*documented_keys(model))}.")
        elif model is RenditionParameters:
            yield _table(model, inspect.get_annotations(model))
            yield prose(f"It also takes the [encoding](#encoding): {code(*Encoding.model_fields)}.")
        else:
            yield _table(model, model.model_fields)


def _table(model: type[BaseModel], names: Iterable[str]) -> str:
    schema = model.model_json_schema()
    rows = []
    for name in sorted(names):
        if not is_internal(model.model_fields[name]):
            text, default = field_doc(model, name)
            values = _values(schema["properties"][name], schema.get("$defs", {}))
            rows.append((code(name), values, default or _default(model, name), text))
    return table(("Key", "Values", "Default", "Description"), rows)


def _default(model: type[BaseModel], name: str) -> str:
    field = model.model_fields[name]
    if field.is_required():
        return "required"
    value = field.get_default(call_default_factory=True)
    is_empty = value in (None, "", (), {}) or isinstance(value, BaseModel)
    return "" if is_empty else _toml(value)


def _toml(value: object) -> str:
    return code(json.dumps(value, ensure_ascii=False))


def _values(field: Json, definitions: Json) -> str:
    """Describe the values that a field accepts."""
    if name := field.get("$ref", "").rpartition("/")[2]:
        if "properties" in definitions[name]:
            return f"[table](#{anchor(_HEADINGS[name])})"
        field = definitions[name]
    if choices := field.get("anyOf") or field.get("oneOf"):
        return " or ".join(_values(c, definitions) for c in choices if c.get("type") != "null")
    if "enum" in field or "const" in field:
        return ", ".join(map(_toml, field.get("enum", [field.get("const")])))
    if field["type"] == "array":
        return _list(field, definitions)
    if "maximum" in field:
        return f"{field['minimum']:g} to {field['maximum']:g}"
    return {"object": "table", "string": "text"}.get(field["type"], field["type"])


def _list(field: Json, definitions: Json) -> str:
    if "prefixItems" in field:
        return f"[{', '.join(_values(each, definitions) for each in field['prefixItems'])}]"
    most = f" (at most {field['maxItems']})" if "maxItems" in field else ""
    return f"list of {_values(field['items'], definitions)}{most}"
