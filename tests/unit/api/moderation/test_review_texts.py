"""Review shows every text that an end user can write."""

import json
import re
from pathlib import Path

import pytest

import photo_pipeline
from photo_pipeline.api.access.end_users.permissions import WRITABLE
from photo_pipeline.domain.values.moderation import Gate, Moderation
from photo_pipeline.domain.values.texts.fields import (
    EDITABLE,
    EDITABLE_DETAILS,
    TAKEN_AT,
    TextLayers,
)
from photo_pipeline.domain.views.review_item import review_item
from photo_pipeline.runtime.urls.public_url import UNKNOWN
from support.fakes.site import FakeSite, fake_site  # noqa: F401
from support.pipeline import make_photo

pytestmark = pytest.mark.mongodb


FACTS = Path(photo_pipeline.__file__).parent / "web/page/views/review/facts.js"

FREE_TEXTS = set(EDITABLE) - {TAKEN_AT}  # the API accepts only a time there
SHOWN_ELSEWHERE = {"filename", "folder", "metadata", "sidecar"}  # a sidecar fills the other texts
NO_TEXTS = {
    "background",
    "private",
    "hidden_from_guests",
    "edit",
    "focal_point",
    "preset",
    "batch",
    TAKEN_AT,
}


def test_web_ui_lists_every_writable_text() -> None:
    (listed,) = re.findall(r"const TEXTS = (\[.*?\]);", FACTS.read_text(), re.DOTALL)
    shown = {*json.loads(listed), *EDITABLE_DETAILS}  # it shows all of `details`
    assert shown == FREE_TEXTS
    assert shown == WRITABLE - SHOWN_ELSEWHERE - NO_TEXTS


async def test_review_item_has_every_writable_text(site: FakeSite) -> None:
    texts = {name: f"my {name}" for name in FREE_TEXTS} | {"keywords": ["my keyword"]}
    texts["licence"] = "https://example.org/my-licence"
    assert await site.send(site.owner, "PATCH", "/photos/{}", json=texts) == 200
    await site.report(reason="spam")
    (item,) = (await site.json("GET", "/review"))["items"]
    shown = item | item["details"]
    assert {name: shown.get(name) for name in texts} == texts


def test_review_item_has_the_texts_that_only_renditions_carry() -> None:
    texts = {name: f"my {name}" for name in ("constraints", "ai_system", "ai_system_version")}
    photo = make_photo().model_copy(update={"text_layers": TextLayers(sidecar=texts)})
    assert review_item(photo, Moderation(gate=Gate.HOLD), UNKNOWN).details == texts
