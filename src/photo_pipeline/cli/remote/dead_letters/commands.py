"""List, show, replay and discard dead letters: ``photo-pipeline dead``."""

import asyncio
from collections.abc import Mapping, Sequence
from itertools import batched
from typing import Final

from photo_pipeline.cli.remote.connection import Headers, Json, open_service, read_pages
from photo_pipeline.cli.remote.dead_letters.tables import (
    print_dead_letter,
    print_dry_run,
    print_list,
)
from photo_pipeline.client import Client, RefusedError
from photo_pipeline.domain.messages.dead_letters.records import MAX_DISCARDED
from photo_pipeline.runtime.console import (
    print_json,
    print_message,
    standard_error,
    standard_output,
)

FAILED: Final = 1
MAX_CONCURRENT_REQUESTS: Final = 50


async def list_dead(
    filters: Mapping[str, str | None], *, url: str, as_json: bool, headers: Headers = None
) -> int:
    query = {name: value for name, value in filters.items() if value is not None}
    async with open_service(url, headers) as service:
        page = await service.call("GET", "dead", query=query)
    show = print_json if as_json else print_list
    show(standard_output(), page)
    return 0


async def show_dead(
    dead_letter_id: str, *, url: str, as_json: bool, headers: Headers = None
) -> int:
    async with open_service(url, headers) as service:
        letter = await service.call("GET", "dead", dead_letter_id)
    show = print_json if as_json else print_dead_letter
    show(standard_output(), letter)
    return 0


async def replay_dead(
    ids: Sequence[str],
    fingerprint: str | None,
    *,
    dry_run: bool,
    url: str,
    as_json: bool,
    headers: Headers = None,
) -> int:
    """Replay the dead letters *ids*, else those with *fingerprint*, else all that are open."""
    async with open_service(url, headers) as service:
        if ids:
            letters = await _call_each(service, ids, "POST", "replay")
            return _report(ids, letters, "replayed", as_json=as_json)
        body = {"fingerprint": fingerprint} if fingerprint else {}
        if dry_run:
            return await _dry_run(service, body, as_json=as_json)
        return await _replay_group(service, body, as_json=as_json)


async def _dry_run(service: Client, body: Json, *, as_json: bool) -> int:
    response = await service.call("POST", "dead", "replay", body={**body, "dry_run": True})
    dry_run: Json = response["trial"]
    if as_json:
        print_json(standard_output(), dry_run)
    else:
        print_dry_run(standard_output(), dry_run, body.get("fingerprint"))
    return FAILED if dry_run["error"] else 0


async def _replay_group(service: Client, body: Json, *, as_json: bool) -> int:
    replayed: list[str] = []
    refused: dict[str, Json] = {}
    more = True
    while more:  # the service limits how many it replays per request
        response = await service.call("POST", "dead", "replay", body=body)
        replayed += response["replayed"]
        refused |= {each["id"]: each for each in response["refused"]}
        more = response["more"]
    if as_json:
        print_json(standard_output(), {"replayed": replayed, "refused": [*refused.values()]})
    else:
        print_message(standard_output(), f"{len(replayed)} replayed, {len(refused)} refused")
    for each in refused.values():
        print_message(standard_error(), f"{each['id']}: {each['code']}: {each['detail']}")
    return FAILED if refused else 0


async def discard_dead(
    ids: Sequence[str], fingerprint: str | None, *, url: str, as_json: bool, headers: Headers = None
) -> int:
    """Discard the dead letters *ids*, else those with *fingerprint*, else all that are open."""
    async with open_service(url, headers) as service:
        filters = {"fingerprint": fingerprint} if fingerprint else {}
        if not ids:
            newest_first = await read_pages(service, "dead", filters)
            # The service looks for each message from the head of its queue, where the oldest is.
            ids = [each["id"] for each in reversed(newest_first)]
        letters: dict[str, Json] = {}
        for batch in batched(ids, MAX_DISCARDED):
            body = {"ids": batch}
            response = await service.call("POST", "dead", "discard", body=body)
            letters |= {each: {"id": each, "state": "discarded"} for each in response["discarded"]}
        # A dead letter's record says why it was not discarded.
        wanted_records = [each for each in ids if as_json or each not in letters]
        letters |= await _call_each(service, wanted_records, "GET")
    return _report(ids, letters, "discarded", as_json=as_json)


async def _call_each(
    service: Client, ids: Sequence[str], method: str, *path: str
) -> dict[str, Json]:
    """Send one request per dead letter, and return the records by id; report refusals.

    The requests overlap, so that the service finds their messages in few scans of a queue.
    """
    letters: dict[str, Json] = {}
    slots = asyncio.Semaphore(MAX_CONCURRENT_REQUESTS)

    async def call(letter_id: str) -> None:
        try:
            async with slots:
                letters[letter_id] = await service.call(method, "dead", letter_id, *path)
        except RefusedError as error:
            print_message(standard_error(), f"{letter_id}: {error.problem_code}: {error.message}")

    await asyncio.gather(*map(call, dict.fromkeys(ids)))
    return letters


def _report(ids: Sequence[str], by_id: Mapping[str, Json], state: str, *, as_json: bool) -> int:
    """Print which of the dead letters *ids* have reached *state*, and return the exit status."""
    letters = [by_id[each] for each in ids if each in by_id]
    err = standard_error()
    status = 0 if len(letters) == len(ids) else FAILED
    if as_json:
        print_json(standard_output(), letters)
    else:
        for letter in letters:
            if letter["state"] == state:
                print_message(standard_output(), f"{letter['id']}: {state}")
    for letter in letters:
        if letter["state"] != state:  # it was already closed, so the request changed nothing
            print_message(err, f"{letter['id']}: not {state}: it was already {letter['state']}")
            status = FAILED
    return status
