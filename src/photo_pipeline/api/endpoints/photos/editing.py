"""Change the texts, the folder and the metadata of a photo, hide it, or edit its picture."""

import json
from collections.abc import Iterable, Mapping, Sequence
from copy import replace
from datetime import datetime
from typing import Annotated, Any, Final, Literal

import structlog
from aiohttp import web
from pydantic import Field

from photo_pipeline import errors
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import caller_of
from photo_pipeline.api.access.end_users.owner_scope import current_end_user
from photo_pipeline.api.access.end_users.permissions import EndUser, writable_part
from photo_pipeline.api.access.rules import EDIT, for_owners
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import (
    ID,
    IF_MATCH,
    JSON,
    NO_CACHE,
    PHOTOS,
    header,
    json_body,
)
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.http.revisions import require_match
from photo_pipeline.api.services import SERVICES, Services, picture_edits, text_edits
from photo_pipeline.api.services.owner_limits import update_within_limits
from photo_pipeline.api.services.runs import changed_response, current_preset
from photo_pipeline.api.uploading import fields
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.metadata import MAX_FIELD, MAX_KEYWORDS, MAX_KEYWORDS_LENGTH
from photo_pipeline.domain.rules.changes import Change, after_edit, has_edits, photo_edited
from photo_pipeline.domain.rules.privacy import (
    hiding_claims,
    privacy_changes,
    requested_claims,
    shown_to_guests,
    with_claims,
)
from photo_pipeline.domain.rules.removal.recovery_records import decision_time
from photo_pipeline.domain.values.claims import Claims
from photo_pipeline.domain.values.owners import OwnerId
from photo_pipeline.domain.values.stage import KEYWORDS
from photo_pipeline.domain.values.texts.fields import EDITABLE
from photo_pipeline.domain.values.texts.table import Trait
from photo_pipeline.domain.values.uploads.file_names import MAX_FOLDER_LENGTH
from photo_pipeline.domain.views.document import StatusDocument
from photo_pipeline.imaging.metadata.items import unique_keywords
from photo_pipeline.runtime.http.validation import BODY_BYTES, read_body
from photo_pipeline.storage.operations.recovery_records import record_text_names, unless_unavailable
from photo_pipeline.storage.upload_records import update_upload_record

log = structlog.get_logger()

_IGNORED: Final = "Ignored-Parameters"
_SWITCHES: Final = frozenset({"private", "hidden_from_guests"})

_METADATA_BYTES: Final = 6 * fields.FIELD_BYTES  # a JSON escape turns one byte into at most 6
_TEXTS: Final = tuple(name for name in EDITABLE if name != KEYWORDS)
_TEXT_CHARACTERS: Final = len(_TEXTS) * MAX_FIELD + MAX_KEYWORDS_LENGTH + MAX_FOLDER_LENGTH
_TEXT_BYTES: Final = 12 * _TEXT_CHARACTERS  # an escaped character takes at most 12 bytes
EDITS_BYTES: Final = BODY_BYTES + _METADATA_BYTES + _TEXT_BYTES

MERGE_PATCH: Final = "application/merge-patch+json"

_Text = Annotated[str, Field(max_length=MAX_FIELD)]


@fields.with_text_fields(
    Trait.EDITABLE, lambda text: Annotated[_Text | None, Field(description=text.description)]
)
class _PictureAndTextEdits(picture_edits.PictureEdits, frozen=True):
    pass


class Edits(_PictureAndTextEdits, frozen=True, extra="forbid"):
    """The new values. Null removes a value, and an omitted field stays unchanged."""

    keywords: list[_Text] | None = Field(
        default=None,
        description=f"At most {MAX_KEYWORDS}, with {MAX_KEYWORDS_LENGTH} characters together.",
    )
    folder: str | None = Field(
        default=None,
        description="Moves the photo to this folder, such as `Iceland/day 1`. At most "
        f"{MAX_FOLDER_LENGTH} characters.",
    )
    metadata: dict[str, Any] | None = Field(
        default=None,
        description="Replaces all of your own data about the photo, or is merged into it with "
        f"`{MERGE_PATCH}`. The result has the same limits as in uploads.",
    )
    owner: OwnerId | None = Field(
        default=None,
        description="Transfers the photo to this owner, if the owner's quota allows it. "
        "Needs `operate`. If the watermark has placeholders or the owner's logo, a run makes the "
        "pictures anew, as for a changed text. A transfer is refused while a replacement is "
        "pending.",
    )
    private: bool = Field(
        default=False,
        description="True hides the photo at once, in any status. If it is private already, true "
        "also hides it from the guests of every share. False publishes it as far as its preset and "
        "its verdict allow. A token's false is ignored if a key or a job has hidden the photo. "
        "Every false is ignored while the owner is banned.",
    )
    hidden_from_guests: Literal[False] = Field(
        default=False,
        description="False gives a hidden photo back to the guests of shares, and keeps it "
        "private. It is ignored whenever `private: false` would be.",
    )

    def merged_into(self, photo: Photo) -> Edits:
        """Return these edits, with their ``metadata`` merged into the metadata of *photo*."""
        if self.metadata is None:
            return self
        return replace(self, metadata=_merge(photo.metadata, self.metadata))

    def values(self) -> dict[str, Any]:
        """Return the given fields as status documents store them.

        Raises FieldTooLargeError or InvalidRequestError.
        """
        keywords = _checked_keywords(self.keywords or ())
        metadata = self.metadata or {}
        _check_metadata(metadata)
        sent = dict(self)
        texts = {name: fields.parse_text(name, sent[name] or "") for name in _TEXTS}
        values = {
            **{name: text or None for name, text in texts.items()},
            "alt_text": fields.parse_alt_text(sent["alt_text"] or ""),
            "keywords": keywords or None,
            "folder": fields.parse_folder(self.folder or ""),
            "metadata": metadata,
            "owner": self.owner,
        }
        return {name: value for name, value in values.items() if name in self.model_fields_set}


