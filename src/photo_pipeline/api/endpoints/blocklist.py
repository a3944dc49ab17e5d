"""List, add and remove blocklist entries, which routes and models call "known" pictures."""

import re
from collections.abc import Sequence
from datetime import datetime
from functools import partial
from typing import Annotated, Any, Final

import structlog
from aiohttp import web
from pydantic import BaseModel, BeforeValidator, Field, model_validator

from photo_pipeline import errors
from photo_pipeline.api.access.control import caller_of
from photo_pipeline.api.access.rules import REVIEW
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import EXAMPLES, PHOTOS, documented_page, in_path, json_body
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.http.paging import PhotoPageQuery, page_response, read_page
from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.removal.blocklist import (
    MAX_BLOCKED,
    MAX_LABEL,
    BasicHashes,
    BlocklistEntry,
    Kind,
    Label,
    listed_picture,
)
from photo_pipeline.domain.rules.removal.recovery_records import unblocking_of
from photo_pipeline.domain.values.pictures.fingerprint import Fingerprint
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.http.validation import read_body, read_query
from photo_pipeline.storage.inventory import is_photo_id
from photo_pipeline.storage.mongo.blocklist import MongoBlocklist
from photo_pipeline.storage.operations.recovery_records import try_to_record

log = structlog.get_logger()

MAX_PICTURES: Final = 5000  # per request, so that a request takes about a second
MAX_REMOVED: Final = 10_000  # per request, for the same reason
ADD_BODY_BYTES: Final = 1_000_000  # MAX_PICTURES entries, with both hashes and line breaks


def _hex_digits(number: int) -> BeforeValidator:
    """Require *number* hex digits. The error quotes the value, to show which hash is wrong."""

    def check(value: Any) -> Any:
        text = str(value).strip().lower()
        if len(text) != number or re.fullmatch("[0-9a-f]*", text) is None:
            raise ValueError(f"must have {number} hexadecimal digits, not be {text[:80]!r}")
        return text

    return BeforeValidator(check)


_Sha256 = Annotated[str, _hex_digits(64), Field(pattern="^[0-9a-f]{64}$")]
_PerceptualHash = Annotated[str, _hex_digits(16), Field(pattern="^[0-9a-f]{16}$")]


class PictureHashes(BaseModel, frozen=True, extra="forbid"):
    """The hashes of a picture; at least one is required."""

    sha256: _Sha256 | None = Field(
        default=None, description="The file's SHA-256: blocks identical files."
    )
    hash: _PerceptualHash | None = Field(
        default=None,
        description="The `dct_hash` of a status document: blocks pictures that look the same. "
        "Refused for nearly blank pictures, because they all look alike.",
    )
    fingerprint: str | None = Field(
        default=None,
        description="Further hashes, which `photo-pipeline known add` computes from a picture. "
        "With them, cropped copies are held too, and only copies are blocked.",
    )

    @model_validator(mode="after")
    def _comparable(self) -> PictureHashes:
        if self.sha256 is None and self.hash is None:
            raise ValueError("needs sha256 or hash")
        if not BasicHashes(self.sha256, self.hash).is_distinct:
            raise ValueError("too many pictures have a similar hash: that of a nearly blank one")
        if self.fingerprint is not None and Fingerprint.decode(self.fingerprint) is None:
            raise ValueError("the fingerprint is damaged, or has an unknown version")
        return self


class KnownBody(BaseModel, frozen=True, extra="forbid"):
    """Pictures to block, and their label."""

    label: Label = Field(description=f"At most {MAX_LABEL} characters.")
    pictures: list[PictureHashes] = Field(min_length=1, max_length=MAX_PICTURES)


class KnownAdded(BaseModel):
    """How many of the pictures are new; `changed` ones were already on the blocklist."""

    added: int
    changed: int


class KnownDocument(BaseModel):
    """A blocklist entry."""

    id: str = Field(description="The entry's id.")
    label: str = Field(description="The label that moderators see.")
    kind: Kind = Field(
        description="`phash64`: pictures that look the same are held. `sha256`: only the same file."
    )
    hash: str = Field(description="The hash of this kind.")
    sha256: str | None = Field(
        description="The file's SHA-256, if known. An identical file is always held."
    )
    photo_id: str | None = Field(description="The rejected photo; null for an imported hash.")
    by: str | None = Field(description="Who added the entry.")
    at: datetime = Field(description="When the entry was added.")


class KnownPage(BaseModel):
    """A page of the blocklist, newest first; ``next_cursor`` leads to the next page."""

    items: list[KnownDocument]
    next_cursor: str | None


class KnownQuery(PhotoPageQuery):
    """The query parameters of the blocklist."""

    label: Label | None = Field(default=None, description="Only the pictures with this label.")


class RemovalQuery(BaseModel, extra="forbid"):
    """The query parameter of a removal."""

    label: Label = Field(description="The label of the entries to remove.")


class KnownRemoved(BaseModel):
    """How many pictures were removed."""

    removed: int


class LabelRemoved(KnownRemoved):
    """How many entries were removed. Repeat the request while `more` is true."""

    more: bool


@Endpoint("GET /known", REVIEW, PHOTOS)
async def list_known(request: web.Request) -> web.Response:
    """List the blocklist."""
    query = read_query(request, KnownQuery)
    read = partial(request.app[SERVICES].stores.blocklist.page, query.cursor, label=query.label)
    entries, cursor = await read_page(read, query.limit, lambda entry: entry.sort_key)
    page = KnownPage(items=[_document(each) for each in entries], next_cursor=cursor)
    return page_response(request, "/known", page, cursor)


