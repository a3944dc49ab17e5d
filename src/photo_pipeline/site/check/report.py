"""Print settings and findings as text or JSON."""

from collections.abc import Iterable, Sequence
from dataclasses import asdict
from typing import Any, Final

from rich.table import Column, Table
from rich.text import Text

from photo_pipeline.runtime import console
from photo_pipeline.runtime.finding import Finding, Severity
from photo_pipeline.site.check.settings_list import DEFAULT, Setting

_STYLES: Final = {Severity.OK: "green", Severity.WARNING: "yellow", Severity.FAILED: "bold red"}
_SUBJECT_WIDTH: Final = 11
_VERDICT_WIDTH: Final = 8


class CheckReport:
    """The output of ``photo-pipeline check``. A *brief* text has only warnings and failures."""

    def __init__(self, *, as_json: bool, brief: bool = False) -> None:
        self._console = console.standard_output()
        self._as_json = as_json
        self._brief = brief
        self._document: dict[str, Any] = {"settings": {}, "checks": {}}
        self._failed = 0
        self._warnings: list[str] = []

    def settings(self, settings: Iterable[Setting]) -> None:
        table = Table.grid("", Column(overflow="fold"), "", padding=(0, 2))
        for setting in settings:
            details = {"value": setting.value, "source": setting.source}
            self._document["settings"][setting.variable] = details
            style = "dim" if setting.source == DEFAULT else ""
            cells = (setting.variable, console.printable(setting.value), setting.source)
            table.add_row(*(Text(cell, style) for cell in cells))
        if not self._as_json and not self._brief:
            console.print_parts(self._console, table, Text())

    def waiting(self, subject: str, finding: Finding) -> None:
        console.print_message(console.standard_error(), f"waiting for {subject}: {finding.text}")

    def finding(self, subject: str, finding: Finding) -> None:
        if finding.verdict is Severity.FAILED:
            self._failed += 1
        elif finding.verdict is Severity.WARNING:
            self._warnings.append(subject)
        self._document["checks"][subject] = asdict(finding)
        if self._as_json or (self._brief and finding.verdict is Severity.OK):
            return
        # A subject such as "running: models" is too wide, so its second part precedes the text.
        label, _, detail = subject.partition(": ")
        text = f"{detail}: {finding.text}" if detail else finding.text
        line = Text(f"{label:{_SUBJECT_WIDTH}} ")
        line.append(f"{finding.verdict:{_VERDICT_WIDTH}} ", _STYLES[finding.verdict])
        line.append(console.printable(text))
        if finding.remedy:
            indent = " " * (_SUBJECT_WIDTH + _VERDICT_WIDTH + 2)
            line.append(f"\n{indent}to fix: {console.printable(finding.remedy)}")
        console.print_parts(self._console, line)

    def finish(self, roles: Sequence[str]) -> int:
        """Print the result; return the exit status."""
        if self._as_json:
            console.print_json(self._console, {"ready": not self._failed, **self._document})
        elif self._brief:
            console.print_parts(self._console, Text(self._counts()))
        else:
            names = ", ".join(roles)
            result = "would not become ready" if self._failed else "can start"
            console.print_parts(self._console, Text(f"\n{names}: {result}"))
            if self._warnings:
                summary = f"warnings: {', '.join(self._warnings)}"
                console.print_parts(self._console, Text(summary, _STYLES[Severity.WARNING]))
        return 1 if self._failed else 0

    def _counts(self) -> str:
        warnings = len(self._warnings)
        passed = len(self._document["checks"]) - warnings - self._failed
        return f"checks: {passed} ok, {warnings} with a warning, {self._failed} failed"