def _checked_keywords(sent: Sequence[str]) -> Sequence[str]:
    """Return the keywords without repeats, or raise FieldTooLargeError."""
    split_keywords = ";".join(sent).split(";")  # splits any keyword that contains ";"
    keywords = unique_keywords(split_keywords)
    if len(keywords) > MAX_KEYWORDS or len("; ".join(keywords)) > MAX_KEYWORDS_LENGTH:
        limits = f"{MAX_KEYWORDS} keywords and {MAX_KEYWORDS_LENGTH} characters"
        raise errors.FieldTooLargeError(f"keywords exceed the limits of {limits}")
    return keywords


def _check_metadata(metadata: dict[str, Any]) -> None:
    """Refuse *metadata* that an upload could not have, because of its content or its size."""
    fields.check_metadata(metadata)
    metadata_json = json.dumps(metadata, ensure_ascii=False)
    if len(metadata_json.encode()) > fields.FIELD_BYTES:
        raise errors.FieldTooLargeError(f"metadata is longer than {fields.FIELD_BYTES} bytes")


def _merge(target: Any, patch: Any) -> Any:
    """Apply a JSON merge patch (RFC 7396)."""
    if not isinstance(patch, dict):
        return patch
    merged = dict(target) if isinstance(target, Mapping) else {}
    for name, value in patch.items():
        if value is None:
            merged.pop(name, None)
        else:
            merged[name] = _merge(merged.get(name), value)
    return merged


@Endpoint("PATCH /photos/{id}", for_owners(EDIT), PHOTOS)
async def edit_photo(request: web.Request) -> web.Response:
    """Edit a photo."""
    body = await read_body(request, Edits, limit=EDITS_BYTES)
    if "owner" in body.model_fields_set and Scope.OPERATE not in caller_of(request).scopes:
        raise errors.MissingScopeError("changing the owner needs the scope operate")
    user = current_end_user()
    only_switches = bool(body.model_fields_set) and body.model_fields_set <= _SWITCHES
    sent_body = body
    body, unwritable = writable_part(body, user)
    is_merge_patch = request.content_type == MERGE_PATCH
    # The values of a merge patch depend on the stored photo, so decide() computes them.
    sent_values = {} if is_merge_patch else body.values()
    services = request.app[SERVICES]
    actor = caller_of(request).actor
    run_start: Change | None = None  # the change that starts a run for a new picture

    async def decide(photo: Photo) -> list[Change]:
        """Return the changes to store. After a conflict, this runs again with the newer photo."""
        nonlocal run_start
        require_match(request, photo.existing())
        new_values = body.merged_into(photo).values() if is_merge_patch else sent_values
        at = decision_time(photo)
        claims = await _wanted_claims(photo, sent_body, user, services, at=at)
        changes = [change.made_by(actor) for change in privacy_changes(photo, claims, at=at)]
        photo = with_claims(photo, claims)
        preset = current_preset(services.plans.presets, photo)
        at = decision_time(photo)
        edit = photo_edited(
            photo, new_values, current_preset=preset, by=actor.name, by_key=user is None, at=at
        )
        edit = await text_edits.with_picture_texts(edit, photo, services)
        edited = after_edit(photo, edit.sets)  # a run must keep a hold for the new texts
        if edited.owner != photo.owner and photo.pending_candidate:
            # The new owner would get a file that the former owner has uploaded.
            raise errors.NotFinishedError(
                f"photo {photo.id} is being replaced; wait for its outcome"
            )
        run_start = await picture_edits.picture_change(body, edited, services)
        if run_start is not None:
            return [*changes, edit, run_start]
        if has_edits(photo, new_values, by_key=user is None):  # the photo already has them
            return changes
        redraw = await text_edits.redraw_change(edited, services)
        return [*changes, edit, redraw] if redraw else [*changes, edit]

    photo_id = request.match_info["id"]
    result = await update_within_limits(services, photo_id, decide, even_in_trash=only_switches)
    photo = result.photo
    if result.applied:
        log.info("photo.edited", photo_id=photo.id, fields=sorted(body.model_fields_set))
        if run_start is not None:
            picture_edits.start_run(photo, services)
        else:
            services.publish(photo)
        await _record_for_recovery(photo, body, services)
    response = changed_response(request, photo)
    if ignored := _ignored_names(sent_body, unwritable, photo):
        response.headers[_IGNORED] = ", ".join(ignored)
    return response


