"""Choose the pictures that a step gets, in the child process."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

from photo_pipeline.domain.rules.detection_inputs import input_names
from photo_pipeline.domain.values.pictures.decoding import DecoderVersion
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.imaging.decode.legacy import decoding_as
from photo_pipeline.imaging.decode.narrow_palette import with_wide_palette


@contextmanager
def step_inputs(
    step: Mapping[str, Any], reads: Sequence[str], available: Mapping[str, bytes]
) -> Iterator[dict[str, bytes]]:
    """Yield the *available* pictures that the stage *reads*, with the step's edit applied.

    Run the stage inside the block, where the step's decoder version applies.
    """
    names = input_names(step["stage"], reads, available)
    inputs = {name: available[name] for name in names if name in available}
    version = DecoderVersion(step["decoder_version"])
    with decoding_as(version):
        if version >= DecoderVersion.WIDE_PALETTES and ORIGINAL in inputs:
            inputs[ORIGINAL] = with_wide_palette(inputs[ORIGINAL])
        if step.get("edit") and ORIGINAL in inputs:
            from photo_pipeline.pipeline.transforms.resize import edited_original  # noqa: PLC0415  # NumPy

            inputs[ORIGINAL] = edited_original(inputs[ORIGINAL], PhotoEdit(**step["edit"]))
        yield inputs
