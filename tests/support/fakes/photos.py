"""The status documents in memory."""

from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from functools import partial
from operator import itemgetter
from statistics import median_low
from typing import Any

from photo_pipeline.domain.changes import Change, PurgeCause
from photo_pipeline.domain.claims import Claims
from photo_pipeline.domain.moderation import Verdict
from photo_pipeline.domain.photo import DETECT, Photo, Position, Removal, Replacement, utc_now
from photo_pipeline.domain.privacy import hiding_claims
from photo_pipeline.domain.removal.deletion_claims import deletion_claims
from photo_pipeline.domain.removal.trash import as_if_restored, undeleted
from photo_pipeline.domain.reports import ReviewCause, causes_of
from photo_pipeline.domain.search.index_keys import keys_of, picture_key
from photo_pipeline.domain.search.taken_order import TakenKey
from photo_pipeline.domain.search.terms import (
    MAX_DUPLICATE_DISTANCE,
    SearchTerms,
    detail_tags,
    hamming,
)
from photo_pipeline.domain.search.words import has_word
from photo_pipeline.domain.status import (
    NOT_DELETED,
    OUTBOX_EVENTS,
    UNFINISHED,
    PhotoStatus,
    StageStatus,
)
from photo_pipeline.domain.views.summary import Listed, list_item
from photo_pipeline.domain.views.visitor import visitor_texts
from photo_pipeline.errors import UnknownPhotoError
from photo_pipeline.storage.photos import (
    RECENT,
    Applied,
    BackgroundBacklog,
    DecisionSelection,
    Ended,
    Selection,
    Standings,
)
from photo_pipeline.urls.public_url import PublicUrl
from support.fakes.faults import FaultInjector
from support.fakes.reports import FakeCountedReports
from support.fakes.retention import FakeRetention
from support.fakes.vectors import FakeVectors

_CONTAINERS = frozenset({dict, list, tuple})


def _add_revision(document: dict[str, Any], change: Change) -> None:
    document |= {"status": change.photo_status, "updated_at": change.entry.at}
    for path, by in {"revision": 1, **change.increments}.items():
        parent, name = _walk(document, path)
        parent[name] = parent.get(name, 0) + by
    document["timeline"] = [*document["timeline"], change.entry.model_dump()]


def _job_ids(claims: Claims) -> list[int]:
    return [job.id for job in claims.jobs]


