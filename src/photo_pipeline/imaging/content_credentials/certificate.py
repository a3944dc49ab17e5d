"""Load the operator's certificate, and sign deterministically with its key.

The same photo must always give the same bytes. So RSA keys, whose signatures are random, are not
supported. Neither are timestamps, which would also need a request to an authority per rendition.
"""

from collections.abc import Sequence
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519
from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key

from photo_pipeline.errors import SettingsError, reading_setting
from photo_pipeline.imaging.content_credentials import cbor
from photo_pipeline.imaging.content_credentials.manifest import Certificate
from photo_pipeline.imaging.content_credentials.reading import PURPOSES
from photo_pipeline.runtime.text.user_input import read_text

ALGORITHM: Final = 1  # the COSE header parameter "alg"
CHAIN: Final = 33  # x5chain (RFC 9360)
ED25519: Final = -8  # the COSE algorithm EdDSA


class _Curve(NamedTuple):
    """How to sign with the keys of an elliptic curve."""

    cose_algorithm: int
    hash: hashes.HashAlgorithm
    number_bytes: int  # the length of each of the two numbers in a signature


CURVES: Final = {
    "secp256r1": _Curve(-7, hashes.SHA256(), 32),
    "secp384r1": _Curve(-35, hashes.SHA384(), 48),
    "secp521r1": _Curve(-36, hashes.SHA512(), 66),
}

PrivateKey = ed25519.Ed25519PrivateKey | ec.EllipticCurvePrivateKey


def sign_with(key: PrivateKey, message: bytes) -> bytes:
    """Return the signature of *message* in COSE format."""
    if isinstance(key, ed25519.Ed25519PrivateKey):
        return key.sign(message)
    curve = CURVES[key.curve.name]
    # Deterministic ECDSA (RFC 6979), so that equal messages have equal signatures.
    der = key.sign(message, ec.ECDSA(curve.hash, deterministic_signing=True))
    numbers = decode_dss_signature(der)
    return b"".join(number.to_bytes(curve.number_bytes, "big") for number in numbers)


def read_certificate(chain_file: Path, key_file: Path) -> Certificate:
    """Load the chain and the key from PEM files; raise SettingsError if they cannot sign."""
    key = _read_key(key_file)
    pem = _read_pem("PHOTO_C2PA_CHAIN_FILE", chain_file)
    try:
        certificates = x509.load_pem_x509_certificates(pem)
    except ValueError as error:
        raise SettingsError("PHOTO_C2PA_CHAIN_FILE contains no certificate in PEM") from error
    leaf = next((each for each in certificates if each.public_key() == key.public_key()), None)
    if leaf is None:
        raise SettingsError("PHOTO_C2PA_CHAIN_FILE has no certificate for PHOTO_C2PA_KEY_FILE")
    if problem := _problem(leaf):
        raise SettingsError(f"PHOTO_C2PA_CHAIN_FILE: the certificate {problem}")
    chain = _chain(leaf, certificates)
    valid_from = max(each.not_valid_before_utc for each in chain)
    expires = min(each.not_valid_after_utc for each in chain)
    _require_valid_now(valid_from, expires)
    return Certificate(
        header=_protected_header(key, chain),
        expires=expires,
        signature=partial(sign_with, key),
        signature_bytes=len(sign_with(key, b"")),
    )


def _require_valid_now(valid_from: datetime, expires: datetime) -> None:
    now = datetime.now(UTC)
    if expires <= now:
        raise SettingsError(f"PHOTO_C2PA_CHAIN_FILE: the certificate expired on {expires:%Y-%m-%d}")
    if valid_from > now:
        raise SettingsError(
            f"PHOTO_C2PA_CHAIN_FILE: the certificate is not valid before {valid_from:%Y-%m-%d}"
        )


def _protected_header(key: PrivateKey, chain: Sequence[x509.Certificate]) -> bytes:
    """Return the COSE header that names the algorithm of *key*, and contains *chain*."""
    if isinstance(key, ed25519.Ed25519PrivateKey):
        algorithm = ED25519
    else:
        algorithm = CURVES[key.curve.name].cose_algorithm
    encoded = [each.public_bytes(Encoding.DER) for each in chain]
    x5chain = encoded[0] if len(encoded) == 1 else encoded  # RFC 9360: no array for one certificate
    return cbor.encode({ALGORITHM: algorithm, CHAIN: x5chain})


def _read_pem(setting: str, path: Path) -> bytes:
    with reading_setting(setting):
        return read_text(path).encode()


def _read_key(path: Path) -> PrivateKey:
    pem = _read_pem("PHOTO_C2PA_KEY_FILE", path)
    try:
        key = load_pem_private_key(pem, password=None)
    except TypeError as error:
        raise SettingsError("PHOTO_C2PA_KEY_FILE: the key must not have a password") from error
    except ValueError as error:
        raise SettingsError("PHOTO_C2PA_KEY_FILE contains no private key in PEM") from error
    if isinstance(key, ed25519.Ed25519PrivateKey):
        return key
    if isinstance(key, ec.EllipticCurvePrivateKey) and key.curve.name in CURVES:
        return key
    raise SettingsError(
        "PHOTO_C2PA_KEY_FILE: the key must be an elliptic-curve key: P-256, P-384, P-521 or Ed25519"
    )


def _chain(
    leaf: x509.Certificate, certificates: Sequence[x509.Certificate]
) -> list[x509.Certificate]:
    """Return *leaf* and its intermediate certificates from *certificates*, without the root."""
    chain = [leaf]
    while issuer := next((each for each in certificates if each.subject == chain[-1].issuer), None):
        if issuer.subject == issuer.issuer or issuer in chain:
            break  # at the root, or at a cycle
        chain.append(issuer)
    return chain


def _problem(certificate: x509.Certificate) -> str | None:
    """Return why validators would refuse the signatures, or None."""
    if certificate.subject == certificate.issuer:
        return "is self-signed, which validators refuse"
    try:
        usage = certificate.extensions.get_extension_for_class(x509.KeyUsage).value
        purposes = certificate.extensions.get_extension_for_class(x509.ExtendedKeyUsage).value
    except x509.ExtensionNotFound:
        return "names no key usage"
    if not usage.digital_signature or not any(each.dotted_string in PURPOSES for each in purposes):
        return "is not for signing: it needs digitalSignature and a purpose that C2PA accepts"
    return None
