"""The summary of a photo in lists."""

from photo_pipeline.domain.photo import DETECT
from photo_pipeline.domain.views.summary import summary
from support.pipeline import make_photo


def test_summary_lists_the_top_labels() -> None:
    photo = make_photo([DETECT])
    assert summary(photo).labels == []  # detection has not run yet
    found = [
        {"name": name, "score": score}
        for name, score in (("Egyptian cat", 0.6), ("tabby", 0.2), ("lynx", 0.16))
    ]
    detected = photo.stages[DETECT].model_copy(update={"facts": {"labels": found}})
    photo = photo.model_copy(update={"stages": {**photo.stages, DETECT: detected}})
    assert summary(photo).labels == ["Egyptian cat", "tabby"]
