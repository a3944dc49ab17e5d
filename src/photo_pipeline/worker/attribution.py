"""Collect who made and owns a photo, for the stages that ask for it."""

from dataclasses import replace
from typing import Any

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.stage import Attribution, Parameters, Stage, Subject
from photo_pipeline.domain.texts import CREATOR, TAKEN_AT


async def subject_for(stage: Stage[Any], parameters: Parameters, photo: Photo) -> Subject:
    """Return the subject of *photo*, with its attribution if *stage* needs that."""
    if not stage.needs_attribution(parameters):
        return photo.subject
    layers = photo.layers
    texts = layers.resolved
    attribution = Attribution(
        year=texts.get(TAKEN_AT, photo.created_at.isoformat())[:4],
        creator=layers.given.get(CREATOR),
        # A client that has removed the creator does not want the file's either.
        embedded_creator=None if layers.given.get(CREATOR) == "" else layers.of_file.get(CREATOR),
        copyright=texts.get("copyright"),
        metadata=photo.metadata,
    )
    return replace(photo.subject, attribution=attribution)