class FakePhotos:
    """The status documents in memory, as plain documents like the real store's."""

    def __init__(self, injector: FaultInjector | None = None) -> None:
        self._documents: dict[str, dict[str, Any]] = {}
        self._validated: dict[str, tuple[dict[str, Any], Photo]] = {}
        self._injector = injector or FaultInjector()
        self.counts = FakePhotoCounts(self)
        self.vectors = FakeVectors()
        self._on_takedown: Callable[[Photo], Awaitable[None]] | None = None
        self.retention = FakeRetention(self._documents)
        self.counted_reports = FakeCountedReports(self._documents)
        self.purges: list[
            tuple[str, PurgeCause]
        ] = []  # what applied changes asked for, by photo id
        self._on_change: Callable[[str, int], None] = lambda *_: None

    def on_change(self, callback: Callable[[str, int], None]) -> None:
        self._on_change = callback

    def on_takedown(self, callback: Callable[[Photo], Awaitable[None]]) -> None:
        self._on_takedown = callback

    async def ensure_indexes(self) -> None:
        return None

    async def insert(self, photo: Photo) -> bool:
        with self._injector.effect("insert"):
            if photo.id in self._documents:
                return False
            document = photo.model_dump(mode="python", by_alias=True, exclude={"owed_since"})
            document["preset"] = photo.preset.document(private=photo.private)
            if not photo.background:
                document["owed_since"] = photo.created_at
            self._documents[photo.id] = document
        return True

    async def become(self, photo: Photo) -> None:
        """Store *photo*, and replace an existing document with this id."""
        self._documents.pop(photo.id, None)
        await self.insert(photo)

    async def remove(self, photo_id: str) -> bool:
        with self._injector.effect("remove"):
            return self._documents.pop(photo_id, None) is not None

    async def get(self, photo_id: str) -> Photo:
        if photo_id not in self._documents:
            raise UnknownPhotoError(f"no photo {photo_id}")
        return self._stored(photo_id)

    def _stored(self, photo_id: str) -> Photo:
        """Return the photo; validate its document again only if it has changed."""
        document, photo = self._validated.get(photo_id, (None, None))
        if photo is None or document != self._documents[photo_id]:
            document = _copy(self._documents[photo_id])
            photo = Photo.model_validate(document)
            self._validated[photo_id] = document, photo
        return photo.model_copy()

    async def get_all(self, photo_ids: Sequence[str]) -> list[Photo]:
        return [await self.get(photo_id) for photo_id in photo_ids if photo_id in self._documents]

    async def apply(self, photo_id: str, run: int, *changes: Change) -> Applied:
        with self._injector.effect(" + ".join(change.entry.type for change in changes)):
            # A refused change writes nothing, but the changes before it must be undone.
            before = _copy(self._documents.get(photo_id)) if len(changes) > 1 else None
            # As in MongoDB, all expectations concern the document before the first change.
            expects = {path: value for each in changes for path, value in each.expects.items()}
            first, *others = changes
            ordered = [replace(first, expects=expects), *(replace(c, expects={}) for c in others)]
            applied = all(self._apply(photo_id, run, change) for change in ordered)
            if before is not None and not applied:
                self._documents[photo_id] = before
            if applied:
                self.purges += [(photo_id, change.purge) for change in changes if change.purge]
        photo = await self.get(photo_id)
        self._on_change(photo_id, photo.revision)
        may_need_record = any(change.may_need_record for change in changes)
        if applied and may_need_record and self._on_takedown:
            await self._on_takedown(photo)
        return Applied(photo, applied=applied)

    def _apply(self, photo_id: str, run: int, change: Change) -> bool:
        document = self._documents.get(photo_id)
        if document is None or document["run"] != run:
            return False
        if document["status"] not in change.allowed_photo_statuses:
            return False
        if not all(_matches(_read(document, path), each) for path, each in change.expects.items()):
            return False
        sets = change.all_sets(None if change.of_file is None else Photo.model_validate(document))
        if change.stage is not None:
            parent, name = _walk(document, change.slots)
            slot = (parent or {}).get(name, {}).get(change.stage)
            if slot is None or slot["status"] not in change.allowed_stage_statuses:
                return False
            sets[f"{change.slots}.{change.stage}.status"] = change.stage_status
        at = change.entry.at
        if change.fills_outbox:
            sets["owed_since"] = min(document.get("owed_since") or at, at)
        for path, value in sets.items():
            parent, name = _walk(document, path)
            parent[name] = value
        if not change.silent:
            _add_revision(document, change)
        return True

    async def note_refusal(self, photo: Photo, refusal: Replacement) -> None:
        document = self._documents[photo.id]
        if document["run"] == photo.run and document["status"] in ("done", "failed"):
            document["replacement"] = refusal.model_dump()

    async def _all(self) -> list[Photo]:
        photos = [await self.get(photo_id) for photo_id in self._documents]
        return sorted(photos, key=lambda photo: photo.sort_key, reverse=True)

    async def summaries(
        self, selection: Selection, limit: int, public_url: PublicUrl
    ) -> list[Listed]:
        photos = await self.page(selection, limit)
        item_of = partial(
            list_item,
            public_url=public_url,
            for_visitors=selection.for_visitors,
            safeguards=selection.safeguards,
        )
        return [Listed(photo.sort_key, item_of(photo)) for photo in photos]

    async def page(self, selection: Selection, limit: int) -> list[Photo]:
        before = selection.before
        if before in self._documents:
            before = (await self.get(before)).sort_key
        found = [
            photo
            for photo in await self._all()
            if photo.status in selection.statuses
            and (before is None or (photo.sort_key < before) != selection.oldest_first)
            and photo.sort_key != before
            and matches(selection.stage, [photo.position.stage] if photo.position else [])
            and _has(photo.found or SearchTerms(), selection)
            and not (selection.ai and not (photo.origin and photo.origin.ai))
            and _has_keys(photo, selection)
            and _was_taken(photo.taken_at, selection)
            and _is_in(photo.folder, selection.folders)
            and (selection.begin is None or photo.sort_key >= selection.begin)
            and (selection.end is None or photo.sort_key < selection.end)
            and not (selection.without_alt_text and photo.alt_text is not None)
            and (selection.public is None or photo.public == selection.public)
            and matches(selection.sha256, [photo.sha256])
            and matches(
                selection.deleted_by_job, [photo.deleted_by_job and photo.deleted_by_job.id]
            )
            and matches(selection.claimed_by_deletion_job, _job_ids(deletion_claims(photo)))
            and matches(selection.hidden_by_job, _job_ids(hiding_claims(photo)))
            and matches(selection.ids, [photo.id])
            and matches(selection.owners, [photo.owner])
            and matches(selection.error, [photo.error.code] if photo.error else [])
            and matches(selection.fingerprint, [photo.error.fingerprint] if photo.error else [])
        ]
        if selection.by_taken:
            keys = {TakenKey(photo.taken_at or "", photo.id): photo for photo in found}
            after = selection.after_taken
            found = [keys[key] for key in sorted(keys, reverse=True) if not after or key < after]
        return (found[::-1] if selection.oldest_first else found)[:limit]

    async def horizon(self, selection: Selection) -> None:
        return None  # the library is small

    async def ids(self, selection: Selection) -> AsyncIterator[list[str]]:
        found = await self.page(selection, len(self._documents))
        if not selection.detail_tags:
            found = [photo for photo in found if _matches_without_details(photo, selection)]
        if found:
            yield [photo.id for photo in found]

    async def trashed_ids(self, selection: Selection, since: datetime) -> AsyncIterator[list[str]]:
        restored = FakePhotos()
        for photo in await self._all():
            if photo.removal is Removal.RESTORABLE:
                await restored.insert(undeleted(photo))
        if PhotoStatus.DELETED in selection.statuses:
            selection = replace(selection, statuses=NOT_DELETED)
        async for ids in restored.ids(selection):
            yield ids

    async def similar_ids(self, photo: Photo) -> list[str]:
        return [each.id for each in await self.near_duplicates(photo, len(self._documents))]

    async def folders(self, selection: Selection) -> AsyncIterator[list[str]]:
        yield [photo.folder or "" for photo in await self.page(selection, len(self._documents))]

    async def runs(self, photo_ids: Sequence[str]) -> Mapping[str, tuple[int, PhotoStatus]]:
        return {photo.id: (photo.run, photo.status) for photo in await self.get_all(photo_ids)}

    async def picture_keys(self, photo_ids: Sequence[str]) -> Mapping[str, set[str]]:
        return {
            photo.id: {photo.original, *(key for each in photo.renditions for key in each.files)}
            if photo.status in NOT_DELETED
            else set()
            for photo in await self.get_all(photo_ids)
        }

    async def exact_duplicates(self, photo: Photo, limit: int) -> list[Photo]:
        return [each for each in await self._others(photo) if each.sha256 == photo.sha256][:limit]

    async def near_duplicates(
        self, photo: Photo, limit: int, *, owners: tuple[str, ...] | None = None
    ) -> list[Photo]:
        if photo.found is None or photo.found.hash is None:
            return []
        mine, value = set(photo.found.bands), photo.found.hash
        near = [
            (hamming(each.found.hash, value), each)
            for each in await self._others(photo)
            if each.sha256 != photo.sha256 and each.found is not None and each.found.hash
            if mine & set(each.found.bands) and matches(owners, [each.owner])
        ]
        near = sorted(
            (pair for pair in near if pair[0] <= MAX_DUPLICATE_DISTANCE), key=lambda pair: pair[0]
        )
        return [each for _, each in near][:limit]

    async def _others(self, photo: Photo) -> list[Photo]:
        return [
            each
            for each in await self._all()
            if each.id != photo.id and each.status is not PhotoStatus.DELETED
        ]

    async def changed_since(
        self, since: datetime, *, owners: tuple[str, ...] | None = None
    ) -> AsyncIterator[Photo]:
        for photo in sorted(await self._all(), key=lambda photo: photo.updated_at):
            if photo.updated_at >= since and matches(owners, [photo.owner]):
                yield photo

    async def revisions_since(self, since: datetime) -> AsyncIterator[tuple[str, int]]:
        for photo_id, document in list(self._documents.items()):
            if document["updated_at"] >= since:
                yield photo_id, document["revision"]

    async def standings(self) -> Standings:
        at = [photo.position for photo in await self._all() if photo.position]
        counted = (StageStatus.RUNNING, StageStatus.RETRYING)
        return Counter((each.stage, each.status) for each in at if each.status in counted)

    async def newest_id(self, before: str | None) -> str | None:
        kept = [p.sort_key for p in await self._all() if p.status is not PhotoStatus.DELETED]
        return next((sort_key for sort_key in kept if before is None or sort_key < before), None)

    async def oldest_waiting(self, stage: str) -> datetime | None:
        at = [photo.position for photo in await self._all() if photo.position]
        here = (stage, StageStatus.PENDING)
        return min((each.since for each in at if (each.stage, each.status) == here), default=None)

    async def background_backlog(self) -> BackgroundBacklog:
        waiting = await self.background(limit=len(self._documents))
        if not waiting:
            return BackgroundBacklog()
        return BackgroundBacklog(len(waiting), waiting[0].created_at)

    async def pending_outbox(self, before: datetime) -> AsyncIterator[Photo]:
        for photo_id, document in list(self._documents.items()):
            if "owed_since" in document and document["owed_since"] < before:
                yield await self.get(photo_id)

    async def background(self, limit: int) -> list[Photo]:
        waiting = [photo for photo in await self._all() if photo.background]
        return sorted(waiting, key=lambda photo: photo.id)[:limit]

    async def background_pipelines(self, after: str, limit: int) -> Mapping[str, Sequence[str]]:
        later = [each for each in await self.background(len(self._documents)) if each.id > after]
        return {photo.id: photo.pipeline for photo in later[:limit]}

    async def count_at(self, stages: frozenset[str], photo_ids: Sequence[str]) -> int:
        photos = await self.get_all(photo_ids)
        return sum(photo.position.stage in stages for photo in photos if photo.position)

    async def end_background(self, photo: Photo, at: datetime) -> Photo | None:
        with self._injector.effect("end background"):
            document = self._documents[photo.id]
            if not document.get("background") or document["revision"] != photo.revision:
                return None
            del document["background"]
            stage = photo.pipeline[0]
            position = Position(stage=stage, status=StageStatus.PENDING, since=at)
            document |= {"owed_since": at, "position": position.model_dump()}
            document["stages"][stage]["queued_at"] = at
        return await self.get(photo.id)

    async def waiting_for_review(
        self, after: str | None, limit: int, causes: Sequence[ReviewCause] = tuple(ReviewCause)
    ) -> list[Photo]:
        waiting = [
            photo
            for photo in map(as_if_restored, reversed(await self._all()))
            if set(causes_of(photo)) & set(causes) and (after is None or photo.id > after)
        ]
        return waiting[:limit]

    async def decided(self, selection: DecisionSelection, limit: int) -> list[Photo]:
        found = [
            (photo.moderation.at, photo.id, photo)
            for photo in map(as_if_restored, await self._all())
            if photo.moderation is not None
            and photo.moderation.at is not None
            and photo.moderation.verdict in selection.verdicts
            and photo.moderation.by is not None
            and selection.by in (None, photo.moderation.by)
            and selection.owner in (None, photo.owner)
            and selection.photo_id in (None, photo.id)
            and (not selection.before or (photo.moderation.at, photo.id) < selection.before)
        ]
        return [photo for _, _, photo in sorted(found, key=itemgetter(0, 1), reverse=True)][:limit]

    async def clear_outbox(
        self, photo_id: str, run: int, revision: int | None = None, *, seen: int | None = None
    ) -> None:
        with self._injector.effect("paid"):
            document = self._documents[photo_id]
            later = () if seen is None else document["timeline"][seen:]
            if any(entry.get("published_as", entry["type"]) in OUTBOX_EVENTS for entry in later):
                return
            if document["run"] == run and revision in (None, document["revision"]):
                document.pop("owed_since", None)

    async def queued_again(self, photo_id: str, run: int, at: datetime) -> None:
        document = self._documents[photo_id]
        position = document["position"] or {"status": None}
        if document["run"] == run and position["status"] == StageStatus.PENDING:
            position["since"] = at

    async def begun(self, stage: str) -> list[datetime]:
        return [
            queued_at
            for photo in await self._all()
            if stage in photo.stages
            and (
                ((at := photo.position) and (at.stage, at.status) == (stage, StageStatus.RUNNING))
                or (photo.stages[stage].attempts and photo.updated_at > utc_now() - RECENT)
            )
            and (queued_at := photo.stages[stage].queued_at)
        ]

    async def waiting(
        self, stage: str, status: StageStatus, before: datetime
    ) -> AsyncIterator[Photo]:
        for photo in sorted(
            await self._all(), key=lambda photo: photo.position.since if photo.position else before
        ):
            at = photo.position
            if (
                at is not None
                and (at.stage, at.status) == (stage, status)
                and photo.status in UNFINISHED
                and at.since < before
                and "owed_since" not in self._documents[photo.id]
            ):
                yield photo

    async def add_to_outbox(self, photo: Photo, at: datetime) -> bool:
        with self._injector.effect("owe"):
            document = self._documents[photo.id]
            if (document["run"], document["revision"]) != (photo.run, photo.revision):
                return False
            if "owed_since" in document:
                return False
            document["owed_since"] = document["position"]["since"] = at
            return True


