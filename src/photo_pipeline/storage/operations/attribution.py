"""Collect the creator and the owner of a photo, for the stages that need them."""

from base64 import b64encode
from dataclasses import replace
from typing import Any

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.values.pictures.personal_watermark import (
    DrawnLogo,
    logo_digest,
)
from photo_pipeline.domain.values.stage import Attribution, Parameters, Stage, Subject
from photo_pipeline.domain.values.texts.fields import CREATOR, TAKEN_AT
from photo_pipeline.storage.mongo.owners.profiles import MongoOwners


async def subject_for(
    stage: Stage[Any], parameters: Parameters, photo: Photo, owners: MongoOwners | None
) -> Subject:
    """Return what *stage* may know about *photo*, with creator and owner if it needs them.

    The owner is read for each run and never copied to the photo, so a new name or logo applies to
    the next run.
    """
    needs_attribution = stage.needs_attribution(parameters)
    logo_source = photo.watermarking.logo_rendition  # a rendition that shows the owner's logo
    if not needs_attribution and not logo_source:
        return photo.subject
    owner = await owners.get(photo.owner) if owners and photo.owner is not None else None
    logo = b64encode(owner.logo).decode() if owner and owner.logo else None
    if logo_source and not needs_attribution:
        # Detection checks the logo that was drawn. The owner may have changed the logo since, so
        # pass the current logo only if it is still the same.
        is_same = logo is not None and logo_digest(logo) == photo.watermarking.owner_logo
        drawn_logo = DrawnLogo(logo_source, logo if is_same else None)
        return replace(photo.subject, drawn_logo=drawn_logo)
    layers = photo.layers
    texts = layers.resolved
    date = texts.get(TAKEN_AT, photo.created_at.isoformat())
    attribution = Attribution(
        year=date[:4],
        creator=layers.given.get(CREATOR),
        # If a client has cleared the creator, ignore the file's creator too.
        embedded_creator=None if layers.given.get(CREATOR) == "" else layers.of_file.get(CREATOR),
        copyright=texts.get("copyright"),
        metadata=photo.metadata,
        owner_name=owner.name if owner else None,
        owner_logo=logo,
    )
    return replace(photo.subject, attribution=attribution)
