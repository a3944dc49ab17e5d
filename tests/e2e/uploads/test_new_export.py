"""A photographer exports a shoot again, and ``submit --replace`` updates its photos."""

from pathlib import Path

from PIL import ExifTags, Image

from photo_pipeline.client import Client
from support.servers.commands import run_command
from support.servers.processes import Fleet

XMP = """<rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">
<rdf:Description xmlns:xmp="http://ns.adobe.com/xap/1.0/" xmp:Rating="{}"/></rdf:RDF>"""


def export(file: Path, minute: int, stars: int | None) -> None:
    exif = Image.Exif()
    exif.get_ifd(ExifTags.IFD.Exif)[ExifTags.Base.DateTimeOriginal] = f"2026:06:20 10:{minute}:00"
    xmp = b"" if stars is None else XMP.format(stars).encode()
    Image.new("RGB", (400, 300), "teal").save(file, exif=exif, xmp=xmp)


async def test_changed_files_keep_their_ids(fleet: Fleet, tmp_path: Path) -> None:
    folder = tmp_path / "export"
    folder.mkdir()
    api = await fleet.start_api("api,workers")

    async def submit() -> str:
        options = ("--owner", "ada", "--folder", "Smith", "--replace", "--url", api.url)
        return (await run_command("submit", str(folder), *options)).output

    for name, minute in (("1.jpg", 30), ("2.jpg", 20), ("3.jpg", 10)):
        export(folder / name, minute, stars=3)
    assert "3 new, 0 updated" in await submit()
    async with Client(api.url) as client:
        ids = {photo.filename: photo.id async for photo in client.photos(folder="Smith", rating=3)}
        export(folder / "1.jpg", 30, stars=5)
        export(folder / "2.jpg", 20, stars=None)
        export(folder / "4.jpg", 40, stars=4)

        assert "1 new, 2 updated, 1 unchanged, 0 skipped, 0 failed" in await submit()

        photos = [photo async for photo in client.photos(order="taken_asc")]
        assert [photo.id for photo in photos[:3]] == [ids["3.jpg"], ids["2.jpg"], ids["1.jpg"]]
        assert [photo.rating for photo in photos] == [3, None, 5, 4]
        best = [photo.filename async for photo in client.photos(rating=[4, 5])]
        assert best == ["4.jpg", "1.jpg"]

    export(folder / "3.jpg", 59, stars=3)  # the camera has reused the name
    output = await submit()
    assert "ambiguous_photo" in output
    assert "0 updated, 3 unchanged, 0 skipped, 1 failed" in output
