"""Respell the keys and values in a presets file as the stages' parameter models spell them.

Case, hyphens and American spellings make no difference: ``Bottom Right``, ``center``, ``license``.
"""

from collections.abc import Collection, Iterator, Mapping
from typing import Annotated, Any, Literal, get_args, get_origin

from photo_pipeline.domain.presets.keys import fields_of
from photo_pipeline.runtime.text.user_input import find_word, split_list


def respell(value: Any, annotation: Any) -> Any:
    """Return *value* with its keys and enum values spelt as in the type *annotation*.

    Where a list is expected, a single value becomes a list, and false becomes an empty list.
    Unknown keys and values stay unchanged, so that validation reports them.
    """
    if get_origin(annotation) is tuple and Ellipsis in get_args(annotation):  # tuple[X, ...]
        item_type = get_args(annotation)[0]
        items = split_list(value) if isinstance(value, str) else value
        return [respell(item, item_type) for item in _as_list(items)]
    match value:
        case Mapping() if get_origin(annotation) not in (dict, Mapping):  # a model with fixed keys
            fields = fields_of(annotation)
            table = respell_keys(value, fields)
            return {key: respell(item, fields.get(key)) for key, item in table.items()}
        case str():
            words = [word for word in _leaves(annotation) if isinstance(word, str)]
            return find_word(value, words) or value
        case int() if not isinstance(value, bool):  # such as the rendition name 640
            types = set(_leaves(annotation))
            wants_text = str in types and types.isdisjoint({int, float})
            return str(value) if wants_text else value
        case _:
            return value


def _as_list(value: Any) -> list[Any]:
    if value is False:
        return []
    return value if isinstance(value, list) else [value]


def respell_keys(table: Mapping[str, Any], names: Collection[str]) -> dict[str, Any]:
    """Return *table* with its keys spelt as in *names*.

    If a key occurs in two spellings, one stays unchanged, and validation reports it as unknown.
    """
    result: dict[str, Any] = {}
    for key, value in table.items():
        name = find_word(key, names) or key
        is_taken = name in table or name in result
        result[key if is_taken else name] = value
    return result


def _leaves(annotation: Any) -> Iterator[Any]:
    """Yield the plain types and literal values in *annotation*."""
    parts = get_args(annotation)
    if get_origin(annotation) is Literal:
        yield from parts
    elif get_origin(annotation) is Annotated:
        yield from _leaves(parts[0])  # the other parts are metadata
    elif parts:
        for part in parts:
            yield from _leaves(part)
    else:
        yield annotation
