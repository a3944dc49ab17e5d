"""Crops that fill a box of another aspect ratio."""

import random
from collections.abc import Callable

import numpy as np
import pytest
from PIL import Image, ImageDraw

from photo_pipeline.domain.values.pictures.framing import SaliencyProfile
from photo_pipeline.domain.values.stage import Box
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.imaging.resize.crop import (
    WHOLE,
    crop_region,
    shown_share,
    towards_subject,
    without_cutting,
)
from photo_pipeline.imaging.resize.saliency import profile_of, saliency, saliency_profile
from photo_pipeline.imaging.scale import Region
from support.paths import SAMPLES

SUBJECTS: dict[str, Box] = {
    "astronaut.jpg": (0.38, 0.04, 0.20, 0.34),  # the face
    "brushes-display-p3.jpg": (0.28, 0.20, 0.27, 0.55),  # the pink brush in the middle
    "cat-small.jpg": (0.33, 0.25, 0.47, 0.70),  # eyes, nose and mouth
    "coffee-gps.jpg": (0.28, 0.05, 0.44, 0.70),  # the cup
    "dandelion-16mp.jpg": (0.13, 0.05, 0.32, 0.50),  # the near one
    "dogs-orientation-6.jpg": (0.30, 0.22, 0.40, 0.44),  # both of them
    "drum-orientation-5.jpg": (0.02, 0.50, 0.63, 0.25),
    "fig-cutout-alpha.png": (0.28, 0.25, 0.34, 0.45),  # the fig in the bowl
    "photographer-gray.jpg": (0.30, 0.12, 0.40, 0.40),  # head and camera
    "rocket-adobe-rgb.jpg": (0.46, 0.30, 0.15, 0.68),
}
SHAPES = ((1, 1), (16, 9), (3, 4))
SHARE = (1200, 630)


def kept(subject: Box, region: Region) -> float:
    """Return how much of *subject* lies in *region*, of what fits into it at all."""
    spans = []
    for axis in (0, 1):
        first, last = subject[axis], subject[axis] + subject[axis + 2]
        inside = max(0.0, min(last, region[axis + 2]) - max(first, region[axis]))
        spans.append(inside / min(last - first, region[axis + 2] - region[axis]))
    return spans[0] * spans[1]


