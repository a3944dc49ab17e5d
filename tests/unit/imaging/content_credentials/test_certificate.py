"""Loading the signing certificate: supported keys, and the reasons for refusals."""

from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
import structlog
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa

from photo_pipeline.errors import SettingsError
from photo_pipeline.imaging.content_credentials.certificate import read_certificate
from photo_pipeline.imaging.content_credentials.manifest import sign
from photo_pipeline.roles.certificate import open_signer
from photo_pipeline.runtime.settings import read_settings
from support.certificates import SERVER, make_certificate
from support.paths import SAMPLES
from support.validators import judge


@pytest.mark.parametrize(
    "key",
    [
        ec.generate_private_key(ec.SECP256R1()),
        ec.generate_private_key(ec.SECP384R1()),
        ec.generate_private_key(ec.SECP521R1()),
        ed25519.Ed25519PrivateKey.generate(),
    ],
    ids=["P-256", "P-384", "P-521", "Ed25519"],
)
def test_every_key_type_signs_deterministically(key: Any, tmp_path: Path) -> None:
    files = make_certificate(tmp_path, key=key)
    certificate = read_certificate(files.chain, files.key)
    data = (SAMPLES / "cat-small.jpg").read_bytes()
    signed = sign(data, certificate, ["c2pa.cropped"], embed=True)
    assert signed == sign(data, certificate, ["c2pa.cropped"], embed=True)
    verdict = judge(signed.data, "image/jpeg", files.root.read_text())
    assert verdict[:2] == ("Trusted", "valid")


def test_unusable_certificates_are_refused_with_the_reason(tmp_path: Path) -> None:
    good, other = make_certificate(tmp_path / "good"), make_certificate(tmp_path / "other")
    expired = make_certificate(tmp_path / "expired", days=-0.5)
    server = make_certificate(tmp_path / "server", purpose=SERVER)
    rsa_key = rsa.generate_private_key(65_537, 2048)
    with_rsa = make_certificate(tmp_path / "rsa", key=rsa_key)
    for chain, key, reason in (
        (good.chain, other.key, "no certificate for PHOTO_C2PA_KEY_FILE"),
        (expired.chain, expired.key, "the certificate expired on"),
        (server.chain, server.key, "is not for signing"),
        (with_rsa.chain, with_rsa.key, "must be an elliptic-curve key"),
        (good.key, good.key, "contains no certificate in PEM"),
        (good.chain, good.chain, "contains no private key in PEM"),
        (tmp_path / "missing", good.key, "PHOTO_C2PA_CHAIN_FILE: cannot read"),
    ):
        with pytest.raises(SettingsError, match=reason):
            open_signer(chain, key)


def test_warns_30_days_before_expiry(tmp_path: Path) -> None:
    for days, warnings in ((29, 1), (31, 0)):
        files = make_certificate(tmp_path / str(days), days=days)
        with structlog.testing.capture_logs() as logs:
            signer = open_signer(files.chain, files.key)
        assert [entry["event"] for entry in logs] == ["credentials.expiring"] * warnings
        assert signer is not None
        assert abs(signer.expires - datetime.now(UTC) - timedelta(days=days)) < timedelta(minutes=5)


def test_chain_and_key_must_be_set_together(tmp_path: Path) -> None:
    files = make_certificate(tmp_path)
    assert read_settings(files.environment).signing.c2pa_key_file == files.key
    assert open_signer(None, None) is None
    for name in files.environment:
        with pytest.raises(SettingsError, match="set both PHOTO_C2PA_CHAIN_FILE and"):
            read_settings({name: files.environment[name]})


def test_pem_files_may_be_utf16_with_crlf(tmp_path: Path) -> None:
    files = make_certificate(tmp_path)
    signer = read_certificate(files.chain, files.key)
    for path in (files.chain, files.key):
        path.write_text(path.read_text().replace("\n", "\r\n"), encoding="utf-16")
    assert read_certificate(files.chain, files.key).id == signer.id
