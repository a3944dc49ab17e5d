"""An import that runs again updates its photos, and keeps what was edited in the service."""

import json
from collections.abc import AsyncIterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer
from aiohttp.typedefs import Handler

from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, make_key, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.cli.submit.command import submit
from photo_pipeline.client import Client
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.values.stage import Subject
from photo_pipeline.domain.values.status import EventType, PhotoStatus
from photo_pipeline.domain.views.document import StatusDocument
from support.api import PHOTO, api_over
from support.fakes.stores import FakeSessions
from support.pipeline import STAGES, Tiny, World

pytestmark = pytest.mark.slow_variants

SCOPES = {"all": [*Scope], "read": [Scope.UPLOAD, Scope.READ], "upload": [Scope.UPLOAD]}
KEYS = {name: make_key() for name in SCOPES}
XMP = """<x:xmpmeta xmlns:x="adobe:ns:meta/">
<rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">
<rdf:Description xmlns:photoshop="http://ns.adobe.com/photoshop/1.0/" photoshop:Headline="{}"/>
</rdf:RDF></x:xmpmeta>"""

with_and_without_journal = pytest.mark.parametrize("journal", [None, "import.jsonl"])


@dataclass
class Library:
    """A folder with one photo, and the API into which it is imported."""

    folder: Path
    url: str
    client: Client
    capsys: pytest.CaptureFixture[str]

    async def run(
        self, table: str = "", *, journal: str | None = None, key: str = "all", **options: Any
    ) -> str:
        """Import the list *table*, or else the folder; return the output."""
        listed = self.folder.parent / "list.csv"
        listed.write_text(table.replace("a.jpg", "library/a.jpg"))
        status = await submit(
            [listed if table else self.folder],
            url=self.url,
            journal=self.folder.parent / journal if journal else None,
            headers={"X-API-Key": KEYS[key]},
            **{"background": True, **options},
        )
        output = "".join(self.capsys.readouterr())
        assert status == 0, output
        return output

    async def photo(self) -> StatusDocument:
        """Return the only photo."""
        (summary,) = (await self.client.search()).items
        return await self.client.status(summary.id)


def _with_copyright(_: Tiny, subject: Subject) -> Tiny:
    return Tiny(suffix=subject.texts.get("copyright", ""))


@pytest.fixture
async def library(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> AsyncIterator[Library]:
    (folder := tmp_path / "library").mkdir()
    (folder / "a.jpg").write_bytes(PHOTO)
    lines = "\n".join(key_line(name, scopes, KEYS[name]) for name, scopes in SCOPES.items())
    stages = {**STAGES, "first": replace(STAGES["first"], for_photo=_with_copyright)}
    world = World(mongodb=True, stages=stages)
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(lines)))
    app = api_over(world, access=access, plans=Plans(make_presets({}, stages), stages))

    @web.middleware
    async def process_first(request: web.Request, handler: Handler) -> web.StreamResponse:
        await world.run()
        return await handler(request)

    app.middlewares.append(process_first)
    async with TestServer(app) as server:
        url = str(server.make_url(""))
        async with Client(url, KEYS["all"]) as client:
            yield Library(folder, url, client, capsys)


@with_and_without_journal
async def test_list_describes_an_imported_folder(library: Library, journal: str | None) -> None:
    (library.folder / "film.mp4").touch()
    table = "path,title,taken_at,metadata.inventory\na.jpg,Harbour,1890-07-14,A 7\n"
    output = await library.run(journal=journal)
    assert "1 new, 0 updated, 0 unchanged, 1 skipped, 0 failed" in output
    assert "0 new, 1 updated, 0 unchanged" in await library.run(table, journal=journal)
    photo = await library.photo()
    assert (photo.title, photo.metadata) == ("Harbour", {"inventory": "A 7"})
    assert photo.taken_at == "1890-07-14T00:00:00"
    for again in (table, ""):
        assert "0 new, 0 updated, 1 unchanged" in await library.run(again, journal=journal)
        assert (await library.photo()).revision == photo.revision


@with_and_without_journal
async def test_correction_keeps_edits(library: Library, journal: str | None) -> None:
    await library.run("path,title,caption\na.jpg,Harbuor,Shpis\n", journal=journal)
    await library.client.update((await library.photo()).id, title="Kiel")
    output = await library.run("path,title,caption\na.jpg,Harbour,Ships\n", journal=journal)
    photo = await library.photo()
    assert (photo.title, photo.caption) == ("Kiel", "Ships")
    assert "a.jpg: kept edits made in the service: title" in output


@with_and_without_journal
async def test_changed_sidecar_updates_the_photo(library: Library, journal: str | None) -> None:
    for headline, change in (("Shpis", "new"), ("Ships", "updated"), ("Ships", "unchanged")):
        (library.folder / "a.xmp").write_text(XMP.format(headline))
        (result,) = json.loads(await library.run(journal=journal, as_json=True))
        assert (result["change"], (await library.photo()).headline) == (change, headline)


async def test_journal_separates_corrected_from_edited_metadata(library: Library) -> None:
    header = "path,metadata.a,metadata.b,metadata.c"
    await library.run(f"{header}\na.jpg,1,1,1\n", journal="j")
    await library.client.update((await library.photo()).id, metadata={"a": "1", "b": "x", "d": 4})
    for value in "23":
        output = await library.run(f"{header}\na.jpg,{value},2,2\n", journal="j")
        assert (await library.photo()).metadata == {"a": value, "b": "x", "d": 4}
        assert "edits made in the service: metadata.b, metadata.c" in output


async def test_other_metadata_make_no_second_photo_of_a_folder(library: Library) -> None:
    await library.run()
    await library.run("path,metadata.a\na.jpg,1\n")
    assert "edits made in the service: metadata.a" in await library.run(
        "path,metadata.a\na.jpg,2\n"
    )
    assert (await library.photo()).metadata == {"a": "1"}


async def test_column_that_cannot_change_is_reported(library: Library) -> None:
    await library.run(journal="j")
    output = await library.run("path,folder\na.jpg,other\n", journal="j")
    assert "a.jpg: the photo keeps its folder" in output


@pytest.mark.parametrize(("key", "journal"), [("read", None), ("upload", "j")])
async def test_key_that_may_not_update_gets_a_warning(
    library: Library, key: str, journal: str | None
) -> None:
    for caption in ("Shpis", "Ships"):
        output = await library.run(f"path,caption\na.jpg,{caption}\n", key=key, journal=journal)
    assert "earlier uploads are not updated" in output
    assert "operate" in output
    assert (await library.photo()).caption == "Shpis"


async def test_key_that_may_not_search_is_advised_a_journal(library: Library) -> None:
    assert "use --journal" in await library.run("path,caption\na.jpg,Ships\n", key="upload")


@pytest.mark.parametrize("background", [False, True])
async def test_corrected_text_starts_one_run(library: Library, background: bool) -> None:
    await library.run("path,copyright\na.jpg,Ada\n", background=False)
    await library.run("path,copyright\na.jpg,Ann\n", background=background)
    photo = await library.photo()
    runs = sum(entry.type is EventType.PHOTO_QUEUED for entry in photo.timeline)
    assert (photo.copyright, runs) == ("Ann", 2)
    assert background or photo.status is PhotoStatus.DONE
