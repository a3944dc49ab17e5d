"""List the model fields and facts (results of stages) that end users may see; hide all others.

End users never see the names of machines and keys, reports, or who moderated a photo and why. Nor
do they see the scores and rules of moderation, which would help to tune a picture until it passes.
"""

from collections.abc import Mapping
from copy import replace
from datetime import datetime
from functools import cache
from http import HTTPStatus
from types import NoneType
from typing import Any, Final, Literal, NamedTuple, get_args, get_origin

from pydantic import BaseModel

from photo_pipeline import errors
from photo_pipeline.api.access.end_users.permissions import EndUser
from photo_pipeline.domain.photo import PhotoError, StageError
from photo_pipeline.domain.values.status import REPORT_EVENTS, EventType
from photo_pipeline.domain.views.document import LinksDocument, StatusDocument

_PHOTO: Final = (
    "id status revision filename folder owner batch content_type bytes width height preset "
    "preset_version metadata alt_text title headline caption taken_at origin data_mining "
    "created_at updated_at finished_at renditions srcset srcset_auto placeholder moderation error "
    "links picture_version focal_point keywords creator copyright restorable_until private public "
    "rating published_at"
)
_RENDITION: Final = "name stage width height format content_type bytes sha256 url reserved"
_CHANGE: Final = "type revision at stage attempt error"

FIELDS: Final[Mapping[str, str]] = {
    "StatusDocument": f"{_PHOTO} waits_for sha256 edit cover original_size camera details "
    "stages detection facts timeline replacement hidden_from_guests private_by_owner",
    "PhotoSummary": f"{_PHOTO} stage labels tags score takedown",
    "VisitorPhoto": "id filename width height renditions srcset srcset_auto picture_version "
    "placeholder alt_text title headline caption keywords creator copyright credit licence "
    "usage_terms published_at taken_at tags camera score",
    "VisitorRendition": "name width height format url",
    "StageDocument": "name status attempts queued_at started_at finished_at wait_ms work_ms error",
    "TimelineDocument": _CHANGE,
    "Replacement": "status at error inherited_texts",
    "Moderation": "gate verdict statement at",
    "PhotoError": "code stage fingerprint",
    "StageError": "code retryable",
    "RenditionDocument": f"{_RENDITION} credentials",
    "CertifiedDocument": f"{_RENDITION} credentials receipt",
    "CredentialsDocument": "kind url",
    "Receipt": "privacy fidelity credentials",
    "PrivacyReceipt": "removed kept found",
    "FidelityReceipt": "ssim colour_difference",
    "CredentialsReceipt": "kind bytes sha256 parent",
    "PhotoEdit": "flip rotate crop",
    "Camera": "make model lens exposure_s f_number iso focal_length_mm",
    "Origin": "source_type ai ai_system told_by",
    "LinksDocument": "self stream duplicates original thumbnail owner_may_restore",
    # Streams
    **dict.fromkeys(("StatusEvent", "StatusHint"), f"{_CHANGE} photo_id owner"),
    "Snapshot": "type photo_id revision photo",
    "SnapshotOfAll": "type at photos",
    # Lists
    "PhotoPage": "items next_cursor incomplete withheld_labels ambiguous_words total",
    "SimilarPhotos": "items next_cursor incomplete ambiguous_words",
    "Duplicates": "id exact exact_count near incomplete",
    "Duplicate": "id filename created_at links",
    "NearDuplicate": "id filename created_at links distance",
    "DayPage": "items next_cursor incomplete ambiguous_words undated",
    "Day": "day photos cursor",
    "Undated": "photos cursor",
    "Labels": "labels incomplete ambiguous_words",
    "Label": "name text photos estimated",
    "BatchPage": "items next_cursor",
    "BatchDocument": "id created_at photos estimated",
    "Counts": "photos estimated",
    "PhotoCounts": "queued processing done failed",
    "PresetsDocument": "presets max_upload_bytes aspect_ratios",
    "PresetDocument": "name version description default stages gate serve withheld reserved",
    # Other responses
    "Accepted": "id status filename links ignored inherited_texts",
    "AcceptedFromPage": "id status filename links ignored",
    "FollowLinks": "self stream events",
    "IgnoredField": "field reason",
    "UploadTextsResult": "changed kept renditions_outdated ignored",
    "Deleted": "id status restorable_until job ignored",
    "DownloadDocument": "url photos missing expires_at ambiguous_words",
    "CallerDocument": "name scopes owner fixed trash_s search_by_description",
}
"""The visible fields of each model. Models are named by strings to avoid import cycles."""

FOR_OWNERS_ONLY: Final = frozenset(
    {"title", "creator", "copyright", "taken_at", "rating", "camera", "details"}
)
"""Users of an upload URL see neither these status document fields nor the watermark's text."""

FACTS: Final[Mapping[str, str]] = {
    "resize": "width height animated transparent graphic hdr notes credentials",
    "resize.credentials": "state signer generator failures source_type",
    "watermark": "text marks notes",
    "watermark.marks.*": "text tone opacity contrast box",
    **dict.fromkeys(("resize.notes", "watermark.notes"), "code message"),
    "detect": "tags labels groups faces objects codes views unchecked blurred colours sharpness "
    "exposure perceptual_hash dct_hash timings_ms text plates",
    "detect.tags": "name score detail",
    **dict.fromkeys(("detect.labels", "detect.groups"), "name score"),
    "detect.faces": "box score landmarks",
    "detect.plates": "box score",
    "detect.objects": "label score box",
    "detect.codes": "format text box view",
    "detect.text": "text box view",
    "detect.views": "name dct_hash",
    "detect.colours": "hex share name",
    "detect.sharpness": "variance_of_laplacian verdict",
    "detect.exposure": "mean clipped_shadows clipped_highlights verdict",
    **dict.fromkeys(("detect.perceptual_hash", "detect.dct_hash"), "algorithm value"),
    **dict.fromkeys(("watermark.marks", "detect.faces.landmarks"), "*"),
    **dict.fromkeys(("detect.blurred", "detect.timings_ms"), "*"),
}
"""The visible facts of built-in stages, by path; ``*`` stands for names that vary. The facts of
third-party stages are all visible."""