def drawn(seed: int) -> tuple[Image.Image, Box]:
    """Return a small bright object on a noisy dull background, and its box."""
    rng = random.Random(seed)  # noqa: S311  # reproducible
    size = rng.choice([(900, 300), (300, 900), (1000, 400)])
    noise = np.random.default_rng(seed).normal(128, 25, (size[1] // 8, size[0] // 8))
    grey = Image.fromarray(noise.clip(0, 255).astype(np.uint8)).resize(size)
    image = Image.merge("RGB", [grey.point(lambda value: value // 2 + 60)] * 3)
    side = 90
    left, top = rng.randrange(size[0] - side), rng.randrange(size[1] - side)
    colour = rng.choice(["#e03020", "#f0e040", "#ffffff", "#2050e0"])
    ImageDraw.Draw(image).ellipse((left, top, left + side, top + side), fill=colour)
    box = (left / size[0], top / size[1], side / size[0], side / size[1])
    return image, box


def scenes() -> list[tuple[Image.Image, Box]]:
    photos = [
        (open_upright((SAMPLES / name).read_bytes(), 1024), box) for name, box in SUBJECTS.items()
    ]
    return photos + [drawn(seed) for seed in range(10)]


@pytest.mark.slow
def test_smart_crop_keeps_more_subjects_than_centre_crop() -> None:
    smart = middle = count = 0
    for image, subject in scenes():
        interest = saliency(image)
        for shape in SHAPES:
            count += 1
            found = crop_region(image.size, shape, interest=interest)
            smart += kept(subject, found) >= 0.8
            middle += kept(subject, crop_region(image.size, shape)) >= 0.8
    assert smart >= 0.9 * count, f"{smart} of {count}"
    assert middle < 0.75 * count, f"{middle} of {count}"


def shown(image: Image.Image, subject: Box, shape: tuple[int, int]) -> float:
    return kept(subject, crop_region(image.size, shape, interest=saliency(image)))


@pytest.mark.parametrize("shape", [SHARE, (16, 9)])
def test_a_wide_crop_shows_the_drum_and_not_the_table_behind(shape: tuple[int, int]) -> None:
    name = "drum-orientation-5.jpg"
    image = open_upright((SAMPLES / name).read_bytes(), 1024)
    assert shown(image, SUBJECTS[name], shape) > 0.8


def sitting(seed: int) -> tuple[Image.Image, Box]:
    """An animal that sits on a meadow, higher than a wide crop, and where its head is."""
    rng = random.Random(seed)  # noqa: S311
    image = Image.new("RGB", (900, 600), "#9fc0dd")
    draw, horizon = ImageDraw.Draw(image), rng.randrange(200, 400)
    draw.rectangle((0, horizon, 900, 600), fill="#4f8038")
    for _ in range(600):  # blades of grass
        x, y = rng.randrange(900), rng.randrange(horizon, 600)
        draw.line((x, y, x + 3, y - 20), fill=rng.choice(["#6ca04a", "#3d6a2a"]), width=3)
    middle, fur = rng.randrange(250, 650), rng.choice(["#7a4a28", "#2a211c", "#e8e2d8"])
    draw.ellipse((middle - 110, 210, middle + 110, 560), fill=fur)
    draw.ellipse((middle - 75, 70, middle + 75, 220), fill=fur)
    return image, ((middle - 75) / 900, 70 / 600, 150 / 900, 150 / 600)


def in_front_of_two_colours(seed: int) -> tuple[Image.Image, Box]:
    """An object in front of a wall and a carpet, which differ more from each other than from it."""
    rng = random.Random(seed)  # noqa: S311
    image = Image.new("RGB", (900, 600), "#f4f4f0")
    draw = ImageDraw.Draw(image)
    draw.rectangle((0, rng.randrange(250, 350), 900, 600), fill="#20356b")
    left, top = rng.randrange(100, 600), rng.choice([30, 350])
    draw.ellipse((left, top, left + 200, top + 200), fill="#b0703a")
    return image, (left / 900, top / 600, 200 / 900, 200 / 600)


@pytest.mark.parametrize("scene", [sitting, in_front_of_two_colours])
def test_crop_keeps_animal_heads_and_objects(
    scene: Callable[[int], tuple[Image.Image, Box]],
) -> None:
    assert min(shown(*scene(seed), SHARE) for seed in range(10)) > 0.9


@pytest.mark.parametrize("size", [(900, 600), (600, 900), (3, 2000), (1, 1), (500, 500)])
@pytest.mark.parametrize("shape", [(1, 1), (16, 9), (9, 16), (1, 10_000)])
@pytest.mark.parametrize("focal", [(0.0, 0.0), (1.0, 1.0), (0.5, 0.5), (0.3, 0.8)])
def test_crops_are_centred_on_the_focal_point(
    size: tuple[int, int], shape: tuple[int, int], focal: tuple[float, float]
) -> None:
    left, top, right, bottom = crop_region(size, shape, focal_point=focal)
    assert 0 <= left < right <= 1 + 1e-12
    assert 0 <= top < bottom <= 1 + 1e-12
    proportions = (right - left) * size[0] / ((bottom - top) * size[1])
    assert proportions == pytest.approx(shape[0] / shape[1])
    assert (right - left == pytest.approx(1)) or (bottom - top == pytest.approx(1))
    for at, first, last in ((focal[0], left, right), (focal[1], top, bottom)):
        room = min(at - first, last - at) / (last - first)
        assert room == pytest.approx(0.5, abs=0.02) or first == 0 or last == pytest.approx(1)


def test_crops_contain_all_faces_or_the_largest() -> None:
    two = ((0.6, 0.4, 0.1, 0.1), (0.8, 0.4, 0.1, 0.1))
    region = crop_region((900, 600), (3, 4), faces=two)
    assert all(kept(face, region) == pytest.approx(1) for face in two)
    apart = ((0.0, 0.4, 0.1, 0.1), (0.8, 0.3, 0.15, 0.2))
    region = crop_region((900, 600), (3, 4), faces=apart)
    assert [round(kept(face, region), 6) for face in apart] == [0, 1]


def test_a_crop_shows_whole_heads_rather_than_parts_of_more() -> None:
    row = tuple((0.02 + 0.2 * index, 0.4, 0.12, 0.2) for index in range(5))
    region = crop_region((900, 500), (1, 1), faces=row)
    assert [kept(face, region) == pytest.approx(1) for face in row].count(True) == 3


def test_a_face_can_be_a_point() -> None:
    left, _, right, _ = crop_region((900, 600), (1, 1), faces=((0.8, 0.4, 0.0, 0.0),))
    assert left < 0.8 < right


def test_a_crop_has_room_for_hair() -> None:
    left, top, right, bottom = crop_region((600, 900), (1, 1), faces=((0.4, 0.3, 0.2, 0.2),))
    assert (left, right) == (0, 1)
    assert top < 0.22
    assert bottom > 0.5


@pytest.mark.parametrize("face_height", [0.3, 0.36])
def test_a_head_that_does_not_fit_keeps_its_chin(face_height: float) -> None:
    face = (0.25, 0.3, 0.5, face_height)
    region = crop_region((600, 900), (16, 9), faces=(face,))
    assert region[3] > face[1] + face_height
    assert shown_share(face, region) > 0.95


@pytest.mark.parametrize("colour", ["#c02020", "#606060", "#e4e4e4"])
@pytest.mark.parametrize("top", [300, 450, 600])
@pytest.mark.parametrize("shape", [(4, 3), (16, 9)])
def test_a_subject_that_fits_is_centred(colour: str, top: int, shape: tuple[int, int]) -> None:
    image = Image.new("RGB", (900, 1200), "white")
    ImageDraw.Draw(image).ellipse((250, top, 650, top + 300), fill=colour)
    _, start, _, end = crop_region(image.size, shape, interest=saliency_profile(image))
    assert (start + end) / 2 == pytest.approx((top + 150) / 1200, abs=0.015)


@pytest.mark.parametrize("shape", [(4, 3), (16, 9)])
def test_a_prominent_object_before_a_busy_background_stays_whole(shape: tuple[int, int]) -> None:
    image = Image.new("RGB", (300, 400), "#6a8a70")
    draw = ImageDraw.Draw(image)
    draw.ellipse((30, 20, 270, 200), fill="#a8c0b0")  # a cloud
    draw.rounded_rectangle((90, 220, 210, 360), 20, fill="#d02008")
    _, top, _, bottom = crop_region(image.size, shape, interest=saliency_profile(image))
    assert top < 220 / 400
    assert bottom > 360 / 400


@pytest.mark.parametrize(
    ("face_side", "object_colour", "shows_face"),
    [(0.03, "#d03020", False), (0.2, "#d03020", True), (0.03, "#78937c", True), (0.01, None, True)],
    ids=["bystander", "portrait", "faint hill", "empty landscape"],
)
def test_faces_count_by_their_size(
    face_side: float, object_colour: str | None, shows_face: bool
) -> None:
    image = Image.new("RGB", (600, 900), "#6a8a70")
    if object_colour:
        ImageDraw.Draw(image).ellipse((100, 560, 500, 860), fill=object_colour)
    face = (0.7, 0.1, face_side, face_side)
    region = crop_region(image.size, (16, 9), faces=(face,), interest=saliency_profile(image))
    assert shown_share(face, region) == shows_face
    assert kept((1 / 6, 56 / 90, 4 / 6, 1 / 3), region) == pytest.approx(0 if shows_face else 1)


def test_focal_point_overrides_faces_and_faces_override_saliency() -> None:
    image, _ = drawn(1)
    interest = saliency(image)
    face = ((0.0, 0.0, 0.05, 0.05),)
    chosen = {"shape": (1, 1), "interest": interest}
    by_face = crop_region((900, 300), faces=face, **chosen)
    assert by_face[0] == 0
    by_focal = crop_region((900, 300), faces=face, focal_point=(1, 1), **chosen)
    assert by_focal[2] == pytest.approx(1)


@pytest.mark.parametrize("mode", ["RGB", "RGBA"])
def test_a_flat_picture_is_cropped_in_the_middle(mode: str) -> None:
    colour = (90, 90, 90) if mode == "RGB" else (0, 0, 0, 0)
    interest = saliency(Image.new(mode, (900, 300), colour))
    region = crop_region((900, 300), (1, 1), interest=interest)
    assert region == pytest.approx(crop_region((900, 300), (1, 1)), abs=0.01)


def test_transparent_pixels_do_not_attract_a_crop() -> None:
    image = Image.new("RGBA", (900, 300), (90, 90, 90, 255))
    image.paste((255, 0, 0, 0), (0, 0, 300, 300))  # invisible
    ImageDraw.Draw(image).ellipse((700, 100, 800, 200), fill=(255, 220, 0, 255))
    assert (
        kept((0.77, 0.3, 0.12, 0.4), crop_region((900, 300), (1, 1), interest=saliency(image)))
        > 0.9
    )


def test_the_same_shape_shows_the_whole_photo() -> None:
    assert crop_region((900, 600), (3, 2)) == WHOLE


@pytest.mark.parametrize(
    ("faces", "share"),
    [
        ([], 0),
        ([(0.72, 0.2, 0.08, 0.1)], 1),
        ([(0.2, 0.2, 0.08, 0.1), (0.72, 0.2, 0.08, 0.1)], 0.28),
    ],
)
def test_crop_moves_for_a_watermark_unless_it_costs_a_head(faces: list[Box], share: float) -> None:
    watermark = (0.76, 0.9, 0.21, 0.05)
    region = without_cutting(watermark, (0.18, 0, 0.819, 1), faces)
    assert shown_share(watermark, region) == share
    assert all(shown_share(face, region) == 1 for face in faces)


def subject_in(*cells: int) -> SaliencyProfile:
    """Return a subject in these of ten columns, and in the same rows."""
    return profile_of(np.diag([float(cell in cells) for cell in range(10)]))


@pytest.mark.parametrize(
    ("cells", "expected_start"),
    [
        pytest.param((5, 6, 7, 8), 0.45, id="cut, so it is centred"),
        pytest.param((3, 4), 0.25, id="whole already"),
        pytest.param((0, 1, 8, 9), 0.25, id="no crop holds most of it"),
        pytest.param((), 0.25, id="none"),
    ],
)
def test_crop_moves_only_for_a_subject_that_it_cuts(
    cells: tuple[int, ...], expected_start: float
) -> None:
    left, _, right, _ = towards_subject(subject_in(*cells), (0.25, 0, 0.75, 1), faces=())
    _, top, _, bottom = towards_subject(subject_in(*cells), (0, 0.25, 1, 0.75), faces=())
    expected = pytest.approx((expected_start, expected_start + 0.5), abs=0.01)
    assert (left, right) == expected
    assert (top, bottom) == expected


def test_crop_stops_before_it_cuts_the_hair_of_a_head() -> None:
    face = (0.4, 0.44, 0.1, 0.1)  # the hair begins at 0.4
    _, top, _, _ = towards_subject(subject_in(7, 8, 9), (0, 0.25, 1, 0.75), [face])
    assert top == pytest.approx(0.395, abs=0.01)
