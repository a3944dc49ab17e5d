"""The names under which browsers save pictures."""

from urllib.parse import quote

import pytest

from photo_pipeline.api.endpoints.pictures.caching import PRIVATE_CACHE
from photo_pipeline.api.endpoints.pictures.stored_file import sized_file
from photo_pipeline.domain.pictures.edit import PhotoEdit
from photo_pipeline.domain.pictures.on_demand import Size, sized_picture
from photo_pipeline.domain.presets.preset import Preset
from support.api import Client
from support.pipeline import World, make_photo, resizable_photo


@pytest.mark.parametrize(
    ("upload", "saved", "ascii_only"),
    [
        ("harbour.jpg", "harbour-one.jpg", "harbour-one.jpg"),
        ("harbour.old.JPEG", "harbour.old-one.jpg", "harbour.old-one.jpg"),
        ("Café Müller.heic", "Café Müller-one.jpg", "Caf_M_ller-one.jpg"),
        ("scan 2024.05", "scan 2024.05-one.jpg", "scan_2024.05-one.jpg"),
        (".jpg", "photo-one.jpg", "photo-one.jpg"),
        ("写真", "写真-one.jpg", "_-one.jpg"),
        ("x" * 250 + ".jpg", "x" * 70 + "-one.jpg", "x" * 70 + "-one.jpg"),
    ],
)
async def test_a_rendition_is_named_after_its_upload(
    world: World, client: Client, upload: str, saved: str, ascii_only: str
) -> None:
    photo = make_photo(filename=upload)
    await world.accept(photo)
    await world.run()
    async with client.get(f"/photos/{photo.id}/one") as response:
        # RFC 6266
        assert response.headers["Content-Disposition"] == (
            f"inline; filename=\"{ascii_only}\"; filename*=UTF-8''{quote(saved, safe='')}"
        )


@pytest.mark.parametrize("blur", ["blur_faces", "blur_plates"])
async def test_blurred_photo_is_not_named_after_its_upload(
    world: World, client: Client, blur: str
) -> None:
    photo = make_photo(filename="Anna Meier 3b.jpg")
    await world.accept(photo)
    await world.run()
    blurring = Preset(name="p", stages={**photo.preset.stages, "detect": {blur: ["one"]}})
    done = await world.photos.get(photo.id)
    await world.photos.become(done.model_copy(update={"preset": blurring}))

    async with client.get(f"/photos/{photo.id}/one") as response:
        assert response.content_disposition.filename == "photo-one.jpg"
    async with client.get(f"/photos/{photo.id}/original") as response:
        assert response.content_disposition.filename == "Anna Meier 3b.jpg"


@pytest.mark.parametrize(
    ("edit", "stem"),
    [(PhotoEdit(cover=((0.1, 0.1, 0.2, 0.2),)), "photo"), (PhotoEdit(rotate=180), "B-XY 123")],
)
async def test_covered_photo_is_not_named_after_its_upload(
    world: World, client: Client, edit: PhotoEdit, stem: str
) -> None:
    photo = await resizable_photo(world, on_demand=True)
    photo = photo.model_copy(update={"filename": "B-XY 123.jpg", "edit": edit})
    await world.photos.become(photo)

    async with client.get(f"/photos/{photo.id}/one") as response:
        assert response.content_disposition.filename == f"{stem}-one.jpg"
    picture = sized_picture(photo, Size.parse("w320"), "jpeg")
    assert sized_file(picture, 1, PRIVATE_CACHE).name == f"{stem}-w320.jpg"
    async with client.get(f"/photos/{photo.id}/original") as response:
        assert response.content_disposition.filename == "B-XY 123.jpg"


@pytest.mark.parametrize(
    ("upload", "format_", "saved"),
    [
        ("x.html", "gif", "x.gif"),
        ("x.php.HTA", "gif", "x.php.gif"),
        ("x.application", "gif", "x.application.gif"),
        ("photo.png", "jpeg", "photo.jpg"),
        ("photo.JPG", "jpeg", "photo.JPG"),
        ("photo.jpeg", "jpeg", "photo.jpeg"),
        ("IMG.HEIC", "heic", "IMG.HEIC"),
        ("scan 2024.05", "tiff", "scan 2024.05.tif"),
        (".html", "png", "photo.png"),
    ],
)
async def test_original_has_the_extension_of_its_format(
    world: World, client: Client, upload: str, format_: str, saved: str
) -> None:
    photo = make_photo(filename=upload, format=format_)
    await world.accept(photo)
    async with client.get(f"/photos/{photo.id}/original") as response:
        name = f"filename*=UTF-8''{quote(saved, safe='')}"
        assert response.headers["Content-Disposition"].endswith(name)
        assert response.headers["Cache-Control"] == "private, no-cache"
