"""Accept photos from callers with a key."""

from functools import partial

from aiohttp import web

from photo_pipeline import errors
from photo_pipeline.api.access.control import caller_of
from photo_pipeline.api.access.rules import UPLOAD, for_owners
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import PHOTOS, STATUS_LOCATION, in_header
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.endpoints.uploads.description import (
    IDEMPOTENCY_KEY,
    REFUSALS,
    REPLAYED_HEADER,
    form_body,
)
from photo_pipeline.api.services.runs import Accepted, accepted_response
from photo_pipeline.api.uploading.form_upload import receive_form
from photo_pipeline.api.uploading.idempotency import KEY, REPLAYED
from photo_pipeline.api.uploading.sender import Sender
from photo_pipeline.domain.values.pictures.formats import SUPPORTED
from photo_pipeline.domain.values.texts.fields import EDITABLE


@Endpoint("POST /upload/", for_owners(UPLOAD), PHOTOS)
async def upload_photo(request: web.Request) -> web.Response:
    """Upload a photo."""
    sender = Sender.of_caller(caller_of(request))
    return await receive_form(request, partial(accepted_response, request), sender)


API_DOCS[upload_photo] = EndpointDoc(
    "Accept one photo. `202` means that the file and its status document are stored durably, and "
    "that the photo will be processed even if RabbitMQ is down now. A refused upload leaves "
    "nothing behind.\n\n"
    f"If you get no response, or `503`, repeat the request with the same `{KEY}`: the photo is "
    "stored and processed only once. The repeated request must have the same file, filename and "
    "fields; only `batch`, `background`, `title`, `taken_at` and `sidecar` may differ. "
    f"The response is the same as the first one, with `{REPLAYED}: true`, even if the photo has "
    "been processed or deleted since. A refused upload does not use up its key.\n\n"
    "The parts may come in any order; fields that browsers and upload widgets add are ignored. "
    "An invalid, repeated or misspelt `preset`, `focal_point`, `alt_text` or `metadata` is an "
    "error. Any true `private` makes the photo private, also in the query. For other fields, the "
    "last valid value is used. The response lists invalid values, unknown fields and fields in the "
    "query in `ignored`. The file must arrive in one request. "
    "The format is detected from the file's content; its name and declared type do not matter. "
    f"Supported formats: {SUPPORTED}. The operator sets the limits on bytes and pixels.",
    parameters=(
        IDEMPOTENCY_KEY,
        in_header(
            "traceparent",
            "The trace to continue (W3C Trace Context); by default a new one begins.",
            "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
        ),
        in_header(
            "tracestate",
            "Vendor-specific trace data, which is passed on to webhooks.",
            "congo=t61rcWkgMzE",
        ),
    ),
    body=form_body(
        "file",
        "preset",
        "focal_point",
        *EDITABLE,
        "sidecar",
        "folder",
        "batch",
        "owner",
        "metadata",
        "private",
        "background",
    ),
    responses={202: Response("Accepted.", Accepted, {**STATUS_LOCATION, **REPLAYED_HEADER})},
    errors=(*REFUSALS, errors.PresetNotAllowedError),
)
