"""No repetition of ``submit`` undoes a takedown, or keeps a text that an export has dropped."""

import io
from collections.abc import AsyncIterator, Awaitable, Callable
from functools import partial
from pathlib import Path

import pytest
from PIL import ExifTags, Image

from photo_pipeline.cli.submit import takedowns
from photo_pipeline.cli.submit.command import submit
from photo_pipeline.cli.submit.dry_run import dry_run
from photo_pipeline.client import Client, RefusedError
from support.fakes.stores import FakeIdempotencyKeys
from support.owners import OPERATOR
from support.restricted_site import BACKGROUNDS, SIDE, restricted_site
from support.studio import SHOOT, Studio, column

TIME = "2026:06:20 10:42:00"
PORTFOLIO = {"owner": "ada", "folder": "Portfolio", "preset": "open"}
PROOFS = {**SHOOT, "private": "true"}

TAKEDOWNS: dict[str, Callable[[Client, str], Awaitable[object]]] = {
    "deleted": Client.delete,
    "rejected": partial(Client.decide, verdict="reject", by="Mo"),
    "held": partial(Client.report, reason="It shows me.", hold=True),
    "hidden": partial(Client.update, private=True),
    "covered": partial(Client.cover, regions=[[0, 0, 0.5, 0.5]]),
    "cropped": partial(Client.update, edit={"crop": [0, 0, 0.5, 1]}),
    "restricted": partial(Client.reprocess, preset="blurred"),
    "moved": partial(Client.update, folder="Rejects"),
}
UNMATCHED = ("deleted", "restricted", "moved")  # the folder and preset no longer find the photo


def jpeg(version: int = 0, taken_at: str = TIME, caption: str = "") -> bytes:
    exif = Image.Exif()
    exif.get_ifd(ExifTags.IFD.Exif)[ExifTags.Base.DateTimeOriginal] = taken_at
    if caption:
        exif[ExifTags.Base.ImageDescription] = caption
    out = io.BytesIO()
    Image.new("RGB", (SIDE, SIDE), BACKGROUNDS["ordinary"]).save(out, "JPEG", exif=exif)
    return out.getvalue() + bytes(version)


@pytest.fixture
def keys() -> FakeIdempotencyKeys:
    return FakeIdempotencyKeys()


@pytest.fixture
async def studio(
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
    monkeypatch: pytest.MonkeyPatch,
    keys: FakeIdempotencyKeys,
    quick_polls: None,
) -> AsyncIterator[Studio]:
    async with (
        restricted_site(monkeypatch, keys=keys) as site,
        Client(site.key.url, OPERATOR) as client,
    ):
        studio = Studio(tmp_path / "export", site.world, site.key.url, client, capsys)
        studio.write({"1.jpg": jpeg()})
        yield studio


async def import_and_take_down(studio: Studio, takedown: str) -> str:
    photo_id = (await studio.run(replaces=False))["1.jpg"]["id"]
    await TAKEDOWNS[takedown](studio.client, photo_id)
    await studio.run(command=dry_run)  # lets the workers finish
    return photo_id


async def count_photos(studio: Studio) -> int:
    return await studio.world.photos.database["photos"].count_documents({})


@pytest.mark.parametrize("takedown", TAKEDOWNS)
async def test_repeated_import_brings_no_photo_back(
    studio: Studio, keys: FakeIdempotencyKeys, takedown: str
) -> None:
    photo_id = await import_and_take_down(studio, takedown)
    revision = (await studio.client.status(photo_id)).revision
    studio.write({"copy/1.jpg": jpeg()})
    in_shoot = ("known", takedown) if takedown in UNMATCHED else ("done", None)

    async def repeat(fields: dict[str, str], name: str) -> set[tuple[str, str | None]]:
        outcomes = set()
        for replaces in (False, True):
            result = (await studio.run(fields, studio.export / name, replaces=replaces))[name]
            assert (result["id"], result["change"]) == (photo_id, "unchanged")
            outcomes.add((result["status"], result["takedown"]))
        return outcomes

    assert await repeat(SHOOT, "1.jpg") == {in_shoot}
    assert await repeat(SHOOT, "copy/1.jpg") == {in_shoot}
    assert await repeat(PORTFOLIO, "copy/1.jpg") == {("known", takedown)}
    keys.records.clear()  # as after a day
    assert await repeat(SHOOT, "1.jpg") == {in_shoot}

    assert await count_photos(studio) == 1
    assert (await studio.client.status(photo_id)).revision == revision


