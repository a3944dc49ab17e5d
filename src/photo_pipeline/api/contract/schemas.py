"""Build JSON documents that refer to Pydantic models by their schemas."""

import json
from typing import Any, Final, cast

from pydantic import BaseModel
from pydantic.json_schema import GenerateJsonSchema, models_json_schema

Json = dict[str, Any]

SCHEMAS: Final = "#/components/schemas/"

RELEASED_NAMES: Final = {
    "DryRunError": "TrialError",
    "DryRunMessage": "TrialMessage",
    "DryRunResponse": "TrialAnswer",
}
"""Renamed models keep their schema names, because generated clients use them."""


def with_schemas(
    document: Json, *more: type[BaseModel], generator: type[GenerateJsonSchema] = GenerateJsonSchema
) -> Json:
    """Replace each model class in *document* by a reference, and add all schemas.

    *more* are models that only the text of the document mentions.
    """
    models = dict.fromkeys(more)  # used as an ordered set

    def refer(model: type[BaseModel]) -> Json:
        models[model] = None
        return {"$ref": f"{SCHEMAS}{model.__name__}"}

    # json.dumps calls refer for each value that is not JSON, which here means each model class.
    resolved: Json = json.loads(json.dumps(document, default=refer))
    # The mode "serialization" would give less detailed schemas than "validation".
    _, schemas = models_json_schema(
        [(model, "validation") for model in models],
        ref_template=f"{SCHEMAS}{{model}}",
        schema_generator=generator,
    )
    components = resolved.setdefault("components", {})
    components["schemas"] = {**schemas["$defs"], **components.get("schemas", {})}
    text = json.dumps(resolved)
    for name, released in RELEASED_NAMES.items():
        # With the closing quote, the name matches at the end of a key, a title or a reference.
        text = text.replace(f'{name}"', f'{released}"')
    return cast("Json", json.loads(text))
