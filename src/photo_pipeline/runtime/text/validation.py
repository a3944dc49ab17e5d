"""Plain messages for the validation errors of pydantic."""

import re
from collections.abc import Iterable, Iterator
from typing import Final, get_args

from pydantic import BaseModel, ValidationError
from pydantic.json_schema import SkipJsonSchema
from pydantic_core import ErrorDetails

_NETWORK: Final = "must be a network such as 10.0.0.0/8 or fd00::/8"
_MESSAGES: Final = {
    "bool_parsing": "must be true or false",
    "extra_forbidden": "is unknown",
    "ip_v4_network": _NETWORK,
    "ip_v6_network": _NETWORK,
    "missing": "is missing",
}
"""By pydantic error type, replacements for messages that only Python programmers understand."""

_MAX_ERRORS: Final = 5
_SUFFIX: Final = re.compile(r", unable to parse .*| after validation, not .*")


def describe_errors(error: ValidationError, model: type[BaseModel]) -> str:
    """Return the first errors in a JSON document or query, with their fields, in one line."""
    described = []
    for each in error.errors(include_url=False)[:_MAX_ERRORS]:
        field = ".".join(part for part in each["loc"] if isinstance(part, str)) or "body"
        if each["type"] == "extra_forbidden":
            message = unknown_field(_model_at(model, each["loc"][:-1]))
        else:
            message = validation_message(each)
        described.append(f"{field}: {message}")
    return "; ".join(described)


def _model_at(model: type[BaseModel], path: Iterable[str | int]) -> type[BaseModel]:
    """Return the model of the object at *path* in a document of *model*."""
    for part in path:  # it may also be an index or a key
        for name, field in model.model_fields.items():
            if part == (field.alias or name):
                model = next(models_in(field.annotation), model)
                break
    return model


def models_in(annotation: object) -> Iterator[type[BaseModel]]:
    """Yield the models in a type such as ``list[Model] | None``."""
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        yield annotation
    for argument in get_args(annotation):
        yield from models_in(argument)


def unknown_field(model: type[BaseModel]) -> str:
    names = (
        field.alias or name
        for name, field in model.model_fields.items()
        if not any(isinstance(each, SkipJsonSchema) for each in field.metadata)  # type: ignore[misc]
    )
    return f"is unknown; known: {', '.join(names)}"


def validation_message(error: ErrorDetails) -> str:
    """Return a message that says what is expected, such as ``must be a valid integer``."""
    message = _MESSAGES.get(error["type"], error["msg"]).removeprefix("Value error, ")
    if message.startswith("Value should have"):  # pydantic's words for a SecretStr
        message = message.replace("items", "characters")
    message = re.sub(r"^\w+ should ", "must ", message)  # such as "Input should be"
    return _SUFFIX.sub("", message)
