"""Normalize the spelling of keys and values in a presets file to that of the stage models.

Case, hyphens and American spellings make no difference: ``Bottom Right``, ``center``, ``license``.
"""

from collections.abc import Collection, Iterator, Mapping
from typing import Annotated, Any, Literal, get_args, get_origin

from photo_pipeline.domain.presets.validation import fields_of
from photo_pipeline.text.typed_text import find_word, split_list


def respell(value: Any, annotation: Any) -> Any:
    """Return *value* with keys, words and names as *annotation* wants them.

    Where a list belongs, a single value becomes one, and false an empty one. What is unknown stays
    as it is, for validation to report.
    """
    if get_origin(annotation) is tuple and Ellipsis in get_args(annotation):
        items = split_list(value) if isinstance(value, str) else value
        return [respell(item, get_args(annotation)[0]) for item in _as_list(items)]
    match value:
        case Mapping() if get_origin(annotation) not in (dict, Mapping):  # with keys of its own
            fields = fields_of(annotation)
            table = respell_keys(value, fields)
            return {key: respell(item, fields.get(key)) for key, item in table.items()}
        case str():
            words = [word for word in _leaves(annotation) if isinstance(word, str)]
            return find_word(value, words) or value
        case bool():
            return value
        case int() if str in (types := set(_leaves(annotation))) and not {int, float} & types:
            return str(value)
    return value


def _as_list(value: Any) -> list[Any]:
    if value is False:
        return []
    return value if isinstance(value, list) else [value]


def respell_keys(table: Mapping[str, Any], names: Collection[str]) -> dict[str, Any]:
    """Return *table* with its keys as *names* has them.

    If a key is there in two spellings, one stays as it is, and so is reported as unknown.
    """
    result: dict[str, Any] = {}
    for key, value in table.items():
        name = find_word(key, names) or key
        result[key if name in table or name in result else name] = value
    return result


def _leaves(annotation: Any) -> Iterator[Any]:
    """Yield the types and words of which *annotation* consists."""
    parts = get_args(annotation)
    if get_origin(annotation) is Literal:
        yield from parts
    elif parts:
        for part in parts[:1] if get_origin(annotation) is Annotated else parts:
            yield from _leaves(part)
    else:
        yield annotation
