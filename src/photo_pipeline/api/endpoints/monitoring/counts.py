"""Count photos by status and by the hour in which they ended, and count open dead letters."""

import asyncio
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from datetime import datetime, timedelta
from typing import Final

from aiohttp import web
from pydantic import BaseModel, Field

from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import caller_of
from photo_pipeline.api.access.end_users.owner_scope import current_owner
from photo_pipeline.api.access.rules import OPERATE, Rule, for_owners
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import NO_STORE, OPERATION, optional_flag
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.api.services.recent import MIN_TTL_S
from photo_pipeline.domain.messages.dead_letters.attention import (
    MAX_DAMAGED_PER_HOUR,
    MAX_DAMAGED_SHARE,
)
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.storage.damaged_uploads import count_damaged_uploads
from photo_pipeline.storage.estimates import EXACT_UP_TO, any_estimated

_MAY_SEE_A_COUNT: Final = Rule(frozenset({Scope.READ, Scope.REVIEW, Scope.OPERATE}))

HOURS: Final = 24
_HOUR: Final = timedelta(hours=1)


class PhotoCounts(BaseModel):
    """The number of photos by status; deleted ones are not counted."""

    queued: int
    processing: int
    done: int
    failed: int


class Counts(BaseModel):
    """The counts. A count is null if the caller lacks the scope to list its items."""

    photos: PhotoCounts | None = Field(description="The photos in each status.")
    review: int | None = Field(description="Photos that wait for a moderator.")
    dead_letters: int | None = Field(description="Open dead letters.")
    needs_operator: int | None = Field(
        description="The open dead letters that need an operator. Those of damaged uploads and "
        "deleted photos do not."
    )
    many_damaged: bool | None = Field(
        description=f"Whether over {MAX_DAMAGED_PER_HOUR} damaged uploads make up over "
        f"{MAX_DAMAGED_SHARE:.0%} of the last hour's photos. The cause may then be a client, a "
        "proxy or the service."
    )
    estimated: bool = optional_flag(
        f"Counts above {EXACT_UP_TO:,} are then estimates, and the count of dead letters is a "
        "lower bound."
    )


@Endpoint("GET /counts", for_owners(_MAY_SEE_A_COUNT), OPERATION)
async def get_counts(request: web.Request) -> web.Response:
    """Count photos and dead letters."""
    services = request.app[SERVICES]
    scopes = caller_of(request).scopes
    counted = await services.recent.get("counts", lambda: _count(services))
    photos = counted.photos if Scope.READ in scopes else {}
    review = counted.review if Scope.REVIEW in scopes else None
    dead_letters = counted.dead_letters if Scope.OPERATE in scopes else None
    needs_operator = counted.needs_operator if Scope.OPERATE in scopes else None
    many_damaged = counted.many_damaged if Scope.OPERATE in scopes else None
    visible = Counts(
        photos=PhotoCounts.model_validate(photos) if photos else None,
        review=review,
        dead_letters=dead_letters,
        needs_operator=needs_operator,
        many_damaged=many_damaged,
        estimated=any_estimated([*photos.values(), review, dead_letters]),
    )
    return json_response(visible)


@dataclass(frozen=True, slots=True)
class _AllCounts:
    photos: Mapping[PhotoStatus, int]
    review: int | None = None
    dead_letters: int | None = None
    needs_operator: int | None = None
    many_damaged: bool | None = None


async def _count(services: Services) -> _AllCounts:
    if current_owner():  # owners see neither the review list nor dead letters
        photos = await services.stores.photos.counts.by_status()
        return _AllCounts(photos)
    counts = services.all_stores.photos.counts
    records = services.stores.dead_letters
    photos, review, dead_letters, needs_operator, damaged = await asyncio.gather(
        counts.by_status(),
        counts.under_review(),
        records.count_open(),
        records.count_needing_operator(),
        count_damaged_uploads(records, counts),
    )
    return _AllCounts(photos, review, dead_letters, needs_operator.total(), damaged.are_many)


class Hour(BaseModel):
    """The photos that finished in one hour."""

    at: datetime = Field(description="When the hour began.")
    done: int = Field(description="Photos that were processed.")
    failed: int = Field(description="Photos that failed, and have not been processed again since.")
    typical_s: float | None = Field(
        description="The median time from upload to outcome, for the hour's most recent photos."
    )


class Hours(BaseModel):
    """The last 60 minutes, and each clock hour up to the current one, oldest first."""

    latest: Hour | None = Field(
        description="The last 60 minutes. Null while an upgrade builds the required index."
    )
    items: list[Hour] = Field(description="The clock hours.")


@Endpoint("GET /hours", OPERATE, OPERATION)
async def get_hours(request: web.Request) -> web.Response:
    """Count the photos of the last hours."""
    services = request.app[SERVICES]
    hours = await services.recent.get("hours", lambda: _count_hours(services))
    return json_response(hours)


async def _count_hours(services: Services) -> Hours:
    now = utc_now()
    latest = await _hour(services, now - _HOUR)
    if latest is None:  # MongoDB is still building the index
        return Hours(latest=None, items=[])
    begin = now.replace(minute=0, second=0, microsecond=0) - HOURS * _HOUR
    items = [await _hour(services, begin + n * _HOUR) for n in range(HOURS + 1)]
    return Hours(latest=latest, items=[item for item in items if item])


async def _hour(services: Services, at: datetime) -> Hour | None:
    ended = await services.all_stores.photos.counts.ended(at, at + _HOUR)
    return None if ended is None else Hour(at=at, **asdict(ended))


API_DOCS[get_counts] = EndpointDoc(
    "Return how many photos have each status, how many wait for a moderator, and how many dead "
    "letters are open. This is for dashboards that poll: the numbers are cached for at least "
    f"{MIN_TTL_S:g} s, and longer if counting is slow.",
    responses={200: Response("The numbers.", Counts, NO_STORE)},
)

API_DOCS[get_hours] = EndpointDoc(
    "Return how many photos finished and failed in the latest 60 minutes, and in each hour of the "
    f"last {HOURS} hours. Only the latest run of each photo is counted, and deleted photos are "
    "excluded. All API processes return the same numbers, as they come from the status documents.",
    responses={200: Response("The hours.", Hours, NO_STORE)},
)
