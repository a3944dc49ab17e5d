"""``submit --replace`` gives a photo its new export, and never overwrites another photo."""

import io
from collections.abc import AsyncIterator, Mapping
from dataclasses import replace
from pathlib import Path

import pytest
from aiohttp.test_utils import TestServer
from PIL import ExifTags, Image

from photo_pipeline.api.access.api_keys.keys import Keyring, parse_keys
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.cli.submit.command import form_fields
from photo_pipeline.cli.submit.dry_run import dry_run
from photo_pipeline.client import Client
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.index_keys import SOURCES
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.values.stage import ORIGINAL, Output
from photo_pipeline.domain.values.status import EventType
from photo_pipeline.errors import SettingsError, UnreadableImageError
from photo_pipeline.storage.mongo.search_keys import MongoSearchKeys
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.owners import KEYS, OPERATOR
from support.pipeline import STAGES, Tiny, World
from support.studio import SHOOT, Studio, column

pytestmark = pytest.mark.slow_variants

DAMAGED = b"damaged"  # the first stage fails for a file that ends like this


def jpeg(width: int, taken_at: str = "2026:06:20 10:42:00") -> bytes:
    exif = Image.Exif()
    exif.get_ifd(ExifTags.IFD.Exif)[ExifTags.Base.DateTimeOriginal] = taken_at
    out = io.BytesIO()
    Image.new("RGB", (width, 8)).save(out, "JPEG", exif=exif)
    return out.getvalue()


def _unless_damaged(inputs: Mapping[str, bytes], parameters: Tiny) -> Output:
    if inputs[ORIGINAL].endswith(DAMAGED):
        raise UnreadableImageError("half of it is missing")
    return STAGES["first"].transform(inputs, parameters)


@pytest.fixture
async def studio(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], quick_polls: None
) -> AsyncIterator[Studio]:
    stages = {**STAGES, "first": replace(STAGES["first"], transform=_unless_damaged)}
    world = World(stages=stages, mongodb=True)
    plans = Plans(make_presets({"default": {}, "web": {}}, stages), stages)
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(KEYS)))
    async with TestServer(api_over(world, access=access, plans=plans)) as server:
        url = str(server.make_url(""))
        async with Client(url, OPERATOR) as client:
            yield Studio(tmp_path / "export", world, url, client, capsys)


@pytest.mark.parametrize("journal", [None, "import.jsonl"])
async def test_new_export_updates_its_photos(
    studio: Studio, tmp_path: Path, journal: str | None
) -> None:
    options = {"journal": journal and tmp_path / journal}
    studio.write({"1.jpg": jpeg(1), "2.jpg": jpeg(2), "day 2/1.jpg": jpeg(3)})
    first = await studio.run(save=tmp_path / "saved", **options)
    saved = next((tmp_path / "saved").glob("1-one.*"))
    studio.write({"1.jpg": jpeg(11), "day 2/1.jpg": jpeg(13), "4.jpg": jpeg(4)})
    changes = {"1.jpg": "updated", "2.jpg": "unchanged", "4.jpg": "new", "day 2/1.jpg": "updated"}

    assert column(await studio.run(command=dry_run, **options), "action") == changes
    assert await studio.has_file(first["1.jpg"], jpeg(1))
    second = await studio.run(save=tmp_path / "saved", **options)

    assert column(second, "change") == changes
    assert column(first, "id").items() < column(second, "id").items()
    assert await studio.has_file(first["1.jpg"], jpeg(11))
    assert await studio.has_file(first["day 2/1.jpg"], jpeg(13))
    assert saved.read_bytes() == jpeg(11)[::-1]
    assert {photo.folder async for photo in studio.client.photos()} == {"Smith", "Smith/day 2"}
    assert set(column(await studio.run(**options), "change").values()) == {"unchanged"}


@pytest.mark.parametrize(
    "other",
    [
        {"folder": "Smith"},
        {**SHOOT, "owner": "bob"},
        {**SHOOT, "preset": "web"},
        *({**SHOOT, "folder": folder} for folder in ("smith", "2025", "Smith/old")),
    ],
    ids=str,
)
async def test_photo_of_another_shoot_keeps_its_file(studio: Studio, other: dict[str, str]) -> None:
    studio.write({"1.jpg": jpeg(1)})
    first = await studio.run({**SHOOT, "folder": "2025/Smith"})
    second = await studio.run()
    studio.write({"1.jpg": jpeg(2)})

    assert column(second, "change") == column(await studio.run(other), "change") == {"1.jpg": "new"}
    assert await studio.has_file(first["1.jpg"], jpeg(1))
    assert await studio.has_file(second["1.jpg"], jpeg(1))


async def test_token_replaces_its_owners_photo(studio: Studio) -> None:
    studio.write({"1.jpg": jpeg(1)})
    await studio.run()
    studio.write({"1.jpg": jpeg(2)})
    body = {"owner": "ada", "scopes": ["upload", "read", "edit"]}
    token = (await studio.client.call("POST", "tokens", body=body))["token"]
    headers = {"Authorization": f"Bearer {token}"}

    results = await studio.run({"folder": "Smith"}, studio.export / "1.jpg", headers=headers)

    assert column(results, "change") == {"1.jpg": "updated"}