class FakePhotoCounts:
    """Counts of the photos in memory."""

    def __init__(self, photos: FakePhotos) -> None:
        self._photos = photos

    async def by_tag(
        self, prefix: str, others: Sequence[str] = (), *, owners: tuple[str, ...] | None = None
    ) -> Mapping[str, int]:
        tags = [tag for photo in await self._of(owners) if photo.found for tag in photo.found.tags]
        return Counter(tag for tag in tags if tag.startswith(prefix) or tag in others)

    async def selected(self, selection: Selection) -> int:
        every = replace(selection, before=None)
        return len(await self._photos.page(every, len(self._photos._documents)))

    async def by_status(
        self, *, owners: tuple[str, ...] | None = None
    ) -> Mapping[PhotoStatus, int]:
        counted = {status: 0 for status in PhotoStatus if status is not PhotoStatus.DELETED}
        for photo in await self._of(owners):
            if photo.status in counted:
                counted[photo.status] += 1
        return counted

    async def between(self, begin: str, end: str) -> int:
        kept = [
            photo for photo in await self._photos._all() if photo.status is not PhotoStatus.DELETED
        ]
        return sum(begin <= photo.sort_key < end for photo in kept)

    async def of_batches(
        self, batches: Sequence[str], *, owners: tuple[str, ...] | None = None
    ) -> Mapping[str, Mapping[PhotoStatus, int]]:
        kept = [each for each in await self._of(owners) if each.status in NOT_DELETED]
        return {
            batch: Counter(photo.status for photo in kept if photo.batch == batch)
            for batch in batches
        }

    async def first_of_batches(self, owners: tuple[str, ...]) -> Mapping[str, str]:
        return {photo.batch: photo.id for photo in await self._of(owners) if photo.batch}

    async def _of(self, owners: tuple[str, ...] | None) -> list[Photo]:
        return [photo for photo in await self._photos._all() if matches(owners, [photo.owner])]

    async def of_uploader(self, name: str) -> Mapping[Verdict, int]:
        return Counter(
            photo.moderation.verdict
            for photo in await self._photos._all()
            if photo.uploaded_by == name and photo.moderation
        )

    async def of_owner(self, owner: str) -> Mapping[Verdict, int]:
        photos = [photo for photo in await self._photos._all() if photo.owner == owner]
        deleted = Counter(Verdict.REJECTED for photo in photos if photo.was_rejected)
        counts = deleted + Counter(photo.moderation.verdict for photo in photos if photo.moderation)
        return {verdict: counts[verdict] for verdict in Verdict}

    async def ended(self, begin: datetime, end: datetime) -> Ended:
        ended = [
            (photo, photo.finished_at - photo.created_at)
            for photo in await self._photos._all()
            if photo.finished_at and begin <= photo.finished_at < end
        ]
        done, failed = (
            [(photo.run, took) for photo, took in ended if photo.status is status]
            for status in (PhotoStatus.DONE, PhotoStatus.FAILED)
        )
        took_s = [took.total_seconds() for run, took in done if run == 1]
        return Ended(len(done), len(failed), median_low(took_s) if took_s else None)

    async def under_review(self) -> int:
        return len(await self._photos.waiting_for_review(None, 1000))


