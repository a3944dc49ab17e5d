"""What Hypothesis draws for the actions, and how often it may choose them."""

from collections.abc import Callable
from functools import wraps
from typing import Any

from hypothesis import strategies as st
from hypothesis.stateful import precondition

from lifecycle.presets import CARS, EDITED, EDITIONS, PRESETS, STRICTEST, UNCHECKED

photos = st.sampled_from(range(6))  # see ``PhotoLife.pick``
owners = st.sampled_from((0, 1))
_usual_presets = [name for name in PRESETS if name not in (STRICTEST, UNCHECKED, CARS)]
presets = st.sampled_from([*_usual_presets, EDITED, EDITED])
presets_or_own = st.sampled_from([*_usual_presets, EDITED, "", ""])
editions = st.sampled_from(EDITIONS)
recovery_presets = st.sampled_from((None, None, STRICTEST))  # for ``recover --preset``
rarely = st.sampled_from((False, False, True))


def at_most_every(steps: int) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Make an action rare: it is slow, or it would leave other actions nothing to work on."""

    def decorate(action: Callable[..., None]) -> Callable[..., None]:
        @wraps(action)
        def noted(self: Any, **arguments: Any) -> None:
            self.next_steps[action] = self.steps + steps
            action(self, **arguments)

        return precondition(lambda self: self.steps >= self.next_steps.get(action, 0))(noted)

    return decorate
