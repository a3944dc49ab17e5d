"""The settings, from the sections in ``settings/sections.py``."""

from collections.abc import Iterator
from typing import Any

from docs.generate.markdown import code, prose, table
from docs.generate.source import field_doc, title_and_text

from photo_pipeline.settings import MIB, PREFIX, SECTIONS
from photo_pipeline.settings.sections import Section

_INTRODUCTION = """\
Settings are environment variables, which each process reads once at startup. A process reports all
invalid settings together, and never prints their values. An empty variable counts as not set, and
an unknown `PHOTO_…` variable is an error. `photo-pipeline check` prints the effective settings.

To read a value from a file, add `_FILE` to the name: `PHOTO_AMQP_URL_FILE=/run/secrets/amqp-url`.
The file is UTF-8, or UTF-16 with a byte order mark. Running processes pick up changes to the files
with the RabbitMQ and MongoDB URLs, the API keys and the presets.

`PHOTO_SETTINGS_FILE` names a file with one `NAME=value` per line, so that roles and commands share
their settings. A line may begin with `export`, and a value may have quotes. `#` begins a comment at
the start of a line, or after a space. Nothing is expanded, and relative paths start from the
working directory. The file may also set other variables, such as `AWS_ACCESS_KEY_ID` and
[`BACKUP_HEARTBEAT_URL`](command-line.md#backup). A variable
of the environment overrides the file, unless it is empty. A missing file or an invalid line is an
error. Compose reads such a file differently, so there put a value with `$` in single quotes, and
comments on their own lines. With `--embedded`, the
[data folder](command-line.md#running-roles) can keep defaults for three settings.

| Kind of value | How you can write it |
| --- | --- |
| Bytes | `104857600`, `100MiB` or `100MB` (1 MB is 1,000,000 bytes) |
| Seconds | `90`, `90s`, `1.5min`, `1m30s` or `500ms` |
| Pixels | `100000000` or `100MP` |
| List | Separated by commas, semicolons, white space or line breaks; `#` starts a comment |
| Folder | `/srv/photos`, `file:///srv/photos` or `s3://bucket/photos` |
| Word | In any letter case; `WARN` and `warning` are the same |

White space and one pair of quotes around a value are removed, because `docker --env-file` passes
them on. Use a decimal point: an ambiguous number such as `1,5s` is an error.
"""


def blocks() -> Iterator[str]:
    """Yield the page."""
    yield "# Settings"
    yield prose(_INTRODUCTION)
    for section in SECTIONS.values():
        title, text = title_and_text(section)
        yield f"## {title}"
        yield prose(text)
        rows = [_row(section, name) for name in section.model_fields]
        yield table(("Variable", "Default", "Description"), rows)


def _row(section: type[Section], name: str) -> tuple[str, str, str]:
    text, default = field_doc(section, name)
    if not default:
        typed = _typed(name, section.model_fields[name].get_default(call_default_factory=True))
        default = code(typed) if typed else "not set"
    return code(PREFIX + name.upper()), default, text


def _typed(name: str, value: Any) -> str:
    """Return *value* as an operator would type it."""
    match value:
        case None:
            return ""
        case bool():
            return str(value).lower()
        case tuple():
            return ",".join(_typed(name, each) for each in value)
        case int() | float() if name.endswith("_s") and "_per_" not in name:
            units = ((3600, "h"), (60, "min"))
            size, unit = next((u for u in units if value and not value % u[0]), (1, "s"))
            return f"{value / size:g}{unit}"
        case int() if name.endswith("_bytes") and not value % MIB:
            return f"{value // MIB}MiB"
        case _:
            return str(value)
