"""Parse query strings and small JSON bodies with Pydantic models."""

import json
import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Annotated, Any, Final, TypeVar, get_origin

from aiohttp import http_exceptions, web
from pydantic import BaseModel, BeforeValidator, ValidationError
from pydantic.fields import FieldInfo
from pydantic_core import CoreSchema, core_schema

from photo_pipeline.errors import BodyTooLargeError, InvalidQueryError, InvalidRequestError
from photo_pipeline.runtime.text import user_input
from photo_pipeline.runtime.text.validation import describe_errors, unknown_field

BODY_BYTES: Final = 4096  # the default limit of a JSON body: enough for a few short names
MAX_VALUES: Final = 50  # per parameter; with more, MongoDB would sort instead of using an index

ANY_NAME: Final = "KEY"
"""A placeholder at the end of a parameter name, as in ``metadata.KEY``."""

_INDEX: Final = re.compile(r"\[[0-9]*\]$")
"""axios, jQuery and PHP append ``[]`` or ``[0]`` to a parameter that has several values."""

_CACHE_BUSTERS: Final = frozenset({"_", "_dc", "_t", "cb", "nocache", "rand", "random", "t", "ts"})
"""Parameters that programs and libraries such as jQuery add, to bypass caches."""

_COMPARISON: Final = re.compile(r"[<>]|![\s=]*$")
"""A query has no operators: ``metadata.stars>=4`` would select the value 4 of ``stars>``."""

PRIVATE: Final = "private"
_PRIVATE_NAME: Final = re.compile(r"private(?:\[[0-9]*\])?", re.IGNORECASE)
"""This must not match ``_private``, which Spring sends as ``on`` even for an unticked checkbox."""

_RESTRICTIONS: Final[Mapping[str, Callable[[str], bool]]] = {
    "public": user_input.is_true,
    "dry_run": user_input.is_true,
    "view": lambda value: user_input.find_word(value, ["visitor"]) is not None,
}
"""By parameter, the test for the value that overrides all others if the parameter is repeated.

A back end may append ``public=true`` to a visitor's query, which must not be able to lift it.
"""


def read_query[Model: BaseModel](request: web.Request, model: type[Model]) -> Model:
    return parse_query(request.query.items(), model)


def parse_query[Model: BaseModel](
    parameters: Iterable[tuple[str, str]], model: type[Model], *, exact: bool = False
) -> Model:
    """Parse names and values of a query as *model*, or raise InvalidRequestError.

    A tuple field, such as ``Several``, gets all values of a repeated parameter. Other fields get
    the first value, unless another value is one of the _RESTRICTIONS. Unknown parameters are
    refused if *model* forbids them or if they resemble a known one, because an ignored filter gives
    wrong results. With *exact*, a repeated value for a non-tuple field is refused, and cache
    busters count as unknown parameters.
    """
    fields = {field.alias or name: field for name, field in model.model_fields.items()}
    wildcard = next((name for name in fields if name.endswith(ANY_NAME)), None)  # metadata.KEY
    forbids_unknown = model.model_config.get("extra") == "forbid"
    values: defaultdict[str, list[str]] = defaultdict(list)
    wildcard_values: defaultdict[str, list[str]] = defaultdict(list)  # by KEY
    for raw_name, value in parameters:
        wildcard_pair = _parse_wildcard_parameter(wildcard, raw_name, value) if wildcard else None
        if wildcard_pair:
            key, key_value = wildcard_pair
            _refuse_comparison(key)
            wildcard_values[key].append(key_value)
            continue
        name = find_parameter(raw_name, fields)
        if name is not None:
            values[name].append(value)
            continue
        if not exact and raw_name in _CACHE_BUSTERS:
            continue
        if forbids_unknown or _resembles_field(raw_name, fields):
            raise InvalidQueryError(f"{raw_name}: {unknown_field(model)}")

    data = _field_values(values, fields, exact=exact)
    if wildcard and wildcard_values:
        data[wildcard] = wildcard_values
    try:
        return model.model_validate(data)
    except ValidationError as error:
        raise InvalidQueryError(describe_errors(error, model)) from error


def _refuse_comparison(name: str) -> None:
    if _COMPARISON.search(name):
        remedy = "repeat the term for each value that you want"
        raise InvalidQueryError(f"{name}: a term cannot compare or exclude; {remedy}")


def find_parameter(raw_name: str, names: Iterable[str]) -> str | None:
    """Return which of *names* the parameter *raw_name* is, in any spelling and with any index."""
    return user_input.find_word(_INDEX.sub("", raw_name), names)


def _resembles_field(name: str, fields: Mapping[str, FieldInfo]) -> bool:
    return bool(user_input.find_similar(name, fields, cutoff=user_input.MIN_SIMILARITY))


def _field_values(
    values: Mapping[str, list[str]], fields: Mapping[str, FieldInfo], *, exact: bool
) -> dict[str, object]:
    """Return all *values* of each tuple field, and one value of every other field."""
    data: dict[str, object] = {}
    for name, sent in values.items():
        if get_origin(fields[name].annotation) is tuple:
            data[name] = sent
        elif exact and len(sent) > 1:
            raise InvalidQueryError(f"{name}: must have one value")
        else:
            data[name] = _prevailing_value(name, sent)
    return data


