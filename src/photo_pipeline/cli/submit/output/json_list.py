"""Print a long list as JSON without keeping it in memory."""

import json
import tempfile
from textwrap import indent

from rich.console import Console


class JsonList:
    """Buffers JSON values in a temporary file, and prints them as one list, sorted by index."""

    def __init__(self) -> None:
        self._file = tempfile.TemporaryFile()  # noqa: SIM115  # closed by close()
        self._offsets: dict[int, int] = {}

    def close(self) -> None:
        self._file.close()

    def add(self, index: int, value: object) -> None:
        self._offsets[index] = self._file.tell()
        self._file.write(json.dumps(value).encode() + b"\n")

    def print(self, console: Console) -> None:
        separator = "[\n"
        for _, offset in sorted(self._offsets.items()):
            self._file.seek(offset)
            value = json.dumps(json.loads(self._file.readline()), indent=2)
            console.file.write(f"{separator}{indent(value, '  ')}")
            separator = ",\n"
        console.file.write("\n]\n" if self._offsets else "[]\n")
        console.file.flush()
