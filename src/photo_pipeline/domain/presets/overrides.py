"""What a preset takes away from the table ``["*"]``, on purpose or by accident.

The functions take the tables as the file has them, so they find a key in any spelling.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

from pydantic import ValidationError

from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.domain.presets.spelling import respell
from photo_pipeline.domain.presets.warnings import PresetWarning
from photo_pipeline.text.user_input import find_word

_Keys = tuple[str, ...]  # the path of a value in a preset's table

_RULES: Final = ("detect", "rules")
_THRESHOLDS: Final = ("detect", "rule_thresholds")
_MIN_RULE: Final = ("detect", "min_rule")
_LOGO: Final = ("watermark", "image")  # reading the file turns a path in `image_file` into `image`
_LOGO_FILE: Final = ("watermark", "image_file")
_TEXT: Final = ("watermark", "text")
_CHECK_LISTS: Final = ("review_text", "review_words", "review_stages")
_BARE_KEY: Final = re.compile(r"[\w-]+", re.ASCII)  # TOML needs quotes around any other key


class TablePair(NamedTuple):
    """The lines of ``["*"]`` that apply to a preset, and the preset's own lines."""

    shared: Any
    own: Any


def without_declined(shared: Any, own: Any) -> TablePair:
    """Remove the shared logo and the shared rules that *own* declines, and the declining lines.

    A declined rule takes its shared threshold with it.
    """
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


def override_warnings(name: str, tables: TablePair) -> Iterator[PresetWarning]:
    """Yield a warning for each check or text that the preset *name* probably loses by accident."""
    own_lists = _check_lists(tables.own)
    for key, shared_entries in _check_lists(tables.shared).items():
        own_key = find_word(key, own_lists)
        if own_key is None:
            continue
        dropped = _missing(shared_entries, own_lists[own_key])
        added = _missing(own_lists[own_key], shared_entries)
        if dropped and added:  # a list that only drops entries is meant to
            others = f" and {len(dropped) - 1} more" if len(dropped) > 1 else ""
            yield PresetWarning(
                key=f"{name}.detect.{own_key}",
                problem='this list replaces the list in ["*"], '
                f"so the preset does not check for {dropped[0]!r}{others}",
                remedy="repeat the shared entries in this list",
            )
    yield from _threshold_warnings(name, tables)
    inherits_logo = _value(tables.shared, _LOGO) and not _value(tables.own, _LOGO)
    if inherits_logo and _value(tables.own, _TEXT):
        yield PresetWarning(
            key=f"{name}.watermark.text",
            problem='the logo in ["*"] is drawn instead of this text',
            remedy="add watermark.image = false to this preset, or remove the text",
        )


def _threshold_warnings(name: str, tables: TablePair) -> Iterator[PresetWarning]:
    """Yield a warning for each inherited threshold that is above the preset's own ``min_rule``."""
    if _value(tables.own, _MIN_RULE) is None:
        return
    min_rule = _parsed(tables.own, "min_rule")
    for rule, threshold in _parsed(tables.shared, "rule_thresholds").items():
        is_inherited = _value(tables.own, (*_THRESHOLDS, rule)) is None
        if is_inherited and threshold > min_rule:
            key = rule if _BARE_KEY.fullmatch(rule) else f'"{rule}"'
            yield PresetWarning(
                key=f"{name}.detect.min_rule",
                problem=f'the threshold {threshold:g} in ["*"] overrides it for the rule {rule!r}, '
                f"so the preset passes photos that {min_rule:g} would hold",
                remedy=f"add detect.rule_thresholds.{key} = {min_rule:g} to this preset",
            )


def _check_lists(table: Any) -> dict[str, Sequence[str]]:
    """Return the lists of checks in *table*, by their keys below ``detect``."""
    lists: dict[str, Sequence[str]] = {}
    for key in _CHECK_LISTS:
        lists[key] = _parsed(table, key)
    for name, phrases in _parsed(table, "rules").items():
        lists[f"rules.{name}"] = phrases
    return lists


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