def _prevailing_value(name: str, sent: list[str]) -> str:
    """Return the value of the parameter *name* that is a restriction, or else the first value."""
    if is_restriction := _RESTRICTIONS.get(name):
        for value in sent:
            if is_restriction(value):
                return user_input.clean(value)
    return sent[0]


def is_private_name(name: str) -> bool:
    """Return whether *name* is ``private`` in any letter case, with or without ``[]``."""
    return _PRIVATE_NAME.fullmatch(name) is not None


def private_parameters(request: web.Request) -> Iterator[tuple[str, str]]:
    """Yield name and value of each ``private`` in the query. Without a value, it is true."""
    for name, value in request.query.items():
        if is_private_name(name):
            yield name, value or "true"


def _parse_wildcard_parameter(wildcard: str, raw: str, value: str) -> tuple[str, str] | None:
    """Return key and value if the parameter *raw* belongs to *wildcard*, such as ``term.KEY``.

    ``term.a.b=7``, ``term[a][b]=7`` and ``term=a.b=7`` all give ``("a.b", "7")``.
    """
    term = wildcard.removesuffix(f".{ANY_NAME}")
    if raw.startswith(f"{term}."):
        return raw.removeprefix(f"{term}."), value
    without_index = _INDEX.sub("", raw)
    found = re.fullmatch(rf"{term}(?P<brackets>(?:\[[^][]+\])*)", without_index)
    if found is None:
        return None
    if brackets := found["brackets"]:
        return brackets[1:-1].replace("][", "."), value
    name, has_value, value = value.partition("=")
    if not (name and has_value):
        raise InvalidQueryError(f"{term}: must be NAME=VALUE, such as order=7")
    return name, value


async def read_body[Model: BaseModel](
    request: web.Request, model: type[Model], *, limit: int = BODY_BYTES
) -> Model:
    """Parse the JSON body, of at most *limit* bytes, as *model*; an empty body counts as ``{}``.

    If *model* has the field ``private``, any true value in the body or the query sets it.
    Raises BodyTooLargeError or InvalidRequestError.
    """
    with body_errors():
        body = await request.content.read(limit + 1)
        while len(body) <= limit:
            more = await request.content.read(limit)
            if not more:
                break
            body += more
    if len(body) > limit:
        raise BodyTooLargeError(f"the request body is larger than {limit} bytes")
    try:
        text = user_input.decode_text(body).strip() or "{}"
        parsed = model.model_validate_json(text)
        if PRIVATE in model.model_fields and _has_true_private(request, text):
            return parsed.model_copy(update={PRIVATE: True})
    except ValidationError as error:
        raise InvalidRequestError(
            f"invalid request body: {describe_errors(error, model)}"
        ) from error
    except ValueError as error:
        raise InvalidRequestError(f"the request body {error}") from None
    return parsed


def _has_true_private(request: web.Request, json_object: str) -> bool:
    members = json.loads(json_object, object_pairs_hook=list)  # pydantic drops repeated names
    values = [str(value) for name, value in members if is_private_name(name)]
    values += [value for _, value in private_parameters(request)]
    return any(map(user_input.is_true, values))


@contextmanager
def body_errors() -> Iterator[None]:
    """Turn errors of aiohttp about a malformed body into InvalidRequestError."""
    try:
        yield
    except web.RequestPayloadError as error:
        cause = error.__cause__
        if isinstance(cause, http_exceptions.ContentEncodingError):
            message = "the body is not encoded as Content-Encoding says"
        else:
            message = f"malformed body: {getattr(cause, 'message', error)}"
        raise InvalidRequestError(message) from error


def splitting(limit: int) -> BeforeValidator:
    """Split the values of a parameter at commas and semicolons, and accept at most *limit*."""

    def split(values: list[str]) -> list[str]:
        parts = [part for value in values for part in re.split("[,;]", value)]
        if len(parts) > limit:
            raise ValueError(f"must have at most {limit} values")
        return parts

    return BeforeValidator(split)


T = TypeVar("T")  # pydantic would treat a `type` statement as a schema of its own
Several = Annotated[tuple[T, ...], splitting(MAX_VALUES)]
"""The values of a repeated parameter, or of a list such as ``done,failed``."""


def matching(pattern: str, expected: str) -> BeforeValidator:
    """Require a whole string to match *pattern*; the error says that it must be *expected*.

    Numbers need this too, because Pydantic accepts ``+5``, ``5_0`` and ``5.0`` as the integer 5.
    """
    compiled = re.compile(pattern, re.ASCII)

    def check(value: str) -> str:
        value = user_input.clean(value)
        if compiled.fullmatch(value) is None:
            raise ValueError(f"must be {expected}")
        return value

    return BeforeValidator(check)


WHOLE_NUMBER: Final = matching("[0-9]{1,4}", "a whole number")


@dataclass(frozen=True, slots=True)
class OneOf:
    """Accept one of *names* in any spelling. Unlike a ``Literal``, the names may be computed."""

    names: Iterable[str]

    def __get_pydantic_core_schema__(
        self, source: Any, handler: Callable[[Any], CoreSchema]
    ) -> CoreSchema:
        """Return the schema of the values, which Pydantic also shows as an enumeration."""
        names = [str(name) for name in self.names]

        def parse(value: Any) -> Any:  # from a query or a JSON body
            return user_input.parse_word(value, names) if isinstance(value, str) else value

        return core_schema.no_info_before_validator_function(
            parse, core_schema.literal_schema(names)
        )
