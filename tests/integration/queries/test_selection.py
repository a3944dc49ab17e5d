"""Jobs and downloads select exactly their photos, whichever release has indexed them."""

import asyncio
import unicodedata
from collections.abc import AsyncIterator, Mapping
from dataclasses import dataclass
from types import SimpleNamespace
from typing import Any, cast

import pytest

from photo_pipeline.api.services import Services
from photo_pipeline.api.services.search.photo_choice import PhotoChoice, choose_ids, choose_photos
from photo_pipeline.domain.photo import RESIZE, Photo
from photo_pipeline.domain.presets.preset import Preset, make_presets
from photo_pipeline.domain.rules.index_keys import KEYS_VERSION, SOURCES, folder_key, metadata_key
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.values.search.terms import IndexedFacts
from photo_pipeline.domain.values.status import NOT_DELETED
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.errors import InvalidRequestError, StoreUnavailableError
from photo_pipeline.migrations.search_keys import reindex_task
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.search_keys import MongoSearchKeys
from photo_pipeline.storage.photos import Selection
from support.pipeline import STAGES, make_photo
from support.servers.processes import new_space

PLANS = Plans(make_presets({}, STAGES), STAGES)
WORDS = ("कोमल", "ขาว", "ข้าว", "мой", "мои", "かき", "かぎ")
FOLDERS = (*WORDS, "कमल", "कमला", "año", "ano", "Ano", "ano 2", "ano0", "m²", "m2")
DEEP = "/".join(map(str, range(250)))
MUCH = {**{f"k{n}": n for n in range(1000)}, "a": {"b": [{"c": "x" * 3000}]}, "owner": "ada"}
PHOTOS: Mapping[str, Mapping[str, Any]] = {
    **{folder: {"folder": f"{folder}/scans"} for folder in FOLDERS},
    "deep": {"folder": DEEP},
    "summer": {"folder": "Été", "batch": "b", "found": IndexedFacts(tags=("cat",))},
    "much": {"metadata": MUCH, "batch": "B"},
    "little": {"metadata": {"owner": "Ada"}},
    "outdated": {"preset": Preset(name="default", stages={RESIZE: {"quality": 11}})},
    "web": {"preset": Preset(name="web", stages={RESIZE: {}})},
}
SELECTED = (
    *(({"folder": folder}, {folder}) for folder in FOLDERS),
    *(({"q": word}, {word}) for word in WORDS),
    ({"folder": ["ano", "m2/scans", "none"]}, {"ano", "m2"}),
    ({"folder": "an\u0303o"}, {"año"}),
    ({"folder": "ano", "label": "cat"}, set()),
    ({"folder": DEEP}, {"deep"}),
    ({"q": "gato ete"}, {"summer"}),
    ({"metadata.owner": "ada"}, {"much"}),
    ({"metadata": {"k999": 999.0, "a": {"b": {"c": "x" * 3000}}}}, {"much"}),
    ({"metadata.a.b.c": "x" * 2999}, set()),
    ({"batch": "b"}, {"summer"}),
    ({"preset": "web"}, {"web"}),
    ({"outdated": True}, {"outdated"}),
)


@dataclass(frozen=True, slots=True)
class Library:
    database: Database
    photos: MongoPhotos

    @property
    def services(self) -> Services:
        return cast(
            "Services", SimpleNamespace(stores=self, plans=PLANS, settings=read_settings({}))
        )

    async def add(self, name: str, **fields: Any) -> Photo:
        photo = make_photo(**{"filename": name, "preset": PLANS.presets.named("default"), **fields})
        await self.photos.insert(photo)
        return photo

    async def to_delete(self, terms: Any) -> list[str]:
        ids = choose_photos(PhotoChoice.parse(terms, self.services), self.services, deleting=True)
        return [photo_id async for some in ids for photo_id in some]

    async def to_download(self, terms: Any) -> list[str]:
        return await choose_ids(PhotoChoice.parse(terms, self.services), self.services)

    async def index_as_before(self, *sources: str) -> None:
        """Store keys as an earlier release did: at most 200, without any marks or a version."""
        async for document in self.database["photos"].find():
            old = {}
            for position in map(SOURCES.index, sources):
                keys = [
                    key for key in document["found_by"][position]["keys"] if key != KEYS_VERSION
                ]
                old[f"found_by.{position}.keys"] = list(map(_without_marks, keys[:200]))
            await self.database["photos"].update_one({"_id": document["_id"]}, {"$set": old})


