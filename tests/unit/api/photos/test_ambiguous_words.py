"""A request names a word whose dash it did not read as an exclusion, or is refused."""

from typing import Any
from urllib.parse import unquote

import pytest

from photo_pipeline.client import Client as ServiceClient
from photo_pipeline.client.responses import Job, parse
from photo_pipeline.domain.values.search.words import MAX_WORD_LENGTH
from support.api import Client
from support.pipeline import World, make_photo

pytestmark = [pytest.mark.mongodb, pytest.mark.slow_variants]


AMBIGUOUS = ("-4k", "-35mm", "-3d", "-1970s", "-2019-07")
FILENAME = "regatta 4k 35mm 3d 1970s 2019-07 5°C.jpg"


@pytest.fixture(autouse=True)
async def _photos(world: World) -> None:
    for filename in (FILENAME, "regatta 1.jpg", "regatta 2.jpg"):
        await world.accept(make_photo(filename=filename))
    await world.run()


async def _json(client: Client, method: str, path: str, status: int = 200, **more: Any) -> Any:
    async with client.request(method, path, **more) as response:
        assert response.status == status, await response.text()
        return await response.json()


@pytest.mark.slow
@pytest.mark.parametrize("word", AMBIGUOUS)
async def test_list_searches_for_the_word_and_names_it(client: Client, word: str) -> None:
    page = await _json(client, "GET", "/photos", params={"q": f"regatta {word}"})
    assert [item["filename"] for item in page["items"]] == [FILENAME]
    assert page["ambiguous_words"] == [word]


@pytest.mark.parametrize("path", ["/photos?", "/days?", "/labels?prefix=c&"])
async def test_each_word_is_named_once(client: Client, path: str) -> None:
    page = await _json(client, "GET", f"{path}q=-4k -dog -3d&q=-4k")
    assert page["ambiguous_words"] == ["-4k", "-3d"]


@pytest.mark.parametrize("words", ["regatta", "regatta -5°C", 'regatta -"4k"', "regatta -2019"])
async def test_clear_search_has_no_notice(client: Client, words: str) -> None:
    body = {"photos": {"q": words}}
    page = await _json(client, "GET", "/photos", params={"q": words})
    job = await _json(client, "POST", "/jobs", 202, json={"action": "hide", **body})
    download = await _json(client, "POST", "/downloads", 201, json=body)
    assert "ambiguous_words" not in {*page, *job, *download}
    async with client.post("/photos/download", json=body) as response:
        assert response.status == 200
        assert "Ambiguous-Word" not in response.headers


@pytest.mark.parametrize("action", ["reprocess", "read_metadata"])
async def test_job_searches_for_the_word_and_names_it(client: Client, action: str) -> None:
    body = {"action": action, "photos": {"Q": ["regatta -4k"]}}
    job = await _json(client, "POST", "/jobs", 202, json=body)
    assert (job["total"], job["ambiguous_words"]) == (1, ["-4k"])
    shown = await _json(client, "GET", f"/jobs/{job['id']}")
    assert parse(Job, shown).ambiguous_words == ("-4k",)


@pytest.mark.parametrize("action", ["delete", "hide", "unhide"])
async def test_job_that_deletes_hides_or_publishes_is_refused(client: Client, action: str) -> None:
    body = {"action": action, "photos": {"q": "regatta -4k"}, "state": "paused"}
    problem = await _json(client, "POST", "/jobs", 400, json=body)
    assert "photos: q: '-4k' is ambiguous" in problem["detail"]
    assert (await _json(client, "GET", "/jobs"))["items"] == []


async def test_prepared_download_names_the_word(client: Client) -> None:
    body = {"photos": {"q": "regatta -4k"}}
    download = await _json(client, "POST", "/downloads", 201, json=body)
    assert (download["photos"], download["ambiguous_words"]) == (1, ["-4k"])


@pytest.mark.parametrize("word", ["-4k", "\u22124k", "-4k" + "!" * 10_000], ids=len)
async def test_zip_names_the_word_in_a_short_header(client: Client, word: str) -> None:
    async with client.post("/photos/download", json={"photos": {"q": word}}) as response:
        assert response.status == 200
        assert unquote(response.headers["Ambiguous-Word"]) == word[:MAX_WORD_LENGTH]


async def test_download_without_photos_names_the_word(client: Client) -> None:
    body = {"photos": {"q": "regatta -8k"}}
    problem = await _json(client, "POST", "/downloads", 404, json=body)
    assert problem["detail"] == "no photo matches; '-8k' was searched for, not excluded"


async def test_page_of_the_python_client_has_the_words(client: Client) -> None:
    service = ServiceClient(str(client.make_url("")))
    assert (await service.search(q="regatta -4k")).ambiguous_words == ("-4k",)
    assert (await service.search(q="regatta")).ambiguous_words == ()
