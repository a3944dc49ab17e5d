"""Start, follow, list and change jobs: ``photo-pipeline reprocess``, ``delete``, ``jobs``."""

import asyncio
import re
import sys
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from functools import partial
from typing import Final

from rich.console import Console
from rich.progress import BarColumn, Progress, TextColumn

from photo_pipeline.cli.remote.connection import Headers, Json, open_service, with_retries
from photo_pipeline.cli.remote.kept_photos import describe_kept, photo_count
from photo_pipeline.client import RefusedError
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.runs.confirmation import (
    UNDO_TERMS,
    may_replace_any_preset,
    may_select_all,
    may_undo_too_much,
)
from photo_pipeline.domain.rules.runs.job import JobAction
from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.console import (
    minute,
    print_json,
    print_message,
    print_table,
    print_warnings,
    standard_error,
    standard_output,
)
from photo_pipeline.runtime.text.user_input import find_similar, find_word

POLL_INTERVAL_S: Final = 1.0
FAILED: Final = 1
INTERRUPTED: Final = 130
_DELETE: Final = "delete"
_HIDE: Final = "hide"
_REPROCESS: Final = "reprocess"
_TERMS_ERROR_PREFIX: Final = "invalid request body: photos: "
_USAGE_ERRORS: Final = ("unknown_preset", "unknown_stage")
_HOUR_S: Final = 3600
_DAY_S: Final = 24 * _HOUR_S

_SWITCHES: Final = frozenset({"outdated"})  # terms that take no value
_SIDE_EFFECTS: Final = {
    "reprocess": "That may publish signed photos, or remove a blur or a watermark; --preset NAME "
    "selects only the photos with one preset.",
    "unhide": "This also publishes the photos that their owners have hidden.",
    "restore": "This also restores what owners, bans and other jobs have deleted.",
}


def run_job(
    action: str,
    terms: Sequence[str],
    *,
    url: str,
    headers: Headers = None,
    as_json: bool = False,
    ask: bool = False,
    **fields: str | None,
) -> int:
    """Start a job for the photos that match *terms*, and show its progress; return the exit status.

    With *ask*, the user confirms the number of photos first. Ctrl+C ends only the display.
    """
    selection = parse_terms(terms)
    body: Json = {"action": action, "photos": selection}
    body |= {name: value for name, value in fields.items() if value is not None}
    to = fields.get("to")
    is_broad = _needs_confirmation(JobAction(action), selection, to)
    if action == _REPROCESS and not is_broad:
        ask = False
    if ask:
        _require_terminal(action, is_broad=is_broad)
    err = standard_error()
    if presets := selection.get("preset"):
        asyncio.run(_warn_of_unknown_presets(url, headers, presets, err))
    starts_paused = ask or is_broad
    if starts_paused:  # a paused job counts its photos, but changes none
        body["state"] = "paused"
    trash_s = asyncio.run(_read_trash_s(url, headers)) if action == _DELETE else 0
    job = asyncio.run(_start(url, headers, body))
    print_warnings(err, job.get("warnings", ()))
    if action == _REPROCESS and presets and not job["total"] and not job["to"]:
        asyncio.run(_explain_preset_term(url, headers, selection, err))
    if (undone_job := _undone_job(job)) and not job["total"] and not job.get("in_trash"):
        print_message(err, f"warning: job {undone_job} has left nothing that {action} can undo")
    for word in job.get("ambiguous_words", ()):
        remedy = 'write -"word" to exclude a word'
        print_message(err, f"warning: --q searches for {word!r} instead of excluding it; {remedy}")
    if starts_paused and not job["finished_at"]:
        if ask and not _confirms(err, _question(job, trash_s)):
            asyncio.run(_change(url, headers, job["id"], "stopped"))
            print_message(err, "nothing was changed")
            return FAILED
        job = asyncio.run(_change(url, headers, job["id"], "running"))
    return _show_until_finished(url, headers, job, trash_s, as_json=as_json)


def _needs_confirmation(action: JobAction, selection: Mapping[str, object], to: str | None) -> bool:
    """Return whether the service wants a confirmation of the job."""
    if not selection:
        return not may_select_all(action, to)
    if may_undo_too_much(action, selection):
        return True
    return may_replace_any_preset(to, selection)


def _require_terminal(action: str, *, is_broad: bool) -> None:
    if sys.stdin.isatty():
        return
    message = "--yes is required: cannot ask for confirmation without a terminal"
    if is_broad:
        effect = _SIDE_EFFECTS.get(action, "Without terms, this selects everybody's photos.")
        message += f". {effect}"
    raise SettingsError(message)


def _show_until_finished(
    url: str, headers: Headers, job: Json, trash_s: float, *, as_json: bool
) -> int:
    """Show the progress of *job*, then print its result; return the exit status."""
    out = standard_output()
    err = standard_error()
    if not as_json:
        print_message(err, _start_message(job, trash_s))
    try:
        finished_job = asyncio.run(_follow(url, headers, job, err))
    except KeyboardInterrupt:
        print_message(
            err, f"job {job['id']} continues; to stop it: photo-pipeline jobs stop {job['id']}"
        )
        return INTERRUPTED
    if as_json:
        print_json(out, finished_job)
    else:
        print_message(out, _result(finished_job))
        for line in describe_kept(finished_job):
            print_message(out, line)
        if hint := _undo_hint(finished_job, trash_s):
            print_message(err, hint)
    return FAILED if finished_job["failed"] or finished_job["state"] == "stopped" else 0


