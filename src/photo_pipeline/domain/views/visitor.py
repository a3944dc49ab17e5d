"""A public photo as an application may pass it on to anybody: ``view=visitor``.

These models are the list of what visitors may see. Nothing else reaches them, so a new field of a
photo stays hidden until somebody adds it here.
"""

from collections.abc import Mapping
from datetime import datetime
from typing import Any, Final

from pydantic import Field

from photo_pipeline.domain.photo import DETECT, Photo
from photo_pipeline.domain.rules.published_texts import shows_filename, visitor_texts
from photo_pipeline.domain.values.facts.detect import DetectFacts
from photo_pipeline.domain.values.search.label_rules import shown_facts
from photo_pipeline.domain.values.texts.camera import Camera
from photo_pipeline.domain.values.texts.table import Trait, names_with
from photo_pipeline.domain.values.tolerant_model import TolerantModel
from photo_pipeline.domain.views import document
from photo_pipeline.runtime.omitted_fields import is_none
from photo_pipeline.runtime.urls.public_url import PublicUrl

SEARCHED_TEXTS: Final = names_with(Trait.SEARCHED | Trait.PUBLIC | Trait.TOP_LEVEL)
"""``q`` searches these texts, the tags and ``VISITOR_DETAILS`` for a visitor."""


def _optional(description: str) -> Any:
    """Return a field that a response omits if it has no value."""
    return Field(default=None, exclude_if=is_none, description=description)


class VisitorRendition(TolerantModel, frozen=True, extra="ignore"):
    """A rendition that needs no key and no signature."""

    name: str = Field(description="The name in the preset, such as `1280`.")
    width: int = Field(description="The width in pixels.")
    height: int = Field(description="The height in pixels.")
    format: str = Field(description="The image format, such as `jpeg`.")
    url: str = Field(description="The URL of the file.")


class VisitorPhoto(TolerantModel, frozen=True, extra="ignore"):
    """A public photo, with only what a public page needs. A text without a value is missing.

    So is a text from the file that the preset removes from the pictures.
    """

    id: str = Field(description="The photo's id.")
    filename: str | None = _optional(
        "The name of the uploaded file. Only for guests, unless the photo is covered or blurred."
    )
    owner: str | None = _optional("The id of the owner. Only for a key with `owners=shown`.")
    width: int = Field(description="The width of the edited picture in pixels.")
    height: int = Field(description="The height of the edited picture in pixels.")
    renditions: list[VisitorRendition] = Field(
        description="The public renditions, except the clean versions of watermarked ones."
    )
    srcset: Mapping[str, str] = Field(default_factory=dict, description=document.SRCSET_MEANS)
    srcset_auto: str | None = _optional(document.SRCSET_AUTO_MEANS)
    picture_version: str | None = _optional(document.PICTURE_VERSION_MEANS)
    placeholder: str | None = _optional("A tiny picture to show while the photo loads.")
    alt_text: str | None = _optional(document.ALT_TEXT_MEANS)
    title: str | None = _optional("The title.")
    headline: str | None = _optional("The headline.")
    caption: str | None = _optional("The caption.")
    keywords: list[str] = Field(default_factory=list, description="The keywords.")
    creator: str | None = _optional("The photographer.")
    copyright: str | None = _optional("The copyright notice.")
    credit: str | None = _optional("The credit line.")
    licence: str | None = _optional("The URL of the licence. It begins with `http` or `https`.")
    usage_terms: str | None = _optional("The terms of use.")
    published_at: datetime | None = _optional("When the photo first became public.")
    taken_at: str | None = _optional(document.TAKEN_AT_MEANS)
    tags: list[str] = Field(
        default_factory=list, description="The names of the detected tags, the best first."
    )
    camera: Camera | None = _optional("The camera and the exposure, as the file names them.")
    score: float | None = _optional("The similarity, in searches with `about` and similar photos.")


def visitor_photo(
    photo: Photo, public_url: PublicUrl, *, for_guests: bool = False, shows_owner: bool = False
) -> VisitorPhoto:
    """Return the view of *photo*, which must be ``public``, or shown by a share."""
    served = document.rendition_documents(photo, public_url)
    renditions = [each for each in served if not each.reserved]
    names = {each.name for each in renditions}
    listed = [each for each in renditions if f"{each.name}-watermarked" not in names]
    tags = DetectFacts(shown_facts(photo.facts(DETECT))).tags
    fields = {
        "id": photo.id,
        "filename": photo.filename if for_guests and shows_filename(photo) else None,
        "owner": photo.owner if shows_owner else None,
        "width": photo.width,
        "height": photo.height,
        "renditions": [vars(each) for each in listed],
        **document.srcsets(photo, renditions, public_url),
        "picture_version": document.picture_version(photo),
        "placeholder": document.placeholder(photo),
        **visitor_texts(photo),
        "published_at": photo.published_at,
        "tags": [each["name"] for each in tags],
        "camera": photo.camera,
    }
    return VisitorPhoto.model_validate(fields)
