"""Decide which jobs need a confirmation on a site with safeguards.

A client confirms a job by creating it paused, and then starting it. The selection of photos refuses
to select all of them unconfirmed, so this module lists only the exceptions.
"""

from collections.abc import Collection
from typing import Final

from photo_pipeline.domain.runs.job import JobAction

UNDO_TERMS: Final = {JobAction.RESTORE: "deleted_by_job", JobAction.UNHIDE: "hidden_by_job"}
_EXEMPT_IN_0_8: Final = (JobAction.REPROCESS, JobAction.ARCHIVE, JobAction.READ_METADATA)


def may_select_all(action: JobAction, to: str | None, *, has_safeguards_0_9: bool) -> bool:
    """Return whether a job needs no confirmation for all photos. *to* is its new preset."""
    if has_safeguards_0_9:
        return action is JobAction.REPROCESS and not to
    return action in _EXEMPT_IN_0_8


def may_undo_too_much(action: JobAction, term_names: Collection[str]) -> bool:
    """Return whether a job also undoes takedowns that its sender may not mean."""
    undo_term = UNDO_TERMS.get(action)
    return undo_term is not None and {undo_term, "ids", "id"}.isdisjoint(term_names)
