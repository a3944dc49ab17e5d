"""Identify the sender of an upload, and apply its limits.

``api/access/caller.py`` compares senders, callers and actors.
"""

from dataclasses import dataclass
from typing import Final, Self

from photo_pipeline.api.access.api_keys.key_limits import UNLIMITED, KeyLimits
from photo_pipeline.api.access.caller import Caller
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.values.moderation import Gate
from photo_pipeline.domain.values.names import OWN_PRESETS
from photo_pipeline.errors import DailyLimitError, PresetNotAllowedError
from photo_pipeline.storage.mongo.access.credentials import StoredUploadUrl
from photo_pipeline.storage.mongo.access.upload_counts import MongoUploadCounts

_PERSON: Final = "person:"  # this prefix distinguishes people from API keys


@dataclass(frozen=True, slots=True)
class Sender:
    """The API key or person that uploads.

    ``name`` stays the same when a key is replaced, and is "" without access control. For an upload
    with a token, ``name`` is the issuer of the token, and ``owner`` is its end user. ``url_owner``
    is the owner for whom an upload URL was created.
    """

    name: str = ""
    limits: KeyLimits = UNLIMITED
    owner: str | None = None
    url_owner: str | None = None

    @classmethod
    def of_caller(cls, caller: Caller) -> Self:
        name = caller.name or ""
        if caller.person:
            name = f"{_PERSON}{name}"
        return cls(name, caller.limits, caller.owner)

    @classmethod
    def of_upload_url(cls, url: StoredUploadUrl) -> Self:
        """Return the sender who created *url*; the preset was already checked at that time."""
        return cls(url.sender, KeyLimits(max_per_day=url.max_per_day), url_owner=url.owner)

    @property
    def shown_name(self) -> str | None:
        """The display name of the key or person, None without access control."""
        return self.name.removeprefix(_PERSON) or None

    @property
    def limited_owner(self) -> str | None:
        """The owner whose daily limit applies. None for a key, even if its form names an owner."""
        return self.owner or self.url_owner

    @property
    def slot_holder(self) -> str:
        """The name under which the sender gets its share of the upload slots."""
        return f"{self.name}\n{self.owner}" if self.owner else self.name

    def check_replacement(self, plans: Plans, preset: Preset) -> None:
        """Raise unless the sender may replace the file of a photo that has *preset*.

        A key may replace only photos with a preset that it may upload with. An end user's
        token may also replace other photos, unless the new file would then avoid the moderation
        gate of the token's preset.
        """
        if not self.limits.preset:
            return
        fixed_preset = plans.presets.named(self.limits.default_preset)
        avoids_gate = preset.gate is Gate.OFF and fixed_preset.gate is not Gate.OFF
        if avoids_gate or not self.owner:
            self.preset(plans, preset.name)  # raises unless the sender may use it

    def preset(self, plans: Plans, name: str | None) -> Preset:
        """Return the preset *name*, by default the one that the sender may use.

        Raises UnknownPresetError, DetectionUnavailableError, PresetNotAllowedError.
        """
        presets = plans.presets
        preset = presets.named(name or self.limits.default_preset)
        if preset not in self.limits.allowed_presets(presets):
            allowed = f"the preset {self.limits.preset}"
            if self.limits.preset == OWN_PRESETS:
                allowed = f"the site's own presets: {', '.join(sorted(presets.own_names))}"
            raise PresetNotAllowedError(f"the key {self.name!r} may only upload with {allowed}")
        return plans.usable(preset)

    async def check_daily_limit(self, counts: MongoUploadCounts) -> None:
        limit = self.limits.max_per_day
        if limit is not None and await counts.today(self.name) >= limit:
            raise self._daily_limit_reached()

    async def count(self, counts: MongoUploadCounts) -> None:
        """Count a photo that is about to be accepted, or raise DailyLimitError."""
        limit = self.limits.max_per_day
        if limit is not None and not await counts.add(self.name, limit):
            raise self._daily_limit_reached()

    def _daily_limit_reached(self) -> DailyLimitError:
        return DailyLimitError.until_midnight(f"the limit of {self.limits.max_per_day} photos")
