"""Describe the fields, headers and errors that both upload endpoints share."""

from datetime import timedelta
from typing import Final

from photo_pipeline import errors
from photo_pipeline.api.contract.openapi.json_schema import DEFAULT
from photo_pipeline.api.contract.parts import JSON, header, in_header
from photo_pipeline.api.contract.schemas import Json
from photo_pipeline.api.uploading.fields import FIELD_BYTES, MAX_ALT_TEXT_LENGTH, MAX_METADATA_DEPTH
from photo_pipeline.api.uploading.idempotency import KEY, MAX_KEY_LENGTH, REPLAYED
from photo_pipeline.domain.presets.metadata import MAX_FIELD, MAX_KEYWORDS, MAX_KEYWORDS_LENGTH
from photo_pipeline.domain.values.names import DEFAULT_PRESET
from photo_pipeline.domain.values.pictures.formats import FORMATS
from photo_pipeline.domain.values.texts.table import TEXTS, Trait
from photo_pipeline.domain.values.uploads.batch import MAX_BATCH_LENGTH
from photo_pipeline.domain.values.uploads.file_names import MAX_FOLDER_LENGTH
from photo_pipeline.imaging.metadata import sidecar
from photo_pipeline.storage.mongo.access.idempotency import KEY_LIFETIME


def _text(description: str) -> Json:
    return {"type": "string", "description": description, "default": ""}


# The fields have empty defaults and no examples, because Swagger UI would send an example.
_FIELDS: Final[Json] = {
    "file": {"type": "string", "format": "binary", "description": "The photo."},
    # The schema's "default" stays empty, because generated clients always send it, and the caller's
    # key may be limited to another preset. The extension DEFAULT documents the real default.
    "preset": {
        **_text(f"The name of a preset; see `/presets`. By default `{DEFAULT_PRESET}`."),
        DEFAULT: DEFAULT_PRESET,
    },
    "focal_point": {
        "type": "string",
        "pattern": r"^((0(\.\d+)?|1(\.0+)?),(0(\.\d+)?|1(\.0+)?))?$",
        "description": "The most important point of the picture, kept by crops: `x,y` as fractions "
        "of width and height from the upper left corner, such as `0.5,0.4`.",
        "default": "",
    },
    **{
        text.name: _text(
            f"{text.description} Overrides the embedded metadata. At most {MAX_FIELD} characters."
        )
        for text in TEXTS
        if Trait.EDITABLE in text.traits
    },
    # Three texts have rules of their own.
    "alt_text": _text(
        "What the photo shows, for screen readers. By default the alt "
        f"text in the file. At most {MAX_ALT_TEXT_LENGTH} characters."
    ),
    "keywords": _text(
        "Its keywords, separated by commas, or by semicolons. Overrides the embedded metadata. At "
        f"most {MAX_KEYWORDS}, with {MAX_KEYWORDS_LENGTH} characters together."
    ),
    "taken_at": _text(
        "When it was taken, in local time, such as `2019-07-14` or `2019-07-14T00:30:00+13:00`. "
        "Overrides the embedded metadata."
    ),
    "sidecar": {
        "type": "object",
        "additionalProperties": True,
        "description": "The metadata from sidecar files, as texts or lists of texts. It "
        "overrides the embedded metadata. The other form fields override the sidecar. "
        f"Names: `{'`, `'.join(sorted(sidecar.FIELDS))}`.",
        "default": {},
    },
    "owner": _text(
        "Your id for the user who owns the photo. It is compared exactly, and the owner's "
        "quotas apply."
    ),
    "folder": _text(
        "The path of the file's folder, such as `Iceland/day 1`, relative to the "
        f"selected folder. At most {MAX_FOLDER_LENGTH} characters."
    ),
    "batch": _text(
        "An id shared by all photos that are uploaded together, such as a UUID: "
        "`GET /photos?batch=…` finds them, and `GET /batches` shows their progress and uploaders. "
        f"At most {MAX_BATCH_LENGTH} characters."
    ),
    "private": {
        "type": "boolean",
        "description": "Hide the photo: its pictures need a signed URL, a key or a token. An "
        "unusable value, a name such as `is_private`, or `public=false` gets `400`.",
        "default": False,
    },
    "background": {
        "type": "boolean",
        "description": "Low priority: the photo is processed only when no other photo is queued.",
        "default": False,
    },
    "keep_texts": {
        "type": "boolean",
        "description": "Keep the embedded texts of the old file that the new file lacks. `false` "
        "drops them, including the AI label. Form fields, sidecars and edits always stay.",
        "default": True,
    },
    "metadata": {
        "type": "object",
        "additionalProperties": True,
        "description": "Your own data about the photo, returned in its status document, such as "
        f'`{{"album": "Iceland"}}`. At most {FIELD_BYTES} bytes and {MAX_METADATA_DEPTH} levels; '
        "integers up to 64 bits; no name may begin with `$`.",
        "default": {},
    },
}
_ENCODING: Final[Json] = {
    "file": {"contentType": ", ".join(each.content_type for each in FORMATS.values())},
    "metadata": {"contentType": JSON},
    "sidecar": {"contentType": JSON},
}


def form_body(*fields: str) -> Json:
    """Describe a form with these *fields*."""
    schema = {
        "type": "object",
        "required": ["file"],
        "properties": {name: _FIELDS[name] for name in fields},
    }
    encoding = {name: each for name, each in _ENCODING.items() if name in fields}
    return {
        "required": True,
        "content": {"multipart/form-data": {"schema": schema, "encoding": encoding}},
    }


REPLAYED_HEADER: Final[Json] = {
    REPLAYED: header(f"An earlier request with this `{KEY}` was accepted.", "true", required=False)
}
REFUSALS: Final = (
    errors.FieldTooLargeError,
    errors.StalledUploadError,
    errors.UnsupportedFormatError,
    errors.EmptyFileError,
    errors.UnreadableImageError,
    errors.TooManyPixelsError,
    errors.UnknownPresetError,
    errors.KeyReusedError,
    errors.StoreUnavailableError,
    errors.BlobUnavailableError,
    errors.DetectionUnavailableError,
    errors.OverloadedError,
    errors.StorageFullError,
    errors.DailyLimitError,
    errors.QuotaExceededError,
    errors.OwnerErasedError,
)
IDEMPOTENCY_KEY: Final = in_header(
    KEY,
    "A key for this upload, such as a UUID. It must be unique per API key, and is remembered for "
    f"{KEY_LIFETIME // timedelta(hours=1)} hours. It has 1 to {MAX_KEY_LENGTH} printable ASCII "
    "characters, optionally in quotes (draft-ietf-httpapi-idempotency-key-header).",
    "8e03978e-40d5-43e8-bc93-6894a57f9324",
)
