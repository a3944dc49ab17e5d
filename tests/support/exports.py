"""Files as photo services and photo managers export them."""

import json
from collections.abc import Mapping
from pathlib import Path

TAKEN = "2019-07-13T11:10:00+00:00"
RIGHTS = """<x:xmpmeta xmlns:x="adobe:ns:meta/">
 <rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">
  <rdf:Description xmlns:plus="http://ns.useplus.org/ldf/xmp/1.0/"
   xmlns:ext="http://iptc.org/std/Iptc4xmpExt/2008-02-29/"
   xmlns:rights="http://ns.adobe.com/xap/1.0/rights/"
   rights:WebStatement="https://example.org/terms"
   ext:DigitalSourceType="http://cv.iptc.org/newscodes/digitalsourcetype/trainedAlgorithmicMedia"
   plus:DataMining="http://ns.useplus.org/ldf/vocab/DMI-PROHIBITED"/>
 </rdf:RDF>
</x:xmpmeta>"""


def takeout_json(description: str = "", **more: object) -> str:
    """Return Takeout's JSON for a photo that was taken at TAKEN."""
    times = {"creationTime": {"timestamp": "1"}, "photoTakenTime": {"timestamp": "1563016200"}}
    return json.dumps({"title": "x.jpg", "description": description, **times, **more})


def write_files(folder: Path, files: Mapping[str, str | bytes]) -> None:
    """Write *files*, whose keys are paths below *folder*."""
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content.encode() if isinstance(content, str) else content)
