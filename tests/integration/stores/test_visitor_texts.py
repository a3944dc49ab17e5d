"""Visitors read and find a text of the file only if the preset allows it."""

from dataclasses import replace
from itertools import product

import pytest

from photo_pipeline.domain.photo import RESIZE, Photo
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.index_keys import creator_key
from photo_pipeline.domain.rules.published_texts import visitor_texts
from photo_pipeline.domain.values.status import NOT_DELETED
from photo_pipeline.domain.values.texts.fields import TextLayers
from photo_pipeline.runtime.urls.public_url import UNKNOWN
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.queries.visitor_texts import readable_condition
from photo_pipeline.storage.photos import Selection
from support.pipeline import make_photo
from support.renditions import slot_with

pytestmark = pytest.mark.smoke

TEXTS = {
    "alt_text": "aardvark",
    "title": "tapir",
    "headline": "hoatzin",
    "caption": "capybara",
    "keywords": "kakapo",
    "creator": "dugong",
    "copyright": "ibex",
}
ALL = set(TEXTS)
CREDITS = {"creator", "copyright"}
GROUPS = ["alt_text", "title", "caption", "keywords", "creator", "copyright"]
# The stages of a preset, and the texts of a file that visitors get.
PRESETS = [
    ({RESIZE: {}}, CREDITS),
    ({RESIZE: {"metadata": {"keep": []}}}, set()),
    ({RESIZE: {"metadata": {"keep": ["caption"]}}}, {"caption", "headline"}),
    ({RESIZE: {"metadata": {"keep": GROUPS}}, "detect": {"blur_faces": []}}, ALL),
    ({RESIZE: {"metadata": {"keep": GROUPS}}, "detect": {"blur_faces": ["640"]}}, CREDITS),
    ({RESIZE: {"metadata": {"keep": GROUPS}}, "detect": {"blur_plates": ["64"]}}, CREDITS),
]


def photo_with(stages, **sources) -> Photo:
    layers = TextLayers(**sources)
    photo = make_photo([RESIZE], stages={RESIZE: slot_with(RESIZE, ["640"])})
    fields = {"preset": Preset(name="own", stages=stages), "embedded": layers.embedded}
    return Photo.model_validate(dict(photo) | fields | layers.shown | layers.stored)


def photos_and_texts():
    for stages, of_file in PRESETS:
        for source in ("embedded", "inherited", "sidecar"):
            yield photo_with(stages, **{source: TEXTS}), of_file
        for source in ("upload", "edits"):
            yield photo_with(stages, embedded=TEXTS, **{source: TEXTS}), ALL
        yield photo_with(stages, embedded=TEXTS, edits={"title": "tapir"}), of_file | {"title"}
        yield photo_with(stages, embedded=TEXTS, edits=dict.fromkeys(TEXTS, "")), set()
        # Early releases stored no layers, and no title.
        early = photo_with(stages, upload=TEXTS)
        changes = {"text_layers": None, "embedded": None, "title": None}
        yield early.model_copy(update=changes), ALL - {"title"}


async def test_visitors_find_exactly_what_they_read(database) -> None:
    photos = MongoPhotos(database)
    await photos.ensure_indexes()
    expected = {}
    for photo, names in photos_and_texts():
        await photos.insert(photo)
        expected[photo.id] = names
    view = Selection(statuses=NOT_DELETED, public=True, for_visitors=True)

    async def items(**terms):
        rows = await photos.summaries(replace(view, **terms), 100, UNKNOWN)
        return {row.item.id: row.item for row in rows}

    everything = await items()
    for name, word in TEXTS.items():
        readable = {id_ for id_, names in expected.items() if name in names}
        others = expected.keys() - readable
        assert {id_ for id_, item in everything.items() if getattr(item, name)} == readable, name
        if name != "copyright":
            assert set(await items(words=(word,))) == readable, name
            assert set(await items(excluded=((word,),))) == others, name
        if name == "creator":
            assert set(await items(keys=((creator_key(word),),))) == readable
        if name == "alt_text":
            assert set(await items(without_alt_text=True)) == others


async def test_query_agrees_with_the_view_about_details(database) -> None:
    photos = MongoPhotos(database)
    details = {"licence": "https://example.org/", "usage_terms": "Ask", "credit": "Agency"}
    expected = {}
    for keep, kept in (
        (None, set(details)),
        ([], set()),
        (["creator"], {"credit"}),
        (["licence"], {"licence", "usage_terms"}),
    ):
        stages = {RESIZE: {"metadata": {"keep": keep}} if keep is not None else {}}
        for source, unchecked in product(("embedded", "upload", "edits"), (None, (), ("licence",))):
            photo = photo_with(stages, **{source: details}).model_copy(
                update={"unchecked_texts": unchecked}
            )
            await photos.insert(photo)
            expected[photo.id] = set() if unchecked is None else kept.difference(unchecked)
            assert visitor_texts(photo).keys() == expected[photo.id]
    for name in details:
        readable = {id_ for id_, names in expected.items() if name in names}
        assert set(await database["photos"].distinct("_id", readable_condition(name))) == readable
