"""Follow a page of the manual block by block, as its reader would.

- A ``sh`` block runs in bash, in a folder with ``samples``, ``docs``, ``.venv`` and the script
  ``photo-pipeline``. Later blocks see its variables. A block that ends with ``&`` starts the
  reader's site.
- ``make run`` restarts the API with the shell's settings. Other targets have their own tests.
- So does ``./photo-pipeline up``. Both take effect at the end of their block.
- A sentence that names that command, or links to "Apply a setting", restarts the API before the
  next block, if the site's settings have changed.
- A ``json`` or ``text`` block is the output of the preceding commands; ``…`` stands for any text.
  One more tag may follow those of a list ``"tags"``, because doubtful tags depend on the processor.
- Any other block is appended to the file that its paragraph names, such as "Save this as `a.py`:".
  Without such a name, it is an excerpt and is skipped.
- The lines of a block's table ``["*"]`` go below that header, if the presets file already has it.

Free ports replace 8000 (the API) and 3000 (the reader's site).
"""

import asyncio
import os
import re
import shlex
import signal
import sys
import tomllib
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, nullcontext, suppress
from pathlib import Path
from typing import Any, Final

import aiohttp

from photo_pipeline.runtime.settings import with_settings_file
from support.manual import DOCS, blocks, page, section
from support.models import USUAL_NSFW_MODEL
from support.paths import ROOT, SAMPLES
from support.servers.commands import forking_functions
from support.servers.ports import own_ports
from support.servers.processes import Fleet, RoleProcess
from support.waiting import until

MAX_BLOCK_S: Final = 240
UNDERSTANDING: Final = {"PHOTO_UNDERSTANDING": "search"}
"""As in ``make run``."""
QUICKSTART: Final = page("start/quickstart")
API_SCRIPT: Final = section(QUICKSTART, "Call the API")

_SITE_SETUP: Final = (
    section(QUICKSTART, "Add API keys") + section(QUICKSTART, "Set up for the guides") + API_SCRIPT
)
_OUTPUTS: Final = ("json", "text")
_SETTINGS_FILE: Final = "data/site/settings.env"
_APPLY: Final = re.compile(r"`\./photo-pipeline up`|#apply-a-setting\)")
_BLOCK: Final = re.compile(r"((?:^(?!```).+\n)*)\n```(\w+)\n((?s:.*?))^```$", re.MULTILINE)
_FILE: Final = re.compile(r"`((?:\$SITE/|data/site/)?[\w-]+\.(?:py|m?js|ts|html|toml|csv))`")
_PORT: Final = re.compile(r"(?:(?<=:)|(?<=port=)|(?<=listen\())(?:8000|3000)\b")
_TAGS: Final = re.compile(r'("tags":\\\[[^]]+)(?=\\\])')  # in an escaped text
_SHARED_TABLE: Final = re.compile(r'^\["\*"\].*\n(?P<lines>(?:(?!\[).*\n)*)', re.MULTILINE)
_SHELL: Final = """
set -aeo pipefail
make() { if [ "$1" = run ]; then env -0 >.make-run; fi; }
trap 'env -0 >.variables' EXIT
"""


