"""Store jobs in MongoDB.

A job may have millions of photos, too many for one document. So their ids are stored apart, in
numbered "lists" of PHOTOS_PER_LIST ids each.
"""

import json
from collections.abc import AsyncIterator, Collection, Mapping, Sequence
from copy import replace
from datetime import datetime, timedelta
from math import ceil
from typing import Any, Final

from pymongo import ASCENDING, DESCENDING, IndexModel

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.removal.erasure import has_personal_terms
from photo_pipeline.domain.rules.runs.job import JobAction, JobState, StoredJob
from photo_pipeline.domain.rules.runs.reprocessing import RerunPlan
from photo_pipeline.domain.values.claims import JobRef
from photo_pipeline.errors import UnknownJobError
from photo_pipeline.storage.mongo import client
from photo_pipeline.storage.mongo.long_values import LongValues

PHOTOS_PER_LIST: Final = 5000
"""A list of this many ids has about 250 kB; MongoDB allows 16 MB."""

LIST_AGE: Final = timedelta(hours=1)
"""A younger list is never deleted: lists are stored first, so its job may not exist yet."""

JOBS_KEPT: Final = timedelta(days=90)
"""How long a job is kept after its end, for reference."""

_PHOTOS: Final = "photos"
_PHOTOS_FOR_LATER: Final = "photos_for_later"
"""The field with the photo ids until a scheduled job is due. Stored jobs may have their ids in any
of the _ID_FIELDS."""
_PHOTOS_TO_UNHIDE: Final = "photos_to_unhide"
"""The field with the photo ids of a job that undoes ``hide``."""
_ID_FIELDS: Final = (_PHOTOS, _PHOTOS_FOR_LATER, _PHOTOS_TO_UNHIDE)

_INDEXES: Final = (
    IndexModel("needs_work", partialFilterExpression={"needs_work": True}),
    IndexModel("begins_at", partialFilterExpression={"waiting": True}),
    IndexModel(
        [("photos", ASCENDING), ("_id", DESCENDING)], partialFilterExpression={"by_owner": True}
    ),
    IndexModel(["action", "terms_hash"]),
    IndexModel("finished_at", expireAfterSeconds=int(JOBS_KEPT.total_seconds())),
)
_LIST_INDEXES: Final = (IndexModel([_PHOTOS, "job"]),)
"""This index has a key for each photo, so changing all lists of a job at once could time out."""
_TO_DO: Final[client.Document] = {"needs_work": True, "waiting": {"$ne": True}}
_WITHOUT_PLAN: Final = {"plan": False}
_NEWEST: Final = [("_id", DESCENDING)]
_LATEST: Final = "latest"


