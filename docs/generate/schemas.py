"""Describe the JSON schemas of the OpenAPI document as tables."""

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from functools import cache

from docs.generate.markdown import anchor, code, prose, table

from photo_pipeline.api.contract.openapi.document import openapi_document
from photo_pipeline.api.contract.schemas import Json
from photo_pipeline.api.endpoints import all_endpoints

Pages = Mapping[str, str]
"""The page that describes a schema, by the schema's name; others are on the same page."""


@cache
def openapi(*, with_keys: bool = True) -> Json:
    """Return the document that a service serves at ``/openapi.json``."""
    return json.loads(openapi_document(all_endpoints(), with_keys=with_keys))


def schema(name: str) -> Json:
    """Return the schema with this name."""
    return openapi()["components"]["schemas"][name]


def resolved(described: Json) -> Json:
    """Return the schema to which *described* refers, or *described* itself."""
    return schema(described["$ref"].rpartition("/")[2]) if "$ref" in described else described


def objects_in(described: Json, found: tuple[str, ...] = ()) -> tuple[str, ...]:
    """Return the names of the objects that *described* refers to, at any depth, after *found*."""
    for name in re.findall(r"#/components/schemas/(\w+)", json.dumps(described)):
        if name not in found and "properties" in schema(name):
            found = objects_in(schema(name), (*found, name))
    return found


def type_of(described: Json, pages: Pages) -> str:
    """Return a type in words, with links to objects."""
    own = resolved(described)
    if own is not described and "properties" in own:
        name = described["$ref"].rpartition("/")[2]
        return f"[{name}]({pages.get(name, '')}#{anchor(name)})"
    if choices := own.get("anyOf") or own.get("oneOf"):
        return " or ".join(dict.fromkeys(type_of(each, pages) for each in choices))
    if "enum" in own or "const" in own:
        return code(*own.get("enum", [own.get("const")]))
    if items := own.get("items") or own.get("prefixItems", [None])[0]:
        return f"array of {type_of(items, pages)}"
    if isinstance(values := own.get("additionalProperties"), dict):
        return f"map of {type_of(values, pages)}"
    return {"date-time": "time", "binary": "file"}.get(own.get("format"), own.get("type", "any"))


def description(field: Json) -> str:
    """Return the description of a field, or else that of its type."""
    return field.get("description") or resolved(field).get("description", "").partition("\n")[0]


def field_table(fields: Json, pages: Pages, required: Iterable[str] = ()) -> str:
    """Return a table of *fields*, which are the properties of a schema."""
    rows = [
        (
            code(name),
            type_of(field, pages),
            ("Required. " if name in required else "") + description(field),
        )
        for name, field in fields.items()
    ]
    return table(("Field", "Type", "Description"), rows)


def object_sections(names: Iterable[str], pages: Pages) -> Iterator[str]:
    """Yield a section for each of these objects."""
    for name in names:
        yield f"### {name}"
        yield prose(schema(name).get("description", ""))
        yield field_table(schema(name)["properties"], pages)
