"""Read the settings from ``PHOTO_…`` environment variables, and from the settings file.

All errors are reported together, without the values, because these may be secrets.
pydantic-settings lacks ``_FILE`` variables and suggestions for misspelt names, so this module feeds
the pydantic models itself.
"""

import os
import re
from collections.abc import Iterable, Iterator, Mapping
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple

from pydantic import ValidationError
from pydantic_core import ErrorDetails

from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.settings.sections import SECTIONS, Section, Settings
from photo_pipeline.runtime.settings.settings_file import parse_settings_file
from photo_pipeline.runtime.settings.url_in_file import UrlInFile
from photo_pipeline.runtime.text.user_input import clean, decode_text, find_similar, split_list
from photo_pipeline.runtime.text.validation import validation_message

PREFIX: Final = "PHOTO_"
FILE_SUFFIX: Final = "_FILE"
SETTINGS_FILE: Final = f"{PREFIX}SETTINGS_FILE"
S3_KEY_PREFIX: Final = f"{PREFIX}S3_"

# Kubernetes sets such variables for every Service in the namespace. For a Service called "photo" or
# "photo-http", they look like settings.
_SERVICE_LINK: Final = re.compile(
    rf"{PREFIX}(\w+_)?(SERVICE_(HOST|PORT)(_\w+)?=|PORT_\d+_\w+=|PORT=(tcp|udp|sctp)://)"
)

_DELETED_FIELDS: Final = frozenset({"safeguards", "strict_defaults", "hiding_events"})
"""Stored settings files and backups set these, and an unknown variable would stop every role."""

_URLS_WITH_PASSWORDS: Final = frozenset({"amqp_url", "mongo_url"})
_MAY_BE_EMPTY: Final = f"{PREFIX}ASPECT_RATIOS"  # for other variables, empty means not set

_GATED_MAX_AGE_WITH_PURGES: Final = "5m"
"""It is short, because a further cache in front of the purged one may get no purge."""

type Environment = Mapping[str, str]

_FIELDS: Final = {
    name: field for section in SECTIONS.values() for name, field in section.model_fields.items()
}


class _SetVariable(NamedTuple):
    """A variable that is set. With ``is_file``, its ``value`` is the path of a file."""

    name: str
    field: str
    value: str
    is_file: bool


def read_settings(environment: Environment | None = None) -> Settings:
    """Read and validate all settings from *environment*, by default that of the process.

    An empty variable counts as not set. ``PHOTO_X_FILE`` names a file that contains the value of
    ``PHOTO_X``. Raises SettingsError with one line per error.
    """
    if environment is None:
        export_other_variables()
        environment = os.environ
    environment = with_settings_file(environment)
    values, errors = _read_values(environment)
    if split_list(values.get("purge_urls", "")):
        values.setdefault("gated_max_age_s", _GATED_MAX_AGE_WITH_PURGES)
    sections: dict[str, Section] = {}
    for name, section in SECTIONS.items():
        section_values = {
            field: values.pop(field) for field in section.model_fields if field in values
        }
        try:
            validated = section.model_validate(section_values)
            sections[name] = _with_reloadable_urls(validated, environment)
        except ValidationError as error:
            errors += _messages(error)
    unknown = list(values)  # the sections have popped all known names
    errors += [f"{_variable(name)}: unknown setting{_suggestion(name)}" for name in unknown]
    if errors:
        raise SettingsError("\n".join(sorted(set(errors))))
    return Settings(**sections)  # type: ignore[arg-type]  # keyed by the names of SECTIONS


def setting_names() -> list[str]:
    """Return the variables of all settings, without their variants that end in _FILE."""
    return [_variable(name) for name in _FIELDS]


def setting_sources(environment: Environment) -> dict[str, str]:
    """Return where each setting that is not a default came from, by the name of its field."""
    from_file = _from_settings_file(environment)
    sources = {}
    for each in _variables({**environment, **from_file}):
        origin = "settings file" if each.name in from_file else "environment"
        sources[each.field] = f"file {each.value}" if each.is_file else origin
    return sources


def with_settings_file(environment: Environment) -> dict[str, str]:
    """Return *environment* with the variables of its settings file; may raise SettingsError."""
    return {**environment, **_from_settings_file(environment)}


def unset_variables(names: Iterable[str], environment: Environment) -> list[str]:
    """Return the *names* that neither *environment* nor its settings file sets, in any form."""
    already_set = {_variable(each.field) for each in _variables(with_settings_file(environment))}
    return [name for name in names if name not in already_set]


def with_storage_key(environment: Environment) -> Environment:
    """Return *environment* with the storages' own access key, if any, in the variables of AWS."""
    variables = with_settings_file(environment).items()
    key_settings = {name: value for name, value in variables if name.startswith(S3_KEY_PREFIX)}
    store = read_settings(key_settings).store
    if not store.s3_access_key_id or not store.s3_secret_access_key:
        return environment
    return {
        **environment,
        "AWS_ACCESS_KEY_ID": store.s3_access_key_id,
        "AWS_SECRET_ACCESS_KEY": store.s3_secret_access_key.get_secret_value(),
        "AWS_SESSION_TOKEN": "",  # it belongs to the other key
    }


