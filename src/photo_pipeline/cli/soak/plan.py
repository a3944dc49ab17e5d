"""Plan the uploads and faults of a soak test; no I/O."""

import random
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Final, override

from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.text.user_input import split_list

PHOTOS_PER_S: Final = 2.0
"""The upload rate. Two cores can process about this many photos despite constant restarts, so some
photos are in progress at every fault."""
MIN_DURATION_S: Final = 15.0  # uploads last long enough for every kind of fault and its recovery

WORKER_FAULT_INTERVAL_S: Final = 2.5  # about the restart time of a role, so some are always down
SERVER_FAULT_INTERVAL_S: Final = 20.0  # longer than RabbitMQ's restart of 3 to 15 s
MAX_SLOT_OFFSET: Final = 0.6  # a fault begins within the first 60 % of its time slot

MONGO: Final = "mongo"
BROKER: Final = "broker"
WORKERS: Final = "workers"
S3: Final = "s3"
KINDS: Final = (WORKERS, BROKER, MONGO, S3)


class FaultKind(StrEnum):
    """A kind of fault."""

    KILL = "kill"  #: SIGKILL, and a restart later
    STALL = "stall"  #: SIGSTOP, and SIGCONT later
    DISCONNECT = "disconnect"  #: the broker closes every connection


_WORKER_ACTIONS: Final = (FaultKind.KILL, FaultKind.KILL, FaultKind.KILL, FaultKind.STALL)
_WORKER_STALLS_S: Final = (1.0, 3.0, 8.0, 40.0)
"""During the longest stall, RabbitMQ misses three heartbeats of 10 s and redelivers the photo to
another worker. The stalled worker then resumes the same photo."""
_SERVER_FAULTS_S: Final[Mapping[str, Mapping[FaultKind, Sequence[float]]]] = {
    BROKER: {
        FaultKind.KILL: (0.0, 2.0, 20.0),  # 20 s exceeds the timeout of publishers
        FaultKind.STALL: (1.0, 3.0, 8.0),  # 8 s exceeds the timeout of publisher confirms
        FaultKind.DISCONNECT: (0.0,),
    },
    MONGO: {
        FaultKind.KILL: (0.0, 2.0, 6.0),
        FaultKind.STALL: (1.0, 3.0, 8.0),  # 8 s exceeds the timeout of operations
    },
    S3: {
        FaultKind.KILL: (0.0, 2.0, 6.0),  # 6 s, plus 18 s for the restart, outlasts all retries
        FaultKind.STALL: (1.0, 3.0, 8.0),
    },
}
"""The possible durations of each server's faults, in seconds."""


@dataclass(frozen=True, slots=True, order=True)
class Fault:
    """A fault that hits *target* at *at_s* seconds after the first upload, for *for_s* seconds.

    A killed server is started again after *for_s*; a worker is restarted by its supervisor.
    """

    at_s: float
    target: str
    action: FaultKind
    for_s: float = 0.0

    @override
    def __str__(self) -> str:
        match self.action:
            case FaultKind.KILL if self.for_s:
                return f"kill -9 {self.target}, restart after {self.for_s:g} s"
            case FaultKind.KILL:
                return f"kill -9 {self.target}"
            case FaultKind.STALL:
                return f"suspend {self.target} for {self.for_s:g} s"
            case FaultKind.DISCONNECT:
                return f"close all connections of {self.target}"


@dataclass(frozen=True, slots=True)
class Plan:
    """A test plan: *photos* uploads, spread evenly over *duration_s*, and the faults in order.

    *kinds* are the kinds of targets that the user has chosen.
    """

    seed: int
    kinds: tuple[str, ...]
    photos: int
    duration_s: float
    faults: tuple[Fault, ...]

    def lines(self) -> Iterator[str]:
        yield f"seed {self.seed}: {self.photos} photos in {self.duration_s:g} s"
        for fault in self.faults:
            yield f"{fault.at_s:7.1f} s  {fault}"


def parse_kinds(text: str | None, *, s3: bool) -> frozenset[str]:
    """Parse the list in ``--kill``; None means all kinds, and an empty list means no faults.

    Raises SettingsError that lists the known kinds. Without *s3* there is no S3 server.
    """
    known = KINDS if s3 else tuple(kind for kind in KINDS if kind != S3)
    kinds = frozenset(known if text is None else split_list(text))
    if S3 in kinds and not s3:
        raise SettingsError("--kill: s3 needs --s3, which stores the photos there")
    if unknown := kinds.difference(known):
        raise SettingsError(
            f"--kill: unknown target {', '.join(sorted(unknown))}; known: {', '.join(known)}"
        )
    return kinds


def make_plan(*, photos: int, kinds: Collection[str], seed: int, workers: Sequence[str]) -> Plan:
    """Return the plan of *seed*, which is the same on every machine.

    Every chosen kind of target gets at least one fault. Every fault ends before the uploads do.
    """
    duration_s = max(MIN_DURATION_S, photos / PHOTOS_PER_S)
    faults: list[Fault] = []
    for kind in kinds:
        # Seed each kind separately, so that omitting one kind does not change the other faults.
        rng = random.Random(f"{seed} {kind}")  # noqa: S311  # repeatable
        if kind == WORKERS:
            faults += _worker_faults(rng, duration_s, workers)
        else:
            faults += _server_faults(rng, duration_s, kind)
    return Plan(seed, tuple(sorted(kinds)), photos, duration_s, tuple(sorted(faults)))


def _worker_faults(
    rng: random.Random, duration_s: float, workers: Sequence[str]
) -> Iterator[Fault]:
    for at_s in _times(rng, duration_s, WORKER_FAULT_INTERVAL_S):
        target = rng.choice(workers)
        action = rng.choice(_WORKER_ACTIONS)
        for_s = _choose(rng, _WORKER_STALLS_S, duration_s - at_s)
        yield Fault(at_s, target, action, for_s if action is FaultKind.STALL else 0.0)


def _server_faults(rng: random.Random, duration_s: float, server: str) -> Iterator[Fault]:
    durations_s = _SERVER_FAULTS_S[server]
    for number, at_s in enumerate(_times(rng, duration_s, SERVER_FAULT_INTERVAL_S)):
        # The first fault is a kill. Afterwards, a kill is twice as likely as each other action.
        actions = (FaultKind.KILL, *durations_s.keys())
        action = FaultKind.KILL if number == 0 else rng.choice(actions)
        yield Fault(at_s, server, action, _choose(rng, durations_s[action], duration_s - at_s))


def _times(rng: random.Random, duration_s: float, interval_s: float) -> Iterator[float]:
    """Divide *duration_s* into slots of about *interval_s*, and yield a random time in each."""
    count = max(1, int(duration_s / interval_s))
    slot_s = duration_s / count
    for number in range(count):
        offset = rng.uniform(0, MAX_SLOT_OFFSET)
        yield round((number + offset) * slot_s, 1)


def _choose(rng: random.Random, durations_s: Sequence[float], max_s: float) -> float:
    """Return a random duration of at most *max_s*, or the first duration if none is that short."""
    fitting_s = [each for each in durations_s if each <= max_s]
    return rng.choice(fitting_s or [durations_s[0]])