async def test_ambiguous_file_replaces_nothing(studio: Studio) -> None:
    studio.write({"twice.jpg": jpeg(1), "reused.jpg": jpeg(2)})
    first = await studio.run()
    await studio.run(SHOOT, studio.export / "twice.jpg", replaces=False, again=True)
    await studio.client.update(first["reused.jpg"]["id"], taken_at="2026-06-20T10:42:00")
    studio.write({"twice.jpg": jpeg(3), "reused.jpg": jpeg(4, "2026:06:20 18:00:00")})

    assert set(column(await studio.run(command=dry_run), "action").values()) == {"failed"}
    results = await studio.run()

    assert [each["error"]["code"] for each in results.values()] == ["ambiguous_photo"] * 2
    assert await studio.has_file(first["twice.jpg"], jpeg(1))
    assert await studio.has_file(first["reused.jpg"], jpeg(2))
    studio.write({"reused.jpg": jpeg(4)})
    assert (await studio.run())["reused.jpg"]["change"] == "updated"


async def test_photo_with_a_corrected_time_takes_only_the_same_shot(
    studio: Studio,
) -> None:
    studio.write({"1.jpg": jpeg(1, "2026:06:20 09:42:00")})
    photo_id = (await studio.run())["1.jpg"]["id"]
    await studio.client.update(photo_id, taken_at="2026-06-20T10:42:00")

    for width in (2, 3):
        studio.write({"1.jpg": jpeg(width, "2026:06:20 09:42:00")})
        assert column(await studio.run(command=dry_run), "action") == {"1.jpg": "updated"}
        assert column(await studio.run(), "change") == {"1.jpg": "updated"}
    studio.write({"1.jpg": jpeg(4, "2026:06:20 18:00:00")})

    assert (await studio.run())["1.jpg"]["error"]["code"] == "ambiguous_photo"
    assert (await studio.client.status(photo_id)).taken_at == "2026-06-20T10:42:00"


@pytest.mark.parametrize(
    ("name", "change"), [("DSC_1.jpg", "updated"), ("DSC_1.png", "new"), ("dsc_1.JPG", "new")]
)
async def test_only_the_case_of_the_extension_may_differ(
    studio: Studio, name: str, change: str
) -> None:
    studio.write({"DSC_1.JPG": jpeg(1)})
    await studio.run()
    (studio.export / "DSC_1.JPG").unlink()
    studio.write({name: jpeg(2)})
    assert column(await studio.run(), "change") == {name: change}


@pytest.mark.parametrize("second", ["b/1.jpg", "b/1.JPG"])
async def test_files_of_a_command_do_not_overwrite_each_other(studio: Studio, second: str) -> None:
    studio.write({"a/1.jpg": jpeg(1), second: jpeg(2)})
    results = await studio.run(SHOOT, studio.export / "a", studio.export / "b", concurrency=1)
    assert column(results, "status") == {"a/1.jpg": "done", second: "failed"}
    assert await studio.has_file(results["a/1.jpg"], jpeg(1))


@pytest.mark.parametrize("background", [False, True])
async def test_failed_replacement_is_reported_and_repeated(
    studio: Studio, tmp_path: Path, *, background: bool
) -> None:
    journal = tmp_path / "import.jsonl"
    studio.write({"1.jpg": jpeg(1)})
    first = await studio.run(journal=journal)
    studio.write({"1.jpg": jpeg(2) + DAMAGED})
    for _ in range(2):
        result = (await studio.run(journal=journal, background=background))["1.jpg"]
        assert (result["status"], result["error"]["code"]) == ("failed", "unreadable_image")
    assert await studio.has_file(first["1.jpg"], jpeg(1))


async def test_private_file_is_hidden_before_it_is_sent(studio: Studio) -> None:
    studio.write({"1.jpg": jpeg(1)})
    photo_id = (await studio.run())["1.jpg"]["id"]
    revision = (await studio.client.status(photo_id)).revision
    studio.write({"1.jpg": jpeg(2)})

    await studio.run({**SHOOT, "private": "true"})

    photo = await studio.world.photos.get(photo_id)
    assert photo.private
    assert photo.timeline[revision].published_as is EventType.PHOTO_HIDDEN


async def test_photo_with_outdated_search_keys_gets_no_public_twin(studio: Studio) -> None:
    studio.write({"1.jpg": jpeg(1)})
    first = await studio.run({**SHOOT, "private": "true"}, replaces=False)
    database = studio.world.photos.database
    former_keys = {f"found_by.{SOURCES.index('filename')}.keys": ["!97", "1", "jpg"]}
    await database["photos"].update_many({}, {"$set": former_keys})
    studio.write({"1.jpg": jpeg(2)})

    refused = (await studio.run(command=dry_run))["1.jpg"]
    assert refused["action"] == "failed"

    await MongoSearchKeys(database).add_missing()
    assert column(await studio.run(), "id") == column(first, "id")


async def test_named_folder_keeps_shoots_apart_without_replace(studio: Studio) -> None:
    studio.write({"1.jpg": jpeg(1)})
    for folder, change in (("2025/Smith", "new"), ("Smith", "new"), ("Smith", "unchanged")):
        results = await studio.run({**SHOOT, "folder": folder}, replaces=False)
        assert column(results, "change") == {"1.jpg": change}


@pytest.mark.parametrize("folder", ["", "..", "a" * 1001])
def test_unusable_folder_is_refused(folder: str) -> None:
    with pytest.raises(SettingsError, match="--folder"):
        form_fields(preset=None, focal_point=None, metadata=None, folder=folder)