class MongoJobs:
    """The jobs, each with the list of its photos.

    ``job_state`` has the number of the latest job, and which process works on jobs.
    """

    def __init__(self, database: client.Database) -> None:
        self._jobs = database["jobs"]
        self._lists = database["job_photos"]
        self._state = database["job_state"]
        self._long_values = LongValues(database)

    async def ensure_indexes(self) -> None:
        await client.create_indexes(self._jobs, _INDEXES)
        await client.create_indexes(self._lists, _LIST_INDEXES)

    async def add(
        self,
        job: StoredJob,
        photo_ids: AsyncIterator[Sequence[str]],
        plan: RerunPlan,
        trashed_ids: AsyncIterator[Sequence[str]] | None = None,
    ) -> StoredJob:
        """Store a new job with its photos; return it with its id and its numbers of photos."""
        in_trash = 0

        async def all_ids() -> AsyncIterator[Sequence[str]]:
            nonlocal in_trash
            async for batch in photo_ids:
                yield batch
            if trashed_ids is not None:
                async for batch in trashed_ids:
                    in_trash += len(batch)
                    yield batch

        counter = await client.upsert(self._state, _LATEST, {"$inc": {"job": 1}})
        job_id: int = counter["job"]
        total = await self._store_lists(job_id, all_ids(), _id_field(job))
        # Look only now: a client that repeats a slow request may have started this one meanwhile.
        repeats = await self._first_of_series(job) if job.terms_hash else None
        job = job.changed(id=job_id, total=total, in_trash=in_trash, repeats=repeats)
        if not total:
            job = job.end({}, job.created_at)
        document = {
            **_state(job),
            "_id": job_id,
            # Stored as JSON text, because MongoDB rejects some field names and large numbers.
            "photos": json.dumps(job.photos),
            "plan": await self._detached(plan),
        }
        with client.mongo_errors():
            await self._jobs.insert_one(document)
        return job

    async def _first_of_series(self, job: StoredJob) -> JobRef | None:
        """Return the first job that the new *job* repeats."""
        same_hash = {"action": job.action, "terms_hash": job.terms_hash}
        document = await client.find_one(self._jobs, same_hash, _WITHOUT_PLAN)
        if document is None:
            return None
        earlier = _job(document)
        return earlier.repeats or earlier.ref

    async def reserve_ids(self, highest_id: int) -> None:
        """Give new jobs higher ids than *highest_id*."""
        await client.upsert(self._state, _LATEST, {"$max": {"job": highest_id}})

    async def _store_lists(
        self, job_id: int, photo_ids: AsyncIterator[Sequence[str]], field: str
    ) -> int:
        """Store *photo_ids* in the *field* of numbered lists; return the number of ids."""
        full_lists = 0
        unsaved: list[str] = []
        async for batch in photo_ids:
            unsaved += batch
            while len(unsaved) >= PHOTOS_PER_LIST:
                await self._store_list(job_id, full_lists, {field: unsaved[:PHOTOS_PER_LIST]})
                del unsaved[:PHOTOS_PER_LIST]
                full_lists += 1
        if unsaved:
            await self._store_list(job_id, full_lists, {field: unsaved})
        return full_lists * PHOTOS_PER_LIST + len(unsaved)

    async def _store_list(self, job_id: int, number: int, photos: client.Document) -> None:
        stored = {"_id": f"{job_id}/{number}", "job": job_id, **photos, "at": utc_now()}
        with client.mongo_errors():
            await self._lists.insert_one(stored)

    async def _detached(self, plan: RerunPlan) -> client.Document:
        """Return *plan* as a document, with hashes in place of long values such as logos."""
        document = plan.model_dump(mode="python")
        for planned in _planned(document):
            planned["preset"] = await self._long_values.detach(planned["preset"])
        return document

    async def get(self, job_id: int) -> StoredJob:
        """Return a job or raise UnknownJobError."""
        return _job(await self._read(job_id, _WITHOUT_PLAN))

    async def _read(self, job_id: int, fields: client.Document) -> client.Document:
        document = await client.find_one(self._jobs, {"_id": job_id}, fields)
        if document is None:
            raise UnknownJobError(f"no job {job_id}")
        return document

    async def latest_by_owner(self, photos: Mapping[str, Any]) -> StoredJob | None:
        """Return the latest erasure that an owner requested with the search terms *photos*."""
        same = {"by_owner": True, "photos": json.dumps(photos)}
        document = await client.find_one(self._jobs, same, _WITHOUT_PLAN, sort=_NEWEST)
        return _job(document) if document else None

    async def page(
        self, before: int | None, limit: int, *, finished: bool | None = None
    ) -> list[StoredJob]:
        """Return at most *limit* jobs, newest first, that are older than the job *before*."""
        query: client.Document = {}
        if before is not None:
            query["_id"] = {"$lt": before}
        if finished is not None:
            query["finished_at"] = {"$ne": None} if finished else None
        found = await client.find_all(self._jobs, query, _WITHOUT_PLAN, sort=_NEWEST, limit=limit)
        return [_job(document) for document in found]

    async def save(self, job: StoredJob) -> StoredJob | None:
        """Store the next state of a job; return None if it has changed since it was read."""
        next_state = replace(job, revision=job.revision + 1)
        unchanged = {"_id": job.id, "revision": job.revision}
        is_saved = await client.update_one(self._jobs, unchanged, {"$set": _state(next_state)})
        return next_state if is_saved else None

    async def has_work(self) -> bool:
        """Return whether ``begin_due`` or ``to_do`` would find a job."""
        query = {"$or": [_due(utc_now()), _TO_DO]}
        return await client.find_one(self._jobs, query, ["_id"]) is not None

    async def begin_due(self) -> None:
        """Start the waiting jobs that are due. Several processes may call this at once."""
        now = utc_now()
        with client.mongo_errors():
            found = await self._jobs.find(_due(now), _WITHOUT_PLAN).to_list(None)
            jobs = [_job(document) for document in found]
            for job in jobs:
                for list_id in _list_ids(job):
                    renaming = {"$rename": {_PHOTOS_FOR_LATER: _PHOTOS}}
                    await self._lists.update_one({"_id": list_id}, renaming)
                await self.save(job.end_waiting(now))  # after a conflict, the next call retries

    async def to_do(self) -> list[StoredJob]:
        """Return the jobs that need work, oldest first."""
        found = await client.find_all(self._jobs, _TO_DO, _WITHOUT_PLAN, sort=[("_id", ASCENDING)])
        return [_job(document) for document in found]

    async def reprocessing(self, photo_id: str) -> list[StoredJob]:
        """Return the running jobs that reprocess and list this photo, newest first."""
        running = {**_TO_DO, "action": JobAction.REPROCESS, "state": JobState.RUNNING}
        found = await client.find_all(self._jobs, running, _WITHOUT_PLAN)
        if not found:
            return []
        jobs = {job.id: job for job in map(_job, found)}
        with_photo = {_PHOTOS: photo_id, "job": {"$in": list(jobs)}}
        lists = await client.find_all(self._lists, with_photo, ["job"])
        job_ids = sorted({each["job"] for each in lists}, reverse=True)
        return [jobs[job_id] for job_id in job_ids]

    async def unfinished(self, actions: Collection[JobAction]) -> list[StoredJob]:
        """Return the jobs with these *actions* that have not ended, oldest first."""
        wanted = {"finished_at": None, "action": {"$in": list(actions)}}
        found = await client.find_all(self._jobs, wanted, _WITHOUT_PLAN)
        return sorted(map(_job, found), key=lambda job: job.id)

    async def failed_since(self, action: JobAction, since: datetime) -> list[StoredJob]:
        """Return the jobs with this *action* that have ended with failures *since* that time."""
        wanted = {"finished_at": {"$gte": since}, "action": action, "failed": {"$gt": 0}}
        return [_job(each) for each in await client.find_all(self._jobs, wanted, _WITHOUT_PLAN)]

    async def next_photos(self, job: StoredJob, limit: int) -> list[str]:
        """Return the ids of at most *limit* photos that are next in *job*.

        The list may be shorter, but is empty only if no photos are waiting.
        """
        list_number, offset = divmod(job.begun, PHOTOS_PER_LIST)
        field = _id_field(job)
        projection = {field: {"$slice": [offset, limit]}}
        document = await client.find_one(
            self._lists, {"_id": f"{job.id}/{list_number}"}, projection
        )
        return document[field] if document else []

    async def photo_ids(self, job: StoredJob) -> list[str]:
        """Return the ids of all photos of *job*. The list is deleted after the job ends."""
        photo_ids = []
        for list_id in _list_ids(job):
            found = await client.find_one(self._lists, {"_id": list_id}) or {}
            for field in _ID_FIELDS:
                photo_ids += found.get(field, [])
        return photo_ids

    async def plan(self, job_id: int) -> RerunPlan:
        """Return the presets of a job."""
        document = await self._read(job_id, {"plan": True})
        await self._long_values.attach(_planned(document["plan"]))
        return RerunPlan.model_validate(document["plan"])

    async def lead(self, process: str, for_s: float, role: str = "leader") -> bool:
        """Take the exclusive lease named *role*; return False if another process has it.

        It lets *process* run that role's jobs for *for_s* seconds.
        """
        return await client.take_lease(self._state, role, process, for_s)

    async def drop_lists(self) -> int:
        """Delete the lists of photos that no job and no erasure needs any more; return how many."""
        # A job with a ``reason`` has stopped early, and may still be resumed.
        resumable: client.Document = {"$or": [{"finished_at": None}, {"reason": {"$ne": None}}]}
        erasable_job_ids = await self._with_personal_terms()
        with client.mongo_errors():
            resumable_job_ids = await self._jobs.distinct("_id", resumable)
            obsolete_lists = {
                "job": {"$nin": [*resumable_job_ids, *erasable_job_ids]},
                "at": {"$lt": utc_now() - LIST_AGE},
            }
            list_ids = await self._lists.distinct("_id", obsolete_lists)
            for list_id in list_ids:
                await self._lists.delete_one({"_id": list_id})
        return len(list_ids)

    async def _with_personal_terms(self) -> list[int]:
        """Return the ids of the jobs that a photo's erasure must still find through their lists."""
        jobs = await client.find_all(self._jobs, {"owner_hash": None}, ["photos"])
        return [job["_id"] for job in jobs if has_personal_terms(json.loads(job["photos"]))]


