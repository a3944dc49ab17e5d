"""The public status document of a photo."""

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from copy import replace
from datetime import datetime
from hashlib import sha256
from typing import Annotated, Any, Final

from pydantic import ConfigDict, Field, SerializerFunctionWrapHandler, model_serializer
from pydantic.json_schema import SkipJsonSchema

from photo_pipeline.domain.photo import (
    DETECT,
    RESIZE,
    Photo,
    PhotoError,
    Removal,
    Rendition,
    Replacement,
    StageError,
    StageSlot,
    TimelineEntry,
)
from photo_pipeline.domain.presets.preset import Serve
from photo_pipeline.domain.presets.stored import default_focal_point
from photo_pipeline.domain.presets.visibility import (
    FOR_NOBODY,
    NOT_FOR_VISITORS,
    Access,
    Restriction,
)
from photo_pipeline.domain.rules.privacy import is_hidden_from_guests
from photo_pipeline.domain.rules.removal.trash import as_if_restored, thumbnail_of
from photo_pipeline.domain.rules.reports import open_reports
from photo_pipeline.domain.rules.sizes.on_demand import srcset_sizes
from photo_pipeline.domain.rules.sizes.uncropped import SAME_PICTURE, whole_among, whole_pictures
from photo_pipeline.domain.values import pipeline
from photo_pipeline.domain.values.facts.detect import (
    DOUBTFUL_FACES,
    FINGERPRINTS,
    FLAGS,
    SUBJECT,
    DetectFacts,
)
from photo_pipeline.domain.values.moderation import WAITING, Flag, Moderation, only_lacks_check
from photo_pipeline.domain.values.owners import OWNER_MEANS
from photo_pipeline.domain.values.pictures.content_credentials import (
    EXTENSION,
    Credentials,
    CredentialsReceipt,
    Kind,
)
from photo_pipeline.domain.values.pictures.edit import UNEDITED, PhotoEdit
from photo_pipeline.domain.values.pictures.framing import FRAMING, FRAMING_VERSION
from photo_pipeline.domain.values.provenance import Origin
from photo_pipeline.domain.values.receipt import Receipt
from photo_pipeline.domain.values.search.label_rules import shown_facts
from photo_pipeline.domain.values.stage import (
    ALT_TEXT,
    EDITED,
    OF_FILE,
    ORIGINAL,
    PLACEHOLDER,
    STAGE_FLAGS,
    WIDENED_PALETTE,
)
from photo_pipeline.domain.values.status import (
    VERDICT_EVENTS,
    EventType,
    PhotoStatus,
    ReplacementStatus,
    StageStatus,
)
from photo_pipeline.domain.values.texts.camera import Camera
from photo_pipeline.domain.values.texts.fields import DETAILS, EMBEDDED
from photo_pipeline.domain.values.tolerant_model import TolerantModel
from photo_pipeline.domain.views import reports as report_views
from photo_pipeline.domain.views.detection import DetectionFacts
from photo_pipeline.errors import UnexpectedError
from photo_pipeline.runtime.omitted_fields import is_empty, is_none
from photo_pipeline.runtime.urls.public_url import UNKNOWN, PublicUrl
from photo_pipeline.runtime.urls.signed_urls import without_signatures

VERSION: Final = "v"
"""Query parameter in the URLs of renditions. It changes with the bytes, so that caches may keep a
rendition for ever although reprocessing may replace it."""

