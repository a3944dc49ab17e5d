"""Reload the presets when their file changes, or when a logo or font that it names changes.

The file is polled by its path. So it makes no difference whether an editor rewrites or replaces it,
or Kubernetes swaps a symlink above it.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Final

import structlog

from photo_pipeline.detectors.inference.nsfw_files import unsafe_model_problem
from photo_pipeline.detectors.text.listed_words import unmatchable_words
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.errors import SettingsError
from photo_pipeline.roles.presets_file import PresetsFile, make_plans, read_presets_file
from photo_pipeline.runtime.health.checks import Health
from photo_pipeline.runtime.http.addresses import is_loopback
from photo_pipeline.runtime.reloading import reloading
from photo_pipeline.runtime.settings import Settings

log = structlog.get_logger()

CHECK_INTERVAL_S: Final = 1.0


@asynccontextmanager
async def following_presets_file(
    settings: Settings, health: Health | None = None
) -> AsyncIterator[Plans]:
    """Yield the presets and keep them up to date; raise SettingsError if they are invalid now.

    If the file becomes invalid later, the presets stay, and an optional check of *health* fails.
    """
    path = settings.process.presets_file
    file = read_presets_file(path)
    plans = make_plans(file)
    if _is_trial(settings):  # the default gate would hold every photo, also the user's first one
        plans.omit_default_gate_while(lambda: unsafe_model_problem() is not None)
    _log_warnings(plans)
    if path is None:
        yield plans
        return
    reloader = _Reloader(settings, plans, seen=file.digest, handled=file.digest)
    health = health or Health()
    with health.watching("presets file", reloader.check_loaded, optional=True):
        async with reloading(reloader.check, CHECK_INTERVAL_S):
            yield plans


def _is_trial(settings: Settings) -> bool:
    """Return whether the API serves only a developer's own machine, or an application's tests."""
    access = settings.access
    has_access_control = access.api_keys or access.api_keys_file or access.trusted_proxies
    is_local = is_loopback(settings.http.http_host) and not access.open_to_everybody
    return settings.is_fixture or (is_local and not has_access_control)


def _log_warnings(plans: Plans) -> None:
    for key, problem, remedy in plans.presets.warnings:
        log.warning("presets.warning", key=key, problem=problem, remedy=remedy)
    for preset, reason, entries in unmatchable_words(plans.presets):
        log.warning("presets.unmatchable_words", preset=preset, entries=entries, reason=reason)


@dataclass(slots=True)
class _Reloader:
    """Update *plans*. *seen* is the file's digest at the last check, *handled* at the last load."""

    settings: Settings
    plans: Plans
    seen: str
    handled: str

    async def check(self, signalled: bool) -> None:  # noqa: FBT001  # a callback
        """Load a changed file once two checks have seen the same content, or after SIGHUP.

        One check could see a half-written file that is valid TOML, but lacks a gate or a watermark.
        """
        file = await asyncio.to_thread(read_presets_file, self.settings.process.presets_file)
        is_settled = file.digest == self.seen
        is_new = file.digest != self.handled
        self.seen = file.digest
        should_load = signalled or (is_settled and is_new)
        if not should_load:
            return
        self.handled = file.digest
        try:
            loaded = await asyncio.to_thread(self._load, file)
            self.plans.presets = loaded.presets
        except Exception as error:  # noqa: BLE001  # a package's validators may raise anything
            log.error("presets.invalid", error=str(error))
            self.plans.load_error = str(error)
        else:
            self.plans.load_error = None
            log.info("presets.loaded", names=",".join(sorted(p.name for p in self.plans.presets)))
            _log_warnings(self.plans)

    async def check_loaded(self) -> None:
        if self.plans.load_error is not None:
            raise SettingsError(
                "the old presets are still in use, because their file cannot be loaded: "
                f"{self.plans.load_error}"
            )

    def _load(self, file: PresetsFile) -> Plans:
        if file.is_blank:  # as after a failed write
            raise SettingsError("PHOTO_PRESETS_FILE is empty; to remove all presets, add a comment")
        return make_plans(file)
