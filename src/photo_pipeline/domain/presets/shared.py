"""The table ``["*"]`` of a presets file, which has the defaults of the site's presets.

The tables are merged when the file is read, so a photo stores only the result.
"""

from collections.abc import Collection, Iterable, Mapping
from typing import Any, Final

from photo_pipeline.domain.presets.built_in import (
    holding_every_photo,
    holding_warning,
    with_shared_checks,
)
from photo_pipeline.domain.presets.overrides import TablePair, tables_to_merge
from photo_pipeline.domain.presets.preset import Presets, validate_presets
from photo_pipeline.domain.presets.warnings import PresetWarning
from photo_pipeline.domain.values.names import DEFAULT_PRESET, OWN_PRESETS
from photo_pipeline.domain.values.stage import Stage
from photo_pipeline.errors import InvalidPresetError
from photo_pipeline.runtime.text.user_input import find_word

Tables = Mapping[str, Any]

_SEPARATORS: Final = (".", ":")  # one of these follows the preset's name in an error


def make_site_presets(built_in: Tables, own: Tables, stages: Mapping[str, Stage[Any]]) -> Presets:
    """Like ``make_presets``, for the *built_in* presets and the tables of the site's *own* file.

    An own preset replaces a built-in one of the same name.
    """
    own = dict(own)
    shared = own.pop(OWN_PRESETS, {})
    if not isinstance(shared, Mapping):
        raise InvalidPresetError(f'{OWN_PRESETS}: must be one table, with the header ["*"]')
    if shared:
        own.setdefault(DEFAULT_PRESET, {})
    pairs = {name: tables_to_merge(shared, table, stages) for name, table in own.items()}
    merged = {name: _merged_preset(pair) for name, pair in pairs.items()}
    tables = {**built_in, **merged}
    not_replaced = [name for name in built_in if name not in own]
    for name in not_replaced:
        tables[name] = with_shared_checks(built_in[name], shared, stages)
    result = validate_presets(tables, stages)
    # Lines that suit the own presets may not suit a built-in one. The file must open anyway.
    unsuited = [name for name in not_replaced if name not in result.presets]
    if unsuited:
        tables |= {name: holding_every_photo(built_in[name], shared) for name in unsuited}
        result = validate_presets(tables, stages)
    # What the shared table gets wrong alone is reported once, and not for each preset.
    alone = validate_presets({DEFAULT_PRESET: shared}, stages)
    if result.errors:
        errors = (_attributed(error, alone.errors, tables) for error in result.errors)
        raise InvalidPresetError("; ".join(dict.fromkeys(errors)))
    warnings = _attributed_warnings(result.warnings, alone.warnings, tables)
    warnings += map(holding_warning, unsuited)
    return Presets(result.presets, warnings, own, gated_by_default=result.gated_by_default)


def _merged_preset(tables: TablePair) -> Any:
    shared, own = tables
    return _merged(shared, own) if isinstance(own, Mapping) else own  # validation refuses it


def _merged(shared: Any, own: Any) -> Any:
    """Merge two tables key by key, in any spelling. Every other value of *own* overrides."""
    if not isinstance(shared, Mapping):
        return own
    if own is True:  # `detect = true` turns the stage on, and must not drop its checks
        return shared
    if not isinstance(own, Mapping):
        return own
    merged = {key: value for key, value in shared.items() if find_word(key, own) is None}
    for key, value in own.items():
        shared_key = find_word(key, shared)
        merged[key] = value if shared_key is None else _merged(shared[shared_key], value)
    return merged


def _attributed(text: str, of_shared: Collection[str], names: Iterable[str]) -> str:
    """Put ``*`` in place of the preset that begins *text*, if the shared table has *text*."""
    for name in names:
        rest = text.removeprefix(name)
        if rest.startswith(_SEPARATORS) and DEFAULT_PRESET + rest in of_shared:
            return OWN_PRESETS + rest
    return text


def _attributed_warnings(
    warnings: Iterable[PresetWarning], of_shared: Collection[PresetWarning], tables: Tables
) -> list[PresetWarning]:
    shared_keys = [each.key for each in of_shared]
    renamed = (each._replace(key=_attributed(each.key, shared_keys, tables)) for each in warnings)
    return list(dict.fromkeys(renamed))
