"""What moderators see of a photo beside its picture."""

from collections.abc import Collection, Mapping
from copy import replace
from datetime import datetime
from typing import Any, Final, Self

from pydantic import BaseModel, Field

from photo_pipeline.domain.photo import DETECT, RESIZE, Photo, Rendition, TimelineEntry
from photo_pipeline.domain.presets.stored import analysed_picture
from photo_pipeline.domain.rules.reports import ReviewCause, causes_of, open_reports
from photo_pipeline.domain.rules.sizes.uncropped import is_uncropped
from photo_pipeline.domain.values.facts.detect import UNSAFE, DetectFacts
from photo_pipeline.domain.values.moderation import WAITING, Moderation, Verdict
from photo_pipeline.domain.values.owners import OWNER_MEANS
from photo_pipeline.domain.values.pictures.edit import UNEDITED, PhotoEdit
from photo_pipeline.domain.values.provenance import Origin
from photo_pipeline.domain.values.search.label_rules import shown_facts
from photo_pipeline.domain.values.stage import ORIGINAL, Box
from photo_pipeline.domain.values.status import VERDICT_EVENTS, PhotoStatus
from photo_pipeline.domain.values.texts.camera import Camera
from photo_pipeline.domain.values.texts.fields import AI_SYSTEM, AI_SYSTEM_VERSION
from photo_pipeline.domain.values.tolerant_model import TolerantModel
from photo_pipeline.domain.views import document
from photo_pipeline.domain.views.detection import DetectedText, FlaggedLine, RulePoint
from photo_pipeline.domain.views.reports import (
    REPORT_COUNT_MEANS,
    REPORTS_MEANS,
    ReportDocument,
    report_documents,
)
from photo_pipeline.runtime.omitted_fields import is_empty, is_none
from photo_pipeline.runtime.urls.public_url import PublicUrl

MAX_COUNTED: Final = 1000
"""Stop counting an uploader's photos here: a higher count is slow and adds nothing."""

SHOWN_BY_BROWSERS: Final = ("jpeg", "png", "gif", "webp", "avif")


class ReviewThresholds(BaseModel):
    """The thresholds of the unsafe score for the bands ``review`` and ``block``."""

    review: float
    block: float


class MetRule(BaseModel):
    """A moderation rule that the photo matches."""

    name: str = Field(description="The rule's name in the preset.")
    score: float = Field(description="From 0 to 1.")
    point: RulePoint | None = Field(
        default=None,
        exclude_if=is_none,
        description="Where the rule matches in the pictures of `whole`. Missing if that is unknown,"
        " as for an animation or if detection has analysed a crop.",
    )


class Code(BaseModel):
    """A QR code or barcode in the photo. Its text is the uploader's: never trust it."""

    format: str
    text: str


class OtherPhotos(BaseModel):
    """How many other photos of the same owner or uploader wait for review or were rejected."""

    waiting: int
    rejected: int


class DecisionDocument(BaseModel):
    """A moderator's decision: ``approved``, ``rejected``, or ``undecided`` if it was withdrawn."""

    verdict: str = Field(description="What the moderator decided.")
    by: str | None = Field(description="Who decided.")
    at: datetime | None = Field(description="When the decision was made.")
    reason: str | None = Field(description="The moderator's reason.")
    statement: str | None = Field(
        default=None, description="The moderator's statement for the owner."
    )
    is_undo: bool = Field(default=False, exclude_if=is_empty, description=document.IS_UNDO_MEANS)

    @classmethod
    def of_entry(cls, entry: TimelineEntry) -> Self:
        verdict = entry.type.removeprefix("photo.")
        return cls(
            verdict=verdict,
            by=entry.by,
            at=entry.at,
            reason=entry.reason,
            statement=entry.statement,
            is_undo=entry.is_undo,
        )