_ERROR_MODELS: Final = (PhotoError, StageError)
_SCALARS: Final = (str, int, float, bool, datetime, NoneType)


class _FieldRules(NamedTuple):
    """The fields of a model that need work. An end user sees all others as they are."""

    hidden: list[str]
    partly_hidden: list[str]  # their values may have hidden fields


def visible(value: Any, user: EndUser) -> Any:
    """Return *value* with each field that *user* may not see reset to its default, or emptied."""
    if type(value) in (list, tuple):
        return type(value)(visible(each, user) for each in value)
    if not isinstance(value, BaseModel):
        return value
    rules = _field_rules(type(value), is_owner=bool(user.owner))
    fields = vars(value)
    update = _visible_facts(value, user) if isinstance(value, StatusDocument) else {}
    for name in rules.hidden:
        update[name] = _blank(value, name)
    for name in rules.partly_hidden:
        visible_part = visible(fields[name], user)
        if visible_part is not fields[name]:
            update[name] = visible_part
    if fields.get("type") in REPORT_EVENTS:
        update["type"] = EventType.PHOTO_EDITED  # a stream cannot leave out a revision
    if "links" in fields and fields.get("restorable_until"):
        update["links"] = _links_in_trash(fields["links"], user)
    if isinstance(value, _ERROR_MODELS):  # the message may name servers and files
        error = errors.error_class(value.code)
        update["message"] = error.meaning() if error else "The photo could not be processed."
    return value.model_copy(update=update) if update else value


def _links_in_trash(links: LinksDocument, user: EndUser) -> LinksDocument:
    """Return *links* with the thumbnail only if *user* may restore the photo."""
    if user.owner and links.owner_may_restore:
        return links
    return replace(links, thumbnail=None)


def visible_message(error: errors.PhotoPipelineError, user: EndUser | None) -> str:
    """Return the message of *error*, or a generic one if it would reveal internals to *user*."""
    if user is None or isinstance(error, errors.OverloadedError):
        return error.message
    is_internal = error.http_status >= HTTPStatus.INTERNAL_SERVER_ERROR
    reveals_presets = isinstance(error, errors.UnknownPresetError) and not user.may_write("preset")
    reveals_files = isinstance(error, errors.MissingBlobError)
    return error.meaning() if is_internal or reveals_presets or reveals_files else error.message


@cache
def _names(text: str) -> frozenset[str]:
    return frozenset(text.split())


@cache
def _field_rules(model: type[BaseModel], *, is_owner: bool) -> _FieldRules:
    """Apply FIELDS to *model* once, so that a list need not examine every field of every item."""
    visible_names = _names(FIELDS.get(model.__name__, ""))
    if not is_owner:
        visible_names -= FOR_OWNERS_ONLY
    rules = _FieldRules(hidden=[], partly_hidden=[])
    for name, field in model.model_fields.items():
        if name not in visible_names:
            rules.hidden.append(name)
        elif not _is_fully_visible(field.annotation, is_owner=is_owner):
            rules.partly_hidden.append(name)
    return rules


def _is_fully_visible(annotation: Any, *, is_owner: bool) -> bool:
    """Return whether no value of this type has anything to hide; False if that is uncertain."""
    if annotation in _SCALARS or get_origin(annotation) is Literal:
        return True
    if arguments := get_args(annotation):  # a union or a container
        return all(_is_fully_visible(each, is_owner=is_owner) for each in arguments)
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        rules = _field_rules(annotation, is_owner=is_owner)
        return not (rules.hidden or rules.partly_hidden)
    return False


def _blank(model: BaseModel, name: str) -> Any:
    field = type(model).model_fields[name]
    if not field.is_required():
        return field.get_default(call_default_factory=True)
    value = getattr(model, name)
    return type(value)() if isinstance(value, list | tuple | dict) else None


def _visible_facts(document: StatusDocument, user: EndUser) -> dict[str, Any]:
    """Return the fields ``detection`` and ``facts`` of *document*, as *user* may see them."""
    facts = {
        stage: _filter_facts(stage_facts, stage, user) if stage in FACTS else stage_facts
        for stage, stage_facts in document.facts.items()
    }
    return {"detection": _filter_facts(document.detection, "detect", user), "facts": facts}


def _filter_facts(value: Any, path: str, user: EndUser) -> Any:
    if isinstance(value, list | tuple):
        return [_filter_facts(each, path, user) for each in value]
    if not isinstance(value, Mapping):
        return value
    visible_names = _names(FACTS.get(path, ""))
    if "*" in visible_names:
        return {name: _filter_facts(each, f"{path}.*", user) for name, each in value.items()}
    facts = {
        name: _filter_facts(each, f"{path}.{name}", user)
        for name, each in value.items()
        if name in visible_names
    }
    if not user.owner and path.startswith("watermark") and "text" in facts:
        facts["text"] = None  # the text may name the creator, whom only owners may see
    return facts
