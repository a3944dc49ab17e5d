"""How the attempt to handle a message ended."""

from enum import StrEnum


class AttemptResult(StrEnum):
    """The values of the metric label `result` for attempts and events."""

    DONE = "done"  #: The stage did its work.
    REUSED = "reused"  #: The stage reused the results of an earlier run.
    REPEATED = "repeated"  #: An earlier attempt had already completed the work.
    OBSOLETE = "obsolete"  #: The photo has since been reprocessed or deleted.
    HANDLED = "handled"  #: The subscriber handled the event.
    IGNORED = "ignored"  #: The subscriber does not handle this type of event.
    RETRYING = "retrying"  #: The attempt failed, and another one will follow.
    POSTPONED = "postponed"  #: The photo did not cause the failure, so no attempt is used up.
    FAILED = "failed"  #: The attempt failed permanently.
    UNHANDLED = "unhandled"  #: The failure could not be recorded, but there is a dead letter.
    RETURNED = "returned"  #: The failure could not be handled, so the message was requeued.
