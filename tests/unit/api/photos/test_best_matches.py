"""``about`` and similar photos: the real index and endpoints, with chosen vectors."""

from collections.abc import AsyncIterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from typing import Any

import numpy as np
import pytest
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.api.access.api_keys.keys import Keyring, digest_of, parse_keys
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.search import best_matches
from photo_pipeline.domain.messages.search import SearchRequest, SearchResponse
from photo_pipeline.domain.photo import StageSlot
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.vectors import DIMENSIONS
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.search.terms import IndexedFacts
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.runtime.settings.sections import SearchSettings
from photo_pipeline.search.demeaning import PERSON_FILE, classifier
from photo_pipeline.search.index import VectorIndex
from photo_pipeline.search.live_index import LiveIndex
from photo_pipeline.search.server import SearchServer
from support.api import Client, api_over
from support.fakes.stores import FakeSessions
from support.owners import Caller
from support.pipeline import World, make_photo
from support.renditions import slot_with
from support.vectors import detection, vector

pytestmark = pytest.mark.slow_variants

HIDDEN: dict[str, dict[str, Any]] = {
    **{
        verdict: {"moderation": Moderation(gate=Gate.HOLD, verdict=verdict)}
        for verdict in (Verdict.PENDING, Verdict.REVIEW, Verdict.BLOCKED, Verdict.REJECTED)
    },
    "deleted": {"status": PhotoStatus.DELETED},
    "blurred": {"preset": Preset(name="blurred", stages={"detect": {"blur_faces": ["640"]}})},
    "edited": {"stages": {"detect": StageSlot()}},
}


@dataclass
class Library:
    world: World
    client: Client
    index: VectorIndex

    async def add(self, cosine: float, **changes: Any) -> str:
        """Store a photo whose vector has this *cosine* to that of every text."""
        done = {"status": PhotoStatus.DONE, "stages": {"detect": StageSlot(facts=detection())}}
        photo = make_photo(("detect",), **done | changes)
        await self.world.photos.insert(photo)
        await self.world.photos.vectors.put(photo.id, 1, vector(cosine), recipe=None)
        return photo.id

    async def add_tagged(self, cosine: float, *tags: str, **changes: Any) -> str:
        facts = detection() | {"tags": [{"name": tag, "score": 0.9} for tag in tags]}
        tagged = {"stages": {"detect": StageSlot(facts=facts)}, "found": IndexedFacts.of(facts)}
        return await self.add(cosine, **tagged | changes)

    async def get(self, path: str, status: int = 200) -> Any:
        async with self.client.get(path) as response:
            assert response.status == status, await response.text()
            return await response.json()

    async def ids(self, path: str) -> list[str]:
        """Return the ids on all pages."""
        page = await self.get(path)
        items = page["items"]
        while page["next_cursor"]:
            page = await self.get(f"{path}&cursor={page['next_cursor']}")
            items += page["items"]
        return [item["id"] for item in items]


@pytest.fixture
async def library() -> AsyncIterator[Library]:
    async def embed(_: str) -> bytes:
        return vector()

    async def ask(request: SearchRequest) -> SearchResponse:
        response = await server.respond(SearchRequest.decode(request.encode()))
        return SearchResponse.decode(response.encode())

    world = World(mongodb=True)
    with ThreadPoolExecutor(1) as thread:
        index = VectorIndex(np.zeros(DIMENSIONS, np.float32), 1000)
        server = SearchServer(
            index=LiveIndex(index, world.photos.vectors, thread),
            vectors=world.photos.vectors,
            embed=embed,
            publisher=world.publisher,
            settings=SearchSettings(),
            metrics=world.metrics,
        )
        app = api_over(world)
        app[SERVICES] = replace(app[SERVICES], ask_search=ask)
        async with run_in_background(server.index.follow()), TestClient(TestServer(app)) as client:
            yield Library(world, client, index)


async def test_about_lists_matches_best_first_with_score_and_total(library: Library) -> None:
    good, _, best = [await library.add(cosine) for cosine in (0.2, 0.05, 0.3)]
    page = await library.get("/photos?about=a+dog&count=true")
    assert [item["id"] for item in page["items"]] == [best, good]
    assert [item["score"] for item in page["items"]] == pytest.approx([0.3, 0.2], abs=0.01)
    assert (page["total"], page["next_cursor"]) == (2, None)
    assert all("score" not in item for item in (await library.get("/photos"))["items"])


