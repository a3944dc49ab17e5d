"""Parse the arguments of all commands, and report usage errors."""

from collections.abc import Sequence
from pathlib import Path
from typing import Annotated, Any, Final

from cyclopts import (
    App,
    CycloptsError,
    Parameter,
    Token,
    UnknownCommandError,
    UnusedCliTokensError,
    convert,
)
from rich.text import Text

from photo_pipeline import __version__

WRONG_USE: Final = 2  # the exit status for invalid arguments or settings
_SUBMIT_SYNONYMS: Final = ("upload", "import", "add")  # cyclopts suggests only similar spellings

Flag = Annotated[bool, Parameter(negative=(), show_default=False)]
Json = Annotated[Flag, Parameter(help="Print JSON instead of text.")]
Url = Annotated[
    str | None,
    Parameter(help="URL of the service. Default: PHOTO_URL, or localhost with PHOTO_HTTP_PORT."),
]


def format_error(error: CycloptsError) -> Text:
    """Format a usage error without the box that cyclopts draws, like all other errors."""
    from photo_pipeline.runtime.console import printable  # slow to import

    message = str(error)
    if isinstance(error, UnusedCliTokensError):
        arguments = error.unused_tokens or [""]
        if error.command_chain:
            message = f"unexpected argument {arguments[0]!r}; see --help"
        elif arguments[0] in _SUBMIT_SYNONYMS:
            message = f'Unknown command "{arguments[0]}". Did you mean "submit"?'
        else:  # the default command takes no positional arguments, so this is a misspelt command
            message = str(UnknownCommandError(app=app, unused_tokens=arguments, verbose=False))
    return Text("\n".join(map(printable, f"photo-pipeline: {message}".splitlines())))


def _convert(kind: type, tokens: Sequence[Token]) -> Any:
    """Convert an argument, but reject an empty value, which suggests an unset shell variable."""
    if not all(token.value.strip() for token in tokens):
        what = "an empty path" if kind is Path else "an empty value"
        raise ValueError(f"{what}; is a variable unset?")
    return convert(kind, tokens)


app = App(
    name="photo-pipeline",
    version=__version__,
    error_formatter=format_error,
    default_parameter=Parameter(converter=_convert),
    help="Resize, watermark, moderate, search and serve photos.\n\n"
    "Run a command, or run pipeline roles with --role until SIGINT or SIGTERM.\n\n"
    "The service describes its API at /docs. The manual is in the docs folder of the source.",
)