class ReviewItem(TolerantModel, frozen=True, extra="ignore"):
    """A photo for a moderator; ``pictures`` are the URLs of its pictures."""

    id: str = Field(description="The photo's id.")
    filename: str = Field(description="The name of the uploaded file.")
    preset: str = Field(description="The name of the photo's preset.")
    revision: int = Field(description="Grows with every change of the photo.")
    status: PhotoStatus | None = Field(default=None, description="How far processing has come.")
    width: int = Field(description="In pixels.")
    height: int = Field(description="In pixels.")
    edit: PhotoEdit | None = Field(
        default=None, description="The flip, rotation and crop, which the picture `original` lacks."
    )
    cover: list[Box] | None = Field(
        default=None,
        description="The covered regions, or null. The picture `original` still shows them.",
    )
    created_at: datetime = Field(description="When the photo was uploaded.")
    replaced_at: datetime | None = Field(
        default=None,
        description="When the file was last replaced. Earlier decisions were about another.",
    )
    deleted_at: datetime | None = Field(
        default=None,
        description="When the photo was deleted. It is then in the trash, or preserved.",
    )
    restorable_until: datetime | None = Field(
        default=None,
        description="Null unless the photo is in the trash, where it can still be judged.",
    )
    preserve_until: datetime | None = Field(
        default=None, description="Null unless it is preserved."
    )
    public: bool = Field(default=False, description=document.PUBLIC_MEANS)
    moderation: Moderation = Field(description="A photo that has no verdict is shown as `passed`.")
    causes: list[ReviewCause] = Field(
        default_factory=list, description="Why the photo waits for a moderator."
    )
    reports: list[ReportDocument] = Field(default_factory=list, description=REPORTS_MEANS)
    report_count: int = Field(default=0, description=REPORT_COUNT_MEANS)
    thresholds: ReviewThresholds | None = Field(description="Null if no model judged the photo.")
    pictures: dict[str, str] = Field(description="The URL of each picture, by name.")
    whole: dict[str, int] = Field(
        default_factory=dict,
        description=(
            "The uncropped pictures, which moderators should judge. Each value is the longest "
            "side in pixels."
        ),
    )
    owner: str | None = Field(default=None, description=OWNER_MEANS)
    owner_name: str | None = Field(
        default=None,
        exclude_if=is_none,
        description="The owner's display name. Missing if there is none.",
    )
    uploaded_by: str | None = Field(default=None, description=document.UPLOADED_BY_MEANS)
    same_uploader: OtherPhotos | None = Field(
        default=None,
        description="How many other photos of this owner wait or were rejected, each counted up to "
        f"{MAX_COUNTED}. Rejected photos also count after the owner has deleted them. Without an "
        "owner, the counts are those of `uploaded_by`. Null if neither is known.",
    )
    folder: str | None = Field(default=None, description=document.FOLDER_MEANS)
    metadata: Mapping[str, Any] = Field(
        default_factory=dict, description="Your own data about the photo."
    )
    alt_text: str | None = Field(default=None, description=document.ALT_TEXT_MEANS)
    title: str | None = Field(default=None, description="A short name.")
    headline: str | None = Field(default=None, description="A summary in one line.")
    caption: str | None = Field(default=None, description="What the photo shows.")
    keywords: list[str] = Field(default_factory=list, description="The photo's keywords.")
    creator: str | None = Field(default=None, description="The photographer.")
    copyright: str | None = Field(default=None, description="The copyright notice.")
    details: Mapping[str, str] = Field(
        default_factory=dict, description="Further texts, such as `credit` and `usage_terms`."
    )
    camera: Camera | None = Field(default=None, description="The camera, as the file names it.")
    origin: Origin | None = Field(default=None, description=document.ORIGIN_MEANS)
    labels: list[str] = Field(
        default_factory=list, description="What detection has found, the most likely first."
    )
    tags: list[str] = Field(default_factory=list, description="Everyday words, the best first.")
    rules: list[MetRule] = Field(
        default_factory=list,
        description="The rules that match. `moderation.flags` also lists unchecked rules.",
    )
    codes: list[Code] = Field(default_factory=list, description="Empty if the preset blurs.")
    text: list[DetectedText] = Field(
        default_factory=list, description="The text in the picture. Empty if the preset blurs."
    )
    flagged_lines: list[FlaggedLine] = Field(
        default_factory=list, description="Replaces `text` if the preset blurs."
    )
    watermark_texts: list[str] = Field(
        default_factory=list, description="The texts that users have put into the watermark."
    )
    logo_picture: str | None = Field(
        default=None,
        description="The key in `pictures` of one that shows the owner's logo, or null.",
    )
    decisions: list[DecisionDocument] = Field(
        default_factory=list,
        description=f"The latest {document.MAX_DECISIONS} decisions about the photo, oldest first.",
    )