@pytest.mark.slow
@pytest.mark.parametrize("max_among", [1, 100], ids=["many tagged", "few tagged"])
async def test_name_of_a_tag_also_finds_tagged_photos_once_and_in_order(
    library: Library, monkeypatch: pytest.MonkeyPatch, max_among: int
) -> None:
    monkeypatch.setattr(best_matches, "MAX_AMONG", max_among)
    good = [await library.add_tagged(0.3, "person"), await library.add(0.2)]
    poor = [await library.add_tagged(cosine, "person") for cosine in (0.05, -0.02, -0.04)]
    await library.add_tagged(0.06, "dog")
    for limit in (1, 2, 3, 9):
        assert await library.ids(f"/photos?about=people&limit={limit}") == good + poor
    page = await library.get("/photos?about=una+persona&count=true")
    assert (page["total"], page["items"][-1]["score"]) == (5, 0)
    assert await library.ids("/photos?about=people+on+a+beach") == good


async def test_tagged_photos_must_be_visible_and_match_the_other_terms(library: Library) -> None:
    for changes in HIDDEN.values():
        await library.add_tagged(0.05, "dog", **changes)
    own = await library.add_tagged(0.05, "dog", owner="ada")
    with_cat = await library.add_tagged(0.03, "dog", "cat", owner="bob")
    await library.add_tagged(0.03, "cat", owner="ada")
    assert await library.ids("/photos?about=dogs") == [own, with_cat]
    assert await library.ids("/photos?about=dogs&owner=ada") == [own]
    for match in ("any", "all"):
        assert await library.ids(f"/photos?about=dogs&label=cat&match={match}") == [with_cat]


async def test_best_matches_name_an_ambiguous_word(library: Library) -> None:
    photo_id = await library.add(0.3)
    for path in ("/photos?about=a+dog&", f"/photos/{photo_id}/similar?"):
        assert (await library.get(f"{path}q=-4k"))["ambiguous_words"] == ["-4k"]


def _with_renditions(**changes: Any) -> dict[str, Any]:
    """Return the fields of a photo that has a public and a reserved rendition."""
    stages = {"detect": slot_with("detect", ["shown", "clean"], **detection())}
    preset = Preset(name="p", stages={"detect": {}}, withheld=("clean",), reserved=("clean",))
    return {"stages": stages, "preset": preset, **changes}


async def test_public_matches_have_only_public_renditions(library: Library) -> None:
    private = await library.add(0.4, **_with_renditions(private=True))
    public = await library.add(0.3, **_with_renditions())
    without_picture = await library.add(0.2)
    for path in ("/photos?about=a+dog&", f"/photos/{without_picture}/similar?"):
        (item,) = (await library.get(f"{path}public=true"))["items"]
        assert (item["id"], [each["name"] for each in item["renditions"]]) == (public, ["shown"])
    assert (await library.get("/photos?about=a+dog&public=true&count=true"))["total"] == 1
    assert await library.ids("/photos?about=a+dog&public=false") == [private, without_picture]


@pytest.mark.parametrize(("limits", "owner"), [("", None), ("owners=shown", "ada")])
async def test_matches_have_the_owner_only_for_its_key(library: Library, limits, owner) -> None:
    await library.add(0.3, **_with_renditions(owner="ada"))
    other = await library.add(0.0, **_with_renditions(owner="ada"))
    keys = parse_keys(f"site read view=visitor {limits} {digest_of('photo_site').hex()}")
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(keys))
    app = api_over(library.world, access=access)
    app[SERVICES] = replace(app[SERVICES], ask_search=library.client.app[SERVICES].ask_search)

    async with TestClient(TestServer(app), headers={"X-API-Key": "photo_site"}) as client:
        for path in ("/photos?about=a+dog", f"/photos/{other}/similar"):
            page = await replace(library, client=client).get(path)
            assert {item.get("owner") for item in page["items"]} == {owner}


async def test_photo_that_is_hidden_during_a_public_search_is_left_out(
    library: Library, monkeypatch: pytest.MonkeyPatch
) -> None:
    photos = library.world.photos
    photo = await photos.get(await library.add(0.3, **_with_renditions()))
    get_all = photos.get_all

    async def hide_first(ids: list[str]) -> Any:
        await photos.become(photo.model_copy(update={"private": True}))
        return await get_all(ids)

    assert await library.ids("/photos?about=a+dog&public=true") == [photo.id]
    monkeypatch.setattr(photos, "get_all", hide_first)
    assert await library.ids("/photos?about=a+dog&public=true") == []


async def test_share_matches_only_the_photos_that_it_still_shows(
    library: Library, monkeypatch: pytest.MonkeyPatch
) -> None:
    photos = library.world.photos
    shoot = {"owner": "ada", "folder": "Smith"}
    photo = await photos.get(await library.add(0.3, **_with_renditions(private=True, **shoot)))
    await library.add(0.4, **_with_renditions(owner="ada"))
    async with library.client.post("/shares", json=shoot | {"view": "guest"}) as response:
        path = f"/photos?about=a+dog&token={(await response.json())['token']}"
    get_all = photos.get_all

    async def move_first(ids: list[str]) -> Any:
        await photos.become(photo.model_copy(update={"folder": "Smith/rejects"}))
        return await get_all(ids)

    assert await library.ids(path) == [photo.id]
    monkeypatch.setattr(photos, "get_all", move_first)
    assert await library.ids(path) == []