async def _wanted_claims(
    photo: Photo, sent: Edits, user: EndUser | None, services: Services, *, at: datetime
) -> Claims:
    """Return who wants *photo* hidden after the switches that the client has *sent*."""
    claims = hiding_claims(photo)
    is_fixed_private = user is not None and bool(user.fixed.get("private"))
    by_owner = user is not None and not is_fixed_private
    private = _wanted_private(sent, user)
    if private is not None and (private or await _may_publish(photo, sent, services)):
        claims = requested_claims(photo, private=private, by_owner=by_owner, at=at)
    shows_to_guests = "hidden_from_guests" in sent.model_fields_set and not is_fixed_private
    if shows_to_guests and await _may_publish(photo, sent, services):
        claims = shown_to_guests(claims, by_owner=by_owner, at=at)
    return claims


async def _may_publish(photo: Photo, body: Edits, services: Services) -> bool:
    """Return whether ``private`` may end: not while the present or the next owner is banned."""
    owners = services.all_stores.owners
    return not (await owners.is_banned(photo.owner) or await owners.is_banned(body.owner))


async def _record_for_recovery(photo: Photo, body: Edits, services: Services) -> None:
    if "owner" in body.model_fields_set:
        async with unless_unavailable("transfer.not_recorded"):
            await update_upload_record(photo.id, services.all_stores.photos, services.blobs)
    elif not body.model_fields_set.isdisjoint(EDITABLE):
        await record_text_names(photo.id, services.all_stores, services.blobs)


def _ignored_names(sent: Edits, unwritable: Iterable[str], photo: Photo) -> list[str]:
    """Return the fields that the client has *sent* in vain; *photo* is the result of the edit."""
    names = set(unwritable) - {"private"}
    if "private" in sent.model_fields_set and sent.private != photo.private:
        names.add("private")
    if "hidden_from_guests" in sent.model_fields_set and hiding_claims(photo).against_guests:
        names.add("hidden_from_guests")
    return sorted(names)


def _wanted_private(body: Edits, user: EndUser | None) -> bool | None:
    """Return the value of ``private`` to apply, or None to leave the photo as it is.

    A user may send the value that the token fixes, because older photos may have the other value.
    """
    if "private" not in body.model_fields_set:
        return None
    if user is not None and user.fixed.get("private", body.private) != body.private:
        return None
    return body.private


_REPLACING: Final = json_body(
    Edits,
    EDITS_BYTES,
    texts={"alt_text": "Two spaniels look out of a window", "keywords": ["dogs", "window"]},
    metadata={"metadata": {"album": "Iceland"}},
    rotate_and_crop={
        "edit": {"rotate": 90, "crop": [0.1, 0, 0.8, 0.75]},
        "focal_point": [0.5, 0.3],
    },
    restore={"edit": None},
    hide={"private": True},
    remove_a_text={"caption": None},
)
_MERGING: Final = json_body(
    Edits, EDITS_BYTES, merge={"metadata": {"album": "Iceland", "draft": None}}
)
_BOTH_TYPES: Final = _REPLACING["content"] | {MERGE_PATCH: _MERGING["content"][JSON]}
_HEADERS: Final = NO_CACHE | {
    _IGNORED: header("The fields that the caller may not change.", "creator", required=False)
}

API_DOCS[edit_photo] = EndpointDoc(
    "Change texts, folder and metadata of a photo that is not deleted, in any status. Edits "
    "override the embedded metadata, also in later runs and after a replacement.\n\n"
    f"{text_edits.TEXT_EDITS_MEAN}\n\n"
    f"`metadata` replaces the whole stored object. With `Content-Type: {MERGE_PATCH}` it is merged "
    "instead (RFC 7396): other keys stay, and `null` removes a key.\n\n"
    "`private` needs no worker: the next request for a picture obeys it, and caches are purged. No "
    "limit refuses a request that only hides the photo. A photo in the trash takes a request with "
    "no other fields than `private` and `hidden_from_guests`.\n\n"
    f"{picture_edits.PICTURE_EDITS_MEAN}\n\n"
    "A change of a text, the folder, `metadata` or the owner publishes `photo.edited`, and a "
    "change of `private` publishes `photo.hidden` or `photo.unhidden`. A request is applied "
    "completely or not at all, and one that changes nothing keeps the revision. With `If-Match`, "
    "the photo is only changed if it still has that revision.",
    parameters=(ID, IF_MATCH),
    body=_REPLACING | {"content": _BOTH_TYPES},
    responses={200: Response("The status document with the new values.", StatusDocument, _HEADERS)},
    errors=(
        errors.PhotoDeletedError,
        errors.FieldTooLargeError,
        errors.QuotaExceededError,
        errors.EditLimitError,
        errors.DailyLimitError,
        errors.PreconditionFailedError,
        errors.NotFinishedError,
        errors.DetectionUnavailableError,
    ),
)
