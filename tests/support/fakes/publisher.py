"""The broker in memory."""

from collections import defaultdict, deque
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from photo_pipeline.domain.messages.bodies import (
    OutcomeEvent,
    SizeMessage,
    StatusEvent,
    WorkMessage,
)
from photo_pipeline.domain.values.trace_context import Trace
from photo_pipeline.runtime.urls.public_url import PublicUrl
from support.fakes.faults import FaultInjector


@dataclass(kw_only=True)
class DeadLetter:
    body: bytes
    message_id: str | None
    headers: Mapping[str, Any]


@dataclass
class FakePublisher:
    """Work queues, outcomes and dead letters in memory; retry delays are skipped."""

    injector: FaultInjector = field(default_factory=FaultInjector)
    queues: defaultdict[str, deque[bytes]] = field(default_factory=lambda: defaultdict(deque))
    outcomes: list[OutcomeEvent] = field(default_factory=list)
    dead: defaultdict[str, list[DeadLetter]] = field(default_factory=lambda: defaultdict(list))
    delays_s: list[float] = field(default_factory=list)
    hints: list[StatusEvent] = field(default_factory=list)
    public_url: PublicUrl = field(default_factory=PublicUrl)

    async def work(
        self, message: WorkMessage, *, trace: Trace, delay_s: float | None = None
    ) -> None:
        kind = "publish" if delay_s is None else "publish retry"
        with self.injector.effect(f"{kind} {message.stage}"):
            if delay_s is not None:
                self.delays_s.append(delay_s)
            self.queues[message.stage].append(message.encode())

    async def dead_letter(
        self,
        body: bytes,
        *,
        key: str,
        message_id: str | None,
        photo_id: str | None,
        headers: Mapping[str, Any],
    ) -> None:
        with self.injector.effect("bury"):
            self.dead[key].append(DeadLetter(body=body, message_id=message_id, headers=headers))

    async def outcome(self, event: OutcomeEvent, *, trace: Trace) -> None:
        with self.injector.effect("publish outcome"):
            self.outcomes.append(event)

    async def size(self, request: SizeMessage, *, trace: Trace) -> None:
        self.queues["sizes"].append(request.encode())

    async def connected(self, timeout_s: float) -> None:
        return None

    async def status(self, *events: StatusEvent, trace: Trace) -> None:
        with self.injector.effect("publish status"):
            self.hints.extend(events)
