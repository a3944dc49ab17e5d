r"""Read a file of ``NAME=value`` lines, as people write them for shells, Docker and systemd.

python-dotenv turns ``\n`` in a quoted password into a line break, lets an open quote swallow later
settings, and skips an invalid line with only a warning.
Errors name only the line's number, because the line may have a secret.
"""

import re
from typing import Final

from photo_pipeline.runtime.text.user_input import clean

_ASSIGNMENT: Final = re.compile(r"(?:export\s+)?(?P<name>[A-Za-z_]\w*)\s*=(?P<value>.*)", re.ASCII)
_QUOTED: Final = re.compile(r"""(?P<quoted>"[^"]*"|'[^']*')\s*(?:#.*)?""")
_COMMENT: Final = re.compile(r"\s#.*")  # needs the space, because a password may contain "#"


def parse_settings_file(text: str) -> dict[str, str]:
    """Return the values by name; a later line overrides an earlier one. May raise ValueError."""
    values = {}
    for number, raw_line in enumerate(text.split("\n"), start=1):
        line = clean(raw_line)
        if not line or line.startswith("#"):
            continue
        assignment = _ASSIGNMENT.fullmatch(line)
        if assignment is None:
            raise ValueError(f"line {number} is not of the form NAME=value")
        name = assignment["name"]
        if name.lower().startswith("photo_") and not name.isupper():
            raise ValueError(f"line {number}: write the name as {name.upper()}")
        values[name] = _value(assignment["value"], number)
    return values


def _value(text: str, line_number: int) -> str:
    if quoted := _QUOTED.fullmatch(text.strip()):
        return quoted["quoted"][1:-1]
    value = _COMMENT.sub("", text).strip()
    if value.startswith(('"', "'")) and value.count(value[0]) == 1:
        raise ValueError(f"line {line_number} lacks a closing quote")
    return clean(value)