async def test_demeaning_name_of_a_tag_finds_no_people(library: Library) -> None:
    await library.add_tagged(0.05, "pig", "person")
    animal = await library.add_tagged(0.05, "pig")
    assert await library.ids("/photos?about=pigs") == [animal]


async def test_label_alone_finds_no_people(library: Library) -> None:
    labelled = IndexedFacts(tags=("dog",))
    await library.add_tagged(0.05, "person", "horse", found=labelled)
    with_dog = await library.add_tagged(0.05, "person", "dog")
    without_person = await library.add_tagged(0.03, found=labelled)
    assert await library.ids("/photos?about=dogs") == [with_dog, without_person]


async def test_paging_survives_the_deletion_of_the_last_item(library: Library) -> None:
    ids = [await library.add(cosine) for cosine in (0.2, 0.3, 0.3, 0.3, 0.4)][::-1]
    assert await library.ids("/photos?about=dog&limit=2") == ids
    cursor = (await library.get("/photos?about=dog&limit=2"))["next_cursor"]
    async with library.client.delete(f"/photos/{ids[1]}"):
        await library.world.photos.vectors.remove(ids[1], 2)
    assert await library.ids(f"/photos?about=dog&cursor={cursor}") == ids[2:]


async def test_demeaning_text_neither_lists_nor_counts_people(library: Library) -> None:
    weights = classifier(PERSON_FILE).weights
    person = weights / np.linalg.norm(weights) * 0.6
    person[0] = 0.8  # it matches every text
    vectors = library.world.photos.vectors
    for _ in range(2):  # only the vector shows the person
        await vectors.put(await library.add(0.8), 2, person.astype("<f2").tobytes(), recipe=None)
    for facts in ({"faces": [{"box": [0, 0, 1, 1]}]}, {"tags": [{"name": "person", "score": 1}]}):
        await library.add(0.9, stages={"detect": StageSlot(facts=detection() | facts)})
    animals = [await library.add(cosine) for cosine in (0.95, 0.5)]
    assert await library.ids("/photos?about=a+gorilla&limit=1") == animals
    assert (await library.get("/photos?about=a+gorilla&count=true"))["total"] == 2
    assert len(await library.ids("/photos?about=a+nurse")) == 6
    assert len(await library.ids(f"/photos/{animals[0]}/similar")) == 4


async def test_hidden_photos_are_neither_listed_nor_counted(library: Library) -> None:
    first, second = await library.add(0.9), await library.add(0.8)
    hidden = {name: await library.add(0.95, **changes) for name, changes in HIDDEN.items()}
    assert await library.ids("/photos?about=dog&limit=1") == [first, second]
    assert (await library.get("/photos?about=dog&count=true"))["total"] == 2
    assert await library.ids(f"/photos?about=dog&id={','.join(hidden.values())}") == []
    assert await library.ids("/photos?about=dog&status=deleted") == []
    assert await library.ids(f"/photos/{first}/similar?limit=1") == [second]
    for name, photo_id in hidden.items():
        if name in {"blurred", "edited"}:
            assert await library.ids(f"/photos/{photo_id}/similar") == []
        else:
            await library.get(f"/photos/{photo_id}/similar", 410 if name == "deleted" else 403)


@pytest.mark.parametrize(
    ("max_among", "rounds"), [(3, (4,)), (2, (4, 9, 9))], ids=["few selected", "many selected"]
)
async def test_terms_find_photos_below_many_better_hits(
    library: Library, monkeypatch: pytest.MonkeyPatch, max_among: int, rounds: tuple[int, ...]
) -> None:
    monkeypatch.setattr(best_matches, "MAX_AMONG", max_among)
    monkeypatch.setattr(best_matches, "HITS_PER_ROUND", rounds)
    others = [await library.add(1) for _ in range(15)]
    ours = [await library.add(cosine, folder="ours") for cosine in (0.9, 0.85, 0.8)]
    assert await library.ids("/photos?about=dog&folder=ours&limit=2") == ours
    assert await library.ids(f"/photos/{others[0]}/similar?folder=ours") == ours


@pytest.fixture
def short_rounds(monkeypatch):
    """Check only four hits for a page, and list only two ids of a selection."""
    monkeypatch.setattr(best_matches, "MAX_AMONG", 2)
    monkeypatch.setattr(best_matches, "HITS_PER_ROUND", (4,))


