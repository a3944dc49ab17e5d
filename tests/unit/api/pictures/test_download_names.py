"""The names under which browsers save pictures."""

from urllib.parse import quote

import pytest
from yarl import URL

from photo_pipeline.api.endpoints.pictures.caching import PRIVATE_CACHE
from photo_pipeline.api.endpoints.pictures.stored_file import sized_file
from photo_pipeline.domain.rules.sizes.on_demand import Size, sized_picture
from support.api import Client
from support.pipeline import World, make_photo, resizable_photo


async def test_only_the_original_is_named_after_the_upload(world: World, client: Client) -> None:
    photo = await resizable_photo(world, on_demand=True)
    photo = photo.model_copy(update={"filename": "Café Müller.jpg"})
    await world.photos.become(photo)

    async with client.get(f"/photos/{photo.id}/one") as response:
        assert response.content_disposition.filename == "photo-one.jpg"
    picture = sized_picture(photo, Size.parse("w320"), "jpeg")
    assert sized_file(picture, 1, PRIVATE_CACHE).name == "photo-w320.jpg"
    async with client.get(f"/photos/{photo.id}/original") as response:
        assert response.headers["Content-Disposition"] == (  # RFC 6266
            "inline; filename=\"Caf_M_ller.jpg\"; filename*=UTF-8''Caf%C3%A9%20M%C3%BCller.jpg"
        )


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


@pytest.mark.parametrize(
    ("query", "saved"),
    [
        ("download=Se%C3%B1al+%E6%B5%B7", "Señal 海.jpg"),
        ("download=", "photo-one.jpg"),
        ("download", "photo-one.jpg"),
        ("download=..+.", "photo-one.jpg"),
        ("download=harbour.PNG", "harbour.jpg"),
        ("download=by+anna.smith", "by anna.smith.jpg"),
        ("download=x.html", "x.html.jpg"),
        ("download=../../a%5Cb", "_.._a_b.jpg"),
        ("download=a%0D%0ASet-Cookie:+b%00", "a  Set-Cookie_ b.jpg"),
        ("download=a%22;+b%25", "a_; b%.jpg"),
        ("download=a%E2%80%AEb", "a b.jpg"),  # a right-to-left override
        ("download=nul", "_nul.jpg"),
        ("download=a&download=b", "a.jpg"),
        pytest.param(f"download={'%E6%B5%B7' * 500}", f"{'海' * 49}.jpg", id="long"),
    ],
)
async def test_download_has_a_safe_name_and_the_real_extension(
    world: World, client: Client, query: str, saved: str
) -> None:
    photo = await resizable_photo(world)
    url = URL(f"{client.make_url('')}/photos/{photo.id}/one?{query}", encoded=True)

    async with client.session.get(url) as response:
        assert response.content_disposition.type == "attachment"
        assert response.content_disposition.filename == saved
        assert response.headers["Content-Disposition"].isascii()


async def test_no_shared_cache_may_store_a_download(world: World, client: Client) -> None:
    """Otherwise a purge by URL would miss it, and another visitor could get its name."""
    photo = await resizable_photo(world)
    path = f"/photos/{photo.id}/one"
    async with client.get(path) as response:
        assert response.headers["Cache-Control"].startswith("public")
        etag = response.headers["ETag"]

    for query in ("download=a", "download", "d%6Fwnload=a", "v=outdated&download=a"):
        url = URL(f"{client.make_url('')}{path}?{query}", encoded=True)
        for headers in ({}, {"Range": "bytes=0-1"}, {"If-None-Match": etag}):
            async with client.session.get(url, headers=headers) as response:
                assert response.ok
                assert response.headers["Cache-Control"].startswith("private")
