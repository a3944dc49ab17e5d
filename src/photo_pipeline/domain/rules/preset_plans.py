"""Check presets against the installed stages, and predict renditions."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Any

from pydantic import ValidationError

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import Preset, Presets, is_usual
from photo_pipeline.domain.values.moderation import Gate
from photo_pipeline.domain.values.stage import Stage
from photo_pipeline.errors import DetectionUnavailableError


class Plans:
    """All presets, and the stages that run them.

    A reload or a downloaded model changes ``presets``, so callers must not keep a reference to it.
    """

    def __init__(self, presets: Presets, stages: Mapping[str, Stage[Any]]) -> None:
        self.load_error: str | None = None  # why the last reload has failed, if it has
        self._presets = presets
        self._stages = stages
        self._lacks_model: Callable[[], bool] | None = None

    @property
    def presets(self) -> Presets:
        if self._lacks_model and self._lacks_model():
            return self._presets.without_default_gate
        self._lacks_model = None  # looking for the model takes a millisecond
        return self._presets

    @presets.setter
    def presets(self, presets: Presets) -> None:
        self._presets = presets

    def omit_default_gate_while(self, lacks_model: Callable[[], bool]) -> None:
        """Give no preset the default gate, until *lacks_model* returns False for the first time."""
        self._lacks_model = lacks_model

    @property
    def pipeline(self) -> tuple[str, ...]:
        return tuple(self._stages)

    def stages_of(self, preset: Preset) -> tuple[str, ...]:
        """Return the stages of *preset* in order.

        A "usual" stage, such as a built-in stage, runs even if the preset does not name it, unless
        the preset leaves it out explicitly.
        """
        return tuple(
            name
            for name, stage in self._stages.items()
            if name in preset.stages or (is_usual(name, stage) and name not in preset.left_out)
        )

    def draws_attribution(self, preset: Preset) -> bool:
        """Return whether a stage of *preset* uses each photo's creator, copyright or year."""
        for name, values in preset.stages.items():
            stage = self._stages.get(name)
            if stage and stage.needs_attribution(stage.typed(values)):
                return True
        return False

    def has_stages_of(self, photo: Photo) -> bool:
        """Return whether all stages of *photo* are still installed."""
        return all(name in self._stages for name in photo.pipeline)

    def picture_stages(self, photo: Photo) -> Iterator[tuple[Stage[Any], Any]]:
        """Yield each stage that makes pictures of *photo*, with its parameters."""
        for name in photo.pipeline:
            if stage := self._stages.get(name):
                # Other versions of the service may have stored parameters that are invalid now.
                with suppress(ValidationError):
                    parameters = stage.typed(photo.preset.stages.get(name, {}))
                    if stage.writes(parameters):
                        yield stage, parameters

    def usable(self, preset: Preset) -> Preset:
        """Return *preset*; raise DetectionUnavailableError if its gate lacks a detector."""
        if preset.gate is Gate.OFF:
            return preset
        for stage, detector in self.judges(preset):
            reason = stage.missing().get(detector)
            if reason is not None:
                raise DetectionUnavailableError(
                    f"the gate of preset {preset.name!r} needs the detector {detector}: {reason}"
                )
        return preset

    def judges(self, preset: Preset) -> Iterator[tuple[Stage[Any], str]]:
        """Yield each stage that the gate of *preset* relies on, with its detector."""
        for name in self.stages_of(preset):
            stage = self._stages[name]
            parameters = stage.typed(preset.stages.get(name, {}))
            detector = stage.judge(parameters)
            if detector is not None:
                yield stage, detector

    def renditions(self, photo: Photo) -> Iterator[str]:
        """Yield the name of every rendition that *photo* will have when it is done."""
        for stage, parameters in self.picture_stages(photo):
            yield from stage.writes(parameters)