ALT_TEXT_MEANS: Final = (
    "The alt text, from an edit, the upload or the file. It is plain text, so escape it in HTML. "
    "It may name people whose faces are blurred."
)
ORIGIN_MEANS: Final = (
    "How the photo was made. Null if the file does not say, or has not been read yet."
)
FOLDER_MEANS: Final = (
    "The path of the file's folder, relative to the uploaded folder. Null for single files."
)
UPLOADED_BY_MEANS: Final = (
    "The uploader: the name of an API key or a user. Null without access control."
)
BATCH_MEANS: Final = "The client's name for the batch of photos that were uploaded together."
TAKEN_AT_MEANS: Final = (
    "The local time at which the photo was taken, with its UTC offset if known, such as "
    "`2019-07-14T00:30:00+13:00`. A date without a time has `T00:00:00`. Null if unknown."
)
RATING_MEANS: Final = (
    "The stars in `xmp:Rating`, from 0 to 5, or -1 for a rejected photo. Null if there is none."
)
SRCSET_MEANS: Final = "Values for the HTML attribute `srcset`, by image format."
SRCSET_AUTO_MEANS: Final = (
    "One value for the HTML attribute `srcset`, with on-demand sizes and their real widths. Each "
    "URL returns AVIF, WebP, JPEG or PNG, depending on the `Accept` header. Null if no public "
    "rendition shows the whole photo, or the preset has `on_demand = false`."
)
PICTURE_VERSION_MEANS: Final = (
    "A short text that changes when any picture of the photo changes. Append it to any picture "
    f"URL as `?{VERSION}=`, so that caches may keep the picture for a year."
)
VERSION_MEANS: Final = "The version of the preset that this run uses."
PRIVATE_MEANS: Final = (
    "Whether the photo is hidden, so that its pictures need credentials. Events and responses to "
    "an API key then have unsigned URLs; the owner's token gets signed ones."
)
PUBLIC_MEANS: Final = (
    "Whether a visitor without credentials gets at least one rendition. This is false if the photo "
    "is private or held, if its preset makes no public rendition, or if it has no rendition yet."
)
PUBLISHED_AT_MEANS: Final = (
    "When the photo first became `public`. Null until then. It never changes, even if the photo is "
    "hidden and published again."
)
RESTORABLE_MEANS: Final = (
    "Until when `POST /photos/{id}/restore` can restore this deleted photo. Missing if the photo "
    "is not in the trash."
)
DATA_MINING_MEANS: Final = (
    "Whether the photo may be used for data mining: `allowed`, `prohibited`, or `prohibited-` with "
    "a purpose or exception, such as `prohibited-ai-training`."
)

BY_MEANS: Final = "The key or person that made the change. Missing without access control."
IS_UNDO_MEANS: Final = (
    "True if this is no new decision, but an undo that has brought back an earlier one. Missing "
    "otherwise."
)
KEY_ID_MEANS: Final = "The id of that key: the first 8 digits of its SHA-256."
BY_OWNER_MEANS: Final = "Whether the owner acted, with a token that this key had issued."
JOB_MEANS: Final = "The id of the job that made the change."

JobId = Annotated[str, Field(coerce_numbers_to_str=True)]  # the API shows ids as strings

MAX_CHANGES: Final = 50
MAX_DECISIONS: Final = 10
"""These limits bound the timeline in an event. A run has about 8 changes, or 30 with retries."""

TIMELINE_MEANS: Final = (
    f"All changes, oldest first. Events and webhooks contain only the latest {MAX_CHANGES} "
    "entries. They also keep the upload, the start of the current run and the latest "
    f"{MAX_DECISIONS} moderation decisions."
)

_HASHED_RESTRICTIONS: Final = {
    Restriction.NONE: 0,
    Restriction.RESERVED: 1,
    Restriction.WITHHELD: 2,
    Restriction.REDIRECTED: 3,
}
"""These numbers must not change, because picture versions in stored URLs depend on them."""
_VERSION_CHARACTERS: Final = 16  # 64 bits are enough to distinguish the few runs of one photo
_SORTED_JSON: Final = json.JSONEncoder(sort_keys=True)  # json.dumps would make one for each call


class _Document(TolerantModel, frozen=True):
    # Internal fields of a photo and its parts are ignored.
    model_config = ConfigDict(extra="ignore")


class StageDocument(_Document, frozen=True):
    """The progress of the photo in one stage."""

    name: str = Field(description="The name of the stage, such as `resize`.")
    status: StageStatus = Field(description="The status of the stage in the current run.")
    attempts: int = Field(description="How often a worker has started the stage in this run.")
    queued_at: datetime | None = Field(
        description="When the photo was queued for the stage. Null if that has not happened, "
        "for example because one worker ran the stages back to back."
    )
    started_at: datetime | None = Field(description="When the last attempt started.")
    finished_at: datetime | None = Field(description="When the stage finished.")
    wait_ms: int | None = Field(description="The time from `queued_at` to `started_at`.")
    work_ms: int | None = Field(description="The duration of the last attempt.")
    worker: str | None = Field(description="The worker that ran the last attempt.")
    error: StageError | None = Field(description="Why the last attempt failed, or null.")


