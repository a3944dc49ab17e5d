"""Read the responses and events of a newer service, which may have values that we do not know.

pydantic has no option for open enumerations. Opening the fields themselves would also open requests
and stored data, which share models with responses, and would slow down every response. So a second
validator is derived from a model's own, and runs only when that has refused the content.
"""

from enum import StrEnum
from functools import cache, partial
from numbers import Real
from typing import Any, ClassVar, Final, Self, override

from pydantic import BaseModel, ValidationError
from pydantic_core import SchemaValidator, core_schema

_UNKNOWN_CONTENT: Final = frozenset({"enum", "literal_error", "extra_forbidden"})  # error types

_Validate = core_schema.ValidatorFunctionWrapHandler


class TolerantModel(BaseModel, frozen=True):
    """A response or a message. Parsing keeps the unknown values of enumerations, at any depth.

    The constructor refuses them. A Literal with one value, such as the version of a message format,
    is no enumeration, and must match.
    """

    tolerant: ClassVar[bool] = True

    @classmethod
    @override
    def model_validate(cls, obj: Any, **options: Any) -> Self:
        try:
            return super().model_validate(obj, **options)
        except ValidationError as error:
            if not cls._tolerates(error):
                raise
        parsed: Self = _tolerant_validator(cls).validate_python(obj, **options)
        return parsed

    @classmethod
    @override
    def model_validate_json(cls, json_data: str | bytes | bytearray, **options: Any) -> Self:
        try:
            return super().model_validate_json(json_data, **options)
        except ValidationError as error:
            if not cls._tolerates(error):
                raise
        parsed: Self = _tolerant_validator(cls).validate_json(json_data, **options)
        return parsed

    @classmethod
    def _tolerates(cls, error: ValidationError) -> bool:
        return cls.tolerant and any(each["type"] in _UNKNOWN_CONTENT for each in error.errors())


@cache
def _tolerant_validator(model: type[BaseModel]) -> SchemaValidator:
    return SchemaValidator(_opened(model.__pydantic_core_schema__), {"title": model.__name__})


def _opened(schema: Any) -> Any:
    """Return a copy of a core *schema*, or of a part of it, with open enumerations."""
    if type(schema) is list:
        return [_opened(each) for each in schema]
    if type(schema) is dict:
        return _opened_node({key: _opened(value) for key, value in schema.items()})
    return schema


def _opened_node(node: dict[str, Any]) -> Any:
    wrap = partial(core_schema.no_info_wrap_validator_function, ref=node.get("ref"))
    match node:
        case {"type": "enum", "cls": enum}:
            return wrap(partial(_member, enum), node)
        case {"type": "literal", "expected": [known, _, *_]}:
            return wrap(partial(_literal, str if isinstance(known, str) else Real), node)
        case {"type": "model", "cls": model, "schema": fields}:
            # Given a schema of this type, pydantic would reuse the validator of the class.
            return wrap(partial(_construct, model), fields)
        case {"type": "model-fields"}:
            return {**node, "extra_behavior": "allow"}  # `_construct` keeps or drops them
        case _:
            return node


def _member(enum: type[StrEnum], value: Any, validate: _Validate) -> Any:
    try:
        return validate(value)
    except ValidationError:
        if not isinstance(value, str):
            raise
        return _unknown_member(enum, str(value))


def _unknown_member(enum: type[StrEnum], text: str) -> StrEnum:
    """Return *text* as an instance of *enum* that is none of its members.

    A plain string would lack ``value`` and ``name``, and pydantic would warn when it writes one.
    """
    member = str.__new__(enum, text)
    vars(member).update(
        _value_=text,
        _name_=text.upper().replace(".", "_"),
        __reduce_ex__=lambda _: (_unknown_member, (enum, text)),  # pickle would look for a member
    )
    return member


def _literal(expected_type: type, value: Any, validate: _Validate) -> Any:
    try:
        return validate(value)
    except ValidationError:
        if not isinstance(value, expected_type):
            raise
        return value


def _construct(model: type[BaseModel], value: Any, validate: _Validate) -> BaseModel:
    if isinstance(value, model):
        return value
    fields, unknown_fields, given_names = validate(value)
    if model.model_config.get("extra") == "allow":
        return model.model_construct(given_names, **fields, **unknown_fields)
    return model.model_construct(given_names - unknown_fields.keys(), **fields)