def _question(job: Json, trash_s: float) -> str:
    if job["action"] == "empty_trash":
        return f"remove {photo_count(job['total'])} from the trash? This cannot be undone."
    question = f"{job['action']} {_selected_photos(job)}?"
    return f"{question} {_consequence(job, trash_s)}".rstrip()


def _consequence(job: Json, trash_s: float) -> str:
    if undone_job := _undone_job(job):
        return f"This undoes job {undone_job}, and no other request."
    if job["action"] == _REPROCESS:
        effect = _SIDE_EFFECTS[_REPROCESS]
        return f"They all get the preset {job['to']}. {effect} This cannot be undone."
    if job["action"] != _DELETE:
        return _SIDE_EFFECTS.get(job["action"], "")
    if trash_s:
        return f"The trash keeps deleted photos for {_duration(trash_s)}."
    return "This cannot be undone."


def _undone_job(job: Json) -> str | None:
    term = UNDO_TERMS.get(job["action"])
    return _format_term(job["photos"][term]) if term in job["photos"] else None


def _confirms(console: Console, question: str) -> bool:
    print_message(console, f"{question} [y/N]")
    try:
        return input().strip().casefold() in ("y", "yes")
    except EOFError, KeyboardInterrupt:
        return False


async def _read_trash_s(url: str, headers: Headers) -> float:
    """Return for how long the service can restore a deleted photo; 0 if deletions are final."""
    async with open_service(url, headers) as service:
        session = await service.call("GET", "session")
    return float(session.get("trash_s", 0))


async def _warn_of_unknown_presets(
    url: str, headers: Headers, values: Sequence[str], console: Console
) -> None:
    """Warn of unknown presets. They are no error, because photos may have a removed preset."""
    async with open_service(url, headers) as service:
        document = await service.call("GET", "presets")
    known = [preset["name"] for preset in document["presets"]]
    for name in re.split("[,;]", ",".join(values)):
        if not find_word(name, known):
            similar = find_similar(name, known)
            hint = f"did you mean {similar}?" if similar else f"known presets: {', '.join(known)}"
            print_message(console, f"warning: there is no preset {name!r}; {hint}")


async def _explain_preset_term(
    url: str, headers: Headers, terms: Mapping[str, Sequence[str]], console: Console
) -> None:
    """Name ``--to`` if only the term ``preset`` has kept a reprocessing job from finding photos."""
    other_terms = [(name, each) for name in terms.keys() - {"preset"} for each in terms[name]]
    with suppress(RefusedError):  # the key may lack the `read` scope
        async with open_service(url, headers) as service:
            page = await service.call("GET", "photos", query=[*other_terms, ("limit", "1")])
        if page["items"]:
            preset = terms["preset"][0]
            print_message(
                console,
                f"--preset selects the photos that have the preset {preset!r}, and none of these "
                f"photos has it; to give them that preset, write --to {preset}",
            )


async def _start(url: str, headers: Headers, body: Json) -> Json:
    try:
        async with open_service(url, headers) as service:
            return await service.call("POST", "jobs", body=body)
    except RefusedError as error:
        # The API names an invalid field only in the text of the problem.
        _, _, term_error = error.message.partition(_TERMS_ERROR_PREFIX)
        if term_error:
            # The text begins with the term's name, which "--" turns into the option's name.
            raise SettingsError(f"--{term_error}") from None
        if error.problem_code in _USAGE_ERRORS:
            raise SettingsError(error.message) from None
        raise


async def _change(url: str, headers: Headers, job_id: str, state: str) -> Json:
    async with open_service(url, headers) as service:
        return await service.call("POST", "jobs", job_id, body={"state": state})


async def _follow(url: str, headers: Headers, job: Json, console: Console) -> Json:
    columns = (
        TextColumn("{task.completed} of {task.total}"),
        BarColumn(),
        TextColumn("{task.description}"),
    )
    async with open_service(url, headers) as service:
        with Progress(
            *columns, console=console, transient=True, disable=not console.is_terminal
        ) as line:
            task = line.add_task("", total=job["total"])
            while not job["finished_at"]:
                await asyncio.sleep(POLL_INTERVAL_S)
                job = await with_retries(partial(service.call, "GET", "jobs", job["id"]))
                ended = job["total"] - job["left"]
                line.update(task, completed=ended, description=_progress_note(job))
    return job


async def list_jobs(url: str, headers: Headers, *, as_json: bool) -> int:
    out = standard_output()
    async with open_service(url, headers) as service:
        page = await service.call("GET", "jobs")
    if as_json:
        print_json(out, page)
    elif page["items"]:
        titles = (("ID", "State"), ("Action", "Photos"), ("Ended", "Failed"), ("Began", "Ends"))
        print_table(out, titles, *map(_row, page["items"]))
    else:
        print_message(out, "no jobs")
    return 0


