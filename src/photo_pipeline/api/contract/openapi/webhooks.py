"""Describe the calls that the role ``notify`` makes."""

from typing import Final

from photo_pipeline.api.contract.parts import JSON, PHOTO_ID, PHOTOS, in_header
from photo_pipeline.api.contract.schemas import Json
from photo_pipeline.domain.messages import OutcomeEvent

_HEADERS: Final = (
    in_header("webhook-id", "The `event_id`: the same in every attempt.", f"{PHOTO_ID}:8"),
    in_header("webhook-timestamp", "The time of this attempt, in Unix seconds.", "1790000000"),
    in_header(
        "webhook-signature",
        "`v1,` and the base64 of HMAC-SHA256 over `<webhook-id>.<webhook-timestamp>.<raw body>`. "
        "While the secret is replaced there are two, separated by a space.",
        "v1,K5oZ…",
    ),
)

WEBHOOKS: Final[Json] = {
    "outcome": {
        "post": {
            "tags": [PHOTOS],
            "summary": "Receive an event",
            "description": "The service posts this to each of `PHOTO_WEBHOOK_URLS` when a photo is "
            "done, has failed, was reviewed or deleted. Verify the signature, which follows "
            "Standard Webhooks, and ignore types that you do not know.",
            "operationId": "receiveOutcome",
            "parameters": [{**each, "required": True} for each in _HEADERS],
            "requestBody": {"required": True, "content": {JSON: {"schema": OutcomeEvent}}},
            "responses": {
                "2XX": {"description": "Received. After any other status it is retried."}
            },
        }
    }
}
