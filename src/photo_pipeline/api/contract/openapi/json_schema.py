"""Write the schemas of models so that client generators understand them."""

import json
from typing import Any, Final, override

from pydantic.json_schema import GenerateJsonSchema, JsonSchemaValue
from pydantic_core import core_schema

from photo_pipeline.domain.views.visitor import VisitorPhoto

DEFAULT: Final = "x-default"
"""Replaces ``default``, which code generators misread. openapi-typescript makes such a field
required, and openapi-python-client always sends it, even where it conflicts with other fields."""

_BOUNDS: Final = {
    "ge": "minimum",
    "gt": "exclusiveMinimum",
    "le": "maximum",
    "lt": "exclusiveMaximum",
}


class ClientSchema(GenerateJsonSchema):
    """The schemas of bodies."""

    @override
    def generate_inner(self, schema: Any) -> JsonSchemaValue:
        """Give Pydantic's bounds their JSON Schema names; add the default to the description."""
        pydantic_schema = super().generate_inner(schema)
        json_schema = {_BOUNDS.get(name, name): value for name, value in pydantic_schema.items()}
        default = json_schema.get(DEFAULT)
        if schema["type"] == "model-field" and default:
            default_text = default if isinstance(default, str) else json.dumps(default)
            text = f"{json_schema.get('description', '')} Default: `{default_text}`."
            json_schema["description"] = text.lstrip()
        return json_schema

    @override
    def tuple_schema(self, schema: core_schema.TupleSchema) -> JsonSchemaValue:
        """Add ``items``, because many tools do not know ``prefixItems``."""
        return {"items": {}, **super().tuple_schema(schema)}

    @override
    def literal_schema(self, schema: core_schema.LiteralSchema) -> JsonSchemaValue:
        """Avoid a constant number, for which openapi-python-client writes invalid code."""
        json_schema = super().literal_schema(schema)
        if isinstance(json_schema.get("const"), int):
            json_schema["enum"] = [json_schema.pop("const")]
        return json_schema

    @override
    def default_schema(self, schema: core_schema.WithDefaultSchema) -> JsonSchemaValue:
        """Rename ``default`` to DEFAULT. Omit a null default, which only means "optional"."""
        json_schema = super().default_schema(schema)
        if (default := json_schema.pop("default", None)) is not None:
            json_schema[DEFAULT] = default
        return json_schema


class VisitorSchema(ClientSchema):
    """The schemas for a visitor's key, which say more exactly what a photo has."""

    @override
    def model_schema(self, schema: core_schema.ModelSchema) -> JsonSchemaValue:
        """Require the fields that a photo always has. The others are missing instead of null."""
        json_schema = super().model_schema(schema)
        if schema["cls"] is not VisitorPhoto:
            return json_schema
        fields = VisitorPhoto.model_fields
        json_schema["required"] = [name for name in fields if fields[name].exclude_if is None]
        for name, described in json_schema["properties"].items():
            exclude_if = fields[name].exclude_if
            if exclude_if and exclude_if(None) and "anyOf" in described:
                options = [each for each in described.pop("anyOf") if each != {"type": "null"}]
                described.update(self.get_flattened_anyof(options))
        return json_schema


class QuerySchema(ClientSchema):
    """The schemas of query parameters."""

    @override
    def nullable_schema(self, schema: core_schema.NullableSchema) -> JsonSchemaValue:
        """Omit null, which a query parameter cannot be."""
        return self.generate_inner(schema["schema"])