class CredentialsDocument(_Document, frozen=True):
    """Content Credentials (C2PA): a signed manifest that says what was done to the photo."""

    kind: Kind = Field(description="Whether the manifest is embedded or a sidecar file.")
    url: str | None = Field(description="The URL of a sidecar manifest.")


class RenditionDocument(_Document, frozen=True):
    """A picture that a stage has made from the photo."""

    name: str = Field(description="The name in the preset, such as `1280`.")
    stage: str = Field(description="The stage that made the rendition.")
    width: int = Field(description="The width in pixels.")
    height: int = Field(description="The height in pixels.")
    format: str = Field(description="The image format, such as `jpeg`.")
    content_type: str = Field(description="The media type of the file.")
    bytes: int = Field(description="The size of the file.")
    sha256: str = Field(description="The SHA-256 of the file, which is also its `ETag`.")
    url: str = Field(description="The URL of the file. Its `v` changes with the content.")
    reserved: bool = Field(
        default=False,
        exclude_if=is_empty,
        description=(
            "True if the preset keeps this rendition from the public, because it has no "
            "watermark or shows faces. Do not publish its `url`. Missing otherwise."
        ),
    )
    credentials: CredentialsDocument | None = Field(
        default=None,
        exclude_if=is_none,
        description="Missing if the rendition is not signed.",
    )


class CertifiedDocument(RenditionDocument, frozen=True):
    """A rendition with the result of checking it after it was written."""

    receipt: Receipt | None = Field(
        description="Null if an early version of the service made the rendition."
    )


class TimelineDocument(_Document, frozen=True):
    """One change of the photo; each increments the revision."""

    revision: int = Field(description="The photo's revision after the change.")
    at: datetime = Field(description="When the change happened.")
    type: EventType = Field(description="What happened.")
    stage: str | None = Field(default=None, description="The stage that the change concerns.")
    attempt: int | None = Field(default=None, description="The number of the attempt, from 1.")
    worker: str | None = Field(default=None, description="The worker that ran the attempt.")
    error: StageError | None = Field(
        default=None, description="Why the attempt or the photo failed."
    )
    by: str | None = Field(default=None, description=BY_MEANS)
    key_id: str | None = Field(default=None, description=KEY_ID_MEANS)
    by_owner: bool | None = Field(default=None, description=BY_OWNER_MEANS)
    job: JobId | None = Field(default=None, description=JOB_MEANS)
    reason: str | None = Field(default=None, description="The reason for a decision or a report.")
    statement: str | None = Field(default=None, description="A decision's statement for the owner.")
    is_undo: bool = Field(default=False, exclude_if=is_empty, description=IS_UNDO_MEANS)

    @model_serializer(mode="wrap")
    def _without_nulls(self, serialize: SerializerFunctionWrapHandler) -> dict[str, Any]:
        return {name: value for name, value in serialize(self).items() if value is not None}


class LinksDocument(_Document, frozen=True):
    """Related resources: absolute URLs if the service knows its public URL, else paths."""

    self: str = Field(description="The status document.")
    stream: str = Field(description="The WebSocket that streams the photo's changes.")
    duplicates: str = Field(description="The list of the photo's duplicates.")
    original: str | None = Field(description="The uploaded file. Null if it must not be served.")
    thumbnail: str | None = Field(
        default=None,
        exclude_if=is_none,
        description="A small picture of a photo in the trash, for whoever may restore it. Missing "
        "outside the trash, and if every rendition is withheld or held.",
    )
    owner_may_restore: SkipJsonSchema[bool] = Field(default=False, exclude=True)


