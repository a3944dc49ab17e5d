"""List the presets that an upload can name."""

from collections.abc import Mapping
from typing import Any, Final

from aiohttp import hdrs, web
from pydantic import BaseModel, Field

from photo_pipeline.api.access.control import caller_of
from photo_pipeline.api.access.end_users.owner_scope import current_owner
from photo_pipeline.api.access.rules import ANY_KEY, for_owners
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import NO_CACHE, PHOTOS
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.presets.long_values import map_texts
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.domain.values.moderation import Gate
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.text.user_input import find_word

MAX_TEXT_LENGTH: Final = 200  # a longer text is data, such as a logo in base64


class PresetDocument(BaseModel):
    """A preset with all parameters, defaults included."""

    name: str = Field(description="The value for the upload field `preset`.")
    version: str = Field(description="Changes whenever the preset's parameters change.")
    description: str = Field(description="What the preset is for.")
    default: bool = Field(description="Whether uploads that name no preset get this one.")
    stages: Mapping[str, Mapping[str, Any]] = Field(
        description="The parameters of each stage. Long data, such as a logo, is omitted. With an "
        "owner's token, all parameters are omitted."
    )
    gate: Gate = Field(description="What happens to photos that detection flags as unsafe.")
    serve: Serve = Field(description="Whether renditions need a signed URL.")
    withheld: tuple[str, ...] = Field(description="Pictures that exist but are never served.")
    reserved: tuple[str, ...] = Field(description="Pictures that need a signed URL or a key.")


class PresetsDocument(BaseModel):
    """All presets, sorted by name, and the settings that apply to all of them."""

    presets: list[PresetDocument] = Field(description="Built-in presets and your own.")
    max_upload_bytes: int = Field(description="Larger photos are refused, with any preset.")
    aspect_ratios: tuple[str, ...] = Field(default=(), description="The ratios of public crops.")


@Endpoint("GET /presets", for_owners(ANY_KEY), PHOTOS)
async def get_presets(request: web.Request) -> web.Response:
    """List the presets."""
    services = request.app[SERVICES]
    limits = caller_of(request).limits
    presets = sorted(limits.allowed_presets(services.plans.presets), key=lambda each: each.name)
    default = find_word(limits.default_preset, [each.name for each in presets])
    document = PresetsDocument(
        presets=[_document(preset, default) for preset in presets],
        max_upload_bytes=services.settings.http.max_upload_bytes,
        aspect_ratios=services.settings.http.aspect_ratios,
    )
    return json_response(document, headers={hdrs.CACHE_CONTROL: "no-cache"})


def _document(preset: Preset, default: str | None) -> PresetDocument:
    # Owners see no parameters, which contain moderation rules and perhaps other owners' names.
    stages = {name: {} for name in preset.stages} if current_owner() else preset.stages
    return PresetDocument(
        name=preset.name,
        version=preset.version,
        description=preset.description,
        default=preset.name == default,
        stages=map_texts(stages, _without_data),
        gate=preset.gate,
        serve=preset.serve,
        # The stored list also contains the reserved pictures; withholds() is false for those.
        withheld=tuple(name for name in preset.withheld if preset.withholds(name)),
        reserved=preset.reserved,
    )


def _without_data(text: str) -> str:
    return f"({len(text)} characters)" if len(text) > MAX_TEXT_LENGTH else text


API_DOCS[get_presets] = EndpointDoc(
    "Return the presets that an upload can name, with all parameters of all stages, including "
    'those from the table `["*"]`. A photo keeps the version of the preset that it was uploaded '
    "with.",
    responses={200: Response("The presets, sorted by name.", PresetsDocument, NO_CACHE)},
)
