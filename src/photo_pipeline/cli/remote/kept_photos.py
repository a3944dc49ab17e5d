"""Say why a job has left photos hidden, deleted or in the trash."""

from collections.abc import Iterator
from typing import Final

from photo_pipeline.cli.remote.connection import Json
from photo_pipeline.domain.rules.runs.job import BAN
from photo_pipeline.domain.values.claims import KEY, OWNER
from photo_pipeline.runtime.text.plurals import counted

MAX_PARTIES: Final = 10

_STATES: Final = {"unhide": "hidden", "restore": "deleted"}
_UNDO_COMMANDS: Final = {"unhide": "unhide --hidden-by-job", "restore": "restore --deleted-by-job"}


def photo_count(number: int) -> str:
    return counted(number, "photo")


def describe_kept(job: Json) -> Iterator[str]:
    """Yield a line with the number of kept photos, and a line for each party that keeps some."""
    if not (kept := job.get("kept")):
        return
    state = _STATES.get(job["action"], "in the trash")
    yield f"{photo_count(kept)} {'stays' if kept == 1 else 'stay'} {state}:"
    most_first = sorted(job["kept_by"].items(), key=lambda pair: -pair[1])
    for party, count in most_first[:MAX_PARTIES]:
        yield f"  {count:,} {_reason(job['action'], party)}"
    if len(most_first) > MAX_PARTIES:
        yield f"  GET /jobs/{job['id']} lists the other reasons"


def _reason(action: str, party: str) -> str:
    if action not in _STATES:
        return f"for job {party}, an earlier restore that is paused, delayed or has failed"
    state = _STATES[action]
    if party == OWNER:
        return f"{state} by the owner"
    if party == BAN:
        return "of a banned owner; lift the ban first"
    if party == KEY:
        return f"{state} with an API key"
    undo = f"photo-pipeline {_UNDO_COMMANDS[action]} {party}"
    return f"{state} by job {party}; to undo that job: {undo}"