def listing_any(photo_ids: Sequence[str]) -> client.Document:
    """Return the query for the lists in ``job_photos`` that have one of *photo_ids*."""
    return {"$or": [{field: {"$in": list(photo_ids)}} for field in _ID_FIELDS]}


def _due(now: datetime) -> client.Document:
    return {"waiting": True, "state": JobState.RUNNING, "begins_at": {"$lte": now}}


def _id_field(job: StoredJob) -> str:
    if job.action is JobAction.UNHIDE and job.hidden_by_job is not None:
        return _PHOTOS_TO_UNHIDE
    return _PHOTOS_FOR_LATER if job.waiting else _PHOTOS


def _list_ids(job: StoredJob) -> list[str]:
    list_count = ceil(job.total / PHOTOS_PER_LIST)
    return [f"{job.id}/{number}" for number in range(list_count)]


def _state(job: StoredJob) -> client.Document:
    state = job.model_dump(mode="python", exclude={"id", "photos"})
    return {**state, "needs_work": job.needs_work}


def _job(document: client.Document) -> StoredJob:
    return StoredJob.model_validate({**document, "photos": json.loads(document["photos"])})


def _planned(plan: client.Document) -> list[client.Document]:
    """Return the parts of *plan* that contain a preset."""
    return [planned for planned in (plan["to"], *plan["presets"].values()) if planned]
