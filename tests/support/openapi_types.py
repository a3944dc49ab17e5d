"""Write the schemas of the OpenAPI document as TypeScript types: ``openapi_types.py FILE``.

Unlike openapi-typescript it writes global names, which JSDoc comments can use without an import.
"""

import json
import sys
from pathlib import Path

from photo_pipeline.api.contract.openapi.document import openapi_document
from photo_pipeline.api.endpoints import all_endpoints


def typescript(schema: dict | bool) -> str:  # noqa: PLR0911
    """Return the TypeScript type of a JSON Schema."""
    match schema:
        case {"$ref": reference}:
            return reference.rpartition("/")[2]
        case {"const": value}:
            return json.dumps(value)
        case {"enum": values}:
            return " | ".join(map(json.dumps, values))
        case {"properties": properties}:
            required = schema.get("required", ())
            fields = (
                f"{json.dumps(name)}{'' if name in required else '?'}: {typescript(field)}"
                for name, field in properties.items()
            )
            return f"{{ {'; '.join(fields)} }}"
        case {"anyOf": options} | {"oneOf": options}:
            return " | ".join(map(typescript, options))
        case {"type": "object"}:
            return f"Record<string, {typescript(schema.get('additionalProperties', True))}>"
        case {"type": "array"}:
            return f"Array<{typescript(schema.get('items', True))}>"
        case {"type": "string" | "number" | "integer" | "boolean" | "null" as name}:
            return "number" if name == "integer" else name
    return "any"


if __name__ == "__main__":
    schemas = json.loads(openapi_document(all_endpoints()))["components"]["schemas"]
    types = "".join(f"  type {name} = {typescript(each)};\n" for name, each in schemas.items())
    target = Path(sys.argv[1])
    target.parent.mkdir(exist_ok=True)
    target.write_text(f"declare namespace Api {{\n{types}}}\n")
