"""Find out whether the workers can run the checks that a gate needs, before a job starts a run."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass

from photo_pipeline.domain.messages.search import AskSearch, SearchRequest
from photo_pipeline.domain.photo import DETECT
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.presets.stored import StoredStages, checks_text, has_rules
from photo_pipeline.domain.values.facts.detect import CODES, TEXT, UNSAFE
from photo_pipeline.domain.values.moderation import Gate
from photo_pipeline.errors import SearchSlowError, SearchUnavailableError
from photo_pipeline.runtime.health.checks import FailedCheck


@dataclass(frozen=True, slots=True)
class GateProblems:
    """*missing_detectors* returns what the running workers of ``detect`` have reported."""

    missing_detectors: Callable[[], Awaitable[Sequence[FailedCheck]]]
    ask_search: AskSearch

    async def __call__(self, preset: Preset) -> str | None:
        """Return why a check of *preset* cannot run, or None.

        Raises SearchSlowError, which makes the job wait.
        """
        if preset.gate is Gate.OFF:
            return None
        needed = _needed_detectors(preset.stages)
        for missing in await self.missing_detectors():
            if missing.check in needed:
                return f"the detector {missing.check!r} cannot run: {missing.reason}"
        if not has_rules(preset.stages):
            return None
        try:
            await self.ask_search(SearchRequest(phrases=("a photo",)))
        except SearchSlowError:
            raise
        except SearchUnavailableError as error:
            return f"the rules cannot be checked: {error.message}"
        return None


def _needed_detectors(stages: StoredStages) -> set[str]:
    """Return the detectors without which a gate holds every photo."""
    needed = {UNSAFE}
    if has_rules(stages):
        needed.add("tags")  # rules use its model
    if stages.get(DETECT, {}).get("review_codes"):
        needed.add(CODES)
    if checks_text(stages):
        needed.add(TEXT)
    return needed
