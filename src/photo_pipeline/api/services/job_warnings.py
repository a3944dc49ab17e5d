"""Warn when a job that reprocesses will not apply what the presets file says."""

from collections.abc import Sequence

from photo_pipeline.api.services import Services
from photo_pipeline.domain.rules.index_keys import preset_key
from photo_pipeline.domain.values.status import NOT_DELETED
from photo_pipeline.runtime.text.user_input import find_word
from photo_pipeline.storage.photos import Selection


async def reprocessing_warnings(
    services: Services, *, to: str | None, selected_presets: Sequence[str] | None
) -> list[str]:
    """Return the warnings for a new job.

    *selected_presets* are the values of its term ``preset``, or None if it may select any preset.
    """
    warnings = []
    if error := services.plans.load_error:
        warnings.append(f"the presets file is not loaded, so the old presets are in use: {error}")
    if to:  # the photos lose their stored presets
        return warnings
    counts = services.all_stores.photos.counts
    names = await counts.preset_names()
    if selected_presets is not None:
        names = [name for name in names if find_word(name, selected_presets)]
    known = {preset.name for preset in services.plans.presets}
    for name in names:
        if name in known:
            continue
        selection = Selection(statuses=NOT_DELETED, keys=((preset_key(name),),))
        count = await counts.selected(selection)  # None if counting takes too long
        if count != 0:
            warnings.append(
                f"the presets file lacks the preset {name!r} of {_photos(count)}, "
                "so no change of the file reaches them; "
                f"add that preset to the file, or run reprocess --preset {name} --to NAME"
            )
    return warnings


def _photos(count: int | None) -> str:
    if count is None:
        return "many photos"
    return "1 photo" if count == 1 else f"{count:,} photos"
