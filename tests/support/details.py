"""Photos with main tags and details, and the ones that a deletion selects."""

from typing import Any

from photo_pipeline.domain.photo import DETECT, RESIZE, Photo, StageSlot
from photo_pipeline.domain.values.search.terms import IndexedFacts
from support.pipeline import make_photo


def tagged_photo(main: str, *details: str, label: str | None = None, **fields: Any) -> Photo:
    """Return a photo with the facts and search terms that detection stores."""
    tags: list[dict[str, Any]] = [{"name": main, "score": 0.9}]
    tags += [{"name": name, "score": 0.5, "detail": True} for name in details]
    facts = {"tags": tags, "labels": [{"name": label, "score": 0.6}] if label else []}
    stages = {RESIZE: StageSlot(), DETECT: StageSlot(facts=facts)}
    return make_photo((RESIZE, DETECT), stages=stages, found=IndexedFacts.of(facts), **fields)


def tagged_photos() -> dict[str, Photo]:
    """Return new photos by name. Each has the tag ``window``."""
    return {
        "detail": tagged_photo("dog", "window", "wine glass"),
        "subject": tagged_photo("window", "chair"),
        "caption": tagged_photo("dog", "window", caption="At the window"),
        "label": tagged_photo("cat", "window", label="window"),
        "prefix": tagged_photo("windmill", "window"),
    }


DELETED: tuple[tuple[dict[str, Any], set[str]], ...] = (
    ({"label": "window"}, {"subject", "label"}),
    ({"label": "ventana"}, {"subject", "label"}),
    ({"label": ["window", "dog"]}, {"detail", "subject", "caption", "label"}),
    ({"label": ["window", "dog"], "match": "all"}, set()),
    ({"label": ["window", "cat"], "match": "all"}, {"label"}),
    ({"label": "window", "q": "jpg -cat"}, {"subject"}),
    ({"q": "window"}, {"subject", "caption", "label"}),
    ({"q": "windows"}, {"subject", "caption", "label"}),
    ({"q": "ventana"}, {"subject", "label"}),
    ({"q": "wind"}, {"subject", "caption", "label", "prefix"}),
    ({"q": "glass"}, set()),
    ({"q": "dog window"}, {"caption"}),
    ({"q": "dog"}, {"detail", "caption"}),
    ({"q": "dog -wine"}, {"caption"}),
    ({"q": "window -chair"}, {"caption", "label"}),
)
"""The terms of deletions, each with the names of the ``tagged_photos`` that it selects."""