@pytest.mark.parametrize("takedown", TAKEDOWNS)
async def test_new_export_brings_no_photo_back(studio: Studio, takedown: str) -> None:
    photo_id = await import_and_take_down(studio, takedown)
    studio.write({"1.jpg": jpeg(1)})

    error = (await studio.run(PORTFOLIO))["1.jpg"]["error"]
    result = (await studio.run())["1.jpg"]

    assert error["code"] == "ambiguous_photo"
    assert "--again" in error["message"]
    assert result["error"] == (error if takedown in UNMATCHED else None)
    assert await count_photos(studio) == 1
    if takedown in ("rejected", "held", "hidden", "covered"):
        assert not (await studio.client.status(photo_id)).public


@pytest.mark.parametrize("takedown", ["deleted", "hidden"])
async def test_former_file_brings_no_photo_back(studio: Studio, takedown: str) -> None:
    photo_id = (await studio.run())["1.jpg"]["id"]
    studio.write({"1.jpg": jpeg(1)})
    assert await studio.has_file((await studio.run())["1.jpg"], jpeg(1))
    await TAKEDOWNS[takedown](studio.client, photo_id)
    studio.write({"old.jpg": jpeg()})

    for replaces in (False, True):
        results = await studio.run(PORTFOLIO, studio.export / "old.jpg", replaces=replaces)
        assert (results["old.jpg"]["id"], results["old.jpg"]["takedown"]) == (photo_id, takedown)
    assert await count_photos(studio) == 1


async def test_takedown_on_a_later_page_counts(studio: Studio, monkeypatch) -> None:
    monkeypatch.setattr(takedowns, "_PAGE_SIZE", "1")
    photo_id = await import_and_take_down(studio, "hidden")
    await studio.client.upload(jpeg(), name="newer.jpg", owner="ada")

    result = (await studio.run(PORTFOLIO, replaces=False))["1.jpg"]

    assert (result["id"], result["takedown"]) == (photo_id, "hidden")


async def test_command_names_what_it_leaves_out_and_again_uploads_it(studio: Studio) -> None:
    deleted_id = await import_and_take_down(studio, "deleted")
    predicted = (await studio.run(command=dry_run, replaces=False))["1.jpg"]
    assert (predicted["action"], predicted["reason"]) == ("unchanged", "deleted since its import")

    headers = {"X-API-Key": OPERATOR}
    assert await submit([studio.export], url=studio.url, headers=headers, background=True) == 0
    output = studio.capsys.readouterr().out
    assert "left out  1.jpg: deleted since its import" in output
    assert "--again" in output

    new = await studio.run(replaces=False, again=True)
    assert new["1.jpg"]["id"] != deleted_id
    for replaces in (False, True):
        assert column(await studio.run(replaces=replaces), "id") == column(new, "id")


@pytest.mark.parametrize("replaces", [False, True])
async def test_edited_proof_can_enter_the_portfolio(studio: Studio, *, replaces: bool) -> None:
    photo_id = (await studio.run(PROOFS))["1.jpg"]["id"]
    await studio.client.update(photo_id, caption="Rings", folder="Smith", edit={"rotate": 90})
    studio.write({"1.jpg": jpeg(1)})
    assert column(await studio.run(PROOFS), "change") == {"1.jpg": "updated"}

    assert column(await studio.run(PORTFOLIO, replaces=replaces), "change") == {"1.jpg": "new"}


async def test_proof_that_was_hidden_from_guests_stays_out_of_the_portfolio(studio: Studio) -> None:
    await studio.client.update((await studio.run(PROOFS))["1.jpg"]["id"], private=True)
    assert column(await studio.run(PORTFOLIO), "takedown") == {"1.jpg": "hidden"}


