"""Correct the texts that came with an upload, for example when an import runs again.

A photo's texts come in *layers*: the file's own metadata, a sidecar, the upload form, and later
edits. Each layer overrides those before it. This endpoint changes only the sidecar and the form.
"""

from copy import replace
from typing import Annotated, Any, Final, NamedTuple

import structlog
from aiohttp import web
from pydantic import BaseModel, Field

from photo_pipeline import errors
from photo_pipeline.api.access.control import caller_of
from photo_pipeline.api.access.end_users.owner_scope import current_end_user
from photo_pipeline.api.access.end_users.permissions import EndUser, writable_part
from photo_pipeline.api.access.rules import EDIT, for_owners
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import ID, NO_CACHE, PHOTOS, json_body
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.services import SERVICES, text_edits
from photo_pipeline.api.services.owner_limits import update_within_limits
from photo_pipeline.api.services.runs import Ignored, IgnoredField, current_preset
from photo_pipeline.api.uploading.fields import parse_alt_text, parse_text, with_text_fields
from photo_pipeline.api.uploading.sidecar import SIDECAR, SIDECAR_BYTES, parse_sidecar
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.changes import Change, after_edit, texts_replaced
from photo_pipeline.domain.rules.removal.recovery_records import decision_time
from photo_pipeline.domain.values.stage import ALT_TEXT
from photo_pipeline.domain.values.texts.fields import TOLD_BY, TextLayers, Texts
from photo_pipeline.domain.values.texts.table import Trait
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.http.validation import read_body, read_query
from photo_pipeline.storage.operations.recovery_records import record_text_names

log = structlog.get_logger()

BODY_BYTES: Final = 2 * SIDECAR_BYTES


class _ParsedTexts(NamedTuple):
    form_fields: Texts
    sidecar: Texts | None  # None if it was not sent
    ignored: dict[str, str]  # reasons by field name


@with_text_fields(
    Trait.EDITABLE, lambda text: Annotated[str | None, Field(description=text.description)]
)
class _FormTexts(BaseModel, frozen=True):
    pass


class UploadTexts(_FormTexts, frozen=True, extra="forbid"):
    """The fields of the upload form. Null removes a value, and an omitted field stays unchanged."""

    keywords: str | list[str] | None = Field(
        default=None, description="A list, or words between `;`."
    )
    sidecar: dict[str, Any] | None = Field(
        default=None, description="Replaces the whole earlier sidecar."
    )

    def parse(self) -> _ParsedTexts:
        """Normalize the values that were sent. An unusable value is ignored, not refused."""
        sidecar, ignored = parse_sidecar(self.sidecar or {})
        texts = {}
        for name in sorted(self.model_fields_set - {SIDECAR}):
            value = getattr(self, name) or ""
            # Always end a keyword list with ";": without any ";", parse_text splits at commas.
            text = f"{';'.join(value)};" if isinstance(value, list) else value
            try:
                if name == ALT_TEXT:
                    texts[name] = parse_alt_text(text) or ""
                else:
                    texts[name] = parse_text(name, text)
            except (errors.InvalidRequestError, errors.FieldTooLargeError) as error:
                ignored[name] = error.message
        sent_sidecar = sidecar if SIDECAR in self.model_fields_set else None
        return _ParsedTexts(texts, sent_sidecar, ignored)


class UploadTextsQuery(BaseModel, extra="forbid"):
    """The query parameters of a correction."""

    dry_run: bool = Field(default=False, description="`true`: respond, but change nothing.")


class UploadTextsResult(BaseModel):
    """What a correction has changed."""

    changed: list[str] = Field(description="The fields that have another value now.")
    kept: list[str] = Field(
        description="The fields that were not changed, because an edit overrides them."
    )
    renditions_outdated: bool = Field(
        description="Whether renditions contain a changed field. They keep the old value until the "
        "run has ended that makes them anew."
    )
    ignored: Ignored = ()


