"""Write the schemas of models so that client generators understand them."""

import json
from typing import Any, Final

from pydantic.json_schema import GenerateJsonSchema, JsonSchemaValue
from pydantic_core import core_schema

DEFAULT: Final = "x-default"
"""Replaces ``default``, which makes a field required for openapi-typescript, and which the clients
of openapi-python-client always send, also with terms that exclude it."""

_BOUNDS: Final = {
    "ge": "minimum",
    "gt": "exclusiveMinimum",
    "le": "maximum",
    "lt": "exclusiveMaximum",
}


class ClientSchema(GenerateJsonSchema):
    """The schemas of bodies."""

    def generate_inner(self, schema: Any) -> JsonSchemaValue:
        """Rename bounds that Pydantic leaves under its own names, and describe the default."""
        described = {_BOUNDS.get(k, k): v for k, v in super().generate_inner(schema).items()}
        if schema["type"] == "model-field" and (default := described.get(DEFAULT)):
            shown = default if isinstance(default, str) else json.dumps(default)
            text = f"{described.get('description', '')} Default: `{shown}`."
            described["description"] = text.lstrip()
        return described

    def tuple_schema(self, schema: core_schema.TupleSchema) -> JsonSchemaValue:
        """Add ``items``, because many tools do not know ``prefixItems``."""
        return {"items": {}, **super().tuple_schema(schema)}

    def literal_schema(self, schema: core_schema.LiteralSchema) -> JsonSchemaValue:
        """Avoid a constant number, for which openapi-python-client writes invalid code."""
        described = super().literal_schema(schema)
        if isinstance(described.get("const"), int):
            described["enum"] = [described.pop("const")]
        return described

    def default_schema(self, schema: core_schema.WithDefaultSchema) -> JsonSchemaValue:
        """Rename the default; omit one of null, which only means that a field is optional."""
        described = super().default_schema(schema)
        if (default := described.pop("default", None)) is not None:
            described[DEFAULT] = default
        return described


class QuerySchema(ClientSchema):
    """The schemas of query parameters."""

    def nullable_schema(self, schema: core_schema.NullableSchema) -> JsonSchemaValue:
        """Omit null, which a query parameter cannot be."""
        return self.generate_inner(schema["schema"])
