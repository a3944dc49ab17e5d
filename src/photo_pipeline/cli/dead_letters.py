"""The ``photo-pipeline dead`` commands."""

from typing import Annotated, Literal

from cyclopts import App, Parameter

from photo_pipeline.cli.arguments import Flag, Json, Url
from photo_pipeline.cli.environment import run_async, service
from photo_pipeline.errors import SettingsError

dead = App(name="dead", help="List, replay or discard dead letters (failed messages).")

_Ids = Annotated[
    str, Parameter(help="Ids of dead letters; `photo-pipeline dead list` prints them.")
]
_Fingerprint = Annotated[
    str | None, Parameter(help="Select all dead letters with this error fingerprint.")
]
_All = Annotated[Flag, Parameter(name="--all", help="Select all open dead letters.")]


@dead.command(name="list")
def dead_list(
    *,
    fingerprint: _Fingerprint = None,
    stage: str | None = None,
    state: Literal["open", "replayed", "discarded", "any"] = "open",
    limit: int = 50,
    url: Url = None,
    json: Json = False,
) -> int:
    """List dead letters, and count those with the same error.

    Parameters
    ----------
    stage
        Select a stage, or the queue of a subscriber (processed_images.NAME).
    state
        Select dead letters in this state.
    limit
        Number of dead letters to list, newest first. The counts include all.
    """
    from photo_pipeline.cli.remote.dead_letters.commands import list_dead

    filters = {"fingerprint": fingerprint, "stage": stage, "state": state, "limit": str(limit)}
    return run_async(list_dead(filters, **service(url), as_json=json))


@dead.command(name="show")
def dead_show(id: str, *, url: Url = None, json: Json = False) -> int:  # noqa: A002  # for --help
    """Show the error, message, photo and history of a dead letter.

    Parameters
    ----------
    id
        Id of the dead letter; `photo-pipeline dead list` prints it.
    """
    from photo_pipeline.cli.remote.dead_letters.commands import show_dead

    return run_async(show_dead(id, **service(url), as_json=json))


@dead.command(name="replay")
def dead_replay(
    *ids: _Ids,
    fingerprint: _Fingerprint = None,
    everything: _All = False,
    dry_run: Flag = False,
    url: Url = None,
    json: Json = False,
) -> int:
    """Retry the failed stage of photos, or the delivery to subscribers.

    Parameters
    ----------
    dry_run
        Test one of the selected photos on a worker, without storing or changing anything.
    """
    from photo_pipeline.cli.remote.dead_letters.commands import replay_dead

    _check_selection(ids, fingerprint, everything=everything)
    if dry_run and ids:
        raise SettingsError("--dry-run needs --fingerprint or --all, not ids")
    return run_async(replay_dead(ids, fingerprint, dry_run=dry_run, **service(url), as_json=json))


@dead.command(name="discard")
def dead_discard(
    *ids: _Ids,
    fingerprint: _Fingerprint = None,
    everything: _All = False,
    url: Url = None,
    json: Json = False,
) -> int:
    """Close dead letters without a retry."""
    from photo_pipeline.cli.remote.dead_letters.commands import discard_dead

    _check_selection(ids, fingerprint, everything=everything)
    return run_async(discard_dead(ids, fingerprint, **service(url), as_json=json))


def _check_selection(ids: tuple[str, ...], fingerprint: str | None, *, everything: bool) -> None:
    if sum((bool(ids), bool(fingerprint), everything)) != 1:
        raise SettingsError("select dead letters by id, with --fingerprint or with --all")
