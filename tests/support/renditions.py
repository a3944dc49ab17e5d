"""Make the results of stages without running them."""

from collections.abc import Iterable
from typing import Any

from photo_pipeline.domain.photo import Rendition, StageSlot


def slot_with(stage: str, names: Iterable[str], **facts: Any) -> StageSlot:
    """Return the results of a *stage* that has made the renditions *names*. They have no files."""
    renditions = tuple(
        Rendition(
            name=name,
            stage=stage,
            width=640,
            height=480,
            format="jpeg",
            content_type="image/jpeg",
            bytes=5,
            sha256="1" * 64,
            key=f"renditions/{name}.jpg",
            in_srcset=True,
        )
        for name in names
    )
    return StageSlot(renditions=renditions, facts=facts)