class StatusDocument(_Document, frozen=True):
    """Everything about one photo. Times are in UTC (RFC 3339), sizes in displayed pixels."""

    id: str = Field(description="The photo's id, a UUID.")
    status: PhotoStatus = Field(description="How far processing has come.")
    waits_for: str | None = Field(
        default=None,
        exclude_if=is_none,
        description=(
            "The text `other photos` while an upload waits for its turn: behind earlier uploads of "
            "its owner or batch, or because it has `background=true`."
        ),
    )
    revision: int = Field(description="A counter that every change increments.")
    filename: str = Field(description="The name of the uploaded file.")
    folder: str | None = Field(default=None, description=FOLDER_MEANS)
    owner: str | None = Field(default=None, description=OWNER_MEANS)
    uploaded_by: str | None = Field(default=None, description=UPLOADED_BY_MEANS)
    batch: str | None = Field(default=None, description=BATCH_MEANS)
    content_type: str = Field(description="The media type of the original.")
    bytes: int = Field(description="The size of the original.")
    sha256: str = Field(description="The SHA-256 of the original.")
    width: int = Field(description="The width of the upright photo in pixels.")
    height: int = Field(description="The height of the upright photo in pixels.")
    preset: str = Field(description="The name of the preset.")
    preset_version: str = Field(description=VERSION_MEANS)
    private: bool = Field(default=False, description=PRIVATE_MEANS)
    private_by_owner: bool = Field(
        default=False,
        exclude_if=is_empty,
        description="True if only its owner has made the photo private, so that the owner's token "
        "can publish it. Missing otherwise.",
    )
    hidden_from_guests: bool = Field(
        default=False,
        exclude_if=is_empty,
        description="True if shares leave the photo out, because a job has hidden it, or a request "
        "while it was private already. Missing otherwise.",
    )
    public: bool = Field(default=False, description=PUBLIC_MEANS)
    edit: PhotoEdit | None = Field(
        default=None,
        description="The flip, rotation and crop that renditions show, or null. `width`, "
        "`height`, `focal_point` and the boxes in `detection` refer to the edited photo.",
    )
    cover: list[tuple[float, float, float, float]] | None = Field(
        default=None,
        description="The covered regions: left, top, width and height, as fractions of the edited "
        "photo. Parts outside the crop are not listed, but stay covered. Null without a cover.",
    )
    original_size: tuple[int, int] | None = Field(
        default=None,
        exclude_if=is_none,
        description="Width and height of the upright original. Missing without an `edit`.",
    )
    focal_point: tuple[float, float] | None = Field(
        description="The point that crops keep: x and y, as fractions of width and height."
    )
    metadata: Mapping[str, Any] = Field(
        description="Your own JSON object, from the upload or an edit."
    )
    alt_text: str | None = Field(default=None, description=ALT_TEXT_MEANS)
    title: str | None = Field(
        default=None,
        description="The title. The fields from `title` to `details` come from the first source "
        "that has them: an edit, the upload, its sidecar, or the file's metadata.",
    )
    headline: str | None = Field(default=None, description="A short summary of the caption.")
    caption: str | None = Field(default=None, description="The description of the photo.")
    keywords: list[str] = Field(default_factory=list, description="The keywords.")
    creator: str | None = Field(
        default=None, description="The photographer. Several names are separated by semicolons."
    )
    copyright: str | None = Field(default=None, description="The copyright notice.")
    taken_at: str | None = Field(default=None, description=TAKEN_AT_MEANS)
    rating: int | None = Field(default=None, description=RATING_MEANS)
    camera: Camera | None = Field(default=None, description="The camera, or null if it is unknown.")
    details: Mapping[str, str] = Field(
        default_factory=dict,
        description=f"Further IPTC fields that the photo has: `{'`, `'.join(DETAILS)}`.",
    )
    origin: Origin | None = Field(default=None, description=ORIGIN_MEANS)
    data_mining: str | None = Field(default=None, description=DATA_MINING_MEANS)
    created_at: datetime = Field(description="When the photo was uploaded.")
    published_at: datetime | None = Field(default=None, description=PUBLISHED_AT_MEANS)
    updated_at: datetime = Field(description="When the photo last changed.")
    finished_at: datetime | None = Field(description="When the run ended. Null until then.")
    restorable_until: datetime | None = Field(
        default=None, exclude_if=is_none, description=RESTORABLE_MEANS
    )
    stages: list[StageDocument] = Field(description="The stages, in the order in which they run.")
    renditions: list[CertifiedDocument] = Field(description="The renditions that may be served.")
    srcset: Mapping[str, str] = Field(description=SRCSET_MEANS)
    srcset_auto: str | None = Field(default=None, description=SRCSET_AUTO_MEANS)
    picture_version: str | None = Field(default=None, description=PICTURE_VERSION_MEANS)
    placeholder: str | None = Field(
        description="A WebP of about 200 bytes as a data URI, to show while the photo loads."
    )
    detection: DetectionFacts | None = Field(
        description="What the photo shows. Null until `detect` has run."
    )
    facts: Mapping[str, Mapping[str, Any]] = Field(
        description="What the other stages found out, by stage name. `resize.hdr` says how many "
        "stops brighter than white an HDR photo is. `watermark.text` is the text that was drawn. "
        "`notes` list deviations, such as an ignored colour profile."
    )
    moderation: Moderation | None = Field(
        description="The verdict. Null if the preset has no gate and the photo has never been held."
    )
    next_step: str | None = Field(
        default=None,
        exclude_if=is_none,
        description="What ends the hold of a photo that waits for review, as a sentence for "
        "people; `moderation.reason` says why it waits. Missing otherwise, and for end users.",
    )
    reports: list[report_views.ReportDocument] | None = Field(
        default=None,
        exclude_if=is_none,
        description=f"{report_views.REPORTS_MEANS} Missing for end users.",
    )
    report_count: int | None = Field(
        default=None,
        exclude_if=is_none,
        description=f"{report_views.REPORT_COUNT_MEANS} Missing for end users.",
    )
    preserve_until: datetime | None = Field(
        default=None,
        exclude_if=is_none,
        description=report_views.PRESERVE_UNTIL_MEANS,
    )
    timeline: list[TimelineDocument] = Field(description=TIMELINE_MEANS)
    error: PhotoError | None = Field(description="Why the photo failed, or null.")
    replacement: Replacement | None = Field(
        default=None, description="Null if no new file was sent."
    )
    links: LinksDocument = Field(description="The URLs of related resources.")


