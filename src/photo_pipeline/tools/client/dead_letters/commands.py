"""List, show, replay and discard dead letters: ``photo-pipeline dead``."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from rich.console import Console

from photo_pipeline.client import Client, RefusedError
from photo_pipeline.tools.client.connection import Headers, open_service
from photo_pipeline.tools.client.console import print_json, print_message, standard_output
from photo_pipeline.tools.client.dead_letters.tables import (
    print_case_file,
    print_dry_run,
    print_list,
)

FAILED: Final = 1
WRONG_USE: Final = 2
_PAGE_SIZE: Final = 200  # the service's maximum

Json = dict[str, Any]


@dataclass(frozen=True, slots=True, kw_only=True)
class CaseChoice:
    """Selects dead letters by *ids* or by *fingerprint*, or all open dead letters."""

    ids: Sequence[str] = ()
    fingerprint: str | None = None
    everything: bool = False

    @property
    def problem(self) -> str | None:
        """The usage error, or None if exactly one field is set."""
        if sum((bool(self.ids), self.fingerprint is not None, self.everything)) != 1:
            return "select dead letters by id, with --fingerprint or with --all"
        return None


@dataclass(frozen=True, slots=True)
class _Output:
    as_json: bool
    out: Console = field(default_factory=standard_output)
    err: Console = field(default_factory=lambda: Console(stderr=True))

    def error(self, text: str) -> None:
        print_message(self.err, text)

    def refused(self, letter_id: str, code: str, message: str) -> None:
        self.error(f"{letter_id}: {code}: {message}")


async def list_dead(
    filters: Mapping[str, str | None], *, url: str, as_json: bool, headers: Headers = None
) -> int:
    query = {name: value for name, value in filters.items() if value is not None}
    async with open_service(url, headers) as service:
        page = await service.call("GET", "dead", query=query)
    show = print_json if as_json else print_list
    show(standard_output(), page)
    return 0


async def show_dead(case_id: str, *, url: str, as_json: bool, headers: Headers = None) -> int:
    async with open_service(url, headers) as service:
        letter = await service.call("GET", "dead", case_id)
    show = print_json if as_json else print_case_file
    show(standard_output(), letter)
    return 0


async def replay_dead(
    selection: CaseChoice, *, dry_run: bool, url: str, as_json: bool, headers: Headers = None
) -> int:
    """Replay dead letters, or try one of them in a dry run; return the exit status."""
    output = _Output(as_json)
    problem = selection.problem
    if problem is None and dry_run and selection.ids:
        problem = "--dry-run tests one of a group: use it with --fingerprint or --all, not with ids"
    if problem is not None:
        output.error(problem)
        return WRONG_USE
    async with open_service(url, headers) as service:
        if selection.ids:
            return await _call_each(service, output, selection.ids, "replayed", "POST", "replay")
        body = {} if selection.fingerprint is None else {"fingerprint": selection.fingerprint}
        if dry_run:
            return await _dry_run(service, output, body)
        return await _replay_group(service, output, body)


async def _dry_run(service: Client, output: _Output, body: Json) -> int:
    response = await service.call("POST", "dead", "replay", body={**body, "dry_run": True})
    dry_run: Json = response["trial"]
    if output.as_json:
        print_json(output.out, dry_run)
    else:
        print_dry_run(output.out, dry_run, body.get("fingerprint"))
    return FAILED if dry_run["error"] else 0


async def _replay_group(service: Client, output: _Output, body: Json) -> int:
    replayed: list[str] = []
    refused: dict[str, Json] = {}
    more = True
    while more:  # the service limits how many it replays per request
        response = await service.call("POST", "dead", "replay", body=body)
        replayed += response["replayed"]
        refused |= {each["id"]: each for each in response["refused"]}
        more = response["more"]
    if output.as_json:
        print_json(output.out, {"replayed": replayed, "refused": [*refused.values()]})
    else:
        print_message(output.out, f"{len(replayed)} replayed, {len(refused)} refused")
    for each in refused.values():
        output.refused(each["id"], each["code"], each["detail"])
    return FAILED if refused else 0


async def discard_dead(
    selection: CaseChoice, *, url: str, as_json: bool, headers: Headers = None
) -> int:
    output = _Output(as_json)
    if (problem := selection.problem) is not None:
        output.error(problem)
        return WRONG_USE
    async with open_service(url, headers) as service:
        ids = list(selection.ids) or await _open_ids(service, selection.fingerprint)
        return await _call_each(service, output, ids, "discarded", "DELETE")


async def _open_ids(service: Client, fingerprint: str | None) -> list[str]:
    ids: list[str] = []
    query = {"limit": str(_PAGE_SIZE)} | ({"fingerprint": fingerprint} if fingerprint else {})
    while True:
        page = await service.call("GET", "dead", query=query)
        ids += [each["id"] for each in page["items"]]
        if page["next_cursor"] is None:
            return ids
        query["cursor"] = page["next_cursor"]


async def _call_each(
    service: Client, output: _Output, ids: Sequence[str], state: str, method: str, *path: str
) -> int:
    """Send one request per dead letter to bring it into *state*; report failures and continue."""
    letters: list[Json] = []
    status = 0
    for letter_id in ids:
        try:
            letters.append(await service.call(method, "dead", letter_id, *path))
        except RefusedError as error:
            output.refused(letter_id, error.problem_code, error.message)
            status = FAILED
    if output.as_json:
        print_json(output.out, letters)
    else:
        for letter in letters:
            if letter["state"] == state:
                print_message(output.out, f"{letter['id']}: {state}")
    for letter in letters:
        if letter["state"] != state:  # it was already closed, so the request changed nothing
            output.error(f"{letter['id']}: not {state}: it was already {letter['state']}")
            status = FAILED
    return status
