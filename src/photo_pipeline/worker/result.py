"""How the attempt to handle a message ended."""

from enum import StrEnum


class Result(StrEnum):
    """The values of the metric label `result` for attempts and events."""

    DONE = "done"  #: The stage did its work.
    REUSED = "reused"  #: An earlier run had the same results.
    REPEATED = "repeated"  #: An earlier attempt had done everything.
    OBSOLETE = "obsolete"  #: The photo is in another run, or was deleted.
    HANDLED = "handled"  #: The subscriber handled the event.
    IGNORED = "ignored"  #: The subscriber does not take such events.
    RETRYING = "retrying"  #: The attempt failed, and another one will follow.
    POSTPONED = "postponed"  #: The photo did not cause the failure, so no attempt is used up.
    FAILED = "failed"  #: The attempt failed permanently.
    UNHANDLED = "unhandled"  #: The failure could not be recorded, but there is a dead letter.
    RETURNED = "returned"  #: The failure could not be handled, so the message was requeued.
