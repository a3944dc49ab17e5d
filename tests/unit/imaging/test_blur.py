"""Faces in public renditions are blurred: nothing of them is left, and nothing else changes."""

import io
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import cache
from typing import Any, Final

import numpy as np
import pytest
from PIL import Image, ImageDraw, ImageFilter, ImageOps
from pydantic import ValidationError

from photo_pipeline.detectors import faces_to_blur
from photo_pipeline.detectors.faces import FACES
from photo_pipeline.detectors.faces_to_blur import THOROUGH, THOROUGH_FACES, faces_to_hide
from photo_pipeline.detectors.inference.problems import ModelUnavailableError
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.values.stage import ORIGINAL, PLACEHOLDER, Box, Output
from photo_pipeline.domain.views.document import status_document
from photo_pipeline.errors import BlurUnavailableError, InvalidPresetError
from photo_pipeline.imaging.blur import hide
from photo_pipeline.imaging.checks.difference import ssim
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.imaging.modes import on_grey
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.stages.detect import STAGE, DetectParameters, detect
from photo_pipeline.pipeline.stages.resize import ResizeParameters, resize
from photo_pipeline.pipeline.stages.watermark import WatermarkParameters, watermark
from support.paths import ROOT
from support.pictures import gaussian_noise, raw_png, save
from support.pipeline import make_photo

pytestmark = pytest.mark.slow

FACE: Final[Box] = (0.35, 0.11, 0.18, 0.23)
"""The astronaut's face, estimated from the picture."""
JPEG_NOISE: Final = 20
"""Encoding again as JPEG of quality 82 changes a pixel by this many levels at most."""


@cache
def renditions(photo: str) -> Mapping[str, bytes]:
    original = (ROOT / "samples" / photo).read_bytes()
    return {p.name: p.data for p in resize({ORIGINAL: original}, ResizeParameters()).pictures}


def blurred(inputs: Mapping[str, bytes], *names: str, **parameters: Any) -> Output:
    wanted = {"detectors": ("faces",), "blur_faces": names, "rendition": names[0], **parameters}
    return detect(inputs, DetectParameters(**wanted))


@cache
def blurred_sample(photo: str, *names: str) -> Output:
    return blurred(renditions(photo), *names)


@cache
def faces_in_sample(photo: str, name: str, turns: int) -> tuple[Box, ...]:
    """Return the faces to hide in the rendition *name*, after quarter turns to the left."""
    image = open_upright(renditions(photo)[name]).rotate(90 * turns, expand=True)
    return faces_to_hide(image, 0.6).faces


def head() -> Image.Image:
    """Return the top of the astronaut's photo, which is searched in less than half the time."""
    return open_upright(renditions("astronaut.jpg")["640"]).crop((0, 0, 512, 224))


def pixels(image: Image.Image | bytes) -> np.ndarray[Any, np.dtype[np.int16]]:
    return np.asarray(open_upright(image) if isinstance(image, bytes) else image, np.int16)


def part(image: Image.Image, box: Box) -> Image.Image:
    left, top, width, height = box
    across, down = image.size
    corners = (left * across, top * down, (left + width) * across, (top + height) * down)
    return image.crop(tuple(map(round, corners)))


def overlap(one: Sequence[float], other: Sequence[float]) -> float:
    """Return intersection over union."""
    sides = [
        max(0, min(one[n] + one[n + 2], other[n] + other[n + 2]) - max(one[n], other[n]))
        for n in (0, 1)
    ]
    common = sides[0] * sides[1]
    return common / (one[2] * one[3] + other[2] * other[3] - common)


def noise(size: tuple[int, int], mode: str = "RGB") -> Image.Image:
    return gaussian_noise(size, 200).convert(mode)


@pytest.mark.parametrize("photo", ["astronaut.jpg", "photographer-gray.jpg"])
def test_no_face_is_found_in_the_blurred_copy(photo: str) -> None:
    given = renditions(photo)
    names = ("640", "320")  # the photos have 512 px: larger renditions are the same picture
    output = blurred_sample(photo, *names)
    assert [p.name for p in output.pictures] == [f"{name}-blurred" for name in names]
    for name, picture in zip(names, output.pictures, strict=True):
        before, after = open_upright(given[name]), open_upright(picture.data)
        assert after.size == before.size == (picture.width, picture.height)
        original = faces_in_sample(photo, name, 0)
        assert output.facts["blurred"][name] == len(original) >= 1
        again = [face["box"] for face in FACES.detect(after, {"score": 0.5})["faces"]]
        again += faces_to_hide(after, 0.6).faces
        assert not [one for one in again for other in original if overlap(one, other) > 0.1], name


