"""Read and validate the manifest of an upload, without any connection.

Needs the library c2pa-python. An upload may contain anything, so nothing here fails: what cannot be
read is reported as ``unreadable``.
"""

import io
import json
from collections.abc import Mapping
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from threading import Thread
from typing import Any, Final, Literal

from photo_pipeline.content_credentials.jumbf import MAX_STORE_BYTES, read_contents
from photo_pipeline.domain.pictures.formats import FORMATS, recognise
from photo_pipeline.errors import reading_setting
from photo_pipeline.text.typed_text import read_text

MAX_SECONDS: Final = 3.0
"""Reading takes 5 ms, and up to 500 ms for an upload of 100 MB."""
MAX_TEXT: Final = 200
MAX_FAILURES: Final = 10
NO_LIBRARY: Final = "library_missing"

PURPOSES: Final = (
    "1.3.6.1.4.1.62558.2.1",  # C2PA claim signing
    "1.3.6.1.5.5.7.3.36",  # document signing (RFC 9336)
    "1.3.6.1.5.5.7.3.4",  # e-mail protection, of certificates before 2025
)
"""What a signer's certificate may be for. By default the library accepts only the last."""

State = Literal["none", "trusted", "valid", "invalid", "unreadable", "remote"]


@dataclass(slots=True)
class TrustList:
    """Certificates in PEM, to one of which that of a trusted signer leads."""

    certificates: str = ""


GIVEN: Final = TrustList()


def use_trust_list(path: Path | None) -> None:
    """Trust the certificates in the file, from now on and in this process.

    Raises SettingsError if it has none.
    """
    with reading_setting("PHOTO_C2PA_TRUST_FILE"):
        certificates = read_text(path) if path else ""
        if path and "-----BEGIN CERTIFICATE-----" not in certificates:
            raise ValueError(f"{path} contains no certificate in PEM")
    GIVEN.certificates = certificates


def read_credentials(data: bytes, store: bytes) -> dict[str, Any]:
    """Return what the manifests *store* in the file *data* say, and whether they are valid.

    - ``state``: ``trusted`` if the signer's certificate leads to one of the trust list, else
      ``valid`` if the file is as it was signed, else ``invalid``; ``unreadable``.
    - ``signer``: the organisation in the certificate; ``generator``: the program or camera.
    - ``failures``: the codes of C2PA, or the reason why it is unreadable.
    """
    if len(store) > MAX_STORE_BYTES:
        return unreadable("too_large")
    try:
        for _ in read_contents(store):
            pass  # within our limits, such as that of nesting, nothing can crash the library
    except ValueError:
        return unreadable("damaged")
    return _in_time(data, store)


def credentials(state: State, **known: Any) -> dict[str, Any]:
    """Return a result with *known* fields; see ``read_credentials``."""
    return {"state": state, "signer": None, "generator": None, "failures": [], **known}


def unreadable(reason: str) -> dict[str, Any]:
    """Return the result for manifests that cannot be read."""
    return credentials("unreadable", failures=[reason])


def _in_time(data: bytes, store: bytes) -> dict[str, Any]:
    """Read *data* in a thread: the library cannot be interrupted, but be left alone."""
    found: list[dict[str, Any]] = []
    thread = Thread(target=lambda: found.append(_read(data, store)), daemon=True)
    try:
        thread.start()
    except RuntimeError:  # no memory for it
        return unreadable("out_of_memory")
    thread.join(MAX_SECONDS)
    return found[0] if found else unreadable("timeout")


def _read(data: bytes, store: bytes) -> dict[str, Any]:
    try:
        import c2pa  # noqa: PLC0415  # takes 0.1 s, and most photos have no manifest
    except (ImportError, OSError):
        return unreadable(NO_LIBRARY)
    try:
        context = _context(GIVEN.certificates)
        # Given the manifests, the library reads the file once less to find them.
        type_ = FORMATS[recognise(data) or ""].content_type
        with c2pa.Reader(type_, io.BytesIO(data), store, context) as reader:
            return _described(json.loads(reader.json()), reader.get_validation_state())
    except Exception as error:  # noqa: BLE001  # whatever the library makes of a foreign file
        return unreadable(type(error).__name__.removeprefix("_C2pa").lower())


@lru_cache(maxsize=1)
def _context(trust_list: str) -> Any:
    """Return the library's settings; by default it fetches what an upload names."""
    import c2pa  # noqa: PLC0415

    trust = {"trust_config": "\n".join(PURPOSES)}
    if trust_list:
        trust["trust_anchors"] = trust_list
    offline = {"remote_manifest_fetch": False, "ocsp_fetch": False}
    return c2pa.Context.from_dict({"verify": offline, "trust": trust})


def _described(report: Mapping[str, Any], state: str) -> dict[str, Any]:
    newest = report["manifests"][report["active_manifest"]]
    failures = report.get("validation_results", {}).get("activeManifest", {}).get("failure", ())
    generators = newest.get("claim_generator_info") or ({"name": newest.get("claim_generator")},)
    states: Mapping[str, State] = {"Trusted": "trusted", "Valid": "valid"}
    return credentials(
        states.get(state, "invalid"),
        signer=_text(newest.get("signature_info", {}).get("issuer")),
        generator=_text(generators[0].get("name")),
        failures=sorted({_text(failure["code"]) or "" for failure in failures})[:MAX_FAILURES],
    )


def _text(value: Any) -> str | None:
    """Return *value* as one short printable line, or None if it is no text."""
    if not isinstance(value, str):
        return None
    printable = "".join(char if char.isprintable() else " " for char in value[:MAX_TEXT])
    return " ".join(printable.split()) or None
