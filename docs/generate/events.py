"""Events and stream frames, from their models and from a recorded run."""

import json
from collections.abc import Iterator

from docs.generate.markdown import code, json_block, prose, table
from docs.generate.schemas import field_table, schema
from docs.generate.source import attribute_docs
from docs.generate.status_document import links

from photo_pipeline.api.contract.parts import EXAMPLES
from photo_pipeline.domain.messages.bodies import OutcomeEvent
from photo_pipeline.domain.values.status import EventType
from photo_pipeline.pipeline.subscribers import ALL_EVENTS
from photo_pipeline.runtime.urls.signed_urls import without_signatures


def blocks() -> Iterator[str]:
    """Yield the page."""
    yield "# Events"
    yield prose(
        "Every change of a photo is an event. Status streams send all of them, and use "
        "`photo.edited` also for hiding, and for a new edit or file. Outcomes, edits of texts, "
        "hiding, deletions, restores, reports and decisions also go to webhooks, to subscribers "
        "and to the RabbitMQ exchange `processed_images`. Ignore types and fields that you do not "
        "know, and expect new values in every enumeration."
    )
    yield "## Event types"
    docs = attribute_docs(EventType)
    yield table(
        ("Type", "Meaning", "Webhook"),
        [(code(t), docs[t.name], "yes" if t in ALL_EVENTS else "no") for t in EventType],
    )
    yield "## Outcome events"
    yield prose(
        "A webhook's body and a message on `processed_images` have the same fields. An event may "
        "be delivered more than once, so drop repeats by `event_id`. For headers, signatures and "
        "retries, see docs/reference/webhooks.md."
    )
    yield _fields("OutcomeEvent")
    yield "This is a whole `photo.done` event. Only two of the photo's renditions are shown."
    yield json_block(_outcome())
    yield "## Stream frames"
    yield prose(
        "[`GET /ws/{id}`](endpoints.md#get-wsid) and "
        "[`GET /events/{id}`](endpoints.md#get-eventsid) first send a frame of the type "
        "`snapshot`, with `photo_id`, `revision` and the status document in `photo`. Then they "
        "send one frame for each change, without the fields that do not apply."
    )
    yield json_block(EXAMPLES["streamStatus"][1])
    yield _fields("StatusEvent")


def _fields(name: str) -> str:
    """Describe an event; what it shares with a timeline entry is described there."""
    entry = schema("TimelineDocument")["properties"]
    fields = {key: entry.get(key, {}) | own for key, own in schema(name)["properties"].items()}
    fields["type"] = {"type": "string", "description": "The [event type](#event-types)."}
    return field_table(fields, links())


def _outcome() -> dict[str, object]:
    last = EXAMPLES["streamStatus"][-1]
    # The recorded API has no keys, so it signs the URLs of reserved renditions. No event does.
    photo = json.loads(without_signatures(json.dumps(EXAMPLES["getStatus 200"])))
    event = OutcomeEvent(event_id=f"{photo['id']}:{last['revision']}", photo=photo, **last)
    return event.model_dump(mode="json")