def test_the_face_has_no_detail_left() -> None:
    before = open_upright(renditions("astronaut.jpg")["640"])
    picture, _ = blurred_sample("astronaut.jpg", "640", "320").pictures
    after = open_upright(picture.data)
    face, hidden = part(before, FACE), part(after, FACE)
    edges = [
        float(pixels(image.convert("L").filter(ImageFilter.FIND_EDGES))[2:-2, 2:-2].mean())
        for image in (face, hidden)
    ]
    assert edges[1] < edges[0] / 5
    alike = ssim(*(np.asarray(image, np.float32)[None] for image in (face, hidden)))
    assert float(alike[0]) < 0.6
    # The mean colours stay, so that the region blends in.
    means = [pixels(image).mean((0, 1)) for image in (face, hidden)]
    assert np.abs(means[0] - means[1]).max() < 15


def test_only_the_region_of_the_face_changes() -> None:
    given = renditions("astronaut.jpg")["640"]
    picture, _ = blurred_sample("astronaut.jpg", "640", "320").pictures
    moved = np.abs(pixels(picture.data) - pixels(given)).max(-1)
    left, top, width, height = (round(share * 512) for share in FACE)
    around = np.ones_like(moved, bool)
    rows = slice(max(0, top - height // 2), top + height * 3 // 2)
    around[rows, left - width // 2 : left + width * 3 // 2] = False
    assert moved[around].max() <= JPEG_NOISE
    assert moved[~around].max() > 100


def test_a_lossless_rendition_keeps_every_other_pixel() -> None:
    given = save(head())
    (picture,) = blurred({"640": given}, "640").pictures
    assert picture.format == "png"
    expected = open_upright(given)
    hide(expected, faces_to_hide(expected, 0.6).faces)
    assert picture.data != given
    assert np.array_equal(pixels(picture.data), pixels(expected))


@pytest.mark.parametrize("position", [(205, 245), (240, 120)], ids=["the middle", "the soft edge"])
def test_pixels_depend_only_on_the_mean_of_their_cell(position: tuple[int, int]) -> None:
    """Whatever is shuffled inside of the cells, the result is the same to the byte."""
    box = (0.25, 0.25, 0.25, 0.25)
    # The ellipse begins at row 96 and column 112. Cells have 133 rows and 128 columns.
    one = noise((640, 640))
    levels = np.asarray(one).copy()
    inside = tuple(slice(start, start + 4) for start in position)
    levels[inside] = levels[inside].reshape(16, 3)[::-1].reshape(4, 4, 3)
    other = Image.fromarray(levels)
    assert one.tobytes() != other.tobytes()
    for image in (one, other):
        hide(image, [box])
    assert one.tobytes() == other.tobytes()


def test_the_edge_continues_the_colours_around_it() -> None:
    """A dark head on a bright wall has no outline afterwards."""
    image = Image.new("RGB", (400, 400), (200, 190, 180))
    ImageDraw.Draw(image).ellipse((138, 112, 262, 278), fill=(40, 30, 20))
    hide(image, [(0.4, 0.375, 0.2, 0.25)])
    assert np.abs(np.diff(pixels(image), axis=1)).max() < 20
    assert pixels(image)[200, 200].max() < 100


def test_the_ellipse_covers_the_box_and_little_more() -> None:
    before = noise((400, 300))
    after = before.copy()
    hide(after, [(0.4, 0.4, 0.2, 0.3)])
    changed = (pixels(after) != pixels(before)).any(-1)
    assert changed[120:210, 160:240].mean() > 0.97  # by chance, some are what they were
    assert not changed[:74].any()
    assert not changed[238:].any()
    assert not changed[:, :123].any()
    assert not changed[:, 277:].any()


@pytest.mark.parametrize(
    "box",
    [
        (0.0, 0.0, 0.2, 0.2),
        (0.9, 0.9, 0.1, 0.1),
        (0.0, 0.0, 1.0, 1.0),
        (0.5, 0.5, 0.0, 0.0),
        (0.5, 0.5, 0.01, 0.01),
    ],
)
@pytest.mark.parametrize("mode", ["RGB", "RGBA"])
def test_boxes_at_the_edge_and_of_any_size(box: Box, mode: str) -> None:
    for size in ((1, 1), (3, 200), (64, 48)):
        image = noise(size, mode)
        hide(image, [box])
        assert (image.size, image.mode) == (size, mode)


def test_transparency_stays() -> None:
    image = head().convert("RGBA")
    alpha = Image.linear_gradient("L").resize(image.size).point(lambda a: max(a, 120))
    image.putalpha(alpha)
    (picture,) = blurred({"640": save(image)}, "640").pictures
    after = open_upright(picture.data)
    assert after.getchannel("A").tobytes() == alpha.tobytes()
    flat = Image.new("RGB", after.size, "grey")
    flat.paste(after, mask=after)
    assert faces_to_hide(flat, 0.4).faces == ()


def test_a_face_in_a_faint_picture_is_blurred() -> None:
    """Without its transparency, the face would be clearly visible."""
    image = head()
    image.putalpha(25)
    (picture,) = blurred({"640": save(image)}, "640").pictures
    assert faces_to_hide(open_upright(picture.data).convert("RGB"), 0.4).faces == ()


def test_a_face_drawn_by_transparency_alone_is_blurred() -> None:
    """As "colour to alpha" makes it: black ink, and no background."""
    shade = ImageOps.invert(head().convert("L"))
    ink = Image.new("RGBA", shade.size)
    ink.putalpha(shade)
    (picture,) = blurred({"640": save(ink)}, "640").pictures
    assert faces_to_hide(on_grey(open_upright(picture.data)), 0.4).faces == ()


def test_the_same_photo_gives_the_same_bytes() -> None:
    again = blurred(renditions("astronaut.jpg"), "640", "320")
    assert again == blurred_sample("astronaut.jpg", "640", "320")


def test_formats_and_encodings() -> None:
    image = head()
    webp = save(image, "WEBP", quality=80)
    (kept,) = blurred({"640": webp}, "640").pictures
    (small,) = blurred({"640": webp}, "640", blur_encoding={"quality": 30}).pictures
    (other,) = blurred({"640": webp}, "640", blur_encoding={"format": "jpeg"}).pictures
    assert (kept.format, small.format, other.format) == ("webp", "webp", "jpeg")
    assert len(small.data) < len(kept.data) * 0.7


def test_copies_have_no_text_that_may_name_people() -> None:
    texts = {"headline": "Zarah", "caption": "Zarah at work", "keywords": "Zarah; space"}
    keep = ("alt_text", "caption", "copyright", "keywords")
    metadata = {"keep": keep, "alt_text": "Zarah", "texts": texts | {"copyright": "Studio"}}
    photo = {ORIGINAL: save(head(), "JPEG")}
    (given,) = resize(photo, ResizeParameters(sizes=(320,), metadata=metadata)).pictures
    assert b"Zarah" in given.data
    (picture,) = blurred({"320": given.data}, "320").pictures
    assert b"Zarah" not in picture.data
    assert b"Studio" in picture.data


def test_an_animation_becomes_its_first_frame() -> None:
    face = head().resize((320, 140))
    moving = save(face, "WEBP", save_all=True, append_images=[face.rotate(90), face], quality=80)
    (picture,) = blurred({"320": moving}, "320").pictures
    with Image.open(io.BytesIO(picture.data)) as made:
        assert getattr(made, "n_frames", 1) == 1
    assert faces_to_hide(open_upright(picture.data), 0.3).faces == ()


def test_a_cropped_rendition_is_searched_separately() -> None:
    """Fractions of the whole photo would miss the face in it."""
    whole = head()
    card = whole.crop((100, 20, 400, 220))
    output = blurred({"640": raw_png(whole), "card": raw_png(card)}, "640", "card")
    assert output.facts["blurred"] == {"640": 1, "card": 1}
    assert faces_to_hide(open_upright(output.pictures[1].data), 0.3).faces == ()


def test_a_face_below_a_dense_watermark_is_blurred() -> None:
    """The detector misses it there, but finds it in the clean rendition."""
    given = {"1280": renditions("astronaut.jpg")["1280"]}
    dense = {"tile": {"angle": 0, "gap": 0.1}, "scale": 0.1, "opacity": 1}
    (watermarked,) = watermark(given, WatermarkParameters(renditions=("1280",), **dense)).pictures
    original = part(open_upright(watermarked.data), FACE)
    inputs = given | {watermarked.name: watermarked.data}
    output = blurred(inputs, watermarked.name, rendition="1280")
    hidden = part(open_upright(output.pictures[0].data), FACE)
    edges = [
        float(pixels(image.convert("L").filter(ImageFilter.FIND_EDGES)).mean())
        for image in (original, hidden)
    ]
    assert edges[1] < edges[0] / 5
    parameters = DetectParameters(detectors=("faces",), blur_faces=(watermarked.name,))
    assert STAGE.check
    stored = {output.pictures[0].name: output.pictures[0].data}
    (receipt,) = STAGE.check(inputs, stored, parameters).values()
    assert receipt == output.pictures[0].receipt


def test_faces_in_a_thumbnail_are_found() -> None:
    """Eight pixels wide: too small for the usual effort."""
    canvas = open_upright(renditions("coffee-gps.jpg")["320"])
    face = open_upright(renditions("photographer-gray.jpg")["640"]).resize((75, 75))
    canvas.paste(face, (40, 40))
    assert FACES.detect(canvas, {"score": 0.6})["faces"] == []
    output = blurred({"320": raw_png(canvas)}, "320")
    assert output.facts["blurred"] == {"320": 1}


def test_a_small_face_that_is_half_hidden_is_found() -> None:
    """The network's output for it is too weak for a large box."""
    face = open_upright((ROOT / "samples/astronaut.jpg").read_bytes()).crop((130, 10, 330, 210))
    ImageDraw.Draw(face).rectangle((95, 40, 170, 170), fill="grey")
    canvas = Image.new("RGB", (1024, 416), "white")
    canvas.paste(face.resize((34, 34), Image.Resampling.LANCZOS), (320, 224))
    (left, top, width, height), *_ = faces_to_hide(canvas, 0.6).faces
    centre = (left + width / 2) * 1024, (top + height / 2) * 416
    assert centre == pytest.approx((336, 242), abs=6)


def test_a_crowd_of_over_a_thousand_is_blurred() -> None:
    face = open_upright(renditions("astronaut.jpg")["640"]).crop((155, 45, 295, 185))
    tile = np.asarray(face.resize((28, 28), Image.Resampling.LANCZOS))
    rows, columns = 30, 36
    crowd = Image.fromarray(np.tile(tile, (rows, columns, 1)))
    assert blurred({"1280": raw_png(crowd)}, "1280").facts["blurred"]["1280"] >= rows * columns


def test_faces_in_a_large_rendition_are_found() -> None:
    """Eighteen pixels of 2048: too small for the usual effort."""
    canvas = Image.new("RGB", (2048, 832), "white")
    face = open_upright(renditions("astronaut.jpg")["640"])
    canvas.paste(face.resize((100, 100), Image.Resampling.LANCZOS), (300, 300))
    assert FACES.detect(canvas, {"score": 0.6})["faces"] == []
    assert blurred({"2048": raw_png(canvas)}, "2048").facts["blurred"] == {"2048": 1}


@pytest.mark.parametrize("photo", ["astronaut.jpg", "photographer-gray.jpg"])
@pytest.mark.parametrize(
    ("turns", "position"),
    [
        (1, lambda x, y: (y, 1 - x)),
        (2, lambda x, y: (1 - x, 1 - y)),
        (3, lambda x, y: (1 - y, x)),
    ],
)
def test_rotated_faces_are_found(
    photo: str, turns: int, position: Callable[[float, float], tuple[float, float]]
) -> None:
    ((left, top, width, height),) = faces_in_sample(photo, "640", 0)
    (x, y, across, down), *_ = faces_in_sample(photo, "640", turns)  # the best box is first
    expected = position(left + width / 2, top + height / 2)
    assert (x + across / 2, y + down / 2) == pytest.approx(expected, abs=0.05)


@pytest.mark.parametrize("turns", range(4))
def test_hair_is_hidden_whichever_way_the_head_is_turned(turns: int) -> None:
    upright = open_upright(renditions("astronaut.jpg")["640"]).convert("RGB")
    turned = upright.rotate(90 * turns)
    hide(turned, faces_in_sample("astronaut.jpg", "640", turns))
    hair = (0.4, 0.05, 0.13, 0.05)
    before, after = (
        float(pixels(part(image, hair).convert("L").filter(ImageFilter.FIND_EDGES)).mean())
        for image in (upright, turned.rotate(-90 * turns))
    )
    assert after < before / 2


def test_a_face_upside_down_in_a_long_picture_is_found() -> None:
    """Shrunk as a whole, the picture would be an illegible strip."""
    canvas = Image.new("RGB", (300, 3000), "grey")
    face = open_upright(renditions("astronaut.jpg")["640"]).crop((150, 0, 300, 200))
    canvas.paste(face.transpose(Image.Transpose.ROTATE_180), (80, 2500))
    ((_, top, _, height),) = faces_to_hide(canvas, 0.6).faces
    assert 2500 < (top + height / 2) * 3000 < 2700


def test_a_small_copy_of_a_long_picture_is_searched_enlarged() -> None:
    """As an avatar in a screenshot of a whole chat; each piece has 160 x 320 pixels."""
    canvas = Image.new("RGB", (160, 1333), "white")
    face = open_upright(renditions("astronaut.jpg")["640"]).crop((110, 0, 360, 250))
    canvas.paste(face.resize((17, 17), Image.Resampling.LANCZOS), (10, 700))
    ((_, top, _, height),) = faces_to_hide(canvas, 0.6).faces
    assert 700 < (top + height / 2) * 1333 < 717


def test_a_face_found_in_a_large_rendition_is_blurred_in_all() -> None:
    canvas = Image.new("RGB", (2048, 832), "white")
    face = open_upright(renditions("astronaut.jpg")["640"])
    canvas.paste(face.resize((70, 70), Image.Resampling.LANCZOS), (300, 300))
    small = save(canvas.resize((640, 260), Image.Resampling.LANCZOS))
    assert blurred({"640": small}, "640").facts["blurred"] == {"640": 0}
    output = blurred({"640": small, "2048": raw_png(canvas)}, "640", "2048")
    assert output.facts["blurred"] == {"640": 1, "2048": 1}


@pytest.mark.parametrize("brightness", [2, 2.5])
def test_an_overexposed_face_is_found(brightness: float) -> None:
    photo = open_upright(renditions("astronaut.jpg")["640"])
    flash = photo.point(lambda level: min(255, round(level * brightness)))
    (face,) = faces_to_hide(flash, 0.6).faces
    assert overlap(face, FACE) > 0.5


@pytest.mark.parametrize(
    "region", [(120, 40, 222, 240), (185, 85, 270, 125)], ids=["half a face", "the eyes"]
)
def test_a_part_of_a_face_is_found(region: tuple[int, int, int, int]) -> None:
    part_of_it = open_upright(renditions("astronaut.jpg")["640"]).crop(region)
    assert faces_to_hide(part_of_it, 0.6).faces


def test_a_photo_without_faces_has_a_copy_too() -> None:
    given = renditions("coffee-gps.jpg")["640"]
    output = blurred_sample("coffee-gps.jpg", "640")
    assert output.facts["blurred"] == {"640": 0}
    moved = np.abs(pixels(output.pictures[0].data) - pixels(given))
    assert moved.mean() < 2


def test_receipts_and_metadata() -> None:
    given = renditions("coffee-gps.jpg")["640"]
    (picture,) = blurred_sample("coffee-gps.jpg", "640").pictures
    assert picture.receipt
    assert picture.receipt.violations() == ()
    parameters = DetectParameters(detectors=("faces",), blur_faces=("640",), rendition="640")
    assert STAGE.check
    stored = {picture.name: picture.data}
    assert STAGE.check({"640": given}, stored, parameters) == {picture.name: picture.receipt}
    wrong = save(open_upright(picture.data).rotate(180), "JPEG")
    (receipt,) = STAGE.check({"640": given}, {picture.name: wrong}, parameters).values()
    assert receipt.deviations


def test_copyright_stays() -> None:
    exif = Image.Exif()
    exif[0x8298] = "(c) Somebody"
    photo = save(head(), "JPEG", exif=exif)
    made = {p.name: p.data for p in resize({ORIGINAL: photo}, ResizeParameters()).pictures}
    (picture,) = blurred(made, "640").pictures
    assert picture.receipt
    assert picture.receipt.privacy.kept == {"copyright": "(c) Somebody"}


def test_without_the_model_the_stage_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    def load() -> None:
        raise ModelUnavailableError("not installed")

    absent = replace(THOROUGH_FACES, load=load)
    monkeypatch.setattr(faces_to_blur, "THOROUGH_FACES", absent)
    with pytest.raises(BlurUnavailableError, match="not installed") as raised:
        blurred(renditions("coffee-gps.jpg"), "640")
    assert (raised.value.code, raised.value.retryable) == ("blur_unavailable", True)
    # Without blurring, the same photo passes.
    assert detect(renditions("coffee-gps.jpg"), DetectParameters(detectors=())).facts["colours"]


def test_if_the_detector_fails_the_stage_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: object) -> Mapping[str, Any]:
        raise RuntimeError("no such node")

    monkeypatch.setattr(faces_to_blur, "THOROUGH_FACES", replace(THOROUGH_FACES, infer=fail))
    with pytest.raises(BlurUnavailableError, match="no such node"):
        blurred(renditions("coffee-gps.jpg"), "640")


def test_too_many_faces_make_the_stage_fail(monkeypatch: pytest.MonkeyPatch) -> None:
    crowd = [{"box": [0.0, 0.0, 0.1, 0.1]}] * THOROUGH.faces
    monkeypatch.setattr(
        faces_to_blur, "THOROUGH_FACES", replace(THOROUGH_FACES, infer=lambda *_: {"faces": crowd})
    )
    with pytest.raises(BlurUnavailableError, match="too many faces to blur"):
        blurred(renditions("coffee-gps.jpg"), "640")


@pytest.mark.parametrize(
    ("parameters", "message"),
    [
        ({"blur_faces": ["640", "640"]}, "listed only once"),
        ({"blur_faces": ["original"]}, "not the original"),
        ({"blur_faces": ["640"], "detectors": ["labels"]}, "needs the detector faces"),
        ({"blur_faces": ["640"], "blur_score": 0.95}, "must not be above min_face"),
        ({"blur_faces": ["640"] * 17}, "at most 16"),
    ],
)
def test_invalid_parameters_are_refused(parameters: dict[str, Any], message: str) -> None:
    with pytest.raises(ValidationError, match=message):
        DetectParameters(**parameters)


def _stages() -> dict[str, Any]:
    return {name: load(name) for name in ("resize", "watermark", "detect")}


def test_face_search_is_in_the_recipe_only_if_faces_are_blurred() -> None:
    """Reprocessing must search for faces again, but can reuse a costly search for plates."""
    assert "face_search" in STAGE.ingredients(DetectParameters(blur_faces=("640",)))
    assert "face_search" not in STAGE.ingredients(DetectParameters(blur_plates=("640",)))


def test_a_preset_must_make_the_renditions_that_it_blurs() -> None:
    with pytest.raises(InvalidPresetError, match="reads rendition '999', which no earlier stage"):
        make_presets({"p": {"detect": {"blur_faces": ["999"]}}}, _stages())


def test_name_of_a_blurred_copy_must_be_free() -> None:
    taken = {"resize": {"renditions": [{"name": "640-blurred", "longest_side": 64}]}}
    with pytest.raises(InvalidPresetError, match="'640-blurred', which an earlier stage makes"):
        make_presets({"p": {**taken, "detect": {"blur_faces": ["640"]}}}, _stages())


def test_only_blurred_pictures_are_served() -> None:
    names = ["1280", "1280-watermarked"]
    preset = make_presets({"p": {"detect": {"blur_faces": names}}}, _stages()).named("p")
    earlier = {"2048", "1280", "640", "320", "2048-watermarked", "1280-watermarked"}
    assert set(preset.withheld) == {ORIGINAL, PLACEHOLDER, *earlier}
    assert preset.withheld_stages == ("resize", "watermark")
    assert STAGE.writes(DetectParameters(blur_faces=names)) == (
        "1280-blurred",
        "1280-watermarked-blurred",
    )
    photo = make_photo().model_copy(update={"preset": preset})
    slot = next(iter(photo.stages.values())).model_copy(update={"facts": {PLACEHOLDER: "data:,"}})
    photo = photo.model_copy(update={"stages": {**photo.stages, photo.pipeline[0]: slot}})
    assert status_document(photo).placeholder is None
    off = make_presets({}, _stages()).named(None)
    assert off.withheld == ()
    shown = photo.model_copy(update={"preset": off})
    assert status_document(shown).placeholder == "data:,"