def _has(found: SearchTerms, selection: Selection) -> bool:
    return (
        matches(selection.tag, found.tags)
        and all(matches(tag, found.tags) for tag in selection.tags)
        and set(selection.colours) <= set(found.colours)
        and matches(selection.faces, [found.faces])
        and matches(selection.colour, found.colours)
    )


def _matches_without_details(photo: Photo, selection: Selection) -> bool:
    found = photo.found or SearchTerms()
    details = detail_tags(photo.facts(DETECT))
    tags = tuple(tag for tag in found.tags if tag not in details)
    found = found.model_copy(update={"tags": tags})
    return _has(found, selection) and _has_keys(
        photo.model_copy(update={"found": found}), selection
    )


def _is_in(folder: str | None, folders: Sequence[str]) -> bool:
    return not folders or any(f"{folder or ''}/".startswith(f"{each}/") for each in folders)


def _was_taken(taken_at: str | None, selection: Selection) -> bool:
    first, last = selection.taken_from or "", selection.taken_to or ""
    if not first and not last:
        return not (selection.undated and taken_at)
    return taken_at is not None and first <= taken_at and taken_at[: len(last)] <= last


def _has_keys(photo: Photo, selection: Selection) -> bool:
    """Return whether *photo* has the words and exact values, by a search through all its keys."""
    keys = set()
    if selection.words or selection.excluded or selection.keys:
        document = {**photo.model_dump(mode="python"), "preset": photo.preset.document()}
        if selection.for_visitors:
            document = visitor_texts(photo, safeguards=selection.safeguards)
        keys = {key for some in keys_of(document) for key in some}
    tags = set(photo.found.tags if photo.found else ())
    versions = selection.outdated
    name = photo.preset.name

    def has(words: Sequence[str], *, picture_text: bool = True) -> bool:
        own = {key.removeprefix(picture_key("")) for key in keys} if picture_text else keys
        return all(has_word(w, own) or tags & set(selection.labels.get(w, ())) for w in words)

    return (
        has(selection.words, picture_text=selection.picture_text)
        and not any(map(has, selection.excluded))
        and all(keys & set(values) for values in selection.keys)
        and (versions is None or versions.get(name, photo.preset.version) != photo.preset.version)
    )


def matches(wanted: object, values: Iterable[object]) -> bool:
    some = wanted if isinstance(wanted, tuple) else (wanted,)
    return wanted is None or any(value in some for value in values)


def _copy(value: Any) -> Any:
    """Copy the containers of a document. ``deepcopy`` is slow, because it copies dates too."""
    kind = type(value)
    if kind is dict:
        return {k: _copy(v) if type(v) in _CONTAINERS else v for k, v in value.items()}
    return kind(map(_copy, value)) if kind in _CONTAINERS else value


def _matches(value: Any, expected: Any) -> bool:
    if isinstance(expected, dict) and "$in" in expected:
        return value in expected["$in"]
    return value == expected


def _read(document: Any, path: str) -> Any:
    """Return the value at *path* as MongoDB compares it: a missing field equals None."""
    for name in path.split("."):
        document = (document or {}).get(name)
    return list(document) if isinstance(document, tuple) else document


def _walk(document: dict[str, Any], path: str) -> tuple[dict[str, Any], str]:
    *folders, name = path.split(".")
    for folder in folders:
        document = document[folder]
    return document, name
