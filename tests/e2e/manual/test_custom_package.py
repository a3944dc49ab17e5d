"""docs/reference/extending.md, followed as typed: a package, its installation, a photo."""

from pathlib import Path

from PIL import Image, ImageStat

from support.custom_packages import PackageReader
from support.paths import ROOT
from support.servers.processes import Fleet
from support.waiting import until

PAGE = (ROOT / "docs" / "reference/extending.md").read_text()


async def test_a_package_adds_a_stage_and_a_subscriber(tmp_path: Path, fleet: Fleet) -> None:
    folder = tmp_path / "checkout"
    folder.mkdir()
    reader = PackageReader(PAGE, folder, fleet)
    await reader.follow("Your own stage")
    assert reader.service is not None
    with Image.open(folder / "monochrome.webp") as image:
        assert image.size == (600, 400)
        assert ImageStat.Stat(image.convert("HSV")).mean[1] < 1  # saturation
    async with fleet.http.get(f"{reader.service.url}/photos") as response:
        (photo,) = (await response.json())["items"]
    document = await fleet.status(reader.service, photo["id"])
    order = ["resize", "monochrome", "watermark", "detect"]
    assert [stage["name"] for stage in document["stages"]] == order
    assert "monochrome" not in str(document["srcset"])

    await reader.follow("A subscriber in your package")
    await fleet.upload(reader.service, ROOT / "samples" / "coffee-gps.jpg")
    service = reader.service

    def logged() -> bool:
        return "palette.found" in service.log.read_text()

    await until(logged)