async def test_takedown_binds_only_its_owner_and_ends_with_its_undo(studio: Studio) -> None:
    photo_id = await import_and_take_down(studio, "deleted")
    assert column(await studio.run({"owner": "bob"}), "change") == {"1.jpg": "new"}
    await studio.client.restore(photo_id)
    assert column(await studio.run(PORTFOLIO), "change") == {"1.jpg": "new"}


@pytest.mark.parametrize("takedown", ["deleted", "moved"])
async def test_token_leaves_out_its_owners_photo(studio: Studio, takedown: str) -> None:
    await import_and_take_down(studio, takedown)
    body = {"owner": "ada", "scopes": ["upload", "read", "edit"]}
    token = (await studio.client.call("POST", "tokens", body=body))["token"]
    results = await studio.run({"folder": "Smith"}, headers={"Authorization": f"Bearer {token}"})
    assert column(results, "takedown") == {"1.jpg": takedown}


async def test_stored_photo_with_a_blurring_preset_gets_no_twin(studio: Studio) -> None:
    await import_and_take_down(studio, "restricted")
    await studio.world.photos.database["photos"].update_many({}, {"$unset": {"was_restricted": ""}})
    assert column(await studio.run(), "takedown") == {"1.jpg": "restricted"}


async def test_moved_photo_is_told_from_a_reused_name_by_its_original(studio: Studio) -> None:
    photo_id = await import_and_take_down(studio, "moved")
    await studio.client.update(photo_id, taken_at="2026-06-20T11:42:00")

    studio.write({"1.jpg": jpeg(1)})
    assert column(await studio.run(), "status") == {"1.jpg": "failed"}
    studio.write({"1.jpg": jpeg(taken_at="2027:01:02 12:00:00")})
    assert column(await studio.run(), "change") == {"1.jpg": "new"}


async def test_renumbered_export_gives_no_photo_the_file_of_a_deleted_one(studio: Studio) -> None:
    studio.write({"2.jpg": jpeg(2)})
    first = await studio.run()
    await studio.client.delete(first["1.jpg"]["id"])
    (studio.export / "1.jpg").replace(studio.export / "2.jpg")

    assert column(await studio.run(), "takedown") == {"2.jpg": "deleted"}
    assert await studio.has_file(first["2.jpg"], jpeg(2))


async def test_deleted_duplicate_does_not_stop_the_replacement(studio: Studio) -> None:
    first = await studio.run()
    studio.write({"1.jpg": jpeg(1)})
    await studio.client.delete((await studio.run(replaces=False))["1.jpg"]["id"])

    await studio.run()

    assert await studio.has_file(first["1.jpg"], jpeg(1))


async def test_file_fails_if_its_earlier_photos_cannot_be_searched(
    studio: Studio, keys: FakeIdempotencyKeys, monkeypatch: pytest.MonkeyPatch
) -> None:
    await import_and_take_down(studio, "deleted")
    keys.records.clear()
    call = Client.call

    async def refuse_search(client: Client, method: str, *path: str, **options: object) -> object:
        if path == ("photos",):
            raise RefusedError("invalid_query", "a proxy has cut the query")
        return await call(client, method, *path, **options)

    monkeypatch.setattr(Client, "call", refuse_search)
    assert column(await studio.run(replaces=False), "status") == {"1.jpg": "refused"}


async def test_name_that_the_new_export_lacks_is_removed(studio: Studio) -> None:
    studio.write({"1.jpg": jpeg(caption="Jane Doe at her gate")})
    photo_id = (await studio.run())["1.jpg"]["id"]
    edited = await studio.client.update(photo_id, title="The gate")
    assert edited.caption == "Jane Doe at her gate"
    studio.write({"1.jpg": jpeg()})

    await studio.run()

    photo = await studio.client.status(photo_id)
    assert "Jane" not in photo.model_dump_json()
    assert photo.title == "The gate"
