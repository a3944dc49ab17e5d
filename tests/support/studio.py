"""Run ``submit --replace`` for a photographer's export, against the real API."""

import asyncio
import json
from collections.abc import Mapping
from dataclasses import dataclass
from hashlib import sha256
from pathlib import Path
from typing import Any

import pytest

from photo_pipeline.cli.submit.command import submit
from photo_pipeline.client import Client
from support.exports import write_files
from support.owners import OPERATOR
from support.pipeline import World
from support.waiting import until

SHOOT = {"owner": "ada", "folder": "Smith"}

Results = dict[str, Any]


@dataclass
class Studio:
    """The folder ``export``, and the API that gets its files."""

    export: Path
    world: World
    url: str
    client: Client
    capsys: pytest.CaptureFixture[str]

    def write(self, files: Mapping[str, bytes]) -> None:
        write_files(self.export, files)

    async def run(
        self, fields: Mapping[str, str] = SHOOT, *paths: Path, command: Any = submit, **options: Any
    ) -> Results:
        """Run the *command* while workers run, and return its results by file name."""
        headers = {"X-API-Key": OPERATOR}
        options = {"replaces": True, "headers": headers, **options}
        running = asyncio.create_task(
            command(paths or [self.export], url=self.url, fields=fields, as_json=True, **options)
        )

        async def has_ended() -> bool:
            await self.world.run()
            return running.done()

        await until(has_ended)
        await running
        results = json.loads(self.capsys.readouterr().out)
        return {str(Path(each["file"]).relative_to(self.export)): each for each in results}

    async def has_file(self, result: Mapping[str, Any], data: bytes) -> bool:
        return (await self.client.status(result["id"])).sha256 == sha256(data).hexdigest()


def column(results: Results, name: str) -> dict[str, Any]:
    return {file: result[name] for file, result in results.items()}
