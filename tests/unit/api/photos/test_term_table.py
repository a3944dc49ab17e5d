"""Every search term tells two photos apart: in lists, in jobs, and in the trash.

A term that the query ignores would make a deletion select every photo.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any
from urllib.parse import parse_qsl

import pytest

from photo_pipeline.api.services.search.photo_query import PhotoTerms, term_name
from photo_pipeline.domain.photo import CLOSED, Photo, PhotoError, Position, first_id, utc_now
from photo_pipeline.domain.presets.preset import Preset, make_presets
from photo_pipeline.domain.rules import index_keys
from photo_pipeline.domain.rules.removal.erasure import erased_terms
from photo_pipeline.domain.rules.removal.trash import new_trash, photo_trashed
from photo_pipeline.domain.values.claims import Claim, JobRef, only
from photo_pipeline.domain.values.provenance import Origin
from photo_pipeline.domain.values.search.terms import IndexedFacts
from photo_pipeline.domain.values.status import NOT_DELETED, PhotoStatus, StageStatus
from photo_pipeline.storage.photos import Selection
from support.api import Client
from support.pipeline import STAGES, World, make_photo
from support.renditions import slot_with


@dataclass(frozen=True)
class Term:
    """The *query* selects a photo with the fields *match*, but none with the fields *miss*."""

    query: str
    match: Mapping[str, Any]
    miss: Mapping[str, Any] = field(default_factory=dict)
    is_personal: bool = False  # an erasure removes the value from stored jobs
    for_trash: bool = False  # the jobs `restore` and `empty_trash` accept the term

    @property
    def in_job(self) -> dict[str, str]:
        return dict(parse_qsl(self.query))


EARLY = datetime(2001, 1, 1, tzinfo=UTC)
LATE = datetime(2003, 1, 1, tzinfo=UTC)
PRESET = make_presets({}, STAGES).named(None)
WITH_RENDITION = {name: slot_with(name, [name]) for name in STAGES}


def uploaded(at: datetime) -> dict[str, Any]:
    return {"id": first_id(at)}


def detected(**terms: Any) -> dict[str, Any]:
    return {"found": IndexedFacts(**terms)}


def failed(code: str = "timeout", fingerprint: str | None = None) -> dict[str, Any]:
    error = PhotoError(code=code, message="It has failed.", fingerprint=fingerprint)
    return {"status": PhotoStatus.FAILED, "error": error}


def hidden_by(job_id: int) -> dict[str, Any]:
    claim = Claim(at=EARLY, job=JobRef(id=job_id, created_at=EARLY))
    return {"private": True, "hidden_by": only(claim, EARLY)}


def deleted_by(job_id: int) -> dict[str, Any]:
    return {"deletion_job": JobRef(id=job_id, created_at=EARLY).model_dump()}


TERMS = {
    "q": Term("q=harbour", {"title": "Harbour"}, {"title": "Hill"}, is_personal=True),
    "creator": Term("creator=Ada", {"creator": "Ada"}, {"creator": "Adam"}, is_personal=True),
    "keyword": Term(
        "keyword=BIB 20", {"keywords": ("bib 20",)}, {"keywords": ("bib 204",)}, is_personal=True
    ),
    "filename": Term(
        "filename=a.JPG", {"filename": "A.jpg"}, {"filename": "a.jpg.png"}, is_personal=True
    ),
    "rating": Term("rating=-1,0", {"rating": 0}, {"rating": None}),
    "licence": Term(
        "licence=http://creativecommons.org/licenses/by/4.0/deed.es",
        {"details": {"licence": "https://creativecommons.org/licenses/by/4.0/"}},
        {"details": {"licence": "https://creativecommons.org/licenses/by-nc/4.0/"}},
        is_personal=True,
    ),
    "orientation": Term(
        "orientation=square", {"width": 105, "height": 100}, {"width": 100, "height": 106}
    ),
    "folder": Term("folder=1890", {"folder": "1890/a"}, {"folder": "1890s"}, is_personal=True),
    "metadata": Term(
        "metadata.order=7", {"metadata": {"order": 7}}, {"metadata": {"row": 7}}, is_personal=True
    ),
    "owner": Term(
        "owner=ada", {"owner": "ada"}, {"owner": "adam"}, is_personal=True, for_trash=True
    ),
    "batch": Term("batch=7", {"batch": "7"}, {"batch": "70"}, is_personal=True, for_trash=True),
    "sha256": Term(f"sha256={'1' * 64}", {"sha256": "1" * 64}, is_personal=True, for_trash=True),
    "former_sha256": Term(
        f"former_sha256={'A' * 64}",
        {"former_checksums": ("a" * 64,)},
        {"sha256": "a" * 64},
        is_personal=True,
        for_trash=True,
    ),
    "id": Term(f"id={first_id(EARLY)}", uploaded(EARLY), for_trash=True),
    "from_": Term("from=2002-01-01", uploaded(LATE), uploaded(EARLY), for_trash=True),
    "to": Term("to=2002-01-01", uploaded(EARLY), uploaded(LATE), for_trash=True),
    "taken_from": Term("taken_from=2002", {"taken_at": "2003"}, {"taken_at": "2001"}),
    "taken_to": Term("taken_to=2002", {"taken_at": "2001"}, {"taken_at": "2003"}),
    "preset": Term("preset=web", {"preset": Preset(name="web", stages={})}, for_trash=True),
    "outdated": Term(
        "outdated=true", {"preset": Preset(name="default", stages={})}, {"preset": PRESET}
    ),
    "status": Term("status=failed", failed()),
    "stage": Term(
        "stage=third",
        {"position": Position(stage="third", status=StageStatus.PENDING, since=EARLY)},
    ),
    "error": Term("error=unreadable_image", failed("unreadable_image"), failed()),
    "fingerprint": Term(f"fingerprint={'1' * 16}", failed(fingerprint="1" * 16), failed()),
    "public": Term(
        "public=true", {"stages": WITH_RENDITION}, {"stages": WITH_RENDITION, "private": True}
    ),
    "hidden_by_job": Term("hidden_by_job=70", hidden_by(70), hidden_by(71)),
    "label": Term("label=cat", detected(tags=["cat"]), detected(tags=["dog"])),
    "faces": Term("faces=0", detected(faces=0), detected(faces=1)),
    "color": Term("color=red", detected(colours=["red"]), detected(colours=["blue"])),
    "match": Term(
        "match=all&color=red,blue", detected(colours=["red", "blue"]), detected(colours=["red"])
    ),
    "source": Term("source=ai", {"origin": Origin(source_type=None, ai=True, told_by="xmp")}),
    "alt_text": Term("alt_text=missing", {"alt_text": None}, {"alt_text": "A harbour"}),
}

# These terms select only deleted photos. Their fields are paths in the stored tombstone.
DELETION_TERMS = {
    "deleted_from": Term("deleted_from=2002-01-01", {"finished_at": LATE}, {"finished_at": EARLY}),
    "deleted_to": Term("deleted_to=2002-01-01", {"finished_at": EARLY}, {"finished_at": LATE}),
    "deleted_by_job": Term("deleted_by_job=70", deleted_by(70), deleted_by(71)),
    "restorable": Term("restorable=true", {}, {"trash.until": CLOSED}),
}


async def listed(client: Client, term: Term) -> list[str]:
    async with client.get(f"/photos?{term.query}") as response:
        assert response.status == 200, await response.text()
        return [item["id"] for item in (await response.json())["items"]]


async def selected(
    client: Client, world: World, action: str, terms: Mapping[str, str]
) -> list[str] | None:
    """Return the photos of a new job, or None if the API refuses the term."""
    body = {"action": action, "photos": terms, "state": "paused"}
    async with client.post("/jobs", json=body) as response:
        if response.status == 400:
            return None
        assert response.status == 202, await response.text()
        job = await world.jobs.get(int((await response.json())["id"]))
    return list(await world.jobs.photo_ids(job))


async def move_to_trash(world: World, photo: Photo) -> None:
    deletion = photo_trashed(photo, new_trash(3600), at=utc_now())
    assert (await world.photos.apply(photo.id, photo.run, deletion)).applied


def test_every_term_has_a_row() -> None:
    assert PhotoTerms.model_fields.keys() == TERMS.keys() | DELETION_TERMS.keys(), (
        "Add a row for the term, with a photo that it selects and one that it must not select. "
        "Decide whether its value is personal data, and whether it works in the trash."
    )
    assert set(map(term_name, PhotoTerms.model_fields)) == index_keys.TERMS.keys()


def test_each_exact_term_has_a_prefix_of_its_own_and_a_source() -> None:
    keys = index_keys.EXACT_KEYS.values()
    prefixes = [key.prefix for key in keys] + [index_keys.picture_key(""), index_keys.HIDDEN_NAME]

    assert len(set(prefixes)) == len(prefixes)
    assert all(each > index_keys.KEYS_VERSION and not each.isalnum() for each in prefixes)
    assert {key.source for key in keys} <= set(index_keys.SOURCES)


@pytest.mark.mongodb
@pytest.mark.parametrize("name", TERMS)
async def test_term_selects_only_its_photo(client: Client, world: World, name: str) -> None:
    term = TERMS[name]
    match = make_photo(**term.match)
    miss = make_photo(**term.miss)
    for photo in (match, miss):
        await world.photos.insert(photo)

    assert await listed(client, term) == [match.id]
    assert await selected(client, world, "delete", term.in_job) == [match.id]

    for photo in (match, miss):
        await move_to_trash(world, photo)

    assert await selected(client, world, "delete", term.in_job) == [match.id]
    expected = [match.id] if term.for_trash else None
    assert await selected(client, world, "empty_trash", term.in_job) == expected, "see `trash`"


@pytest.mark.mongodb
@pytest.mark.parametrize("name", DELETION_TERMS)
async def test_term_selects_only_its_deleted_photo(client: Client, world: World, name: str) -> None:
    term = DELETION_TERMS[name]
    match = make_photo()
    miss = make_photo()
    for photo, fields in ((match, term.match), (miss, term.miss)):
        await world.photos.insert(photo)
        await move_to_trash(world, photo)
        await world.photos.database["photos"].update_one({"_id": photo.id}, {"$set": fields})

    assert await listed(client, term) == [match.id]
    for action in ("delete", "empty_trash", "restore"):
        assert await selected(client, world, action, term.in_job) == [match.id], action


@pytest.mark.mongodb
async def test_deletion_spares_similar_folders_in_the_trash(client: Client, world: World) -> None:
    photos = {folder: make_photo(folder=folder) for folder in ("año", "año/a", "ano", "años")}
    for photo in photos.values():
        await world.photos.insert(photo)
        await move_to_trash(world, photo)
    expected = {photos["año"].id, photos["año/a"].id}

    assert set(await selected(client, world, "delete", {"folder": "año"})) == expected
    # Search keys narrow a job's query too, so check the condition on paths by itself.
    by_path = Selection(statuses=NOT_DELETED, folders=("año",))
    chunks = world.photos.trashed_ids(by_path, utc_now())
    assert {each async for chunk in chunks for each in chunk} == expected


def test_erasure_removes_exactly_the_personal_terms() -> None:
    for name, term in (TERMS | DELETION_TERMS).items():
        is_erased = erased_terms(term.in_job) != term.in_job
        assert is_erased == term.is_personal, f"{name}: see `harmless` in its row"


def test_each_public_term_about_a_text_names_that_text() -> None:
    for name, key in index_keys.EXACT_KEYS.items():
        if index_keys.TERMS[name].audience and key.source in index_keys.WORD_SOURCES:
            assert key.text, f"{name} would find the texts that visitors may not read"