def links(photo: Photo, public_url: PublicUrl = UNKNOWN) -> LinksDocument:
    original = public_url.http(f"/photos/{photo.id}/{ORIGINAL}")
    has_thumbnail = photo.removal is Removal.RESTORABLE and thumbnail_of(as_if_restored(photo))
    return LinksDocument(
        self=public_url.http(f"/status/{photo.id}"),
        stream=public_url.websocket(f"/ws/{photo.id}"),
        duplicates=public_url.http(f"/photos/{photo.id}/duplicates"),
        original=None if photo.withholds(ORIGINAL) else original,
        thumbnail=public_url.http(f"/trash/{photo.id}/thumbnail") if has_thumbnail else None,
        owner_may_restore=photo.trash is not None and photo.trash.by_owner,
    )


def version(rendition: Rendition | Credentials) -> str:
    """Return the value of VERSION in the URL of the rendition, or of its manifest."""
    return rendition.sha256[:_VERSION_CHARACTERS]


def picture_version(photo: Photo) -> str:
    """Return a value of VERSION that fits the URLs of all pictures of *photo*.

    Besides the files, it covers what on-demand sizes depend on: which renditions are public, and
    where a crop goes. It leaves out the verdict, which changes no picture.
    """
    legacy = legacy_picture_version(photo)
    if not photo.preset.on_demand:
        return legacy
    preset_point = default_focal_point(photo.preset.stages)
    framing = photo.resizing.framing
    doubtful_faces = photo.detection.doubtful_faces
    parts: list[object] = [legacy, FRAMING_VERSION, preset_point, framing, doubtful_faces]
    if subject := photo.detection.subject:  # photos without this fact keep their URLs
        parts.append(subject)
    return _short_hash(parts)


def legacy_picture_version(photo: Photo) -> str:
    """Return ``picture_version`` without the framing, as URLs that were handed out may have it.

    That value is still valid in the URLs of all pictures except crops.
    """
    restriction = photo.preset.restriction
    renditions = [
        (r.name, r.sha256, _HASHED_RESTRICTIONS[restriction(r.name, r.stage)])
        for r in photo.renditions
    ]
    return _short_hash([photo.sha256, renditions, photo.focal_point or photo.faces])


