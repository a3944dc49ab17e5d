"""Decide which jobs need a confirmation.

A client confirms a job by creating it paused, and then starting it. The selection of photos refuses
to select all of them unconfirmed, so ``may_select_all`` lists only the exceptions.

*to* is the new preset of a job.
"""

from collections.abc import Collection
from typing import Final

from photo_pipeline.domain.rules.runs.job import JobAction

UNDO_TERMS: Final = {JobAction.RESTORE: "deleted_by_job", JobAction.UNHIDE: "hidden_by_job"}
_ID_TERMS: Final = ("ids", "id")


def may_select_all(action: JobAction, to: str | None) -> bool:
    """Return whether a job needs no confirmation for all photos."""
    return action is JobAction.REPROCESS and not to


def may_undo_too_much(action: JobAction, term_names: Collection[str]) -> bool:
    """Return whether a job also undoes takedowns that its sender may not mean."""
    undo_term = UNDO_TERMS.get(action)
    return undo_term is not None and {undo_term, *_ID_TERMS}.isdisjoint(term_names)


def may_replace_any_preset(to: str | None, term_names: Collection[str]) -> bool:
    """Return whether a job must confirm that it also ends presets which it does not name."""
    names_no_preset = {"preset", *_ID_TERMS}.isdisjoint(term_names)
    return bool(to) and names_no_preset