@pytest.mark.slow
@pytest.mark.usefixtures("short_rounds")
async def test_owner_with_many_photos_finds_all_below_many_better_hits(library):
    others = [await library.add(1, owner="bob") for _ in range(15)]
    own = [await library.add(0.9 - number / 100, owner="ada") for number in range(7)]
    for path in ("/photos?about=dog&owner=ada", f"/photos/{others[0]}/similar?owner=ada"):
        page = await library.get(path)
        assert [item["id"] for item in page["items"]] == own
        assert "incomplete" not in page
        assert await library.ids(f"{path}&limit=3") == own


async def test_token_without_terms_finds_all_photos_of_its_owner(library):
    library.index.capacity = 2
    own = [await library.add(0.9 - number / 100, owner="ada") for number in range(3)]
    for _ in range(2):
        await library.add(0.95, owner="bob")
    back_end = Caller(library.client.session, str(library.client.make_url("")))
    page = await (await back_end.token("ada")).json("/photos?about=dog")
    assert [item["id"] for item in page["items"]] == own


@pytest.mark.usefixtures("short_rounds")
@pytest.mark.parametrize("term", ["folder=ours", "owner=ada"])
async def test_search_that_stops_early_says_so_and_continues(library, monkeypatch, term):
    monkeypatch.setattr(best_matches, "MAX_OWNER_PHOTOS", 2)
    others = [await library.add(0.99 - number / 100) for number in range(9)]
    ours = [await library.add(cosine, folder="ours", owner="ada") for cosine in (0.97, 0.6, 0.5)]
    page = await library.get(f"/photos?about=dog&{term}&count=true")
    assert (page["incomplete"], page["total"]) == (True, None)
    assert not any(photo_id in page["next_cursor"] for photo_id in others)
    assert await library.ids(f"/photos?about=dog&{term}") == ours


@pytest.mark.usefixtures("short_rounds")
async def test_search_among_equal_scores_ends_and_says_incomplete(library):
    for _ in range(6):
        await library.add(0.9)
    for _ in range(3):
        await library.add(0.5, folder="ours")
    first = await library.get("/photos?about=dog&folder=ours")
    last = await library.get(f"/photos?about=dog&folder=ours&cursor={first['next_cursor']}")
    assert (last["incomplete"], last["next_cursor"]) == (True, None)


async def test_full_index_finds_all_photos_of_an_owner_and_marks_other_searches(library):
    library.index.capacity = 3
    own = [await library.add(0.9 - number / 100, owner="ada") for number in range(5)]
    await library.add(0.95, owner="bob")
    for path in ("/photos?about=dog", f"/photos/{own[0]}/similar"):
        page = await library.get(path)
        assert (len(page["items"]), page["incomplete"]) == (3, True)
    page = await library.get("/photos?about=dog&owner=ada&count=true")
    assert [item["id"] for item in page["items"]] == own
    assert (page["total"], "incomplete" in page) == (5, False)


async def test_total_is_null_for_many_matches(
    library: Library, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(best_matches, "MAX_COUNTED", 1)
    for _ in range(2):
        await library.add(0.5)
    assert (await library.get("/photos?about=dog&count=true"))["total"] is None


@pytest.mark.parametrize(
    ("query", "named"),
    [
        ("about=", "about"),
        ("about=+%E2%80%8B", "about"),
        (f"about={'x' * 1001}", "1000 characters"),
        ("about=dog&order=oldest", "order"),
        ("about=dog&cursor=0193d6f2-6f0a-7000-8000-000000000000", "cursor"),
        ("cursor=5_0193d6f2-6f0a-7000-8000-000000000000", "cursor"),
    ],
    ids=lambda value: value[:30],
)
async def test_unusable_query_is_refused(library: Library, query: str, named: str) -> None:
    assert named in (await library.get(f"/photos?{query}", 400))["detail"]


@pytest.mark.parametrize("text", ["%F0%9F%90%B6", "%ED%A0%80x", "a%00b%0A", "%22perro%22"])
async def test_any_text_is_accepted(library: Library, text: str) -> None:
    photo_id = await library.add(0.5)
    assert await library.ids(f"/photos?about={text}") == [photo_id]


@pytest.mark.parametrize(
    ("path", "more"),
    [("/jobs", {"action": "delete"}), ("/downloads", {}), ("/photos/download", {})],
)
async def test_jobs_and_downloads_refuse_about(
    library: Library, path: str, more: dict[str, str]
) -> None:
    body = {"photos": {"about": "a dog", "folder": "ours"}, **more}
    async with library.client.post(path, json=body) as response:
        assert response.status == 400
        assert "send their ids" in (await response.json())["detail"]