def _short_hash(parts: Sequence[object]) -> str:
    text = _SORTED_JSON.encode(parts)
    return sha256(text.encode()).hexdigest()[:_VERSION_CHARACTERS]


def rendition_documents(photo: Photo, public_url: PublicUrl = UNKNOWN) -> list[RenditionDocument]:
    """Return the renditions of *photo* that may be served."""
    return [RenditionDocument.model_validate(each) for each in _served(photo, public_url)]


def _served(photo: Photo, public_url: PublicUrl) -> Iterator[dict[str, Any]]:
    """Yield the fields of each rendition that may be served."""
    for rendition in photo.renditions:
        access = photo.access(rendition.name, rendition.stage)
        if access not in FOR_NOBODY:
            yield _rendition_fields(photo, rendition, access, public_url)


def _rendition_fields(
    photo: Photo, rendition: Rendition, access: Access, public_url: PublicUrl
) -> dict[str, Any]:
    signed = _gets_signature(photo, access, public_url)
    url = _versioned_url(photo, rendition.name, rendition, public_url, signed=signed)
    fields = {**vars(rendition), "url": url, "reserved": access in NOT_FOR_VISITORS}
    if manifest := rendition.credentials:
        manifest_url = sidecar_url(photo, rendition, public_url)
        fields["credentials"] = CredentialsDocument(kind=manifest.kind, url=manifest_url)
        if rendition.receipt:
            update = {"credentials": CredentialsReceipt(**vars(manifest))}
            fields["receipt"] = rendition.receipt.model_copy(update=update)
    return fields


def sidecar_url(photo: Photo, rendition: Rendition, public_url: PublicUrl) -> str | None:
    """Return the URL of the rendition's sidecar manifest, or None if it has none."""
    manifest = rendition.credentials
    if manifest is None or manifest.kind != "sidecar":
        return None
    name = f"{rendition.name}.{EXTENSION}"
    signed = _gets_signature(photo, photo.access(rendition.name, rendition.stage), public_url)
    return _versioned_url(photo, name, manifest, public_url, signed=signed)


def _gets_signature(photo: Photo, access: Access, public_url: PublicUrl) -> bool:
    if access is Access.REDIRECTED:  # as for a private photo: a back end may pass the URL on
        return public_url.signer.signs_private or photo.preset.serve is Serve.SIGNED
    return access is not Access.PUBLIC


def _versioned_url(
    photo: Photo, name: str, file: Rendition | Credentials, public_url: PublicUrl, *, signed: bool
) -> str:
    path = f"/photos/{photo.id}/{name}"
    query = f"{VERSION}={version(file)}"
    if signed and may_sign(photo, public_url):
        return public_url.http(public_url.signer.sign(path, query))
    return public_url.http(f"{path}?{query}")


def may_sign(photo: Photo, public_url: PublicUrl) -> bool:
    """Return whether the reader with this *public_url* may get signed URLs for *photo*."""
    signer = public_url.signer
    return signer.signs_private or signer.share is not None or not photo.private


def has_signatures(photo: Photo, public_url: PublicUrl) -> bool:
    """Return whether the reader with this *public_url* gets signed URLs for some pictures."""
    signer = public_url.signer
    if signer.secrets and signer.signs_private and photo.redirects:
        return True
    return photo.has_signed_urls and may_sign(photo, public_url)


def placeholder(photo: Photo) -> str | None:
    """Return the tiny picture to show while the photo loads.

    Return None if it must not be served or does not exist yet. It shows the original, so it is
    withheld whenever the original is, unless a public rendition already shows the whole photo.
    """
    if photo.withholds(PLACEHOLDER):
        return None
    if photo.withholds(ORIGINAL) and not whole_pictures(photo):
        return None
    slots = (photo.stages[name] for name in photo.pipeline)
    return next((slot.facts[PLACEHOLDER] for slot in slots if PLACEHOLDER in slot.facts), None)


