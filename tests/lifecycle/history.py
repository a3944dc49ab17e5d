"""Who wants a photo hidden, or deleted. Like model.py, this imports nothing from the product.

The model keeps every accepted request, and replays them. Two promises follow from that:

- The later request wins. A job counts from its creation, however late it reaches the photo.
- A job that was undone changes nothing. The photo then equals a twin whose history lacks that job.
"""

from collections.abc import Collection
from dataclasses import dataclass, replace
from itertools import count
from typing import NamedTuple

OWNER, KEY = "owner", "key"
"""Every other party is the id of a job."""

_clock = count(1)


def now() -> int:
    """Return a logical time, which is later than all before."""
    return next(_clock)


class Request(NamedTuple):
    """A request to hide or delete a photo, or one that *revokes* such requests."""

    party: str
    at: int
    revokes: bool = False
    series: int = 0  # a job and its repetitions share the time of the first
    may_be_lost: bool = False  # it is a repetition, and newer than a backup that was restored
    is_second: bool = False  # another request stood when it came

    def repeats(self, other: Request) -> bool:
        if self.series != other.series or self.at <= other.at:
            return False
        return bool(self.series) or self.party == other.party

    def overrides(self, other: Request) -> bool:
        """An owner revokes only the owner's requests."""
        is_entitled = self.party != OWNER or other.party == OWNER
        return self.revokes and is_entitled and other.at < self.at


@dataclass(frozen=True)
class History:
    """The accepted requests for one photo, in the order in which they have reached it."""

    requests: tuple[Request, ...] = ()
    shown_to_guests_at: int = 0  # the hidings up to this time do not count for guests

    @property
    def standing(self) -> list[Request]:
        """The requests that nobody has revoked."""
        standing: list[Request] = []
        for request in self.requests:
            standing = [each for each in standing if not request.overrides(each)]
            if not request.revokes:
                standing.append(request)
        return standing

    @property
    def repetitions(self) -> list[Request]:
        """The standing requests that only repeat another."""
        standing = self.standing
        return [each for each in standing if any(each.repeats(other) for other in standing)]

    @property
    def parties(self) -> set[str]:
        """Those who want the photo hidden, or deleted. A repetition is not somebody else."""
        repetitions = self.repetitions
        return {each.party for each in self.standing if each not in repetitions}

    @property
    def against_guests(self) -> list[Request]:
        return [each for each in self.standing if each.at > self.shown_to_guests_at]

    @property
    def hides_from_guests(self) -> bool:
        """Whether a job hides the photo, or a request that found it private."""
        return any(each.is_second or each.party not in (KEY, OWNER) for each in self.against_guests)

    def shown_to_guests(self) -> History:
        return replace(self, shown_to_guests_at=now())

    def plus(self, request: Request) -> History:
        if not self.standing:
            return History((*self.requests, request))
        return replace(self, requests=(*self.requests, request._replace(is_second=True)))

    def revoked(self, party: str, at: int | None = None) -> History:
        return self.plus(Request(party, at or now(), revokes=True))

    def without(self, times: Collection[int]) -> History:
        """Return the history of a twin that never got the requests with these *times*."""
        return replace(self, requests=tuple(each for each in self.requests if each.at not in times))

    def after_restore(self, saved: History) -> History:
        """Return the history after the restore of a backup that has *saved*.

        Every party stays. But ``recover`` need not know that one has repeated its request since.
        """
        doubtful = [each for each in self.repetitions if each not in saved.requests]
        requests = [
            each._replace(may_be_lost=True) if each in doubtful else each for each in self.requests
        ]
        return replace(self, requests=tuple(requests))

    def variants(self) -> list[History]:
        """Return the histories that the service may know."""
        variants = [self]
        for request in self.repetitions:
            if request.may_be_lost:
                variants += [each.without({request.at}) for each in variants]
        return variants