def read_settings_file(environment: Environment) -> dict[str, str]:
    """Return all variables of the settings file that *environment* names."""
    path = clean(environment.get(SETTINGS_FILE, ""))
    if not path:
        return {}
    try:
        return parse_settings_file(_read_text(path))
    except OSError as error:
        raise SettingsError(f"{SETTINGS_FILE}: cannot read {path}: {error.strerror}") from None
    except ValueError as error:
        raise SettingsError(f"{SETTINGS_FILE}: {path}: {error}") from None


def _from_settings_file(environment: Environment) -> dict[str, str]:
    """Return the variables of the settings file that *environment* does not override."""
    variables = read_settings_file(environment)
    # PHOTO_X and PHOTO_X_FILE are one setting, so each overrides the other.
    overridden = {each.name.removesuffix(FILE_SUFFIX) for each in _variables(environment)}
    return {
        name: value
        for name, value in variables.items()
        if name.removesuffix(FILE_SUFFIX) not in overridden and not environment.get(name)
    }


def export_other_variables() -> None:
    """Put variables such as AWS_ACCESS_KEY_ID where libraries and child processes find them."""
    variables = _from_settings_file(os.environ).items()
    os.environ.update({name: value for name, value in variables if not name.startswith(PREFIX)})


def _read_values(environment: Environment) -> tuple[dict[str, str], list[str]]:
    """Return values by field name, and errors; ``_FILE`` variables give the file's content."""
    values: dict[str, str] = {}
    errors: list[str] = []
    for variable, field, value, is_file in _variables(environment):
        if not is_file:
            values.setdefault(field, value)  # an empty value does not override a file
            continue
        if clean(environment.get(_variable(field), "")):
            errors.append(f"{variable}: {_variable(field)} is set as well; remove one of them")
        try:
            values[field] = _read_file(value)
        except OSError as error:
            errors.append(f"{variable}: cannot read the file: {error.strerror}")
        except ValueError as error:
            errors.append(f"{variable}: the file {error}")
    return values, errors


def _read_file(path: str) -> str:
    return clean(_read_text(path))


def _read_text(path: str) -> str:
    # Path.expanduser would raise RuntimeError for an unknown ~user.
    data = Path(os.path.expanduser(path)).read_bytes()  # noqa: PTH111
    return decode_text(data)


def _with_reloadable_urls(section: Section, environment: Environment) -> Section:
    """Wrap each URL that came from a file in UrlInFile, so that its password can rotate."""
    fields = _URLS_WITH_PASSWORDS.intersection(type(section).model_fields)
    urls = {}
    for each in _variables(environment):
        if each.is_file and each.field in fields:
            read = partial(_read_again, type(section), each.field, each.value)
            urls[each.field] = UrlInFile(getattr(section, each.field), read)
    return section.model_copy(update=urls)


def _read_again(section: type[Section], name: str, path: str) -> str:
    validated = section.model_validate({name: _read_file(path)})
    return str(getattr(validated, name))


def _variables(environment: Environment) -> Iterator[_SetVariable]:
    """Yield the variables of *environment* that look like settings."""
    for variable, raw in environment.items():
        value = clean(raw)
        is_set = variable.startswith(PREFIX) and (value or variable == _MAY_BE_EMPTY)
        if is_set and not _SERVICE_LINK.match(f"{variable}={value}"):
            name = variable.removeprefix(PREFIX).lower()
            stem = name.removesuffix(FILE_SUFFIX.lower())
            # Some settings, such as presets_file, have the suffix in their own name.
            is_file = stem != name and name not in _FIELDS
            field = stem if is_file else name
            if field not in _DELETED_FIELDS:
                yield _SetVariable(variable, field, value, is_file)


def _messages(error: ValidationError) -> Iterator[str]:
    errors = error.errors(include_url=False, include_input=False)
    # An error's location is (field,), or (field, index, …) for an item of a list.
    with_invalid_items = {each["loc"][:1] for each in errors if len(each["loc"]) > 1}
    for each in errors:
        # Pydantic drops invalid items, and may then also report their list as too short.
        is_side_effect = each["type"] == "too_short" and each["loc"] in with_invalid_items
        if not is_side_effect:
            yield _message(each)


def _message(error: ErrorDetails) -> str:
    message = validation_message(error)
    if error["type"] == "int_parsing":
        field_name = str(error["loc"][0])
        default = _FIELDS[field_name].default
        example = "" if default is None else f", such as {default}"
        message = f"must be a whole number{example}"
    match error["loc"]:
        case (str(name), int(index), *_):
            return f"{_variable(name)}: item {index + 1} {message}"
        case (str(name), *_):
            return f"{_variable(name)}: {message}"
        case _:  # about several settings, which the message names
            return message


def _variable(name: str) -> str:
    return f"{PREFIX}{name.upper()}"


def _suggestion(name: str) -> str:
    similar = find_similar(name, _FIELDS)
    return f"; did you mean {_variable(similar)}?" if similar else ""
