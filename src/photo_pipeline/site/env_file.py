"""Edit a file of ``NAME=value`` lines, and keep its comments and the spelling of its values."""

import os
import re
import shlex
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Final, Self

from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.settings.settings_file import parse_settings_file
from photo_pipeline.runtime.text.user_input import read_text

PRIVATE_MODE: Final = 0o600
_WITH_COLON: Final = re.compile(r"^(\s*(?:export\s+)?\w+)\s*:\s*")  # Compose accepts "NAME: value"


@dataclass(frozen=True, slots=True)
class EnvLine:
    """A line of the file. A comment or a blank line has no ``name``."""

    text: str
    name: str = ""
    value: str = ""

    @classmethod
    def of(cls, name: str, value: str) -> Self:
        """Return an assignment that Compose and the roles read alike."""
        if "'" in value or not value.isprintable():
            raise SettingsError(f"{name} cannot have ' or a control character")
        quoted = shlex.quote(value) if value else ""
        return cls(f"{name}={quoted}", name, value)


class EnvFile:
    """The lines of a file. A later assignment overrides an earlier one."""

    def __init__(self, lines: Iterable[EnvLine] = ()) -> None:
        self.lines = list(lines)

    @classmethod
    def parse(cls, text: str, source: str) -> Self:
        """Raise SettingsError, which names *source*, for a line that is no assignment."""
        texts = text.removesuffix("\n").split("\n") if text else []
        texts = [_WITH_COLON.sub(r"\1=", each) for each in texts]
        try:
            parse_settings_file("\n".join(texts))  # only this error has the line's number
        except ValueError as error:
            raise SettingsError(f"{source}: {error}") from None
        return cls(map(_parse_line, texts))

    @classmethod
    def read(cls, path: Path) -> Self:
        """Return the file at *path*, or an empty one if there is none."""
        if not os.path.lexists(path):
            return cls()
        try:
            text = read_text(path)
        except ValueError as error:
            raise SettingsError(str(error)) from None
        return cls.parse(text, str(path))

    @property
    def assignments(self) -> dict[str, EnvLine]:
        return {line.name: line for line in self.lines if line.name}

    @property
    def values(self) -> dict[str, str]:
        return {name: line.value for name, line in self.assignments.items()}

    @property
    def text(self) -> str:
        return "".join(f"{line.text}\n" for line in self.lines)

    def __contains__(self, name: str) -> bool:
        return name in self.assignments

    def get(self, name: str) -> str:
        return self.values.get(name, "")

    def put(self, line: EnvLine, *, comment: str = "") -> None:
        """Replace the assignment of that name, or else append *line* below *comment*."""
        if line.name in self:
            self.lines = [line if each.name == line.name else each for each in self.lines]
            return
        if comment:
            self.lines.append(EnvLine(f"# {comment}"))
        self.lines.append(line)

    def set(self, name: str, value: str, *, comment: str = "") -> None:
        self.put(EnvLine.of(name, value), comment=comment)

    def remove(self, name: str) -> None:
        self.lines = [line for line in self.lines if line.name != name]

    def comment_out(self, name: str) -> None:
        self.lines = [
            EnvLine(f"# {line.text}") if line.name == name else line for line in self.lines
        ]

    def save(self, path: Path) -> None:
        replace_file(path, self.text)


def replace_file(path: Path, text: str) -> None:
    """Write *text* in one step, and keep the file's mode. Only its owner can read a new file."""
    data = text.encode()
    mode = PRIVATE_MODE
    if path.exists():
        if path.read_bytes() == data:
            return
        mode = path.stat().st_mode
    temporary = path.with_name(f"{path.name}.tmp")
    temporary.unlink(missing_ok=True)
    with os.fdopen(os.open(temporary, os.O_WRONLY | os.O_CREAT, PRIVATE_MODE), "wb") as file:
        file.write(data)
        file.flush()
        os.fchmod(file.fileno(), mode)
        os.fsync(file.fileno())  # .env has the only copy of the servers' passwords
    temporary.replace(path)


def _parse_line(text: str) -> EnvLine:
    for name, value in parse_settings_file(text).items():
        return EnvLine(text, name, value)
    return EnvLine(text)
