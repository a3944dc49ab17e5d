"""An edit without the key ``crop`` keeps the region of the photo's crop."""

import io
from itertools import product
from random import Random

import numpy as np
import pytest
from PIL import Image

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.runs.editing import moved_focal_point, requested_edit
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.imaging.decode.opening import open_noted
from support.pictures import save
from support.pipeline import make_photo
from support.text_site import TextSite, all_stages_in_one_process, jpeg, text_site  # noqa: F401

pytestmark = pytest.mark.slow_variants

TURNS = [
    {"flip": flip, "rotate": rotate} for flip, rotate in product((False, True), (0, 90, 180, 270))
]
LEFT_HALF = [0, 0, 0.5, 1]


def numbered_pixels(width: int, height: int) -> bytes:
    """Return a PNG in which each pixel has its coordinates as its colour."""
    x, y = np.meshgrid(np.arange(width), np.arange(height))
    return save(Image.fromarray(np.dstack([x, y, np.full_like(x, 255)]).astype(np.uint8)), "PNG")


def shown_pixels(data: bytes, edit: PhotoEdit | None) -> list[tuple[int, ...]]:
    pixels = np.asarray(open_noted(data, edit=edit).image.convert("RGB"))
    return sorted(map(tuple, pixels.reshape(-1, 3).tolist()))


def random_box(random: Random, steps: int) -> tuple[float, ...]:
    left, right = sorted(random.sample(range(steps + 1), 2))
    top, bottom = sorted(random.sample(range(steps + 1), 2))
    return tuple(each / steps for each in (left, top, right - left, bottom - top))


def random_photo(random: Random, max_side: int) -> Photo:
    steps = random.choice([4, 10, 1_000_003])  # few steps put edges in the middle of a pixel
    cover = (random_box(random, 8),) if random.random() < 0.5 else ()
    edit = PhotoEdit(**random.choice(TURNS), crop=random_box(random, steps), cover=cover)
    size = {"width": random.randint(1, max_side), "height": random.randint(1, max_side)}
    point = (random.choice([0.0, 1.0, random.random()]), random.random())
    return make_photo(edit=edit, focal_point=point, **size)  # the size is that of the original


@pytest.mark.parametrize("seed", range(3))
def test_every_turn_shows_the_same_pixels(seed: int) -> None:
    random = Random(seed)  # noqa: S311
    for _ in range(20):
        photo = random_photo(random, max_side=30)
        data = numbered_pixels(*photo.original_size)
        before = shown_pixels(data, photo.edit)
        for turn in TURNS:
            edit = requested_edit(photo, PhotoEdit(**turn))
            assert shown_pixels(data, edit) == before, (photo.edit, photo.original_size, turn)


@pytest.mark.parametrize("seed", range(3))
def test_turns_in_a_row_move_neither_crop_nor_cover_nor_focal_point(seed: int) -> None:
    random = Random(seed)  # noqa: S311
    for _ in range(100):
        first = photo = random_photo(random, max_side=20_000)
        size = first.original_size
        subject = first.edit.to_original(first.focal_point)
        for turn in random.choices(TURNS, k=8):
            edit = requested_edit(photo, PhotoEdit(**turn)) or PhotoEdit()
            point = moved_focal_point(photo, edit)
            photo = photo.model_copy(update={"edit": edit, "focal_point": point})
            assert PhotoEdit(**edit.model_dump()) == edit  # it can be stored
            assert (edit.flip, edit.rotate, edit.cover) == (*turn.values(), first.edit.cover)
            assert edit.kept_area(size) == pytest.approx(first.edit.kept_area(size), abs=1e-9)
            assert edit.to_original(point) == pytest.approx(subject, abs=1e-5 + 1 / min(size))


async def shows_red(site: TextSite) -> bool:
    pixels = np.asarray(Image.open(io.BytesIO(await site.picture("200"))).convert("RGB"), int)
    return bool((pixels[..., 0] > 128).any())


@pytest.fixture
async def cropped(site: TextSite) -> TextSite:
    """Give the site a photo whose red half is cropped away."""
    picture = Image.new("RGB", (200, 100), "blue")
    picture.paste("red", (100, 0, 200, 100))
    await site.upload(save(picture, "PNG"))
    await site.edit(edit={"crop": LEFT_HALF}, focal_point=[0.2, 0.1])
    return site


@pytest.mark.mongodb
async def test_rotation_publishes_nothing_that_was_cropped_away(cropped: TextSite) -> None:
    rotated = await cropped.edit(edit={"rotate": 90})
    assert rotated["edit"] == {"rotate": 90, "crop": [0, 0, 1, 0.5]}
    assert rotated["focal_point"] == [0.9, 0.2]
    assert not await shows_red(cropped)
    assert (await cropped.edit(edit={"rotate": 90}, run=False))["status"] == "done"  # sent twice
    assert (await cropped.edit(edit={}))["edit"] == {"crop": LEFT_HALF}


@pytest.mark.mongodb
@pytest.mark.parametrize("edit", [None, {"crop": None, "rotate": 90}, {"crop": [0, 0, 1, 1]}])
async def test_edit_that_names_the_crop_ends_it(cropped: TextSite, edit: dict | None) -> None:
    await cropped.edit(edit=edit)
    assert await shows_red(cropped)


@pytest.mark.mongodb
async def test_new_file_ends_the_crop(cropped: TextSite) -> None:
    await cropped.replace_file(jpeg())
    assert (await cropped.edit(edit={"rotate": 90}))["edit"] == {"rotate": 90}