@Endpoint("PATCH /photos/{id}/upload", for_owners(EDIT), PHOTOS)
async def correct_upload(request: web.Request) -> web.Response:
    """Correct the texts of an upload."""
    dry_run = read_query(request, UploadTextsQuery).dry_run
    user = current_end_user()
    sent_body = await read_body(request, UploadTexts, limit=BODY_BYTES)
    writable_body, unwritable_fields = writable_part(sent_body, user)
    texts, sidecar, unusable_fields = writable_body.parse()
    ignored_fields = unusable_fields | unwritable_fields | _fixed_sidecar_fields(sidecar, user)
    services = request.app[SERVICES]
    by = caller_of(request).name
    # decide() sets these to the photo's text layers before and after the correction.
    before = after = TextLayers()
    outdates_renditions = False

    async def decide(photo: Photo) -> list[Change]:
        nonlocal before, after, outdates_renditions
        before = photo.existing().layers
        after = before.with_upload(texts, sidecar, fixed=user.fixed_names if user else ())
        if user is None:
            after = after.trusting(texts)
        preset = current_preset(services.plans.presets, photo)
        edit = texts_replaced(photo, after, current_preset=preset, by=by, at=decision_time(photo))
        edit = await text_edits.with_picture_texts(edit, photo, services)
        edited = after_edit(photo, edit.sets)
        outdates_renditions = edited.picture_texts_version != photo.picture_texts_version
        if dry_run or after == before:
            return []
        redraw = await text_edits.redraw_change(edited, services)
        return [edit, redraw] if redraw else [edit]

    result = await update_within_limits(services, request.match_info["id"], decide)
    photo = result.photo
    changed_names = _differences(before, after)
    if result.applied:
        log.info("photo.edited", photo_id=photo.id, fields=changed_names)
        services.publish(photo)
        await record_text_names(photo.id, services.all_stores, services.blobs)
    sent_names = {*texts, *(sidecar or ())}
    document = UploadTextsResult(
        changed=changed_names,
        kept=[name for name in _overridden_by_edits(after) if name in sent_names],
        renditions_outdated=outdates_renditions,
        ignored=[IgnoredField(field=name, reason=why) for name, why in ignored_fields.items()],
    )
    return json_response(document, headers={"Cache-Control": "no-cache"})


def _fixed_sidecar_fields(sidecar: Texts | None, user: EndUser | None) -> dict[str, str]:
    """Return the fields of *sidecar* that the token of *user* overrides, each with the reason."""
    if not user or not sidecar:
        return {}
    names = (name for name in sidecar if name in user.fixed_names)
    return {f"{SIDECAR}.{name}": user.why_ignored(name) for name in names}


def _overridden_by_edits(layers: TextLayers) -> list[str]:
    """Return the names of the fields in which an edit hides the uploaded value."""
    without_edits = replace(layers, edits={})
    return _differences(without_edits, layers)


def _differences(first: TextLayers, second: TextLayers) -> list[str]:
    """Return the names of the fields whose resolved values differ."""
    in_only_one = first.resolved.items() ^ second.resolved.items()
    return sorted({name for name, _ in in_only_one} - {TOLD_BY})  # TOLD_BY is an internal marker


API_DOCS[correct_upload] = EndpointDoc(
    "Correct the texts and the sidecar that came with the upload, for example when an import runs "
    "again. Unlike `PATCH /photos/{id}`, this never overrides an edit, and a removed field falls "
    "back to the sidecar or the file. Repeating the request changes nothing. Unusable values are "
    "listed in `ignored`, as for uploads. A change publishes `photo.edited`.\n\n"
    f"{text_edits.TEXT_EDITS_MEAN}",
    parameters=(ID,),
    query=UploadTextsQuery,
    body=json_body(
        UploadTexts,
        BODY_BYTES,
        texts={"caption": "Tall ships", "sidecar": {"title": "Harbour", "keywords": ["sails"]}},
    ),
    responses={200: Response("What has changed.", UploadTextsResult, NO_CACHE)},
    errors=(errors.PhotoDeletedError, errors.EditLimitError),
)
