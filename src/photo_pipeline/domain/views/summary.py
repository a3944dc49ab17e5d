"""The summary of a photo in lists."""

from collections.abc import Mapping
from copy import replace
from datetime import datetime
from typing import Any, Final, NamedTuple

from pydantic import Field

from photo_pipeline.domain.photo import DETECT, Photo, PhotoError
from photo_pipeline.domain.rules.removal.trash import as_if_restored
from photo_pipeline.domain.rules.takedowns import Takedown, takedown_of
from photo_pipeline.domain.values.facts.detect import DetectFacts
from photo_pipeline.domain.values.moderation import Moderation
from photo_pipeline.domain.values.owners import OWNER_MEANS
from photo_pipeline.domain.values.provenance import Origin
from photo_pipeline.domain.values.search.label_rules import shown_facts
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.values.tolerant_model import TolerantModel
from photo_pipeline.domain.views import document
from photo_pipeline.domain.views.visitor import VisitorPhoto, visitor_photo
from photo_pipeline.runtime.omitted_fields import is_none
from photo_pipeline.runtime.urls.public_url import UNKNOWN, PublicUrl

SHOWN_LABELS: Final = 2  # enough for a short description


class PhotoSummary(TolerantModel, frozen=True, extra="ignore"):
    """A photo in a list: the status document without stages and timeline."""

    id: str
    status: PhotoStatus
    revision: int
    stage: str | None = Field(description="The photo's current stage, or the stage that failed.")
    filename: str
    folder: str | None = Field(default=None, description=document.FOLDER_MEANS)
    owner: str | None = Field(default=None, description=OWNER_MEANS)
    batch: str | None = Field(default=None, description=document.BATCH_MEANS)
    content_type: str
    bytes: int
    width: int
    height: int
    preset: str
    preset_version: str = Field(description=document.VERSION_MEANS)
    private: bool = Field(default=False, description=document.PRIVATE_MEANS)
    public: bool = Field(default=False, description=document.PUBLIC_MEANS)
    takedown: Takedown | None = Field(
        default=None,
        exclude_if=is_none,
        description="What has taken the photo down since its upload, so that a new upload of its "
        "file would show more. `restricted` means another preset that is stricter. Missing if "
        "nothing has, as after a private upload.",
    )
    alt_text: str | None = Field(default=None, description=document.ALT_TEXT_MEANS)
    title: str | None = None
    headline: str | None = None
    caption: str | None = None
    keywords: list[str] = Field(default_factory=list)
    creator: str | None = None
    copyright: str | None = None
    focal_point: tuple[float, float] | None = None
    taken_at: str | None = Field(default=None, description=document.TAKEN_AT_MEANS)
    rating: int | None = Field(default=None, description=document.RATING_MEANS)
    metadata: Mapping[str, Any] = Field(default_factory=dict)
    labels: list[str] = Field(
        default_factory=list,
        description=f"The names of the first {SHOWN_LABELS} labels that detection has found, the "
        "most likely first.",
    )
    tags: list[str] = Field(
        default_factory=list, description="The names of the detected tags, the best first."
    )
    origin: Origin | None = Field(default=None, description=document.ORIGIN_MEANS)
    data_mining: str | None = Field(default=None, description=document.DATA_MINING_MEANS)
    created_at: datetime
    published_at: datetime | None = Field(default=None, description=document.PUBLISHED_AT_MEANS)
    updated_at: datetime
    finished_at: datetime | None
    restorable_until: datetime | None = Field(
        default=None, exclude_if=is_none, description=document.RESTORABLE_MEANS
    )
    renditions: list[document.RenditionDocument]
    srcset: Mapping[str, str] = Field(default_factory=dict, description=document.SRCSET_MEANS)
    srcset_auto: str | None = Field(default=None, description=document.SRCSET_AUTO_MEANS)
    picture_version: str | None = Field(default=None, description=document.PICTURE_VERSION_MEANS)
    placeholder: str | None
    moderation: Moderation | None
    error: PhotoError | None
    links: document.LinksDocument
    score: float | None = Field(
        default=None,
        exclude_if=is_none,
        description="The cosine similarity, from 0 to 1. Present only in searches with "
        "`about` and in lists of similar photos. "
        "Compare it only within one search.",
    )


class Listed(NamedTuple):
    """An item of a list, and the sort keys of its photo."""

    sort_key: str
    item: PhotoSummary | VisitorPhoto
    name_key: str = ""  # empty unless the query has read it, and guests see the name


def without_reserved(item: PhotoSummary | VisitorPhoto) -> PhotoSummary | VisitorPhoto:
    """Return *item* without its reserved renditions: a public photo has no other signed URLs."""
    if isinstance(item, VisitorPhoto):
        return item
    renditions = [rendition for rendition in item.renditions if not rendition.reserved]
    if len(renditions) == len(item.renditions):
        return item
    return replace(item, renditions=renditions)


def list_item(
    photo: Photo,
    public_url: PublicUrl,
    *,
    for_visitors: bool,
    for_guests: bool = False,
    shows_owner: bool = False,
) -> PhotoSummary | VisitorPhoto:
    if for_visitors:
        return visitor_photo(photo, public_url, for_guests=for_guests, shows_owner=shows_owner)
    return summary(photo, public_url)


def summary(photo: Photo, public_url: PublicUrl = UNKNOWN) -> PhotoSummary:
    renditions = document.rendition_documents(photo, public_url)
    facts = shown_facts(photo.facts(DETECT))
    detection = DetectFacts(facts)
    restored = as_if_restored(photo)  # moderation continues in the trash
    fields = {
        **vars(photo),
        "stage": photo.position.stage if photo.position else None,
        "preset": restored.preset.name,
        "preset_version": restored.preset.version,
        "moderation": restored.moderation,
        "public": photo.public,
        "takedown": takedown_of(photo),
        "labels": [each["name"] for each in detection.labels[:SHOWN_LABELS]],
        "tags": [each["name"] for each in detection.tags],
        "keywords": photo.keywords or (),
        "restorable_until": photo.restorable_until,
        "picture_version": document.picture_version(photo),
        "renditions": renditions,
        **document.srcsets(photo, renditions, public_url),
        "placeholder": document.placeholder(photo),
        "links": document.links(photo, public_url),
    }
    return PhotoSummary.model_validate(fields)
