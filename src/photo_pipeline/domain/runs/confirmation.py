"""Decide which jobs need a confirmation on a site with safeguards.

A client confirms a job by creating it paused, and then starting it.
"""

from collections.abc import Collection
from typing import Final

from photo_pipeline.domain.runs.job import JobAction

UNDO_TERMS: Final = {JobAction.RESTORE: "deleted_by_job", JobAction.UNHIDE: "hidden_by_job"}
_NEED_A_TERM: Final = (JobAction.DELETE, JobAction.HIDE, JobAction.EMPTY_TRASH)


def needs_confirmation(action: JobAction, term_names: Collection[str]) -> bool:
    """Return whether a job may reach photos that its sender does not mean."""
    if undo_term := UNDO_TERMS.get(action):
        return {undo_term, "ids", "id"}.isdisjoint(term_names)
    # JSON.stringify drops a term whose value is undefined.
    return action in _NEED_A_TERM and not term_names
