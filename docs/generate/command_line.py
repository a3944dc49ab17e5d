"""The commands, from their parsers in ``cli/``. Only this page shows the Notes of a docstring."""

import inspect
import re
import subprocess
from collections.abc import Iterator

from cyclopts import App, Argument
from docs.generate.markdown import DOCS, anchor, code, marked_up, prose, table

from photo_pipeline.cli import commands

_OPTION = re.compile(r"(?<![\w-])--[a-z][a-z0-9-]*")

_INTRODUCTION = """\
`photo-pipeline --help` lists the commands, and `photo-pipeline COMMAND --help` lists the arguments
of one. Invalid arguments or settings give the exit status 2.

In a clone, type `./photo-pipeline`. That script runs these commands in the containers of its site,
or else with the service of `make run`. It also has the [commands of a site](#commands-of-a-site).

Commands with the option `--url` call a running service. Without the option, they use PHOTO_URL, or
else PHOTO_HTTP_PORT on this machine.

```sh
export PHOTO_URL=https://photos.example.com
export PHOTO_API_KEY=photo_…   # or PHOTO_API_KEY_FILE
```

If the service has API keys, `submit` needs the scopes `upload` and `read`, and `operate` to update
photos. `holds` and `known` need `review`, and the other commands need `operate`. See
docs/reference/access.md.
"""
_SITE_COMMANDS = """\
The script `./photo-pipeline` installs and operates a site in Docker. docs/start/going-live.md has
the steps.
"""


def blocks() -> Iterator[str]:
    """Yield the page."""
    yield "# Command line"
    yield prose(_INTRODUCTION)
    own, *others = _commands(commands.app, "")
    found = {"Running roles": own} | {name: (name, app) for name, app in sorted(others)}
    yield table(
        ("Command", "Purpose"),
        [
            (f"[{code(name or '--role')}](#{anchor(heading)})", _texts(app)[0].partition("\n")[0])
            for heading, (name, app) in found.items()
        ],
    )
    yield "## Commands of a site"
    yield prose(_SITE_COMMANDS)
    yield f"```text\n{_script_help()}```"
    for heading, (name, app) in found.items():
        yield f"## {heading}"
        yield from _command(name, app)


def _script_help() -> str:
    command = ["/bin/sh", str(DOCS.parent / "photo-pipeline"), "--help"]
    return subprocess.check_output(command, text=True)  # noqa: S603  # our own script


def _commands(app: App, name: str) -> Iterator[tuple[str, App]]:
    if app.default_command:
        yield name, app
    for each in app:
        if not each.startswith("-"):
            yield from _commands(app[each], f"{name} {each}".strip())


def _texts(app: App) -> tuple[str, str]:
    """Return the description and the notes of a command."""
    text, _, notes = inspect.getdoc(app.default_command).partition("\nNotes\n-----\n")
    return marked_up(text.partition("\nParameters\n-")[0], _OPTION), notes


def _command(name: str, app: App) -> Iterator[str]:
    arguments = [a for a in app.assemble_argument_collection(parse_docstring=True) if a.show]
    usage = [_usage(each) for each in arguments if each.required or _is_positional(each)]
    options = ["[OPTIONS]"] if len(usage) < len(arguments) else []
    text, notes = _texts(app)
    yield f"```text\n{' '.join(['photo-pipeline', *name.split(), *usage, *options])}\n```"
    yield prose(text)
    yield table(("Argument", "Description"), [(code(_usage(a)), _help(a)) for a in arguments])
    yield prose(notes)


def _is_positional(argument: Argument) -> bool:
    return argument.field_info.kind is not inspect.Parameter.KEYWORD_ONLY


def _usage(argument: Argument) -> str:
    name = argument.names[0]
    if _is_positional(argument):
        return name.removeprefix("--").upper() + ("..." if argument.is_var_positional() else "")
    return name if argument.is_flag() else f"{name} VALUE"


def _help(argument: Argument) -> str:
    text, default = marked_up(argument.parameter.help, _OPTION), argument.field_info.default
    if choices := argument.get_choices():
        text += f" One of {code(*choices)}."
    has_default = default not in (None, inspect.Parameter.empty) and not argument.is_flag()
    return f"{text} Default: {code(default)}." if has_default else text