def review_item(
    photo: Photo,
    moderation: Moderation,
    public_url: PublicUrl,
    of_uploader: Mapping[Verdict, int] | None = None,
    owner_name: str | None = None,
) -> ReviewItem:
    """Return what moderators see of *photo*; *of_uploader* counts its uploader's photos."""
    detection = DetectFacts(shown_facts(photo.facts(DETECT)))
    names = [ORIGINAL, *(rendition.name for rendition in photo.renditions)]
    decisions = [entry for entry in photo.timeline if entry.type in VERDICT_EVENTS]
    whole = _pictures_to_judge(photo)
    rules = [MetRule.model_validate(rule) for rule in detection.rules]
    if not _shows_analysed_picture(photo, whole):
        rules = [replace(rule, point=None) for rule in rules]
    edit = photo.edit or UNEDITED
    fields = {
        **dict(photo),
        "edit": edit.uncovered().or_none(),
        "cover": edit.visible_cover if edit.cover else None,
        "preset": photo.preset.name,
        "deleted_at": photo.deletion.at if photo.trash else None,
        "restorable_until": photo.restorable_until,
        "preserve_until": photo.preserve_until,
        "public": photo.public and photo.trash is None,
        "moderation": moderation,
        "causes": [] if photo.trash and not photo.restorable_until else causes_of(photo),
        "reports": report_documents(open_reports(photo).entries),
        "thresholds": _thresholds(detection),
        "pictures": {name: public_url.http(f"/review/{photo.id}/{name}") for name in names},
        "whole": whole,
        "owner_name": owner_name,
        "same_uploader": of_uploader and _count_other_photos(moderation, of_uploader),
        "keywords": photo.keywords or (),
        "details": _details(photo),
        "labels": [label["name"] for label in detection.labels],
        "tags": [tag["name"] for tag in detection.tags],
        "rules": rules,
        "codes": detection.codes,
        "text": detection.text,
        "flagged_lines": detection.flagged_lines,
        "watermark_texts": photo.watermarking.user_texts,
        "logo_picture": photo.watermarking.logo_rendition,
        "decisions": list(map(DecisionDocument.of_entry, decisions[-document.MAX_DECISIONS :])),
    }
    return ReviewItem(**fields)


def _pictures_to_judge(photo: Photo) -> dict[str, int]:
    """Return the longest side of each picture to judge. Crops and stills may hide content."""
    uncropped = [r for r in photo.renditions if is_uncropped(r, photo)]
    from_resize = [r for r in uncropped if r.stage == RESIZE]  # these have no watermark or blur
    candidates = from_resize or uncropped
    with_all_frames = [r for r in candidates if r.moving] if photo.moves else candidates
    if with_all_frames:
        return _longest_sides(with_all_frames)
    if photo.format in SHOWN_BY_BROWSERS:
        return {ORIGINAL: max(photo.original_size)}
    return _longest_sides(candidates)  # stills of an animation, or nothing


def _shows_analysed_picture(photo: Photo, names: Collection[str]) -> bool:
    """Return whether a point from detection lies at the same place in the pictures *names*."""
    is_unedited = photo.edit is not None and ORIGINAL in names
    if photo.moves or is_unedited:  # points refer to the first frame, after the edit
        return False
    analysed = photo.rendition(analysed_picture(photo.preset.stages))
    return analysed is None or is_uncropped(analysed, photo)  # None stands for the original


def _longest_sides(renditions: list[Rendition]) -> dict[str, int]:
    return {r.name: max(r.width, r.height) for r in renditions}


def _details(photo: Photo) -> dict[str, str]:
    """Return the photo's details, and the other free texts that its renditions may keep."""
    texts = photo.layers.resolved
    names = ("constraints", AI_SYSTEM, AI_SYSTEM_VERSION)
    return {**(photo.details or {}), **{name: texts[name] for name in names if name in texts}}


def _thresholds(detection: DetectFacts) -> ReviewThresholds | None:
    report = detection.report(UNSAFE)
    if not report.has_run:
        return None
    return ReviewThresholds.model_validate(report.thresholds)


def _count_other_photos(moderation: Moderation, counts: Mapping[Verdict, int]) -> OtherPhotos:
    """Return *counts* without the photo under review."""
    others = dict(counts)
    others[moderation.verdict] = max(0, counts.get(moderation.verdict, 0) - 1)
    return OtherPhotos(
        waiting=sum(others.get(verdict, 0) for verdict in WAITING),
        rejected=others.get(Verdict.REJECTED, 0),
    )