async def change_job(url: str, headers: Headers, job_id: str, state: str) -> int:
    job = await _change(url, headers, job_id, state)
    print_message(standard_output(), f"job {job['id']} is {job['state']}: {_result(job)}")
    return 0


def _row(job: Json) -> Sequence[Sequence[str]]:
    terms = ", ".join(f"{name}={_format_term(value)}" for name, value in job["photos"].items())
    if job["finished_at"]:
        end = minute(job["finished_at"])
    elif job["ends_at"]:
        end = f"about {minute(job['ends_at'])}"
    else:
        end = "-"
    began = job.get("begins_at") or job["created_at"]
    return (
        (job["id"], _describe_state(job)),
        (job["action"], terms or "all"),
        (f"{job['total'] - job['left']} of {job['total']}", str(job["failed"])),
        (minute(began), end),
    )


def _describe_state(job: Json) -> str:
    parts = [job["state"]]
    if purges := job.get("purges_owed"):
        parts.append(f"{purges:,} purges pending")
    if job.get("waits_for"):
        parts.append(f"waiting for job {job['waits_for']}")
    if job.get("search_owed"):
        parts.append("waiting for the search index")
    return ", ".join(parts)


def _format_term(value: object) -> str:
    return ",".join(map(str, value)) if isinstance(value, list) else str(value)


def _selected_photos(job: Json) -> str:
    text = photo_count(job["total"])
    if in_trash := job.get("in_trash"):
        text += f", and {in_trash:,} in the trash"
    return text


def _start_message(job: Json, trash_s: float) -> str:
    text = f"job {job['id']}: {_selected_photos(job)}"
    if job["total"] and job["action"] == _REPROCESS:
        text += "; new uploads go first; each photo gets a new outcome event"
    if job["total"] and job["to"]:
        text += "; to make photos private before their turn, use photo-pipeline hide"
    if job["total"] and job["action"] == _DELETE:
        text += "; deleted photos go to the trash" if trash_s else "; the deletion is final"
    return text


def _undo_hint(job: Json, trash_s: float) -> str | None:
    """Return the command that undoes a finished job, if there is one."""
    if not (job["done"] or job.get("in_trash")):
        return None
    if job["action"] == _HIDE:
        return f"to undo this job: photo-pipeline unhide --hidden-by-job {job['id']}"
    if not trash_s:
        return None
    undo = f"to undo this job: photo-pipeline restore --deleted-by-job {job['id']}"
    if not job["done"]:  # these photos were in the trash already, and keep their dates
        return undo
    until = datetime.fromisoformat(job["created_at"]) + timedelta(seconds=trash_s)
    return f"restorable until {minute(until.isoformat())} UTC; {undo}"


def _progress_note(job: Json) -> str:
    facts = [f"{job['failed']:,} failed"] if job["failed"] else []
    if job["state"] == "paused":
        facts.append("paused")
    elif job.get("waits_for"):
        facts.append(f"waiting for job {job['waits_for']}")
    elif job["ends_at"]:
        left_s = (datetime.fromisoformat(job["ends_at"]) - utc_now()).total_seconds()
        facts.append(f"about {_duration(left_s)} left")
    return " · ".join(facts)


def _duration(seconds: float) -> str:
    for unit, length in (("days", _DAY_S), ("h", _HOUR_S), ("min", 60)):
        if seconds > 2 * length:
            return f"{seconds / length:.0f} {unit}"
    return f"{max(seconds, 1):.0f} s"


def _result(job: Json) -> str:
    counts = [f"{job[name]:,} {name}" for name in ("done", "failed", "skipped", "left")]
    if preserved := job.get("preserved"):
        counts.append(f"the files of {photo_count(preserved)} are preserved")
    if job["reason"]:
        return f"{', '.join(counts)}; stopped: {job['reason']}"
    last = f"; last failure: {job['last_error']}" if job["last_error"] else ""
    return ", ".join(counts) + last


def parse_terms(words: Sequence[str]) -> dict[str, list[str]]:
    """Return the values of each term in *words*.

    A term is ``--label dog``, ``--label=dog`` or ``label=dog``; the service validates the names.
    Raises SettingsError for any other argument, and for a term without a value.
    """
    terms = defaultdict[str, list[str]](list)
    rest = iter(words)
    for word in rest:
        name, equals, value = word.partition("=")
        if word.startswith("--"):
            name = name.removeprefix("--").replace("-", "_")
            if not equals:
                value = "true" if name in _SWITCHES else _next_value(word, rest)
        elif not equals or not name:
            raise SettingsError(f"unexpected argument {word!r}; write terms as --label dog")
        if not value.strip():
            raise SettingsError(f"{word}: an empty value; is a variable unset?")
        terms[name].append(value)
    return dict(terms)


def _next_value(option: str, rest: Iterator[str]) -> str:
    value = next(rest, None)
    if value is None or value.startswith("--"):
        raise SettingsError(f"{option}: requires a value")
    return value
