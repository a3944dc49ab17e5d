"""The client of release 0.5.0 can read today's status documents and events.

That client refuses a whole document that has an unknown value of an enumeration. A site that uses
it then cannot show the photo, and takes its webhooks for forged ones, even ``photo.deleted``.
"""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from photo_pipeline.api.contract.openapi.document import openapi_document
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.domain.messages import OutcomeEvent, StatusEvent
from released.releases import RELEASES, since, source_of
from released.surface import model_lines
from support.fakes.site import FakeSite, fake_site  # noqa: F401

pytestmark = pytest.mark.mongodb


V0_5, V0_6 = "a18915e", "1336cac"
ROOT_MODELS = ("StatusDocument", "PhotoSummary", "OutcomeEvent", "StatusEvent")

EXPLANATION = """\
These values are new since 0.6.0. The client of 0.5.0 refuses a status document or an event with a
value that it does not know, and a timeline keeps such a value for ever. Use an existing value and
a new field instead. Add a value only if programs get it just when they have asked for its feature,
and then list it in ON_REQUEST:"""
ON_REQUEST: set[str] = {"EventType may be photo.hidden", "EventType may be photo.unhidden"}

READER = """
import json, sys
from photo_pipeline import __version__
from photo_pipeline.client import OutcomeEvent, PhotoSummary, StatusDocument
from photo_pipeline.client.responses import parse
from photo_pipeline.domain.messages import StatusEvent

assert __version__ == "0.5.0", __version__
received = json.load(sys.stdin)
for document in received["documents"]:
    parse(StatusDocument, document)
for item in received["items"]:
    parse(PhotoSummary, item)
for body in received["outcomes"]:
    OutcomeEvent.decode(body.encode())
for body in received["status_events"]:
    StatusEvent.decode(body.encode())
"""


def _schemas() -> dict[str, Any]:
    """Return the schemas of the ROOT_MODELS and of all models in them, by name."""
    known = {}
    for event in (OutcomeEvent, StatusEvent):
        schema = event.model_json_schema()
        known |= {event.__name__: schema, **schema.pop("$defs")}
    known |= json.loads(openapi_document(all_endpoints()))["components"]["schemas"]
    used: dict[str, Any] = {}
    pending = list(ROOT_MODELS)
    while pending:
        name = pending.pop()
        if name not in used:
            used[name] = known[name]
            pending += _references(known[name])
    return used


def _references(schema: Any) -> list[str]:
    if isinstance(schema, list):
        return [name for each in schema for name in _references(each)]
    if not isinstance(schema, dict):
        return []
    if "$ref" in schema:
        return [schema["$ref"].rpartition("/")[2]]
    return _references(list(schema.values()))


def _values(lines: list[str]) -> set[str]:
    """Return the *lines* about models that name a value of an enumeration, without defaults."""
    without_defaults = (line.removeprefix("models ").partition(" = ")[0] for line in lines)
    return {line for line in without_defaults if " may be " in line or _has_literal(line)}


def _has_literal(line: str) -> bool:
    kind = line.partition(": ")[2].strip("[]")
    return kind.startswith("'") or kind.isdigit()


def test_no_enumeration_gains_a_value() -> None:
    up_to_0_6 = set(RELEASES) - set(since(V0_6)[1:])
    surfaces = [(release / "surface.txt").read_text() for release in up_to_0_6]
    released = _values([line for surface in surfaces for line in surface.splitlines()])
    today = _values(list(model_lines({"components": {"schemas": _schemas()}})))
    assert {"EventType may be photo.done", "Flag.kind: 'rule'"} <= today
    new_values = sorted(today - released - ON_REQUEST)
    assert not new_values, "\n".join([EXPLANATION, *new_values])


@pytest.mark.slow  # it needs git and its history
async def test_client_of_0_5_reads_photos_after_jobs_and_in_the_trash(
    site: FakeSite, tmp_path: Path
) -> None:
    documents = []
    items = []

    async def read() -> None:
        documents.append(await site.json("GET", "/status/{}"))
        page = await site.json("GET", "/photos?status=queued,done,deleted")
        items.extend(page["items"])

    async def run_job(action: str, terms: dict[str, str], **fields: str) -> str:
        job = await site.run_job(action, terms, **fields)
        await read()
        return job["id"]

    of_owner = {"owner": "ada"}
    hiding = await run_job("hide", of_owner)
    assert await site.send(site.owner, "PATCH", "/photos/{}", json={"private": True}) == 200
    await run_job("unhide", {"hidden_by_job": hiding})
    await run_job("unhide", of_owner)
    await site.delete(site.owner)
    await read()
    await site.review(preserve_until="2099-01-01")
    deletion = await run_job("delete", of_owner)
    await run_job("hide", of_owner)
    await run_job("reprocess", of_owner, to="signed")
    await run_job("restore", {"deleted_by_job": deletion})
    await run_job("restore", of_owner)
    await site.review(preserve_until=None)
    await run_job("delete", of_owner)
    await run_job("empty_trash", {})

    publisher = site.world.publisher
    types = {event.type for event in publisher.outcomes}
    assert types >= {"photo.done", "photo.deleted", "photo.restored"}
    received = {
        "documents": documents,
        "items": items,
        "outcomes": [event.encode().decode() for event in publisher.outcomes],
        "status_events": [event.encode().decode() for event in publisher.hints],
    }
    _read_with_client(source_of(V0_5, tmp_path), received)


def _read_with_client(source: Path, received: dict[str, Any]) -> None:
    result = subprocess.run(
        [sys.executable, "-c", READER],
        input=json.dumps(received),
        env={**os.environ, "PYTHONPATH": str(source)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert result.returncode == 0, result.stderr
