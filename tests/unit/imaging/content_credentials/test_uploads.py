"""The manifest of an upload is read offline, and never fails the photo."""

import io
import json
import threading
from functools import cache, partial
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

import c2pa
import pytest
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key
from PIL import Image

from photo_pipeline.domain.values.texts.groups import Group
from photo_pipeline.errors import SettingsError
from photo_pipeline.imaging.containers.boxes import make_box
from photo_pipeline.imaging.content_credentials import cbor, reading
from photo_pipeline.imaging.content_credentials.certificate import sign_with
from photo_pipeline.imaging.content_credentials.embedding import inserted, removed, wrapped
from photo_pipeline.imaging.content_credentials.jumbf import cbor_box, superbox
from photo_pipeline.imaging.content_credentials.labels import SourceLabels, read_labels
from photo_pipeline.imaging.content_credentials.manifest import Certificate, sign
from photo_pipeline.imaging.content_credentials.reading import use_trust_list
from photo_pipeline.imaging.metadata import manifests as metadata_manifests
from photo_pipeline.imaging.metadata.file_metadata import read_metadata
from photo_pipeline.imaging.metadata.manifest_items import MAX_ITEMS, manifest_items
from photo_pipeline.imaging.metadata.manifests import could_read_more, find_manifests
from photo_pipeline.pipeline.stages.resize import ResizeParameters, resize
from photo_pipeline.pipeline.stages.watermark import WatermarkParameters, watermark
from support.certificates import Files, make_certificate
from support.paths import SAMPLES
from support.validators import created, reserved, sign_upload

SMALL = ResizeParameters(sizes=(64,))


@pytest.fixture(scope="module")
def camera(tmp_path_factory: pytest.TempPathFactory) -> Files:
    return make_certificate(tmp_path_factory.mktemp("camera"), "Example Camera")


@cache
def picture(format_: str = "JPEG") -> bytes:
    out = io.BytesIO()
    with Image.open(SAMPLES / "cat-small.jpg") as image:
        image.convert("RGB").resize((150, 100)).save(out, format_)
    return out.getvalue()


@pytest.fixture(scope="module")
def signed(camera: Files) -> bytes:
    return sign_upload(picture(), "image/jpeg", camera, created("digitalCapture"))


def found(data: bytes) -> dict[str, Any]:
    facts: dict[str, Any] = resize({"original": data}, SMALL).facts["credentials"]
    return facts


