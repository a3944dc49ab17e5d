"""Send the texts in XMP files beside photos."""

import json
from pathlib import Path

import pytest

from photo_pipeline.cli.submit.command import submit
from photo_pipeline.cli.submit.sources.files import PhotoFiles
from support.fake_service import Fake, files_in, serving

LIGHTROOM = """<x:xmpmeta xmlns:x="adobe:ns:meta/" x:xmptk="Adobe XMP Core 7.0-c000">
 <rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">
  <rdf:Description rdf:about=""
    xmlns:photoshop="http://ns.adobe.com/photoshop/1.0/"
    xmlns:crs="http://ns.adobe.com/camera-raw-settings/1.0/"
    xmlns:dc="http://purl.org/dc/elements/1.1/"
   photoshop:Headline="Harbour" crs:Exposure2012="+0.35">
   <dc:description><rdf:Alt>
    <rdf:li xml:lang="x-default">Zwei Schiffe</rdf:li>
   </rdf:Alt></dc:description>
   <dc:rights><rdf:Alt><rdf:li xml:lang="x-default">© Ann Lee</rdf:li></rdf:Alt></dc:rights>
   <dc:creator><rdf:Seq><rdf:li>Ann Lee</rdf:li></rdf:Seq></dc:creator>
   <dc:subject><rdf:Bag><rdf:li>harbour</rdf:li><rdf:li>ships</rdf:li></rdf:Bag></dc:subject>
  </rdf:Description>
 </rdf:RDF>
</x:xmpmeta>"""
DIGIKAM = """<?xpacket begin="\ufeff" id="W5M0MpCehiHzreSzNTczkc9d"?>
<x:xmpmeta xmlns:x="adobe:ns:meta/" x:xmptk="XMP Core 4.4.0-Exiv2">
 <rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">
  <rdf:Description rdf:about=""
    xmlns:Iptc4xmpCore="http://iptc.org/std/Iptc4xmpCore/1.0/xmlns/"
    xmlns:digiKam="http://www.digikam.org/ns/1.0/" digiKam:ColorLabel="0">
   <Iptc4xmpCore:AltTextAccessibility><rdf:Alt>
     <rdf:li xml:lang="x-default">A cat</rdf:li>
   </rdf:Alt></Iptc4xmpCore:AltTextAccessibility>
  </rdf:Description>
 </rdf:RDF>
</x:xmpmeta>
<?xpacket end="w"?>"""


async def sent(fake: Fake, *paths: Path, fields: dict[str, str] | None = None) -> dict[str, str]:
    assert await submit(paths, url=fake.url, fields=fields, again=True) == 0
    *_, last = fake.fields.values()
    texts = {**json.loads(last.get("sidecar", "{}")), **last}  # as the service layers them
    return {name: text for name, text in texts.items() if name not in ("folder", "sidecar")}


@pytest.mark.parametrize("name", ["IMG_1.xmp", "IMG_1.JPG.xmp", "img_1.XMP"])
async def test_the_texts_of_a_sidecar_are_sent(tmp_path: Path, name: str) -> None:
    files_in(tmp_path, "IMG_1.JPG")
    (tmp_path / name).write_text(LIGHTROOM)
    async with serving(Fake()) as fake:
        assert await sent(fake, tmp_path) == {
            "headline": "Harbour",
            "caption": "Zwei Schiffe",
            "copyright": "© Ann Lee",
            "creator": "Ann Lee",
            "keywords": "harbour; ships",
        }


async def test_two_sidecars_are_merged_below_given_fields(tmp_path: Path) -> None:
    (photo,) = files_in(tmp_path, "cat.jpg")
    (tmp_path / "cat.jpg.xmp").write_text(DIGIKAM)
    (tmp_path / "cat.xmp").write_text(LIGHTROOM)  # of a raw file with the same name
    async with serving(Fake()) as fake:
        merged = await sent(fake, photo)
        assert (merged["alt_text"], merged["headline"]) == ("A cat", "Harbour")
        assert await sent(fake, photo, fields={"alt_text": "Tom"}) == merged | {"alt_text": "Tom"}
        (tmp_path / "cat.jpg.xmp").write_bytes(b"\xff\0 no XML")
        assert await sent(fake, photo) | {"alt_text": "A cat"} == merged


def test_only_sidecars_without_a_photo_are_skipped(tmp_path: Path) -> None:
    files_in(tmp_path, "1.jpg", "1.xmp", "2.JPG", "2.jpg.XMP", "3.cr3", "3.xmp")
    photos = PhotoFiles([tmp_path])
    assert [Path(photo.location).name for photo in photos] == ["1.jpg", "2.JPG"]
    assert photos.skipped.describe() == "skipped: 3.cr3, 3.xmp"