class Reader:
    """A terminal in *folder*, and an API process in front of the workers of *fleet*.

    While ``forks`` is true, ``photo-pipeline`` runs in a fork, which saves its imports.
    """

    def __init__(self, fleet: Fleet, folder: Path, *, forks: bool = False) -> None:
        self.fleet, self.folder, self.forks = fleet, folder, forks
        self._ports = {port: str(next(own_ports())) for port in ("8000", "3000")}
        self.url, self.site = (f"http://localhost:{port}" for port in self._ports.values())
        self.variables = {
            **{name: value for name, value in os.environ.items() if not name.startswith("PHOTO_")},
            **USUAL_NSFW_MODEL,
            "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",
            "PHOTO_HTTP_PORT": self._ports["8000"],
        }
        self._api: RoleProcess | None = None
        self._has_presets_file = False
        self._applied_settings = ""
        self._groups: list[int] = []
        (folder / "samples").symlink_to(SAMPLES)
        (folder / "docs").symlink_to(DOCS)
        (folder / ".venv").symlink_to(sys.prefix)
        script = (ROOT / "photo-pipeline").read_text()
        script = script.replace("$clone/.venv/bin/photo-pipeline", "$clone/.program")
        script = script.replace("else restart_trial;", "else env -0 >.make-run;")
        _write_program(folder / "photo-pipeline", script)

    async def follow(self, text: str) -> str:
        """Carry out all blocks of *text*, and return what the commands print."""
        outputs = []
        text = _PORT.sub(lambda port: self._ports[port[0]], text)
        position = 0
        for block in _BLOCK.finditer(text):
            paragraph, language, code = block.groups()
            if _APPLY.search(text, position, block.end()):
                await self._apply_settings()
            position = block.end()
            if language == "sh":
                outputs.append(await self.run(code))
            elif language in _OUTPUTS:
                assert _matches(code, outputs[-1]), f"expected:\n{code}printed:\n{outputs[-1]}"
            elif names := _FILE.findall(paragraph):
                await self._append(names[-1].replace("$SITE", "data/site"), code)
        assert outputs, "the text has no commands"
        assert len(outputs) == text.count("```sh\n"), "a block was skipped"
        return "".join(outputs)

    async def run(self, commands: str) -> str:
        """Run *commands*, which must succeed, and return their standard output."""
        # Not pipes, which a program in the background would keep open.
        output, errors = (self.folder / f".{name}-{len(self._groups)}" for name in ("out", "err"))
        async with forking_functions() if self.forks else nullcontext("") as functions:
            program = f"{functions}photo-pipeline" if functions else "exec photo-pipeline"
            _write_program(self.folder / ".program", f'#!/bin/bash\n{program} "$@"')
            with output.open("wb") as stdout, errors.open("wb") as stderr:
                shell = await asyncio.create_subprocess_exec(
                    *("bash", "-c", functions + _SHELL + commands),
                    cwd=self.folder,
                    env=self.variables,
                    stdin=asyncio.subprocess.DEVNULL,
                    stdout=stdout,
                    stderr=stderr,
                    start_new_session=True,
                )
            self._groups.append(shell.pid)
            status = await asyncio.wait_for(shell.wait(), MAX_BLOCK_S)
        assert status == 0, f"{commands}{output.read_text()}{errors.read_text()}"
        self.variables = _read_variables(self.folder / ".variables")
        if (restart := self.folder / ".make-run").exists():
            await self._make_run(_read_variables(restart))
            restart.unlink()
        if commands.rstrip().endswith("&"):
            await until(self._site_responds)
        return output.read_text()

    def printed(self) -> str:
        """Return all standard output so far, also that of programs in the background."""
        return "".join(file.read_text() for file in self.folder.glob(".out-*"))

    async def get(self, path: str) -> Any:
        """Return the JSON at *path* of the API, with the site's key ``admin`` or the shell's."""
        admin = self.folder / "data/keys/admin.key"
        key = admin.read_text().strip() if admin.exists() else self.variables.get("PHOTO_API_KEY")
        headers = {"Authorization": f"Bearer {key}"} if key else {}
        async with self.fleet.http.get(self.url + path, headers=headers) as response:
            assert response.status == 200, await response.text()
            return await response.json()

    async def start_api(self, variables: dict[str, str]) -> None:
        """Replace the API process by one with the settings among *variables*."""
        await self._stop_api()
        settings = {
            name: str(self.folder / value) if name.endswith("_FILE") else value
            for name, value in variables.items()
            if name.startswith("PHOTO_")
        }
        self._applied_settings = self._site_settings()
        names = with_settings_file(settings).keys()
        self._has_presets_file = "PHOTO_PRESETS_FILE" in names
        roles = "api,notify" if names & {"PHOTO_WEBHOOK_URLS", "PHOTO_PURGE_URLS"} else "api"
        self._api = await self.fleet.start_api(roles, environment=UNDERSTANDING | settings)

    async def close(self) -> None:
        """End the API, and whatever the commands have left running."""
        for group in self._groups:
            with suppress(ProcessLookupError):
                os.killpg(group, signal.SIGKILL)
        await self._stop_api()

    def _site_settings(self) -> str:
        file = self.folder / _SETTINGS_FILE
        return file.read_text() if file.exists() else ""

    async def _apply_settings(self) -> None:
        if self._site_settings() != self._applied_settings:
            await self._make_run(self.variables)

    async def _make_run(self, variables: dict[str, str]) -> None:
        site = {"PHOTO_SETTINGS_FILE": _SETTINGS_FILE} if self._site_settings() else {}
        await self.start_api(site | variables)

    async def _stop_api(self) -> None:
        if api := self._api:
            self._api = None
            await api.terminate()

    async def _append(self, name: str, code: str) -> None:
        file = self.folder / name
        text = file.read_text() if file.exists() else ""
        if not (name.endswith("presets.toml") and self._has_presets_file):
            file.write_text(text + code)
            return
        before = await self.get("/presets")
        file.write_text(with_presets(text, code))

        async def is_loaded() -> bool:
            after = await self.get("/presets")
            names = {preset["name"] for preset in after["presets"]}
            return after != before and tomllib.loads(code).keys() <= {"*", *names}

        await until(is_loaded)

    async def _site_responds(self) -> bool:
        with suppress(aiohttp.ClientError):
            async with aiohttp.request("HEAD", self.site):
                return True
        return False