def _without_marks(key: str) -> str:
    parts = unicodedata.normalize("NFKD", key)
    return "".join(part for part in parts if not unicodedata.category(part).startswith("M"))


@pytest.fixture(scope="module")
async def indexed(
    servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Database]:
    space = new_space(servers, tmp_path_factory.mktemp("selection"))
    async with open_database(space.environment["PHOTO_MONGO_URL"]) as database:
        await MongoPhotos(database).ensure_indexes()
        yield database


@pytest.fixture
async def library(indexed: Database) -> Library:
    await indexed["photos"].delete_many({})
    return Library(indexed, MongoPhotos(indexed))


@pytest.mark.parametrize("keys", ["current", "earlier", "partly earlier", "none"])
async def test_job_selects_exactly_its_photos(library: Library, keys: str) -> None:
    ids = {name: (await library.add("a.jpg", **fields)).id for name, fields in PHOTOS.items()}
    if keys == "earlier":
        await library.index_as_before(*SOURCES)
    elif keys == "partly earlier":  # as after an edit by an older API
        await library.index_as_before("metadata")
    elif keys == "none":
        fields = dict.fromkeys(("found_by", "short_place", "preset.version"), "")
        await library.database["photos"].update_many({}, {"$unset": fields})
    if keys != "current":
        for terms, _ in SELECTED:
            with pytest.raises(StoreUnavailableError, match="search keys"):
                await library.to_delete(terms)
        await reindex_task(MongoSearchKeys(library.database))(asyncio.Event())
    for terms, names in SELECTED:
        assert sorted(await library.to_delete(terms)) == sorted(ids[n] for n in names), terms


REGATTA: Mapping[str, Mapping[str, Any]] = {
    "favourite": {"keywords": ("Favourites",)},
    "dog": {"found": IndexedFacts(tags=("dog",))},
    "2041": {"filename": "IMG-2041.jpg"},
    "2042": {"filename": "IMG-2042.jpg", "caption": "red sails"},
    "boat": {"caption": "Anna's red boat, été"},
    "shanghai": {"caption": "在上海外滩"},
    "long": {"metadata": {"text": " ".join([*map(str, range(300)), "zebra"])}},
}
EXCLUDED = {
    **{f"{dash}favourite": "favourite" for dash in ("-", "--", *"\u2011\u2013\u2014\u2212\uff0d")},
    **dict.fromkeys(("-FAV", '"-favourite"', "(-favourite)", "\u200f-favourite"), "favourite"),
    **dict.fromkeys(("-dog", "-dogs", "-perro", "regatta,-dog"), "dog"),
    **dict.fromkeys(("-IMG-2041", "-img_2041.jpg"), "2041"),
    **dict.fromkeys(("-ete", '-"red boat" regatta', "-“red boat”", "-'anna's red"), "boat"),
    **dict.fromkeys(("-上海", "ー外滩"), "shanghai"),
    **dict.fromkeys(("-dog -fav", "-dog,fav"), "dog favourite"),
    "-red": "2042 boat",
    '-"2041"': "2041",
    '"regatta" -dog "regatta"': "dog",
    "-zebra": "long",
    **dict.fromkeys(("- regatta -", "--> regatta", "->regatta"), ""),
}


async def test_deletion_spares_excluded_photos(library: Library) -> None:
    ids = {
        name: (await library.add("a.jpg", folder="Regatta", **fields)).id
        for name, fields in REGATTA.items()
    }
    await library.add("other.jpg")
    for words, names in EXCLUDED.items():
        deleted = await library.to_delete({"q": f"regatta {words}"})
        assert {name for name in ids if ids[name] not in deleted} == set(names.split()), words
        assert set(deleted) <= set(ids.values())
    assert await library.to_delete({"q": "IMG-2041"}) == [ids["2041"]]
    assert await library.to_delete({"q": "-2042", "label": "dog"}) == [ids["dog"]]


