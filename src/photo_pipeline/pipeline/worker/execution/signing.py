"""Sign renditions in the worker, because the sandbox must not have the key."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from hashlib import sha256
from typing import Final

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.stored import credentials_choice
from photo_pipeline.domain.values.pictures.content_credentials import (
    EMBED_FROM,
    EXTENSION,
    Credentials,
    actions,
    is_copy,
)
from photo_pipeline.domain.values.provenance import read_source_type
from photo_pipeline.domain.values.stage import Picture
from photo_pipeline.domain.values.texts.fields import SOURCE_TYPE
from photo_pipeline.imaging.content_credentials.embedding import can_embed
from photo_pipeline.imaging.content_credentials.manifest import Certificate, sign
from photo_pipeline.storage.blobs import rendition_key

NO_MANIFEST: Final = {"state": "none"}


@dataclass(frozen=True, slots=True, kw_only=True)
class SignedPicture:
    """The bytes of a rendition, its credentials, and its manifest if that is a sidecar file."""

    data: bytes
    credentials: Credentials | None = None
    sidecar: bytes = b""


def usable(signer: Certificate | None) -> Certificate | None:
    """Return *signer* unless it has expired: its signatures would be invalid."""
    return signer if signer and datetime.now(UTC) < signer.expires else None


def signing_recipe(photo: Photo, names: Sequence[str], signer: str | None) -> list[str]:
    """Return what the signatures of the renditions *names* depend on; empty if none is signed."""
    if signer is None:
        return []
    choices = [credentials_choice(photo.preset.stages, name) for name in names]
    sidecar = photo.layers.sidecar
    source_type = [sidecar[SOURCE_TYPE]] if SOURCE_TYPE in sidecar else []
    signs_any = any(choice != "none" for choice in choices)
    return [signer, *choices, *source_type] if signs_any else []


def sign_picture(photo: Photo, picture: Picture, recipe: str, signer: Certificate) -> SignedPicture:
    """Sign *picture* as the preset of *photo* requires; animations are not signed."""
    choice = credentials_choice(photo.preset.stages, picture.name)
    if choice == "none" or picture.moving:
        return SignedPicture(data=picture.data)
    size = picture.width, picture.height
    preset_wants_embedding = choice == "embedded" or (choice == "auto" and max(size) >= EMBED_FROM)
    is_embedded = preset_wants_embedding and can_embed(picture.data)

    # The history of a copy, such as a watermarked one, includes the edits of its source rendition.
    sources = [each for each in photo.renditions if is_copy(picture.name, each.name)]
    inherited_actions = [edit for source in sources for edit in source.edits]
    rendition_actions = [*inherited_actions, *picture.edits]
    history = actions(
        (photo.width, photo.height),
        size,
        rendition_actions,
        converted=picture.format != photo.format,
        edit=photo.edit,
    )
    # Validate the source type again: it may come from the sandbox, which we do not trust.
    source_type = read_source_type(photo.layers.resolved.get(SOURCE_TYPE, ""))
    signed = sign(picture.data, signer, history, source_type=source_type, embed=is_embedded)
    upload_had_manifest = photo.resizing.credentials not in ({}, NO_MANIFEST)
    credentials = Credentials(
        kind="embedded" if is_embedded else "sidecar",
        bytes=len(signed.store),
        sha256=sha256(signed.store).hexdigest(),
        parent="dropped" if upload_had_manifest else "none",
        key=None if is_embedded else rendition_key(photo.id, recipe, picture.name, EXTENSION),
        signer=signer.id,
        unsigned_sha256=signed.unsigned_sha256,
    )
    return SignedPicture(
        data=signed.data, credentials=credentials, sidecar=b"" if is_embedded else signed.store
    )
