"""``submit --private`` makes every photo private, or else says that it has not."""

import json
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer
from aiohttp.typedefs import Handler

from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, make_key, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.uploading import form
from photo_pipeline.cli.submit.command import form_fields, submit
from photo_pipeline.cli.submit.dry_run import dry_run
from photo_pipeline.client import Client
from support.api import PHOTO, api_over
from support.exports import takeout_json
from support.fakes.site import WITH_TRASH
from support.fakes.stores import FakeSessions
from support.pipeline import World

SCOPES = {"all": [*Scope], "read": [Scope.UPLOAD, Scope.READ], "upload": [Scope.UPLOAD]}
KEYS = {name: make_key() for name in SCOPES}
PRIVATE = form_fields(preset=None, focal_point=None, metadata=None, private=True)


@dataclass
class Library:
    """A folder with the photos a.jpg and b.jpg, and the API into which it is imported."""

    folder: Path
    capsys: pytest.CaptureFixture[str]
    url: str = ""

    async def run(
        self, table: str = "", *, key: str = "all", status: int = 0, **options: Any
    ) -> str:
        """Import the list *table*, or else the folder; return the output."""
        listed = self.folder / "list.csv"
        listed.write_text(table)
        paths = [listed] if table else sorted(self.folder.glob("*.jpg"))
        headers = {"X-API-Key": KEYS[key]}
        exit_status = await submit(paths, url=self.url, headers=headers, background=True, **options)
        output = " ".join("".join(self.capsys.readouterr()).split())
        assert exit_status == status, output
        return output

    async def privacy(self) -> list[tuple[str, bool]]:
        """Return the name of each photo, and whether it is private."""
        page = await Client(self.url, KEYS["all"]).search()
        return sorted((photo.filename, photo.private) for photo in page.items)


@pytest.fixture
async def library(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> AsyncIterator[Library]:
    library = Library(tmp_path, capsys)
    (tmp_path / "a.jpg").write_bytes(PHOTO)
    (tmp_path / "b.jpg").write_bytes(PHOTO + b"\0")
    lines = "\n".join(key_line(name, scopes, KEYS[name]) for name, scopes in SCOPES.items())
    world = World(mongodb=True)
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(lines)))
    app = api_over(world, access=access, settings=WITH_TRASH)

    @web.middleware
    async def process_first(request: web.Request, handler: Handler) -> web.StreamResponse:
        await world.run()
        return await handler(request)

    app.middlewares.append(process_first)
    async with TestServer(app) as server:
        library.url = str(server.make_url(""))
        yield library


async def test_new_photos_are_private_and_stay_so(library: Library) -> None:
    assert "2 new" in await library.run(fields=PRIVATE)
    assert "2 unchanged" in await library.run(fields=PRIVATE, key="read")
    assert "2 unchanged" in await library.run()
    assert "1 unchanged" in await library.run("path,private\na.jpg,false")
    assert await library.privacy() == [("a.jpg", True), ("b.jpg", True)]


@pytest.mark.parametrize("journal", [None, "import.jsonl"])
async def test_earlier_photos_are_hidden(library: Library, journal: str | None) -> None:
    path = library.folder / journal if journal else None
    await library.run(journal=path)
    headers = {"X-API-Key": KEYS["all"]}
    files = [library.folder / "a.jpg"]
    await dry_run(files, url=library.url, fields=PRIVATE, journal=path, headers=headers)
    assert "1 updated" in library.capsys.readouterr().out
    assert await library.privacy() == [("a.jpg", False), ("b.jpg", False)]
    assert "0 new, 2 updated" in await library.run(fields=PRIVATE, journal=path)
    assert await library.privacy() == [("a.jpg", True), ("b.jpg", True)]


async def test_photo_in_the_trash_is_hidden_too(library: Library) -> None:
    journal = library.folder / "import.jsonl"
    await library.run(journal=journal)
    client = Client(library.url, KEYS["all"])
    photo, _ = (await client.search()).items
    await client.delete(photo.id)
    headers = {"X-API-Key": KEYS["all"]}
    files = [library.folder / photo.filename]
    await dry_run(files, url=library.url, fields=PRIVATE, journal=journal, headers=headers)
    assert "1 updated" in library.capsys.readouterr().out

    assert "2 updated" in await library.run(fields=PRIVATE, journal=journal)

    await client.restore(photo.id)
    assert await library.privacy() == [("a.jpg", True), ("b.jpg", True)]


@pytest.mark.parametrize("key", ["read", "upload"])
async def test_file_fails_if_its_photo_cannot_be_hidden(library: Library, key: str) -> None:
    journal = library.folder / "import.jsonl"
    await library.run(journal=journal)
    output = await library.run(fields=PRIVATE, journal=journal, key=key, status=1)
    assert "the photo may be public" in output
    assert "2 failed" in output


async def test_earlier_photos_that_stay_public_are_named(library: Library) -> None:
    await library.run()
    output = await library.run("path,filename\na.jpg,new.jpg", fields=PRIVATE)
    assert "has the same bytes and is not private" in output
    assert "those that are public stay public" in await library.run(fields=PRIVATE, key="upload")


async def test_column_hides_single_photos_and_the_flag_overrides_it(library: Library) -> None:
    table = "path,Private\na.jpg,Yes\nb.jpg,false"
    await library.run(table)
    assert await library.privacy() == [("a.jpg", True), ("b.jpg", False)]
    await library.run(table, fields=PRIVATE)
    assert await library.privacy() == [("a.jpg", True), ("b.jpg", True)]


async def test_row_with_an_unusable_value_is_not_uploaded(library: Library) -> None:
    rows = [{"path": "a.jpg", "private": True}, {"path": "b.jpg", "private": "friends"}]
    output = await library.run(json.dumps(rows), status=1)
    assert "private must be true or false, not 'friends'" in output
    assert await library.privacy() == [("a.jpg", True)]


async def test_upload_whose_field_was_ignored_is_hidden_and_stops_the_others(
    library: Library, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(form, "_resembles", lambda *_: False)  # so the API does not refuse it
    other_fields = tuple(name for name in form.Form.lenient_fields if name != "private")
    monkeypatch.setattr(form.Form, "lenient_fields", other_fields)
    output = await library.run(fields=PRIVATE, concurrency=1, status=1)
    assert "1 new" in output
    assert await library.privacy() == [("a.jpg", True)]


@pytest.mark.parametrize("flag", ["archived", "inLockedFolder", "trashed"])
async def test_photo_that_its_export_restricts_is_private(library: Library, flag: str) -> None:
    (library.folder / "a.jpg.json").write_text(takeout_json(**{flag: True}))

    output = await library.run(key="upload")

    assert "1 photo is imported as private" in output
    assert await library.privacy() == [("a.jpg", True), ("b.jpg", False)]


async def test_repeated_import_keeps_a_published_archived_photo(library: Library) -> None:
    (library.folder / "a.jpg.json").write_text(takeout_json(archived=True))
    await library.run()
    client = Client(library.url, KEYS["all"])
    (photo,) = (each for each in (await client.search()).items if each.private)
    await client.update(photo.id, private=False)

    await library.run()

    assert await library.privacy() == [("a.jpg", False), ("b.jpg", False)]
