"""The settings, from the sections in ``runtime/settings/sections.py``."""

from collections.abc import Iterator
from typing import Any, NamedTuple

from docs.generate.markdown import code, prose, table
from docs.generate.source import field_doc, title_and_text

from photo_pipeline.runtime.settings import MIB, PREFIX, SECTIONS
from photo_pipeline.runtime.settings.sections import Section

_HEADER = ("Variable", "Default", "Description")
_INTRODUCTION = """\
Write each setting as a line of your site's settings file, such as `PHOTO_TRASH_S=30d`, and
[apply it](../start/quickstart.md#apply-a-setting). A site in Docker also has
[variables for its containers](#variables-of-a-site-in-docker).

Settings are environment variables, which each process reads once at startup. A process reports all
invalid settings together, and never prints their values. An empty value means the default that
this page shows, and an unknown `PHOTO_…` variable is an error. `photo-pipeline check` prints the
effective settings.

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
comments on their own lines.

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

_SITE_INTRODUCTION = """\
These variables are lines in `site/settings.env` too, but they configure the containers, and
`./photo-pipeline up` applies them. Only the passwords are in `.env`. See
docs/operations/containers.md.
"""


class _Variables(NamedTuple):
    names: str  # separated by spaces
    default: str
    text: str


_CONTAINERS = "../operations/containers.md"
_STAGES = "../operations/growing.md#scale-each-stage-by-itself"
_SITE_VARIABLES = (
    _Variables("SITE_OPTIONS", "not set", f"The [further containers]({_CONTAINERS}#options)."),
    _Variables(
        "BACKUP_HEARTBEAT_URL",
        "not set",
        "The URL that each successful [backup](command-line.md#backup) requests.",
    ),
    _Variables(
        "API_ADDRESS", "`127.0.0.1`", "The host's IP address on which the API listens, without TLS."
    ),
    _Variables("API_PORT", "`8000`", "The host's port for the API."),
    _Variables("MANAGEMENT_PORT", "`15672`", "The host's port for RabbitMQ's management UI."),
    _Variables("CACHE_PORT", "`8080`", "The host's port for Varnish."),
    _Variables(
        "SERVERS_ADDRESS",
        "not set",
        "The private IP address at which [further machines](../operations/growing.md#add-a-machine)"
        " reach RabbitMQ and MongoDB.",
    ),
    _Variables(
        "RESIZE_REPLICAS WATERMARK_REPLICAS DETECT_REPLICAS",
        "not set",
        f"The number of a stage's containers. Setting one gives the site [separate stages]"
        f"({_STAGES}), with the defaults 3, 2 and 2.",
    ),
    _Variables(
        "PIPELINE_MEMORY",
        "`4g`",
        f"The memory limit of [a small site]({_CONTAINERS}#a-small-site)'s container `api`. "
        "The default grows with PHOTO_CONCURRENCY.",
    ),
    _Variables(
        "API_MEMORY",
        "`512m`",
        "The memory limit of `api` with separate stages. "
        "The default grows with PHOTO_API_PROCESSES.",
    ),
    _Variables(
        "DETECT_MEMORY", "`2560m`", "The memory limit of each `detect` with separate stages."
    ),
    _Variables(
        "PLATES",
        "not set",
        "With `yes`, the image has the "
        "[model for licence plates](../guides/blurring.md#install-the-plate-model).",
    ),
    _Variables(
        "OWN_STAGES OWN_SUBSCRIBERS",
        "not set",
        "[Your own roles](extending.md#in-containers), which `resize` and `monitor` also run with "
        "separate stages.",
    ),
    _Variables(
        "PIPELINE_IMAGE", "not set", "Another name for the image, such as one in your registry."
    ),
    _Variables(
        "RABBITMQ_VERSION",
        "`4.3`",
        "RabbitMQ's series. A new installation has 4.4. "
        f"[Upgrade RabbitMQ]({_CONTAINERS}#upgrade-rabbitmq) has the steps for a change.",
    ),
    _Variables(
        "COMPOSE_PROFILES",
        "not set",
        f"With `s3`, Compose also runs [an S3 server]({_CONTAINERS}#photos-in-s3).",
    ),
    _Variables(
        "PGVECTOR_MEMORY", "`6g`", "PostgreSQL's memory limit, into which the index should fit."
    ),
    _Variables(
        "PGVECTOR_BUILD_MEMORY",
        "`2GB`",
        "The part of that memory for building the index (`maintenance_work_mem`).",
    ),
    _Variables("PGVECTOR_CPUS", "`1`", "PostgreSQL's CPU limit."),
    _Variables(
        "RABBITMQ_PASSWORD MONGO_PASSWORD MONGO_ROOT_PASSWORD S3_PASSWORD PGVECTOR_PASSWORD",
        "random, from `install`",
        f"The servers' [passwords]({_CONTAINERS}#passwords).",
    ),
    _Variables(
        "PROXY_URL PROXY_TARGET",
        "derived by `up`",
        "The URL that Caddy serves, and the service to which it forwards. Do not set them.",
    ),
    _Variables(
        "PIPELINE_ENV_FILE",
        "`pipeline.env`",
        f"The settings file of [plain Compose]({_CONTAINERS}#plain-compose).",
    ),
    _Variables("PRESETS_DIR", "`./presets`", "The folder with the presets of plain Compose."),
)
"""A test compares the names and the defaults with the Compose files."""


def blocks() -> Iterator[str]:
    """Yield the page."""
    yield "# Settings"
    yield prose(_INTRODUCTION)
    for section in SECTIONS.values():
        title, text = title_and_text(section)
        yield f"## {title}"
        yield prose(text)
        rows = [_row(section, name) for name in section.model_fields]
        yield table(_HEADER, rows)
    yield "## Variables of a site in Docker"
    yield prose(_SITE_INTRODUCTION)
    rows = [(code(*names.split()), default, text) for names, default, text in _SITE_VARIABLES]
    yield table(_HEADER, rows)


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