def status_document(
    photo: Photo, public_url: PublicUrl = UNKNOWN, *, for_event: bool = False
) -> StatusDocument:
    """Return the public status document of *photo*.

    *for_event* shortens the timeline, and omits a verdict that would release a deleted photo.
    """
    timeline = photo.timeline
    revisions = _event_revisions(timeline) if for_event else range(1, len(timeline) + 1)
    renditions = [CertifiedDocument.model_validate(each) for each in _served(photo, public_url)]
    facts = _public_facts(photo)
    # While a replacement file (the candidate) is processed, show the progress of its stages.
    run = photo.pending_candidate or photo
    restored = as_if_restored(photo)  # moderation continues in the trash
    moderation = restored.moderation
    if for_event and photo.status is PhotoStatus.DELETED and not restored.held:
        moderation = None  # a receiver might show a photo with such a verdict
    edit = photo.edit or UNEDITED
    fields = {
        **vars(photo),
        "replacement": _replacement(photo),
        "restorable_until": photo.restorable_until,
        "moderation": moderation,
        "next_step": _next_step(photo.moderation),
        "reports": report_views.report_documents(open_reports(restored).entries),
        "report_count": restored.report_count,
        "preserve_until": photo.preserve_until,
        "waits_for": "other photos" if photo.background else None,
        "preset": restored.preset.name,
        "preset_version": restored.preset.version,
        "hidden_from_guests": is_hidden_from_guests(photo),
        "public": photo.public,
        "edit": edit.uncovered().or_none(),
        "cover": edit.visible_cover if edit.cover else None,
        "original_size": photo.original_size if edit.moves_pixels else None,
        "keywords": photo.keywords or (),
        "details": photo.details or {},
        "stages": [_stage_document(name, run.stages[name]) for name in run.pipeline],
        "renditions": renditions,
        **srcsets(photo, renditions, public_url),
        "picture_version": picture_version(photo),
        "placeholder": placeholder(photo),
        "detection": _detection(facts.pop("detect", {})) or None,
        "facts": {name: stage_facts for name, stage_facts in facts.items() if stage_facts},
        "timeline": [
            TimelineDocument(revision=revision, **vars(timeline[revision - 1]))
            for revision in revisions
        ],
        "links": links(photo, public_url),
    }
    return StatusDocument(**fields)


def _next_step(moderation: Moderation | None) -> str | None:
    if moderation is None or moderation.verdict not in WAITING:
        return None
    if only_lacks_check(moderation):
        return "Repair the check that could not run (see `photo-pipeline check`), then reprocess."
    return (
        "Approve or reject under Review in the web UI, or send `verdict` and `by` to "
        "`POST /review/{id}`."
    )


def _public_facts(photo: Photo) -> dict[str, dict[str, Any]]:
    """Return a copy of each stage's facts, without those that are internal or shown elsewhere."""
    facts = {name: dict(photo.stages[name].facts) for name in photo.pipeline}
    for stage_facts in facts.values():
        stage_facts.pop(PLACEHOLDER, None)
        stage_facts.pop(STAGE_FLAGS, None)  # end users see all facts of third-party stages
        stage_facts.pop(WIDENED_PALETTE, None)
    for name in (*OF_FILE, ALT_TEXT, EMBEDDED, EDITED, FRAMING):
        facts.get(RESIZE, {}).pop(name, None)
    for name in (FINGERPRINTS, DOUBTFUL_FACES, SUBJECT):
        facts.get(DETECT, {}).pop(name, None)
    return facts


def _detection(facts: Mapping[str, Any]) -> dict[str, Any]:
    public_facts = shown_facts(facts)
    if stored_flags := DetectFacts(facts).flags:  # a text flag may be stored as a rule
        public_facts[FLAGS] = [Flag.model_validate(flag).model_dump() for flag in stored_flags]
    return public_facts


def _event_revisions(timeline: Sequence[TimelineEntry]) -> list[int]:
    """Return the revisions that an event shows, in order; see TIMELINE_MEANS."""
    older_count = max(0, len(timeline) - MAX_CHANGES)
    decisions = []
    starts = []
    for revision, entry in enumerate(timeline[:older_count], start=1):
        if entry.type in VERDICT_EVENTS:
            decisions.append(revision)
        elif entry.type is EventType.PHOTO_QUEUED:
            starts.append(revision)
    upload = starts[:1]
    latest_start = starts[-1:]
    older_kept = {*upload, *latest_start, *decisions[-MAX_DECISIONS:]}
    return [*sorted(older_kept), *range(older_count + 1, len(timeline) + 1)]


