"""Build JSON documents that refer to Pydantic models by their schemas."""

import json
from typing import Any, Final

from pydantic import BaseModel
from pydantic.json_schema import GenerateJsonSchema, models_json_schema

Json = dict[str, Any]

SCHEMAS: Final = "#/components/schemas/"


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
    return resolved
