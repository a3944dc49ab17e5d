"""``empty-trash`` frees the space, and a restore of the database does not undo it."""

from dataclasses import replace

import pytest

from photo_pipeline.client import Client
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.storage.blobs import photo_prefixes
from support.backups import ROLES, Library, Terminal, terminal_for_each_storage  # noqa: F401
from support.owners import OPERATOR, Caller, http_session
from support.servers.processes import Fleet
from support.servers.s3 import CREDENTIALS

EMPTIED = ("deleted before the backup", "deleted after the backup")


async def with_files(terminal: Terminal, photos: Library) -> set[str]:
    blobs = open_blobs(terminal.space.environment["PHOTO_STORAGE_URL"])
    return {
        name
        for name, photo_id in photos.ids.items()
        for prefix in photo_prefixes(photo_id)
        if await blobs.keys_under(prefix)
    }


async def test_space_is_free_and_stays_so_after_a_restore(
    terminal: Terminal, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name, value in CREDENTIALS.items():
        monkeypatch.setenv(name, value)
    environment = {**terminal.space.environment, "PHOTO_TRASH_S": "7d"}
    terminal = replace(terminal, space=replace(terminal.space, environment=environment))
    back_up, restore, repair = terminal.steps()
    async with Fleet(terminal.space) as fleet, http_session() as http:
        api = await fleet.start_api(ROLES)
        photos = Library(Caller(http, api.url, OPERATOR), {})
        await photos.upload(*EMPTIED, "preserved", "live", owner="ada")
        await photos.upload("of another owner", owner="grace")
        assert await photos.api.status(f"/photos/{photos.ids[EMPTIED[0]]}/w96") == 200
        smallest = await Client(api.url, OPERATOR).picture(photos.ids[EMPTIED[0]], "160")
        await photos.report("preserved", preserve_until="2099-12-31")
        for name in (EMPTIED[0], "preserved", "of another owner"):
            await photos.remove(f"/photos/{photos.ids[name]}")
        assert await Client(api.url, OPERATOR).thumbnail(photos.ids[EMPTIED[0]]) == smallest
        listed = (await photos.api.json("/photos?restorable=true"))["items"]
        assert ["thumbnail" in item["links"] for item in listed] == [True] * 3
        await terminal.run(back_up.splitlines()[0])  # only the database
        await photos.remove(f"/photos/{photos.ids[EMPTIED[1]]}")
        command = f"PHOTO_API_KEY={OPERATOR} photo-pipeline empty-trash --url {api.url} --owner ada"
        await terminal.run(f"{command} </dev/null", status=2)  # it cannot ask for confirmation
        assert await with_files(terminal, photos) == photos.ids.keys()

        result = await terminal.run(f"{command} --yes")

        assert result.startswith("2 done, 0 failed, 1 skipped, 0 left, the files of 1 photo are")
        kept = {"preserved", "live", "of another owner"}
        assert await with_files(terminal, photos) == kept
        await api.terminate()

        await terminal.run(restore.splitlines()[0])
        await terminal.run(repair)

        photos = photos.at((await fleet.start_api(ROLES)).url)
        trash = (await photos.api.json("/photos?restorable=true"))["items"]
        assert [item["id"] for item in trash] == [photos.ids["of another owner"]]
        assert await with_files(terminal, photos) == kept
        assert await photos.api.status(f"/review/{photos.ids['preserved']}/original") == 200
