"""exiftool finds one licence in every picture of a photo, however the licence was chosen."""

from pathlib import Path

from support.exiftool import seen_in_each
from support.licences import CC_BY, LICENSED, OWN, RESERVED, STAYING, licensed_jpeg
from support.owners import KEYS, OPERATOR, Caller
from support.servers.processes import Fleet

PRESETS = """
[default]
gate = "off"
resize = { sizes = [160, 320], delivery = true }
watermark = { renditions = ["320", "original"], unmarked = "served" }
detect = false

[blurred]
gate = "off"
resize.sizes = [160, 320]
watermark.renditions = ["320"]
detect = { rendition = "320", detectors = ["faces"], blur_faces = ["160", "320-watermarked"] }
"""
SIZES = ("w128.webp", "w256.avif", "w128-1x1.jpg", "w256-16x9.png")
TAGS = {
    "XMP-cc:License": "licence",
    "XMP-xmpRights:WebStatement": "web_statement",
    "XMP-xmpRights:UsageTerms": "usage_terms",
}
OWN_LICENCE = {"licence": OWN, "web_statement": OWN}


async def test_every_picture_has_one_licence(fleet: Fleet, tmp_path: Path) -> None:
    (tmp_path / "presets.toml").write_text(PRESETS)
    environment = {"PHOTO_API_KEYS": KEYS, "PHOTO_PRESETS_FILE": str(tmp_path / "presets.toml")}
    api = await fleet.start_api("api,workers", environment=environment)
    back_end = Caller(fleet.http, api.url, OPERATOR)
    file = licensed_jpeg(size=(480, 320))
    expected: dict[Path, dict[str, str]] = {}

    async def upload(caller: Caller = back_end, **fields: str) -> str:
        status, accepted = await caller.upload(file, **fields)
        assert status == 202, accepted
        return str(accepted["id"])

    async def expect(photo_id: str, texts: dict[str, str]) -> None:
        photo = await back_end.json(f"/status/{photo_id}?wait=60")
        assert photo["status"] == "done"
        for name in (*(each["name"] for each in photo["renditions"]), *SIZES):
            path = tmp_path / f"{len(expected)}-{name}"
            async with back_end.request("GET", f"/photos/{photo_id}/{name}") as response:
                assert response.status == 200, name
                path.write_bytes(await response.read())
            expected[path] = texts

    photo_id = await upload()
    await expect(photo_id, LICENSED)
    for edit, texts in (
        (RESERVED, RESERVED),
        ({"licence": OWN, "usage_terms": None}, OWN_LICENCE),
        ({"licence": None}, {}),
    ):
        await back_end.json(f"/photos/{photo_id}", "PATCH", json=edit)
        await expect(photo_id, texts)

    await expect(await upload(await back_end.token("ada", **RESERVED), licence=CC_BY), RESERVED)
    upload_url = (await back_end.json("/uploads", "POST", 201, json=RESERVED))["url"]
    await expect(await upload(path=upload_url[upload_url.index("/uploads/") :]), RESERVED)
    await expect(await upload(**RESERVED), RESERVED)
    await expect(await upload(preset="blurred", **RESERVED), RESERVED)

    photo_id = await upload()
    await expect(photo_id, LICENSED)
    new_file = licensed_jpeg({"web_statement": OWN}, size=(480, 320))
    assert await back_end.replace_file(photo_id, new_file) == 202
    await expect(photo_id, OWN_LICENCE)

    names = {path.name.partition("-")[2] for path in expected}
    assert names >= {"delivery", "original-watermarked", "320-watermarked-blurred"}
    for (path, texts), tags in zip(expected.items(), seen_in_each(list(expected)), strict=True):
        assert {name: tags[tag] for tag, name in TAGS.items() if tag in tags} == texts, path.name
        assert tags["XMP-dc:Rights"] == STAYING["copyright"], path.name
        assert tags["XMP-plus:LicensorURL"] == STAYING["licensor_url"], path.name
        assert "XMP-plus:DataMining" in tags, path.name
        assert (CC_BY.encode() in path.read_bytes()) == (texts == LICENSED), path.name
