"""A service with a trash and an archive, whose files and database a test can examine."""

import os
from collections.abc import AsyncIterator
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from uuid import uuid4

import bson
import pytest

from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.storage.mongo.client import Database, open_database
from support.backups import PRESETS, ROLES, SIGNING_SECRET, Library
from support.outcome_watcher import Watcher, watching_outcomes
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.servers.processes import Fleet, Space, new_space


@dataclass
class Site:
    """A service with a trash, and an archive that erases deleted photos."""

    space: Space
    api: Caller
    database: Database
    watcher: Watcher

    def library(self, caller: Caller | None = None) -> Library:
        return Library(caller or self.api, {})

    def files(self, photo_id: str) -> list[Path]:
        """Return the files of a photo in the storage and in the archive."""
        return [path for path in all_files(self.space) if photo_id in path.parts]

    async def has_word(self, word: str) -> bool:
        for name in await self.database.list_collection_names():
            async for document in self.database[name].find():
                if word.encode() in bson.encode(document):
                    return True
        return False

    async def expire(self, photo_id: str) -> None:
        past = datetime.now(UTC) - timedelta(minutes=1)
        await self.database.photos.update_one({"_id": photo_id}, {"$set": {"trash.until": past}})

    async def listed(self, query: str, caller: Caller | None = None) -> set[str]:
        found = await (caller or self.api).json(f"/photos?{query}")
        return {item["id"] for item in found["items"]}

    async def run_job(self, action: str, **photos: Any) -> dict[str, Any]:
        job = await self.api.start_job(action, photos)
        return await self.api.finished_job(job["id"])


def all_files(space: Space) -> list[Path]:
    """Return all files of *space*. Unlike ``glob``, this tolerates folders that disappear."""
    walked = os.walk(space.storage.parent)
    return [Path(folder, name) for folder, _, names in walked for name in names]


def configured(space: Space, **more: str) -> Space:
    folder = space.storage.parent
    (folder / "presets.toml").write_text(PRESETS)
    settings = {
        "PHOTO_API_KEYS": KEYS,
        "PHOTO_SIGNING_SECRETS": SIGNING_SECRET,
        "PHOTO_PRESETS_FILE": str(folder / "presets.toml"),
        "PHOTO_ARCHIVE_URL": (folder / "archive").as_uri(),
        **more,
    }
    return replace(space, environment={**space.environment, **settings})


@pytest.fixture(name="site", scope="module")
async def running_site(
    servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Site]:
    space = new_space(servers, tmp_path_factory.mktemp("trash"))
    space = configured(space, PHOTO_TRASH_S="7d", PHOTO_ARCHIVE_ERASE="true")
    async with (
        watching_outcomes(space) as watcher,
        Fleet(space) as fleet,
        http_session() as http,
        open_database(space.environment["PHOTO_MONGO_URL"]) as database,
    ):
        service = await fleet.start_api(f"{ROLES},archive")
        yield Site(space, Caller(http, service.url, OPERATOR), database, watcher)


@pytest.fixture(name="owner")
def new_owner() -> str:
    return uuid4().hex
