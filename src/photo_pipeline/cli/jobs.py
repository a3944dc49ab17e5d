"""The commands that start bulk jobs, and the ``photo-pipeline jobs`` commands."""

from typing import Annotated

from cyclopts import App, Parameter

from photo_pipeline.cli.arguments import Flag, Json, Url
from photo_pipeline.cli.environment import run_async, service
from photo_pipeline.errors import SettingsError

_Terms = Annotated[
    str,
    Parameter(
        name="TERMS",
        allow_leading_hyphen=True,
        help="Photos to select: parameters of `GET /photos`, written as `--preset web --label dog` "
        "or as `preset=web label=dog`. Default: all.",
    ),
]
_TrashTerms = Annotated[
    str,
    Parameter(
        name="TERMS",
        allow_leading_hyphen=True,
        help="Photos to select, such as `--id ID`, `--deleted-by-job 12` or "
        "`--deleted-from 2026-12-24T14:00Z`. Deleted photos also have `--owner` or `--batch`, "
        "but no texts, folder or labels. Default: the whole trash.",
    ),
]
_Id = Annotated[str, Parameter(help="Id of the job; `photo-pipeline jobs` prints it.")]


def reprocess(
    *terms: _Terms,
    to: str | None = None,
    from_stage: str | None = None,
    yes: Flag = False,
    url: Url = None,
    json: Json = False,
) -> int:
    """Reprocess photos without delaying new uploads.

    The command shows the progress. Ctrl+C stops the display, but not the job.

    Parameters
    ----------
    to
        Preset to use from now on. Default: the current version of each photo's preset. A stored
        photo keeps its old preset until its turn; `hide` makes photos private at once.
    from_stage
        First stage to repeat. The stages before it must be done, with the same parameters.
    yes
        Do not ask for confirmation. `--to` needs one unless you select the photos with
        `--preset` or `--id`.
    """
    from photo_pipeline.cli.remote.jobs import run_job

    return run_job(
        "reprocess", terms, **service(url), as_json=json, ask=not yes, to=to, from_stage=from_stage
    )


def hide(*terms: _Terms, yes: Flag = False, url: Url = None, json: Json = False) -> int:
    """Make photos private, without waiting for workers.

    Their pictures then need a signed URL, a key or a token, and their owners cannot publish them.
    The command prints the command that undoes it.

    Parameters
    ----------
    yes
        Do not ask for confirmation, which is needed only to hide all photos.
    """
    from photo_pipeline.cli.remote.jobs import run_job

    return run_job("hide", terms, **service(url), as_json=json, ask=not (yes or terms))


def unhide(*terms: _Terms, yes: Flag = False, url: Url = None, json: Json = False) -> int:
    """Publish private photos, after a confirmation.

    `--hidden-by-job 12` undoes only that job. Other terms also publish the photos that owners,
    keys or other jobs have hidden. Presets and verdicts still apply.

    Parameters
    ----------
    yes
        Do not ask for confirmation.
    """
    from photo_pipeline.cli.remote.jobs import run_job

    return run_job("unhide", terms, **service(url), as_json=json, ask=not yes)


def delete(*terms: _Terms, yes: Flag = False, url: Url = None, json: Json = False) -> int:
    """Delete photos with all their files, after a confirmation.

    The command says whether the deletion is final, or until when `restore` can undo it.

    Use `--q` with care: it also matches labels in Spanish, so `--q pie` finds stone walls (piedra).
    Unlike in a list, `--q` and `--label` match neither detail tags nor the text in pictures.

    Parameters
    ----------
    yes
        Do not ask for confirmation.
    """
    from photo_pipeline.cli.remote.jobs import run_job

    return run_job("delete", terms, **service(url), as_json=json, ask=not yes)


def restore(*terms: _TrashTerms, yes: Flag = False, url: Url = None, json: Json = False) -> int:
    """Restore deleted photos from the trash, after a confirmation.

    The photos get back their ids, URLs, texts, owners and verdicts.

    Parameters
    ----------
    yes
        Do not ask for confirmation.
    """
    from photo_pipeline.cli.remote.jobs import run_job

    return run_job("restore", terms, **service(url), as_json=json, ask=not yes)


def empty_trash(*terms: _TrashTerms, yes: Flag = False, url: Url = None, json: Json = False) -> int:
    """Remove photos from the trash for good, after a confirmation.

    When the command ends, their space is free. Preserved photos keep their files.

    Parameters
    ----------
    yes
        Do not ask for confirmation.
    """
    from photo_pipeline.cli.remote.jobs import run_job

    return run_job("empty_trash", terms, **service(url), as_json=json, ask=not yes)


def archive(*terms: _Terms, missing: Flag = False, url: Url = None, json: Json = False) -> int:
    """Copy existing photos to the archive.

    Parameters
    ----------
    missing
        Copy every finished photo that the archive lacks.
    """
    from photo_pipeline.cli.remote.jobs import run_job

    if not missing:
        raise SettingsError("--missing is required: it copies the photos that the archive lacks")
    return run_job("archive", terms, **service(url), as_json=json)


def read_metadata(*terms: _Terms, url: Url = None, json: Json = False) -> int:
    """Fill in the date taken, title, creator, rating, camera and exposure of stored photos.

    The job reads the originals again, and also corrects their keywords. It makes no renditions and
    publishes no outcomes.
    """
    from photo_pipeline.cli.remote.jobs import run_job

    return run_job("read_metadata", terms, **service(url), as_json=json)


jobs = App(name="jobs", help="List, pause, resume or stop bulk jobs.")


@jobs.default
def jobs_list(*, url: Url = None, json: Json = False) -> int:
    """List the newest jobs."""
    from photo_pipeline.cli.remote.jobs import list_jobs

    return run_async(list_jobs(**service(url), as_json=json))


def _change(job_id: str, state: str, url: str | None) -> int:
    from photo_pipeline.cli.remote.jobs import change_job

    return run_async(change_job(**service(url), job_id=job_id, state=state))


@jobs.command(name="pause")
def jobs_pause(id: _Id, *, url: Url = None) -> int:  # noqa: A002  # --help shows this name
    """Pause a job: it starts no more photos until it is resumed."""
    return _change(id, "paused", url)


@jobs.command(name="resume")
def jobs_resume(id: _Id, *, url: Url = None) -> int:  # noqa: A002  # --help shows this name
    """Resume a job that was paused or stopped automatically."""
    return _change(id, "running", url)


@jobs.command(name="stop")
def jobs_stop(id: _Id, *, url: Url = None) -> int:  # noqa: A002  # --help shows this name
    """Stop a job permanently; photos that it has not started are left unchanged."""
    return _change(id, "stopped", url)
