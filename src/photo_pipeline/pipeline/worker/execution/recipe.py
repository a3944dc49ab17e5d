"""Compute the recipe hash, under which a stage's renditions are stored.

The hash covers everything that determines the bytes. So a redelivery, two workers with the same
message and a replay all write the same bytes to the same key.
"""

import hashlib
import json
import platform
from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from photo_pipeline.domain.photo import DETECT, RESIZE, Photo
from photo_pipeline.domain.presets.stored import review_stages
from photo_pipeline.domain.values.pictures.decoding import DecoderVersion
from photo_pipeline.domain.values.stage import ORIGINAL, Stage
from photo_pipeline.errors import MissingBlobError
from photo_pipeline.pipeline.worker.execution.signing import signing_recipe

_HASH_CHARACTERS: Final = 32  # 128 bits: no accidental collision, and still a readable path


class InputFile(NamedTuple):
    """Where a picture that a stage reads is stored, and its SHA-256 before it was signed."""

    key: str
    sha256: str


def source(photo: Photo, name: str) -> InputFile:
    """Return the stored file of the picture *name*."""
    if name == ORIGINAL:
        return InputFile(photo.original, photo.sha256)
    rendition = photo.rendition(name)
    if rendition is None:
        raise MissingBlobError(f"no earlier stage has made rendition {name!r}")
    if rendition.credentials:
        return InputFile(rendition.key, rendition.credentials.unsigned_sha256)
    return InputFile(rendition.key, rendition.sha256)


def edit_of_input(
    photo: Photo, name: str, stage: Stage[Any], parameters: Any
) -> dict[str, Any] | None:
    """Return the edit that the sandbox must apply to the original before the stage reads it.

    ``resize`` and ``detect`` apply the edit themselves. A stage that makes no pictures gets the
    unedited original, unless its flags hold the photo. Otherwise an owner could upload a picture
    upside down, and rotate it after the check. No stage gets what is covered, because its facts
    could repeat it.
    """
    if photo.edit is None or name in (RESIZE, DETECT):
        return None
    if ORIGINAL not in stage.reads(parameters):
        return None
    is_review_stage = name in review_stages(photo.preset.stages)
    needs_edit = stage.writes(parameters) or is_review_stage or photo.edit.cover
    return photo.edit.model_dump(mode="json") if needs_edit else None


def recipe_hash(
    photo: Photo,
    stage_name: str,
    stage: Stage[Any],
    parameters: Mapping[str, Any],
    signer: str | None = None,
    ingredients: Mapping[str, str] | None = None,
) -> str:
    """Return the hash of input bytes, stage, stage version, parameters and other dependencies.

    *ingredients* are the other dependencies, such as the hashes of models; by default, the stage
    reports its current ones. Renditions that *signer* signs also depend on its certificate.
    """
    parsed = stage.typed(parameters)
    recipe = {
        "inputs": {name: source(photo, name).sha256 for name in stage.reads(parsed)},
        "stage": stage_name,
        "version": stage.version,
        "parameters": dict(parameters),
    }
    if ingredients is None:
        ingredients = stage.ingredients(parsed)
    # The following keys are left out if empty, so that stored hashes without them stay valid.
    if ingredients:
        recipe["ingredients"] = dict(ingredients)
    if edit := edit_of_input(photo, stage_name, stage, parsed):
        recipe["edit"] = edit
    if photo.decoded_as is not DecoderVersion.FIRST:
        recipe["decoder_version"] = photo.decoded_as
    if signing := signing_recipe(photo, stage.writes(parsed), signer):
        recipe["signing"] = signing
    if (processor := platform.machine()) != "x86_64":  # ARM resamples with another library
        recipe["processor"] = processor
    canonical = json.dumps(recipe, sort_keys=True, separators=(",", ":")).encode()
    return hashlib.sha256(canonical).hexdigest()[:_HASH_CHARACTERS]
