"""What a replacement does not say stays as it was, wherever the photo's texts appear."""

from pathlib import Path

import pytest
from PIL import ExifTags, Image

from photo_pipeline.client import Client
from photo_pipeline.domain.values.texts.groups import Group
from photo_pipeline.domain.views.document import StatusDocument
from photo_pipeline.imaging.metadata.file_metadata import read_metadata
from photo_pipeline.imaging.metadata.xmp_packet import make_xmp
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.owners import KEYS, OPERATOR, Caller
from support.pictures import gaussian_noise, save
from support.servers.processes import Fleet

PRESETS = """
[default]
detect = false
resize.sizes = [400]
resize.metadata.data_mining = "allowed"
resize.metadata.keep = [
    "copyright", "creator", "licence", "alt_text", "caption", "keywords", "capture_time",
]
watermark = { renditions = ["400"], text = "© {year} {creator}" }
"""
TEXTS = {
    "creator": "Mira Okafor",
    "credit": "Northlight Agency",
    "copyright": "© Mira Okafor",
    "usage_terms": "Editorial use only",
    "constraints": "Ask before training",
    "data_mining": "prohibited",
    "digital_source_type": "compositeWithTrainedAlgorithmicMedia",
    "ai_system": "Dreamer",
    "alt_text": "A lighthouse in fog",
    "caption": "The lighthouse at dawn",
    "keywords": "lighthouse; fog",
}
PUBLISHED = TEXTS | {"captured_at": "2017:05:06 07:08:09"}
PICTURES = ("400", "400-watermarked", "w320.webp", "w160-1x1.jpg")


def credited() -> bytes:
    exif = Image.Exif()
    exif.get_ifd(ExifTags.IFD.Exif)[ExifTags.Base.DateTimeOriginal] = PUBLISHED["captured_at"]
    exif.get_ifd(ExifTags.IFD.GPSInfo).update({1: "N", 2: (63.0, 24.0, 0.0)})
    return picture(1, exif=exif, xmp=make_xmp(TEXTS))


def picture(seed: int, **metadata: object) -> bytes:
    return save(gaussian_noise((900, 600), 40, seed).convert("RGB"), "JPEG", **metadata)


@pytest.fixture
async def url(fleet: Fleet, database: Database, tmp_path: Path) -> str:
    await MongoPhotos(database).ensure_indexes()  # a search for words needs them
    (tmp_path / "presets.toml").write_text(PRESETS)
    environment = {"PHOTO_API_KEYS": KEYS, "PHOTO_PRESETS_FILE": str(tmp_path / "presets.toml")}
    api = await fleet.start_api("api,resize,watermark", environment=environment)
    return api.url


async def replaced(client: Client, photo_id: str, data: bytes) -> StatusDocument:
    await client.replace(photo_id, data, name="export.jpg")
    photo = await client.wait(photo_id)
    assert photo.replacement.status == "done"
    return photo


async def assert_published(client: Client, photo_id: str, fields: dict[str, str]) -> None:
    for name in PICTURES:
        metadata = read_metadata(await client.picture(photo_id, name))
        assert metadata.fields == fields, name
        assert Group.GPS not in metadata.groups, name


async def test_photo_keeps_what_its_replacements_lack(fleet: Fleet, url: str) -> None:
    client = Client(url, OPERATOR)
    old = await client.wait((await client.upload(credited())).id)
    assert (old.creator, old.taken_at, old.origin.ai) == (
        "Mira Okafor",
        "2017-05-06T07:08:09",
        True,
    )
    texts = {"alt_text", "caption", "keywords", "creator", "copyright", "taken_at", "details"}
    kept = {*texts, "origin", "data_mining"}

    async def assert_kept() -> None:
        photo = await client.wait(old.id)
        assert photo.model_dump(include=kept) == old.model_dump(include=kept)
        assert photo.facts["watermark"]["text"] == "© 2017 Mira Okafor"
        assert [each.receipt.privacy.found for each in photo.renditions] == [{}, {}]
        await assert_published(client, old.id, PUBLISHED)
        async with fleet.http.get(f"{url}/photos/{old.id}/400") as response:
            assert response.headers["tdm-reservation"] == "1"
        for terms in ({"q": "fog"}, {"creator": "Mira Okafor"}):
            assert [each.id for each in (await client.search(**terms)).items] == [old.id]

    first = await replaced(client, old.id, picture(2))
    await assert_kept()
    await client.reprocess(old.id)
    await assert_kept()
    assert (await client.status(old.id)).renditions == first.renditions
    await client.update(old.id, edit={"flip": True})
    await assert_kept()
    last = await replaced(client, old.id, picture(3))
    await assert_kept()
    assert {path.split(".")[0] for path in last.replacement.inherited_texts} == kept

    await client.replace(old.id, picture(3), keep_texts=False)  # the same file again
    bare = await client.wait(old.id)
    assert bare.replacement.inherited_texts == ()
    assert not any(bare.model_dump(include=texts | {"origin"}).values())
    assert "Mira" not in bare.facts["watermark"]["text"]
    await assert_published(client, old.id, {"data_mining": "allowed"})  # by the preset
    for terms in ({"q": "fog"}, {"creator": "Mira Okafor"}):
        assert (await client.search(**terms)).items == []


async def test_new_file_and_edits_override_the_inherited_texts(url: str) -> None:
    client = Client(url, OPERATOR)
    id_ = (await client.upload(credited())).id
    await client.wait(id_)
    own = {"alt_text": "A pier", "creator": "Jon Berg", "data_mining": "allowed"}
    photo = await replaced(client, id_, picture(2, xmp=make_xmp(own)))
    assert (photo.alt_text, photo.creator, photo.data_mining) == tuple(own.values())
    assert photo.facts["watermark"]["text"] == "© 2017 Jon Berg"
    await assert_published(client, id_, PUBLISHED | own)

    cleared = dict.fromkeys(("alt_text", "caption", "keywords", "copyright", "usage_terms"))
    await client.update(id_, **cleared, credit="Harbour Pictures", folder="Iceland/day 1")
    fields = PUBLISHED | own | {"credit": "Harbour Pictures"}
    remaining = {name: text for name, text in fields.items() if name not in cleared}
    await client.wait(id_)
    await assert_published(client, id_, remaining)
    photo = await replaced(client, id_, picture(3))
    assert (photo.alt_text, photo.caption, photo.copyright) == (None, None, None)
    assert photo.details == {"credit": "Harbour Pictures"}
    await assert_published(client, id_, remaining)
    searches = ({"q": "fog"}, {"q": "northlight"}, {"q": "harbour"}, {"folder": "Iceland"})
    assert [len((await client.search(**terms)).items) for terms in searches] == [0, 0, 1, 1]


async def test_fixed_fields_hide_the_inherited_texts(fleet: Fleet, url: str) -> None:
    token = await Caller(fleet.http, url, OPERATOR).token("ada", creator="Ada", credit="")
    client = Client(url, token.secret)
    id_ = (await client.upload(credited())).id
    await client.wait(id_)
    with pytest.warns(UserWarning, match="'credit' had no effect"):
        await client.update(id_, credit="Somebody else", folder="Mine")
    photo = await replaced(client, id_, picture(2))
    assert (photo.creator, photo.details.get("credit"), photo.folder) == ("Ada", None, "Mine")
    fields = PUBLISHED | {"creator": "Ada"}
    del fields["credit"]
    await assert_published(client, id_, fields)