@asynccontextmanager
async def reading(fleet: Fleet, folder: Path) -> AsyncIterator[Reader]:
    """Yield a reader who has just started the service with ``make run``."""
    reader = Reader(fleet, folder, forks=True)
    try:
        await reader.start_api(reader.variables)
        yield reader
    finally:
        await reader.close()


@asynccontextmanager
async def reading_guides(fleet: Fleet, folder: Path) -> AsyncIterator[Reader]:
    """Yield a reader who has followed the setup for the guides, on the quickstart's site."""
    reader = Reader(fleet, folder, forks=True)
    try:
        await reader.follow(_SITE_SETUP)
        yield reader
    finally:
        await reader.close()


def as_live_command(guide: str, url: str) -> str:
    """Return a command that follows the setup for the site in Docker at *url*, and then *guide*.

    It reads the site's four keys from standard input. The guide must write no files.
    """
    setup = section(page("start/going-live"), "Follow a guide on this site").partition("\n### ")[0]
    script = "".join(blocks("sh", setup + API_SCRIPT + guide))
    script = script.replace("http://localhost:8000", url)
    return shlex.join(["bash", "-eo", "pipefail", "-c", script])


def has_outputs(guide: str, printed: str) -> bool:
    """Return whether *printed* has the outputs that *guide* shows, in their order."""
    shown = [code for _, language, code in _BLOCK.findall(guide) if language in _OUTPUTS]
    assert shown
    return _matches("…".join(["", *shown, ""]), printed)


def with_presets(text: str, block: str) -> str:
    """Return the presets file *text* with *block*, whose shared keys replace earlier ones."""
    old = _SHARED_TABLE.search(text)
    new = _SHARED_TABLE.search(block)
    if not (old and new):
        return text + block
    new_keys = re.findall(r"^[\w.]+ =", new["lines"], flags=re.MULTILINE)
    old_lines = old["lines"].splitlines(keepends=True)
    kept = "".join(line for line in old_lines if not line.startswith(tuple(new_keys)))
    merged = text[: old.start("lines")] + kept + new["lines"] + text[old.end() :]
    return merged + block.replace(new[0], "")


def _matches(expected: str, printed: str) -> bool:
    parts = "".join(expected.split()).split("…")
    pattern = _TAGS.sub(r'\1(?:,"[^"]+")?', ".*".join(map(re.escape, parts)))
    return re.fullmatch(pattern, "".join(printed.split())) is not None


def _write_program(file: Path, text: str) -> None:
    file.write_text(text)
    file.chmod(0o755)


def _read_variables(file: Path) -> dict[str, str]:
    return dict(entry.split("=", 1) for entry in file.read_text().split("\0") if entry)
