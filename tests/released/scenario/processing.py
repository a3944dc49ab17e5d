"""Store finished photos with every kind of preset, edit and file."""

from dataclasses import replace
from pathlib import Path

from released import pictures
from released.scenario.library import Photos
from support.cars import car
from support.owners import Caller
from support.pictures import save
from support.waiting import until

PLATES_S = 240  # the first photo also loads the model
RUN_TWICE = ("reprocessed", "cropped", "covered", "replaced", "credited")
WATERMARKED = {
    "own_text": "own-text",
    "own_text_in_trash": "own-text",
    "own_text_replacing": "own-text",
    "own_logo": "own-logo",
    "default_text": "default",
    "clean_served": "clean-served",
    "in_paused_job": "clean-served",
}
"""The presets of the photos that are large enough for a watermark to protect them."""


async def use_presets(photos: Photos) -> None:
    """Upload a photo for each preset, and one that fails."""
    cat = pictures.sample("cat-small.jpg")
    about = {"alt_text": "A cat looks up.", "focal_point": "0.4,0.3", "metadata": '{"order": 7}'}
    about |= {"folder": "pets/2024", "batch": "order-7", "caption": "Tom", "creator": "Ann Lee"}
    await photos.add("done", cat, **about)
    await photos.add("failed", cat[:5000])
    await photos.add("signed", cat, preset="signed")
    await photos.add("for_sale", pictures.sample("photographer-gray.jpg"), preset="for-sale")
    await photos.add("with_thresholds", cat, preset="thresholds")
    await photos.add("ungated", cat, preset="strict-without-gate")
    for name, preset in WATERMARKED.items():
        await photos.add(name, pictures.large_picture(), preset=preset)
    await photos.finish("done", "signed", "for_sale", "with_thresholds", "ungated", *WATERMARKED)
    assert (await photos.status("failed"))["status"] == "failed"
    await photos.change("done", headline="A cat", keywords=["pet"])

    await photos.add("car", save(car().reduce(2), "JPEG", quality=60), preset="cars")
    photo = await photos.status("car", within_s=PLATES_S)
    assert photo["detection"]["plates"], photo

    visitor = replace(photos.api, secret="")
    for name, size in (("done", "w160-1x1"), ("own_text", "w960"), ("own_text", "w960-1x1")):
        await _make_size(visitor, f"{photos.path(name)}/{size}")


async def _make_size(visitor: Caller, path: str) -> None:
    """Request an on-demand size until it is stored."""

    async def is_made() -> bool:
        async with visitor.request("GET", path) as response:
            assert response.ok, await response.text()
            return "no-store" not in response.headers["Cache-Control"]

    await until(is_made)


async def use_decoders(photos: Photos) -> None:
    """Cover and crop the files that another decoder version would show differently."""
    files = pictures.turned_files() | {"alpha_plane.tif": pictures.grey_tiff_with_alpha_plane()}
    for filename, content in files.items():
        name = Path(filename).stem
        await photos.add(name, content, preset="lossless", filename=filename)
        await photos.finish(name)
        await photos.cover(name, [0.3, 0.2, 0.2, 0.3])
        await photos.change(name, edit={"crop": [0.1, 0, 0.6, 0.7]})


async def run_twice(photos: Photos) -> None:
    """Give each photo of RUN_TWICE a second run, for another reason."""
    cat = pictures.sample("cat-small.jpg")
    await photos.add("reprocessed", cat, preset="signed")
    await photos.add("cropped", cat, owner="ada")
    await photos.add("covered", cat, owner="ada")
    await photos.add("replaced", cat, owner="ada", title="First file")
    await photos.add("credited", cat)
    await photos.finish(*RUN_TWICE)

    await photos.run_job("reprocess", "reprocessed", to="small")
    await photos.change("cropped", edit={"crop": [0, 0, 0.8, 0.8]})
    await photos.cover("covered", [0, 0, 0.5, 0.5])
    person = pictures.sample("photographer-gray.jpg")
    assert await photos.api.replace_file(photos.ids["replaced"], person) == 202
    await photos.change("credited", creator="Ann Lee")
    await photos.finish(*RUN_TWICE)
