"""How a preset's own lines change the table ``["*"]``, where they do more than replace a value.

A preset loses a shared check only by asking for that. The functions take the tables as the file has
them, so they find a key in any spelling.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

from pydantic import ValidationError

from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.domain.presets.preset import is_usual
from photo_pipeline.domain.presets.spelling import respell
from photo_pipeline.domain.values.stage import Stage
from photo_pipeline.runtime.text.user_input import find_word

type _Keys = tuple[str, ...]  # the path of a value in a preset's table

_RULES: Final = ("detect", "rules")
_THRESHOLDS: Final = ("detect", "rule_thresholds")
_MIN_RULE: Final = ("detect", "min_rule")
_REVIEW_STAGES: Final = ("detect", "review_stages")
_LOGO: Final = ("watermark", "image")  # reading the file turns a path in `image_file` into `image`
_LOGO_FILE: Final = ("watermark", "image_file")
_TEXT: Final = ("watermark", "text")
_CHECK_LISTS: Final = ("review_text", "review_words", "review_stages")


class TablePair(NamedTuple):
    """The lines of ``["*"]`` that apply to a preset, and the preset's own lines."""

    shared: Any
    own: Any


def tables_to_merge(shared: Any, own: Any, stages: Mapping[str, Stage[Any]]) -> TablePair:
    """Return both tables in the form in which each value of *own* can replace the shared one."""
    tables = _without_declined(shared, _without_unused_checks(shared, own, stages))
    return TablePair(_without_higher_thresholds(tables), _with_shared_entries(tables, stages))


def _without_unused_checks(shared: Any, own: Any, stages: Mapping[str, Stage[Any]]) -> Any:
    """Return the own table, which skips the shared review stages if it skips ``detect``.

    Such a stage may send pictures to another service. It still runs if the preset names it, or may
    need the stage's renditions.
    """
    if _value(own, ("detect",)) is not False:
        return own
    for name in _entries(shared, _REVIEW_STAGES):
        if name not in stages or _value(own, (name,)) is not None:
            continue
        if not _makes_renditions(stages[name], _value(shared, (name,))):
            own = {**own, name: False}
    return own


def _makes_renditions(stage: Stage[Any], table: Any) -> bool:
    lines = table if isinstance(table, Mapping) else {}
    try:
        return bool(stage.writes(stage.typed(respell(lines, stage.parameters))))
    except ValidationError:  # validating the shared table reports that
        return True


def _without_declined(shared: Any, own: Any) -> TablePair:
    """Remove the shared logo and the shared rules that *own* declines, and the declining lines.

    A watermark's own text declines the logo. A declined rule takes its shared threshold with it.
    """
    if _value(own, _TEXT):
        shared = _without(shared, _LOGO)
    for logo in (_LOGO, _LOGO_FILE):
        if _value(own, logo) is False:
            shared = _without(shared, _LOGO)
            own = _without(own, logo)
    for keys in _declined_rules(shared, own):
        rule_name = keys[len(_RULES) :]  # empty for all rules
        shared = _without(shared, keys)
        shared = _without(shared, (*_THRESHOLDS, *rule_name))
        own = _without(own, keys)
    return TablePair(shared, own)


def _declined_rules(shared: Any, own: Any) -> Iterator[_Keys]:
    """Yield the path of each declined rule. ``rules = {}`` declines none, as it adds none."""
    rules = _value(own, _RULES)
    if _declines(rules):
        yield _RULES
    elif isinstance(rules, Mapping):
        for name, phrases in rules.items():
            is_shared = _value(shared, (*_RULES, name)) is not None
            if _declines(phrases) and is_shared:  # validation refuses a misspelt name
                yield (*_RULES, name)


def _declines(value: Any) -> bool:
    return value is False or value == []


def _without_higher_thresholds(tables: TablePair) -> Any:
    """Return the shared table without the thresholds that are above the preset's ``min_rule``."""
    shared, own = tables
    if _value(own, _MIN_RULE) is None:
        return shared
    min_rule = _parsed(own, "min_rule")
    for rule, threshold in _parsed(shared, "rule_thresholds").items():
        if threshold > min_rule:
            shared = _without(shared, (*_THRESHOLDS, rule))
    return shared


def _with_shared_entries(tables: TablePair, stages: Mapping[str, Stage[Any]]) -> Any:
    """Return the own table, in which each list of checks with a new entry has the shared ones too.

    A list without a new entry stays as it is, because it is meant to drop the others.
    """
    shared, own = tables
    for keys in _paths_of_check_lists(shared):
        shared_entries = _entries(shared, keys)
        own_entries = _entries(own, keys)
        if not _missing(own_entries, shared_entries):
            continue
        dropped = _missing(shared_entries, own_entries)
        if keys == _REVIEW_STAGES:
            dropped = [name for name in dropped if _runs_stage(tables, name, stages)]
        own = _with(own, keys, [*dropped, *own_entries])
    return own


def _runs_stage(tables: TablePair, name: str, stages: Mapping[str, Stage[Any]]) -> bool:
    for table in (tables.own, tables.shared):
        parameters = _value(table, (name,))
        if parameters is not None:
            return parameters is not False
    return name in stages and is_usual(name, stages[name])


def _paths_of_check_lists(table: Any) -> Iterator[_Keys]:
    for key in _CHECK_LISTS:
        yield "detect", key
    for rule in _parsed(table, "rules"):
        yield *_RULES, rule


def _entries(table: Any, keys: _Keys) -> Sequence[str]:
    """Return the list of checks at *keys*, which is empty if *table* has no valid one."""
    _, key, *rule = keys
    return _value(_parsed(table, key), tuple(rule)) or ()


def _parsed(table: Any, key: str) -> Any:
    """Return the value of ``detect.<key>`` in *table*, or the default if it has no valid value."""
    given = {key: _value(table, ("detect", key))}
    try:
        parameters = DetectParameters.model_validate(respell(given, DetectParameters))
    except ValidationError:
        parameters = DetectParameters()
    return getattr(parameters, key)


def _missing(entries: Sequence[str], others: Sequence[str]) -> list[str]:
    folded = {other.casefold() for other in others}
    return [entry for entry in entries if entry.casefold() not in folded]


def _value(table: Any, keys: _Keys) -> Any:
    """Return the value at *keys*, or None, which TOML does not have."""
    for key in keys:
        found = find_word(key, table) if isinstance(table, Mapping) else None
        if found is None:
            return None
        table = table[found]
    return table


def _without(table: Any, keys: _Keys) -> Any:
    """Return a copy of *table* without the value at *keys*."""
    found = find_word(keys[0], table) if isinstance(table, Mapping) else None
    if found is None:
        return table
    if len(keys) > 1:
        return {**table, found: _without(table[found], keys[1:])}
    return {key: value for key, value in table.items() if key != found}


def _with(table: Any, keys: _Keys, value: Any) -> Any:
    """Return a copy of *table*, which has a value at *keys*, with that value replaced."""
    if not keys:
        return value
    found = find_word(keys[0], table)
    return {**table, found: _with(table[found], keys[1:], value)}
