"""Describe the frames of the WebSockets in words, because OpenAPI has no schemas for them."""

import json
from typing import Final

from photo_pipeline.api.contract.parts import EXAMPLES, in_query
from photo_pipeline.api.contract.schemas import Json
from photo_pipeline.api.streaming.all_photos import SNAPSHOT_PHOTOS
from photo_pipeline.api.streaming.one_photo import HEARTBEAT_S, SEND_TIMEOUT_S


def _frames(snapshot: str, *events: Json) -> str:
    """Return a Markdown code block of frames, with "…" after the second event."""
    first, second, *rest = (json.dumps(event, separators=(",", ":")) for event in events)
    return "\n".join(("```", snapshot, first, second, "…", *rest, "```"))


_EVENTS: Final[list[Json]] = EXAMPLES["streamStatus"]
_QUEUED: Final[Json] = EXAMPLES["streamAll"][0]
_SNAPSHOT: Final = (
    f'{{"type":"snapshot","photo_id":"{_QUEUED["photo_id"]}","revision":1,"photo":{{…}}}}'
)
_SNAPSHOT_OF_ALL: Final = f'{{"type":"snapshot","at":"{_QUEUED["at"]}","photos":[{{…}},…]}}'
_ENDED: Final = "| 1000 | the photo is done, failed or deleted | nothing: the stream is complete |"


def _close_codes(*extra_rows: str) -> str:
    again = "reconnect with `since`"
    slow = f"the client did not read a frame within {SEND_TIMEOUT_S:g} s, or MongoDB is unavailable"
    rows = "\n".join(
        (
            *extra_rows,
            f"| 1001 | the API process stops, or a proxy must authenticate you again | {again} |",
            "| 1008 | the key, the token or the session has ended | connect with a valid key |",
            f"| 1011 | an unexpected error | {again} |",
            f"| 1013 | {slow} | {again} |",
        )
    )
    return f"""\
The server sends a ping every {HEARTBEAT_S:g} s. It closes the stream with one of these codes:

| Code | Reason | What to do |
| --- | --- | --- |
{rows}

Swagger UI at `/docs` cannot open a WebSocket: "Execute" shows the response to a plain request.
"""


# Backslashes join the lines of each paragraph, because Swagger UI would show the line breaks.
ONE_PHOTO: Final = f"""\
Open a WebSocket (RFC 6455) that sends every change of the photo.

Each frame is a JSON text. The first is a snapshot with the status document in `photo`. \
Then comes one frame for each new entry of the timeline (schema `StatusEvent`):

{_frames(_SNAPSHOT, *_EVENTS[:2], _EVENTS[-1])}

With `since` there is no snapshot: the frames begin with the first change after that revision. \
Revisions come in order, without gaps or repeats, from any API process. \
After a lost connection, reconnect with the last revision you received.

{_close_codes(_ENDED)}"""

ALL_PHOTOS: Final = f"""\
Open a WebSocket (RFC 6455) that sends every change of every photo.

The first frame is a snapshot with the summaries of the newest {SNAPSHOT_PHOTOS} photos. \
Then comes one frame for each change of any photo (schema `StatusEvent`):

{_frames(_SNAPSHOT_OF_ALL, *EXAMPLES["streamAll"])}

If you pass a time as `since`, there is no snapshot: the frames begin with the changes from that \
time on. The revisions of one photo come in order and without gaps; changes of different photos \
come in any order. After a lost connection, reconnect with the `at` of the last frame you \
received, and ignore revisions that you already have. If `since` is more than an hour ago, you get \
a snapshot again.

With `photos=true`, a frame that changes the photo's list entry has one more field, \
`photo`: the summary as in `GET /photos`. If several changes are sent at once, only the last \
frame has this field. The summary may be newer than the frame; see `photo.revision`.

{_close_codes()}"""

SINCE: Final = in_query(
    "since",
    "Only send changes after this revision.",
    {"type": "integer", "minimum": 0, "examples": [1]},
)
