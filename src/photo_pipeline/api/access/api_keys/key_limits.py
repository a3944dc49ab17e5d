"""Parse the limits of an API key, such as ``preset=community max_per_day=1000``."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, fields
from functools import partial
from typing import TYPE_CHECKING, Final, Self

from photo_pipeline.domain.values.names import DEFAULT_PRESET, NAME, OWN_PRESETS, VISITOR
from photo_pipeline.runtime.text.user_input import find_word, parse_word

if TYPE_CHECKING:  # the command `key` would wait for the import of all presets
    from photo_pipeline.domain.presets.preset import Preset, Presets

SHOWN: Final = "shown"


@dataclass(frozen=True, slots=True)
class KeyLimits:
    """The limits of a key; None means no limit.

    ``preset`` is the only preset that the key may use, or OWN_PRESETS. ``max_per_day`` counts
    photos. With the ``view`` VISITOR, the key reads only what is public. If ``owners`` is SHOWN,
    that includes the owner of each photo.
    """

    preset: str | None = None
    max_per_day: int | None = None
    view: str | None = None
    owners: str | None = None

    def __post_init__(self) -> None:
        if self.owners and not self.view:  # the key would read everything, against its purpose
            raise ValueError(f"owners={SHOWN} needs view={VISITOR}")

    @property
    def default_preset(self) -> str:
        """The preset of the uploads and tokens that name none."""
        if self.preset is None or self.preset == OWN_PRESETS:
            return DEFAULT_PRESET
        return self.preset

    def allowed_presets(self, presets: Presets) -> list[Preset]:
        """Return those of *presets* that the key may upload with."""
        if self.preset is None:
            return list(presets)
        if self.preset == OWN_PRESETS:
            return [each for each in presets if each.name in presets.own_names]
        name = find_word(self.preset, [each.name for each in presets])  # None if it was removed
        return [each for each in presets if each.name == name]

    @classmethod
    def parse(cls, terms: Iterable[str]) -> Self:
        """Parse terms of the form ``NAME=VALUE``, or raise ValueError."""
        limits: dict[str, str | int] = {}
        for term in terms:
            raw_name, _, value = term.partition("=")
            try:
                name = parse_word(raw_name, _PARSERS)
            except ValueError as error:
                raise ValueError(f"the limit {error}") from None
            if not value or name in limits:
                raise ValueError(f"{name} must have one value")
            limits[name] = _PARSERS[name](value)
        return cls(**limits)  # type: ignore[arg-type]  # _PARSERS ensures the types

    def terms(self) -> Iterator[str]:
        """Yield the limits as ``parse`` reads them."""
        for field in fields(self):
            if (value := getattr(self, field.name)) is not None:
                yield f"{field.name}={value}"


def _parse_preset(value: str) -> str:
    if value != OWN_PRESETS and not NAME.fullmatch(value.lower()):
        raise ValueError("preset must be the name of a preset, or * for all your own presets")
    return value.lower()


def _parse_count(value: str) -> int:
    if not (value.isascii() and value.isdigit() and int(value) > 0):
        raise ValueError("max_per_day must be a whole number from 1 on")
    return int(value)


def _parse_only_word(name: str, word: str, value: str) -> str:
    try:
        return parse_word(value, (word,))
    except ValueError as error:
        raise ValueError(f"{name} {error}") from None


_PARSERS: Final[Mapping[str, Callable[[str], str | int]]] = {
    "preset": _parse_preset,
    "max_per_day": _parse_count,
    "view": partial(_parse_only_word, "view", VISITOR),
    "owners": partial(_parse_only_word, "owners", SHOWN),
}

UNLIMITED: Final = KeyLimits()
