"""Read the presets of the package and those of the operator's file."""

import hashlib
import re
import tomllib
from base64 import b64encode
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from importlib.resources import files
from pathlib import Path
from typing import Any, Final

from photo_pipeline.domain.presets.keys import FileContent
from photo_pipeline.domain.presets.shared import make_site_presets
from photo_pipeline.domain.presets.stored import StoredStages, reads_text
from photo_pipeline.domain.presets.warnings import PresetWarning
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.errors import InvalidPresetError, SettingsError
from photo_pipeline.pipeline.stages import load_all
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.runtime.text.user_input import read_text

_SHIPPED: Final = files("photo_pipeline") / "presets.toml"
_FILE_KEY: Final = re.compile("(?P<name>.+)[ _-]file", re.IGNORECASE)
_FONT_FILES: Final = re.compile(r"[^.]*\.watermark\.font[ _-]?files?", re.IGNORECASE)
"""Matches only ``<preset>.watermark.font_files``: an extension's stage may have such a key too."""

# Pasted text often has curly quotes and no-break spaces, which are invalid in TOML.
_TYPOGRAPHIC: Final = str.maketrans(
    {"\u201c": '"', "\u201d": '"', "\u201e": '"', "\u2018": "'", "\u2019": "'", "\u00a0": " "}
)
_SYNTAX_HINT: Final = (
    "quote text (with single quotes if it has backslashes), use a point in decimals, and write "
    "true and false in lower case"
)
_SET_TWICE: Final = re.compile("Cannot (overwrite|declare|redefine|mutate)|Duplicate")
"""tomllib names the cause of an error only in its message."""
_SET_TWICE_HINT: Final = (
    "a key or table is set twice; remove one of the two, such as the line watermark = false in a "
    "preset with a watermark"
)
_SHARED_TWICE: Final = "Cannot declare ('*',) twice"
_UNQUOTED_STAR: Final = re.compile(r"^[ \t]*\[?[ \t]*\*[ \t]*[].]", re.MULTILINE)
_CODE_FENCE: Final = re.compile(r"^\s*```.*$", re.MULTILINE)


@dataclass(frozen=True, slots=True, kw_only=True)
class PresetsFile:
    """The tables of a presets file, with referenced files inlined, and any errors from reading."""

    tables: Mapping[str, Any]
    errors: tuple[str, ...]
    is_blank: bool
    digest: str


def read_plans(settings: Settings) -> Plans:
    """Return all presets, validated by the stages; raise SettingsError if one is invalid."""
    return make_plans(read_presets_file(settings.process.presets_file))


def any_preset_reads_text(settings: Settings) -> bool:
    """Return whether the OCR model is needed."""
    return any_preset(settings, reads_text)


def any_preset(settings: Settings, test: Callable[[StoredStages], object]) -> bool:
    """Return whether a preset passes *test*. Invalid presets are left for the API to report."""
    try:
        return any(test(preset.stages) for preset in read_plans(settings).presets)
    except SettingsError:
        return False


def preset_warnings(settings: Settings) -> tuple[PresetWarning, ...]:
    """Return the warnings about the presets, or none if a preset is invalid."""
    try:
        return read_plans(settings).presets.warnings
    except SettingsError:
        return ()


def read_presets_file(path: Path | None) -> PresetsFile:
    """Read the operator's file, if there is one, without validating its presets."""
    text = ""
    tables: dict[str, Any] = {}
    errors: list[str] = []
    if path is not None:
        try:
            text = read_text(path)
            tables = _with_files(_parse(text, path), path.parent, "", errors)
        except ValueError as error:
            errors.append(str(error))
    return PresetsFile(
        tables=tables,
        errors=tuple(errors),
        is_blank=not text.strip() and not errors,
        digest=hashlib.sha256(repr((text, tables, errors)).encode()).hexdigest(),
    )


def make_plans(file: PresetsFile) -> Plans:
    """Return the shipped presets and those of *file*; raise SettingsError if one is invalid."""
    stages = load_all()
    errors = list(file.errors)
    built_in = tomllib.loads(_SHIPPED.read_text(encoding="utf-8"))
    try:
        presets = make_site_presets(built_in, file.tables, stages)
        plans = Plans(presets, stages)
        if not errors:
            return plans
    except (ValueError, InvalidPresetError) as error:
        errors.append(str(error))
    raise SettingsError(f"PHOTO_PRESETS_FILE: {'; '.join(errors)}")


def _parse(text: str, path: Path) -> dict[str, Any]:
    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        with suppress(tomllib.TOMLDecodeError):  # try again without the artefacts of pasting
            return tomllib.loads(_CODE_FENCE.sub("", text).translate(_TYPOGRAPHIC))
        raise ValueError(f"{path} is not valid TOML: {error}; {_hint(text, error)}") from None


def _hint(text: str, error: tomllib.TOMLDecodeError) -> str:
    if _UNQUOTED_STAR.search(text):
        return 'the star needs quotes, as in ["*"]'
    if _SHARED_TWICE in str(error):
        return 'the header ["*"] may occur only once; add your lines below the first one'
    return _SET_TWICE_HINT if _SET_TWICE.match(str(error)) else _SYNTAX_HINT


def _with_files(table: Any, folder: Path, prefix: str, errors: list[str]) -> Any:
    """Replace each key ``<name>_file`` by ``<name>``, with the file's content in base64.

    A watermark's ``font_files`` become ``fonts`` in the same way. So workers need no access to a
    logo or font: every photo carries its preset, which includes them. Adds an error for each file
    that cannot be read; *prefix* is the path of *table* in the presets file.
    """
    if isinstance(table, list):
        return [
            _with_files(item, folder, f"{prefix}{index}.", errors)
            for index, item in enumerate(table)
        ]
    if not isinstance(table, Mapping):
        return table
    result: dict[str, Any] = {}
    for key, value in table.items():
        location = f"{prefix}{key}"
        file_key = _FILE_KEY.fullmatch(key)
        try:
            if _FONT_FILES.fullmatch(location):
                names = value if isinstance(value, list) else [value]
                result["fonts"] = [_content(key, folder / str(name)) for name in names]
            elif file_key and isinstance(value, str):
                result[file_key["name"]] = _content(key, folder / value)
            else:
                result[key] = _with_files(value, folder, f"{location}.", errors)
        except OSError as error:
            errors.append(f"{location}: cannot read {error.filename}: {error.strerror}")
    return result


def _content(key: str, path: Path) -> FileContent:
    base64 = b64encode(path.read_bytes()).decode()
    return FileContent.named_by(key, base64)
