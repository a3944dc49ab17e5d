"""Two validators of Content Credentials that this project did not write."""

import io
import json
from typing import Any, NamedTuple

import c2pa
from encypher_c2pa import verify

from support.certificates import Files

PURPOSE = "1.3.6.1.4.1.62558.2.1"
OFFLINE = {"remote_manifest_fetch": False, "ocsp_fetch": False}


class Verdict(NamedTuple):
    """The verdicts of both validators, and the newest manifest."""

    c2pa_rs: str
    encypher: str
    manifest: dict[str, Any]

    @property
    def actions(self) -> list[dict[str, Any]]:
        """The actions in the manifest."""
        found: list[dict[str, Any]] = self.assertion("c2pa.actions")["actions"]
        return found

    def assertion(self, label: str) -> dict[str, Any]:
        """Return the first assertion whose label begins with *label*."""
        return next(a["data"] for a in self.manifest["assertions"] if a["label"].startswith(label))


def judge(data: bytes, content_type: str, roots: str, sidecar: bytes = b"") -> Verdict:
    """Validate the file *data* with both; its manifest may be a *sidecar*."""
    context = c2pa.Context.from_dict(
        {"verify": OFFLINE, "trust": {"trust_anchors": roots, "trust_config": PURPOSE}}
    )
    beside = {"manifest_data": sidecar} if sidecar else {}
    with c2pa.Reader(content_type, io.BytesIO(data), context=context, **beside) as reader:
        report, state = json.loads(reader.json()), reader.get_validation_state()
    beside = {"manifest_store": sidecar} if sidecar else {}
    other = verify(data, content_type, telemetry=False, online=False, trust_pem=roots, **beside)
    return Verdict(state, other["integrity"], report["manifests"][report["active_manifest"]])


def sign_upload(data: bytes, content_type: str, by: Files, *assertions: dict[str, Any]) -> bytes:
    """Sign *data* with the library of the C2PA, as a camera or a generator of pictures does."""
    info = c2pa.C2paSignerInfo(b"es256", by.chain.read_bytes(), by.key.read_bytes(), None)
    settings = {"verify": OFFLINE, "trust": {"trust_config": PURPOSE}}
    manifest = {
        "title": "SECRETHEADLINE.jpg",
        "claim_generator_info": [{"name": "Example Camera X1"}],
        "assertions": list(assertions),
    }
    signed = io.BytesIO()
    with c2pa.Builder(manifest, context=c2pa.Context.from_dict(settings)) as builder:
        builder.sign(c2pa.Signer.from_info(info), content_type, io.BytesIO(data), signed)
    return signed.getvalue()


def created(source_type: str) -> dict[str, Any]:
    """Return the assertion of a picture of this *source_type*."""
    uri = f"http://cv.iptc.org/newscodes/digitalsourcetype/{source_type}"
    action = {"action": "c2pa.created", "digitalSourceType": uri}
    return {"label": "c2pa.actions", "data": {"actions": [action]}}


def reserved(prefix: str = "cawg", **uses: str) -> dict[str, Any]:
    """Return the assertion about data mining with *uses*, such as ``ai_training="notAllowed"``."""
    entries = {f"{prefix}.{use}": {"use": value} for use, value in uses.items()}
    return {"label": f"{prefix}.training-mining", "data": {"entries": entries}}


PRIVATE: dict[str, Any] = {
    "label": "c2pa.metadata",
    "kind": "Json",
    "data": {
        "@context": {
            "exif": "http://ns.adobe.com/exif/1.0/",
            "exifEX": "http://cipa.jp/exif/1.0/",
            "Iptc4xmpExt": "http://iptc.org/std/Iptc4xmpExt/2008-02-29/",
        },
        "exif:GPSLatitude": "48,51.5022N",
        "exifEX:BodySerialNumber": "SECRETSERIAL77",
        "Iptc4xmpExt:PersonInImage": ["SECRETPERSON"],
    },
}
"""A location, a camera and a person in a manifest."""