@Endpoint("POST /known", REVIEW, PHOTOS)
async def add_known(request: web.Request) -> web.Response:
    """Add pictures to the blocklist."""
    body = await read_body(request, KnownBody, limit=ADD_BODY_BYTES)
    blocklist = request.app[SERVICES].stores.blocklist
    by = caller_of(request).name
    at = utc_now()
    if await blocklist.count() + len(body.pictures) > MAX_BLOCKED:
        raise errors.KnownPicturesFullError(f"the blocklist is limited to {MAX_BLOCKED:,} entries")
    entries = [
        listed_picture(
            each.sha256, each.hash, fingerprint=each.fingerprint, label=body.label, by=by, at=at
        )
        for each in body.pictures
    ]
    unique_entries = await _keep_fingerprints(entries, blocklist)
    added_count = await blocklist.put(unique_entries)
    log.info("known.added", label=body.label, pictures=added_count, by=by)
    return json_response(KnownAdded(added=added_count, changed=len(unique_entries) - added_count))


async def _keep_fingerprints(
    entries: Sequence[BlocklistEntry], blocklist: MongoBlocklist
) -> list[BlocklistEntry]:
    """Return the last of the *entries* for each id, without losing a picture fingerprint.

    An imported hash list has no fingerprints. If it names a picture that is already blocked, the
    new entry takes over the stored fingerprint. A new fingerprint overrides the stored one.
    """
    new_by_id = {entry.id: entry for entry in entries}
    stored_by_id = await blocklist.entries(list(new_by_id))
    for entry in (*stored_by_id.values(), *entries):
        if entry.fingerprint:
            update = {"fingerprint": entry.fingerprint}
            new_by_id[entry.id] = new_by_id[entry.id].model_copy(update=update)
    return list(new_by_id.values())


@Endpoint("DELETE /known/{id}", REVIEW, PHOTOS)
async def remove_known(request: web.Request) -> web.Response:
    """Remove a blocklist entry."""
    entry_id = request.match_info["id"]
    if not await request.app[SERVICES].stores.blocklist.remove(entry_id.lower()):
        raise errors.UnknownPictureError(f"no blocklist entry {entry_id}")
    await _record_removals(request, [entry_id.lower()])
    log.info("known.removed", id=entry_id, by=caller_of(request).name)
    return json_response(KnownRemoved(removed=1))


@Endpoint("DELETE /known", REVIEW, PHOTOS)
async def remove_known_with_label(request: web.Request) -> web.Response:
    """Remove all blocklist entries with a label."""
    query = read_query(request, RemovalQuery)
    ids = await request.app[SERVICES].stores.blocklist.remove_labelled(query.label, MAX_REMOVED)
    await _record_removals(request, ids)
    removed = len(ids)
    log.info("known.removed", label=query.label, pictures=removed, by=caller_of(request).name)
    return json_response(LabelRemoved(removed=removed, more=removed == MAX_REMOVED))


async def _record_removals(request: web.Request, entry_ids: Sequence[str]) -> None:
    """Write recovery records, so that a backup of the database does not undo the removals."""
    # The id of a rejected picture's entry begins with the 36 characters of the photo's id.
    records = [unblocking_of(id_) for id_ in entry_ids if is_photo_id(id_[:36])]
    await try_to_record(records, request.app[SERVICES].blobs)


def _document(entry: BlocklistEntry) -> KnownDocument:
    return KnownDocument(
        **entry.model_dump(include={"id", "label", "sha256", "photo_id", "by", "at"}),
        kind=Kind.PHASH64 if entry.hash else Kind.SHA256,
        hash=entry.hash or entry.sha256 or "",
    )


_ID: Final = in_path("id", "The entry's id.", EXAMPLES["listKnown 200"]["items"][0]["id"])

API_DOCS[list_known] = EndpointDoc(
    "Return a page of the blocklist, newest first: pictures that were rejected with a label in "
    "`known`, and imported hashes.",
    query=KnownQuery,
    responses={200: documented_page(KnownPage, "/known", "listKnown")},
)
API_DOCS[add_known] = EndpointDoc(
    "Add pictures to the blocklist by their hashes. From now on, copies get the verdict `blocked` "
    "and the reason `known picture: LABEL`. Doubtful matches get `review` and the reason `similar "
    "to known picture: LABEL`. Adding a picture again changes its "
    f"label. The blocklist has at most {MAX_BLOCKED:,} entries, and a request at most "
    f"{MAX_PICTURES}.",
    body=json_body(
        KnownBody,
        ADD_BODY_BYTES,
        the_same_file={"label": "list-a", "pictures": [{"sha256": "0f" * 32}]},
        similar_pictures={"label": "spam", "pictures": [{"hash": "9c3a5f1e07d2b648"}]},
    ),
    responses={200: Response("All are on the blocklist.", KnownAdded)},
    errors=(errors.KnownPicturesFullError,),
)
API_DOCS[remove_known] = EndpointDoc(
    "Remove an entry from the blocklist. Held photos stay held until they are approved or "
    "reprocessed.",
    parameters=(_ID,),
    responses={200: Response("Removed.", KnownRemoved)},
    errors=(errors.UnknownPictureError,),
)
API_DOCS[remove_known_with_label] = EndpointDoc(
    "Remove all blocklist entries with a label, such as a list that was imported by mistake. A "
    f"request removes at most {MAX_REMOVED:,}: repeat it while `more` is true.",
    query=RemovalQuery,
    responses={200: Response("Removed.", LabelRemoved)},
)
