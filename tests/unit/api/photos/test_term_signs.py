"""A sign in a term is never dropped, because the term would then select the opposite."""

import asyncio
from typing import Any

import pytest

from photo_pipeline.api.services.search.photo_query import PhotoTerms
from photo_pipeline.cli.remote.jobs import run_job
from photo_pipeline.errors import SettingsError
from support.api import Client
from support.pipeline import World, make_photo

pytestmark = pytest.mark.mongodb

NEGATED_PRESETS = [
    *({"preset": sign + "default"} for sign in ("-", "!", "!=", "<>", "\u2013", "\uff01")),
    {"preset": "^default"},
    {"preset": "~default"},
    {"preset": "web,-default"},
    {"preset": "web; !default"},
    {"preset": ["web", '"-default"']},
    {"Preset[0]": "\u200b-default"},
]
REFUSED = [
    {"status": "-done"},
    {"stage": "!first"},
    {"colour": "-red"},
    {"source": "!ai"},
    {"alt_text": "!missing"},
    {"label": "cat", "match": "!all"},
    {"owner!": "sam"},
    {"owner !": "sam"},
    {"-owner": "sam"},
    {"!public": True},
    {"owner": {"!=": "sam"}},
    {"owner<>": "sam"},
    {"faces": {">": 0}},
    {"rating>": 4},
    {"rating": {">=": 4}},
    {"metadata": {"rating": {">=": 4}}},
    {"metadata.state!": "sold"},
    {"taken_to>": "2020"},
    {"from<": "2020-01-01"},
    {"from>": "2020-01-01"},
    {"faces>": 2},  # the command's faces>=2
]
NEGATED_WORDS = [
    {"q": "!dog"},
    {"q": 'regatta !"red boat"'},
    {"q": ["regatta", "cat,(!dog)"]},
]


@pytest.fixture(autouse=True)
async def _photo(world: World) -> None:
    photo = make_photo(filename="regatta dog.jpg", owner="-sam", metadata={"!state": "-1"})
    await world.accept(photo)
    await world.run()


async def start(client: Client, action: str, terms: dict[str, Any]) -> tuple[int, Any]:
    body = {"action": action, "photos": terms, "state": "paused"}
    async with client.post("/jobs", json=body) as response:
        return response.status, await response.json()


async def test_negation_or_comparison_is_refused(client: Client) -> None:
    for terms in REFUSED + NEGATED_WORDS + NEGATED_PRESETS:
        status, _ = await start(client, "delete", terms)
        assert status == 400, terms
    assert (await (await client.get("/jobs")).json())["items"] == []


async def test_every_action_refuses_a_negation(client: Client) -> None:
    for action in ("reprocess", "hide", "unhide", "restore", "empty_trash", "read_metadata"):
        for terms, reason in (
            ({"owner!": "sam"}, "owner!: is unknown"),
            ({"q": "!dog"}, "q: '!dog'"),
        ):
            status, problem = await start(client, action, terms)
            assert status == 400, action
            assert f"photos: {reason}" in problem["detail"]


async def test_no_term_drops_the_sign_of_its_value(client: Client) -> None:
    photo = (await (await client.get("/photos")).json())["items"][0]
    values = {"preset": "default", "status": "done", "public": "true", "id": photo["id"]}
    values |= {"q": "dog", "owner": "-sam", "from": "2020-01-01", "to": "2999-01-01"}
    for name, value in values.items():
        assert (await start(client, "hide", {name: value}))[1]["total"] == 1, name
        for sign in "-!":
            status, job = await start(client, "hide", {name: sign + value})
            assert status == 400 or job["total"] == 0, (name, sign)
    schemas = PhotoTerms.model_json_schema()["properties"]
    for name, schema in schemas.items():
        for word in schema.get("items", schema).get("enum", ()):
            status, _ = await start(client, "hide", {"label": "cat", name: f"-{word}"})
            assert status == 400, name


async def test_other_dashes_and_marks_keep_their_meaning(client: Client) -> None:
    for terms in (
        {"owner": "-sam"},
        {"metadata": {"!state": "-1"}},
        {"preset": "De-Fault,print-proof"},
        {"Alt-Text[]": "missing"},
        {"q": "regatta! -cat -!mouse"},
        {"q": '"regatta !dog"'},
    ):
        status, job = await start(client, "hide", terms)
        assert (status, job.get("total")) == (202, 1), terms


async def test_lists_and_downloads_drop_no_sign(client: Client) -> None:
    page = await (await client.get("/photos?preset=!default")).json()
    assert page["items"] == []
    for query in ("status!=done", "status=-done", "faces>=2"):
        assert (await client.get(f"/photos?{query}")).status == 400, query
    download = await client.post("/downloads", json={"photos": {"status!": "done"}})
    assert download.status == 400


@pytest.mark.parametrize(
    ("term", "message"),
    [("--status=!done", "^--status.*: must be one of"), ("preset!=default", "preset!: is unknown")],
)
async def test_command_names_the_term(client: Client, term: str, message: str) -> None:
    url = str(client.make_url(""))
    with pytest.raises(SettingsError, match=message):
        await asyncio.to_thread(run_job, "reprocess", [term, "owner=nobody"], url=url, to="default")