def test_photo_without_manifest_does_not_load_the_library(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(metadata_manifests, "read_credentials", None)
    assert found(picture()) == {"state": "none"}


@pytest.mark.slow
@pytest.mark.parametrize("format_", ["jpeg", "png", "webp", "avif", "gif", "tiff"])
def test_a_manifest_is_found_in_every_format(camera: Files, format_: str) -> None:
    type_ = f"image/{format_}"
    data = sign_upload(picture(format_.upper()), type_, camera, created("digitalCapture"))
    assert found(data) == {
        "state": "valid",
        "signer": "Example Camera",
        "generator": "Example Camera X1",
        "source_type": "digitalCapture",
        "failures": ["signingCredential.untrusted"],
    }


def test_signers_of_the_trust_list_are_trusted(
    camera: Files, signed: bytes, tmp_path: Path
) -> None:
    try:
        use_trust_list(camera.root)
        assert found(signed)["state"] == "trusted"
    finally:
        use_trust_list(None)
    with pytest.raises(SettingsError, match="contains no certificate in PEM"):
        use_trust_list(Path(__file__))
    with pytest.raises(SettingsError, match="PHOTO_C2PA_TRUST_FILE: cannot read"):
        use_trust_list(tmp_path / "missing.pem")


def test_a_changed_picture_is_invalid(signed: bytes) -> None:
    changed = bytearray(signed)
    changed[-200] ^= 1
    result = found(bytes(changed))
    assert result["state"] == "invalid"
    assert result["failures"] == ["assertion.dataHash.mismatch", "signingCredential.untrusted"]


def test_an_expired_certificate_is_invalid(signed: bytes, tmp_path: Path) -> None:
    old = make_certificate(tmp_path, "Old Camera", days=-0.5)
    data = _signed_by_us(picture(), old)
    assert found(data)["state"] == "invalid"
    assert "signingCredential.expired" in found(data)["failures"]


def _signed_by_us(data: bytes, files: Files) -> bytes:
    """Sign with a certificate that the library and our settings refuse."""
    own = x509.load_pem_x509_certificate(files.chain.read_bytes())
    key: Any = load_pem_private_key(files.key.read_bytes(), None)
    header = cbor.encode({1: -7, 33: own.public_bytes(Encoding.DER)})
    expired = Certificate(
        header=header,
        expires=own.not_valid_after_utc,
        signature=partial(sign_with, key),
        signature_bytes=64,
    )
    return sign(data, expired, (), embed=True).data


@pytest.mark.slow
def test_damaged_and_huge_manifests_are_unreadable(
    signed: bytes, monkeypatch: pytest.MonkeyPatch
) -> None:
    store = find_manifests(signed).store
    for broken in (store[:600], store[:40] + b"\xff" * 300 + store[340:], store[:30] * 20):
        result = found(inserted(removed(signed), wrapped(signed, broken)))
        assert result["state"] in {"unreadable", "invalid"}
    result = found(inserted(removed(signed), wrapped(signed, store + b"\0" * 3)))
    assert result["failures"] == ["damaged"]
    assert result["source_type"] == "digitalCapture"  # what is before the damage is read
    deep = superbox(b"c2ma", "one", b"")
    for _ in range(200):
        deep = superbox(b"c2ma", "one", deep)
    deep = superbox(b"c2pa", "c2pa", deep)
    assert found(inserted(removed(signed), wrapped(signed, deep)))["failures"] == ["damaged"]
    huge = store + b"\0" * (17 << 20)
    result = found(inserted(removed(signed), wrapped(signed, huge)))
    assert result["state"] == "unreadable"
    assert result["failures"] == ["too_large"]
    never = threading.Event()
    monkeypatch.setattr(reading, "_read", lambda *_: never.wait())
    monkeypatch.setattr(reading, "MAX_SECONDS", 0.01)
    assert found(signed)["failures"] == ["timeout"]
    never.set()


def test_ai_label_is_read_without_the_library(
    camera: Files, monkeypatch: pytest.MonkeyPatch
) -> None:
    data = sign_upload(picture(), "image/jpeg", camera, created("trainedAlgorithmicMedia"))
    with monkeypatch.context() as without:
        without.setitem(__import__("sys").modules, "c2pa", None)
        result = found(data)
    assert result["state"] == "unreadable"
    assert result["failures"] == ["library_missing"]
    assert result["source_type"] == "trainedAlgorithmicMedia"
    assert could_read_more(result)
    assert not could_read_more({"state": "none"})


@pytest.mark.parametrize("prefix", ["cawg", "c2pa"])
def test_a_reservation_in_the_manifest_reaches_the_renditions(camera: Files, prefix: str) -> None:
    reservation = reserved(prefix, ai_training="notAllowed", data_mining="allowed")
    data = sign_upload(picture(), "image/jpeg", camera, created("digitalCapture"), reservation)
    resized = resize({"original": data}, SMALL)
    assert resized.facts["data_mining"] == "prohibited-ai-training"
    marked = watermark({"original": data}, WatermarkParameters(renditions=("original",)))
    for made in (*resized.pictures, *marked.pictures):
        assert read_metadata(made.data).fields == {
            "data_mining": "prohibited-ai-training",
            "digital_source_type": "digitalCapture",
        }


def test_newest_data_mining_assertion_wins() -> None:
    def manifest(assertion: Any) -> bytes:
        return superbox(b"c2ma", "one", cbor_box("cawg.training-mining", assertion))

    allowed, prohibited = (
        manifest(reserved(data_mining=use, ai_training=use, ai_generative_training=use)["data"])
        for use in ("allowed", "notAllowed")
    )
    odd = [manifest(each) for each in ([], {"entries": [1]}, {"entries": {"cawg.data_mining": 1}})]
    for manifests, expected in (
        ((allowed, prohibited, *odd), "prohibited"),
        ((prohibited, allowed), "allowed"),
        (odd, None),
    ):
        store = superbox(b"c2pa", "c2pa", b"".join(manifests))
        assert read_labels(store) == SourceLabels(None, expected)


def test_remote_manifest_is_not_fetched(camera: Files) -> None:
    connections: list[Any] = []

    class Counting(HTTPServer):
        def process_request(self, request: Any, client_address: Any) -> None:
            connections.append(client_address)
            self.shutdown_request(request)

    with Counting(("127.0.0.1", 0), BaseHTTPRequestHandler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}/manifest.c2pa"
        info = c2pa.C2paSignerInfo(
            b"es256", camera.chain.read_bytes(), camera.key.read_bytes(), None
        )
        out = io.BytesIO()
        context = c2pa.Context.from_dict(
            {
                "trust": {"trust_config": "1.3.6.1.4.1.62558.2.1"},
                "verify": {"verify_after_sign": False},
            }
        )
        manifest = json.dumps({"assertions": [created("digitalCapture")]})
        with c2pa.Builder(manifest, context=context) as builder:
            builder.set_no_embed()
            builder.set_remote_url(url)
            signer = c2pa.Signer.from_info(info)
            builder.sign(signer, "image/jpeg", io.BytesIO(picture()), out)
        assert url.encode() in out.getvalue()
        assert found(out.getvalue()) == {"state": "remote"}
        server.shutdown()
    assert connections == []


@pytest.mark.slow
def test_oversized_manifest_is_read_only_up_to_the_limits() -> None:
    many = b"\x9a" + (1_000_000).to_bytes(4, "big") + bytes(1_000_000)  # an array of zeros
    assertion = superbox(b"cbor", "c2pa.actions", make_box(b"cbor", many))
    for store in (
        superbox(b"c2pa", "c2pa", superbox(b"c2ma", "one", assertion)),
        superbox(b"c2pa", "c2pa", superbox(b"c2ma", "one", assertion + assertion)),
        superbox(b"c2pa", "c2pa", superbox(b"c2ma", "one", b"") * 20_000),
    ):
        groups = [item.group for item in manifest_items(store)]
        assert len(groups) <= MAX_ITEMS + 2
        assert groups[-1] is Group.UNKNOWN
        assert (
            find_manifests(inserted(picture(), wrapped(picture(), store))).labels == SourceLabels()
        )