def map_urls(document: StatusDocument, change: Callable[[str], str]) -> StatusDocument:
    """Return *document* with *change* applied to the URLs of its renditions."""

    def changed(rendition: CertifiedDocument) -> CertifiedDocument:
        update: dict[str, Any] = {"url": change(rendition.url)}
        manifest = rendition.credentials
        if manifest and manifest.url:
            update["credentials"] = replace(manifest, url=change(manifest.url))
        return rendition.model_copy(update=update)

    update = {
        "renditions": [changed(rendition) for rendition in document.renditions],
        "srcset": {format_: change(urls) for format_, urls in document.srcset.items()},
        "srcset_auto": document.srcset_auto and change(document.srcset_auto),
    }
    return document.model_copy(update=update)


def unsigned(document: StatusDocument) -> StatusDocument:
    """Return *document* without the signatures in its URLs, which expire."""
    return map_urls(document, without_signatures)


def _replacement(photo: Photo) -> Replacement | None:
    """Return the status of the latest replacement of the photo's file.

    A stored replacement may be pending although its run has ended, for example after ``recover``.
    Such a replacement can never finish, so it is reported as failed.
    """
    last = photo.replacement
    if not last or last.status is not ReplacementStatus.PENDING or photo.pending_candidate:
        return last
    error = PhotoError(code=UnexpectedError.code, message="the run was lost; send the file again")
    return Replacement(status=ReplacementStatus.FAILED, at=last.at, error=error)


def _stage_document(name: str, slot: StageSlot) -> StageDocument:
    wait_ms = _milliseconds(slot.queued_at, slot.started_at)
    work_ms = _milliseconds(slot.started_at, slot.finished_at)
    return StageDocument(**vars(slot), name=name, wait_ms=wait_ms, work_ms=work_ms)


def _milliseconds(start: datetime | None, end: datetime | None) -> int | None:
    if start is None or end is None:
        return None
    # Both times may come from different machines, whose clocks differ.
    return max(0, round((end - start).total_seconds() * 1000))


def srcsets(
    photo: Photo, renditions: Sequence[RenditionDocument], public_url: PublicUrl
) -> dict[str, Any]:
    """Return the fields ``srcset`` and ``srcset_auto``.

    Browsers choose by width alone, so only uncropped *renditions* are listed.
    """
    public_names = {r.name for r in renditions if not r.reserved}
    public_renditions = [r for r in photo.renditions if r.name in public_names]
    sources = whole_among(public_renditions, photo)  # the uncropped renditions, for on-demand sizes
    # If PIPELINE has more than the built-in stages, `srcset` lists their renditions too.
    has_added_stages = pipeline.PIPELINE != SAME_PICTURE
    srcset_renditions = (
        whole_among(public_renditions, photo, pipeline.PIPELINE) if has_added_stages else sources
    )
    srcset_names = {r.name for r in srcset_renditions}
    # Either all sources need a signed URL or none does, so the first one decides.
    signed = bool(sources) and photo.signs(sources[0].name, sources[0].stage)
    auto_entries = [
        f"{_versioned_url(photo, name, source, public_url, signed=signed)} {width}w"
        for name, width, source in srcset_sizes(photo, sources)
    ]
    return {
        "srcset": _by_format([r for r in renditions if r.name in srcset_names]),
        "srcset_auto": ", ".join(auto_entries) or None,
    }


def _by_format(renditions: Sequence[RenditionDocument]) -> dict[str, str]:
    """Return the srcset attribute of each format, with one URL per width.

    For equal widths the later stage wins, so watermarked renditions are preferred.
    """
    by_format: dict[str, dict[int, str]] = {}
    for rendition in renditions:
        by_format.setdefault(rendition.format, {})[rendition.width] = rendition.url
    return {
        format_: ", ".join(f"{url} {width}w" for width, url in sorted(urls.items()))
        for format_, urls in by_format.items()
    }