@pytest.mark.parametrize(
    "terms", [{"q": "-dog"}, {"q": ["-a", "-b"], "match": "any"}, {"q": "regatta -★"}]
)
async def test_useless_exclusion_is_refused(library: Library, terms: Any) -> None:
    with pytest.raises(InvalidRequestError, match="photos: q: "):
        await library.to_delete(terms)
    with pytest.raises(InvalidRequestError, match="photos: q: "):
        await library.to_download(terms)


@pytest.mark.parametrize(
    ("words", "is_ambiguous"),
    [
        ("pond -5°C", False),
        ("pond \u22125°C", False),
        ('"Party -1.jpg"', False),
        ("“Party -1.jpg” -dog", False),
        ("Party -1.jpg", True),
        ("pond -5", True),
        ('pond "-5"', True),
        ('"pond -frozen"', True),
    ],
)
async def test_dash_in_a_name_finds_the_photo_but_deletes_only_if_unambiguous(
    library: Library, words: str, *, is_ambiguous: bool
) -> None:
    named = await library.add("Party -1.jpg", caption="Pond -frozen at -5°C")
    await library.add("Party -2.jpg", caption="Pond in summer")
    assert await library.to_download({"q": words}) == [named.id]
    if is_ambiguous:
        with pytest.raises(InvalidRequestError, match=r"photos: q: .* is ambiguous"):
            await library.to_delete({"q": words})
    else:
        assert await library.to_delete({"q": words}) == [named.id]


async def test_job_selects_its_photos_before_indexes_exist(database: Database) -> None:
    library = Library(database, MongoPhotos(database))
    much = await library.add("much", metadata=MUCH)
    await library.add("other")
    assert await library.to_delete({"metadata.owner": "ada"}) == [much.id]


async def test_other_spelling_finds_a_folder_but_deletes_nothing(library: Library) -> None:
    photo = await library.add("a.jpg", folder="Été/scans")
    assert await library.to_download({"folder": "ete"}) == [photo.id]
    with pytest.raises(InvalidRequestError, match=r"no photo is in 'ete'; did you mean 'Été'\?"):
        await library.to_delete({"folder": "ete"})


async def test_thousands_of_folders_are_not_compared_by_mongodb(library: Library) -> None:
    folders = [f"orders/{n}" for n in range(1001)]
    wanted = [await library.add("a.jpg", folder=name) for name in ("orders/7/raw", "orders/1000")]
    await library.add("b.jpg", folder="Orders/7")
    await library.database.command("profile", 2)
    found = await library.to_delete({"folder": folders})
    await library.database.command("profile", 0)
    assert sorted(found) == sorted(photo.id for photo in wanted)
    async for query in library.database["system.profile"].find():
        assert str(query["command"]).count("'folder'") < 10


async def test_reconcile_reindexes_photos_regardless_of_their_age(library: Library) -> None:
    old = (await library.add("old")).created_at.replace(year=2020)
    photo = await library.add("a.jpg", folder="कोमल", metadata=MUCH, updated_at=old)
    keys = MongoSearchKeys(library.database)
    renew = reindex_task(keys)
    wanted = ((folder_key("कोमल"),), (metadata_key("owner", "ada"),))
    selection = Selection(statuses=NOT_DELETED, keys=wanted)
    for sources in (SOURCES, ["metadata"], ["folder"]):
        await library.index_as_before(*sources)
        assert not await keys.is_complete()
        await renew(asyncio.Event())
        assert await keys.is_complete()
        assert [each.id for each in await library.photos.page(selection, 10)] == [photo.id]


async def test_many_folders_need_few_queries(library: Library) -> None:
    folders = [f"album {number}" for number in range(300)]
    photos = [await library.add(name, folder=name) for name in ("album 1/scans", "Album 299")]
    await library.database.command("profile", 2)
    try:
        ids = await library.to_download({"folder": folders})
    finally:
        await library.database.command("profile", 0)
    assert sorted(ids) == [photo.id for photo in photos]
    assert await library.database["system.profile"].count_documents({}) < 50
