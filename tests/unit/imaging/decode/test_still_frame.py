"""Stills of an animation that fades in show its picture."""

import io

import pytest
from PIL import Image, ImageStat

from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.pipeline.stages.resize import STAGE
from support.pictures import save

PICTURE = Image.linear_gradient("L").resize((120, 80)).convert("RGB")
BLACK = Image.new("RGB", PICTURE.size)
FADE_IN = [Image.blend(BLACK, PICTURE, step / 4) for step in range(5)]


def animation(frames: list[Image.Image], format_: str = "GIF") -> bytes:
    return save(frames[0], format_, save_all=True, append_images=frames[1:], duration=100)


def brightness(image: Image.Image) -> float:
    return ImageStat.Stat(image.convert("L")).mean[0]


@pytest.mark.parametrize("format_", ["GIF", "PNG", "WEBP", "AVIF"])
def test_plain_first_frame_gives_way_to_the_clearest(format_: str) -> None:
    data = animation([*FADE_IN, *FADE_IN[-2::-1]], format_)  # it fades out again
    assert brightness(open_upright(data)) == pytest.approx(brightness(PICTURE), abs=4)


def test_first_frame_with_a_picture_stays() -> None:
    still = open_upright(animation(FADE_IN[1:]))
    assert brightness(still) == pytest.approx(brightness(FADE_IN[1]), abs=4)


def test_animation_of_plain_frames_keeps_its_first() -> None:
    frames = [Image.new("RGB", (20, 20), colour) for colour in ("red", "blue")]
    assert open_upright(animation(frames)).getpixel((0, 0)) == (255, 0, 0)


def test_damaged_last_frame_is_not_chosen() -> None:
    still = open_upright(animation(FADE_IN)[:-200])
    assert brightness(still) == pytest.approx(brightness(FADE_IN[3]), abs=4)


@pytest.mark.parametrize(("explicit", "expected"), [({}, PICTURE), ({"animation": "first"}, BLACK)])
def test_preset_can_ask_for_the_first_frame(
    explicit: dict[str, str], expected: Image.Image
) -> None:
    table = {"sizes": [], "renditions": [{"name": "still", "width": 60, **explicit}]}
    presets = make_presets({"site": {"resize": table}}, {"resize": STAGE})
    parameters = STAGE.typed(presets.named("site").stages["resize"])
    (still,) = STAGE.transform({"original": animation(FADE_IN)}, parameters).pictures
    shown = Image.open(io.BytesIO(still.data))
    assert brightness(shown) == pytest.approx(brightness(expected), abs=4)
