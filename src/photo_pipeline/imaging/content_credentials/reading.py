"""Read and validate the manifest of an upload, offline.

Needs the library c2pa-python. An upload may contain anything, so nothing here fails: what cannot be
read is reported as ``unreadable``.
"""

import io
import json
from collections.abc import Mapping
from functools import lru_cache
from pathlib import Path
from threading import Thread
from typing import Any, Final, Literal

from photo_pipeline.domain.values.pictures.formats import FORMATS, recognise
from photo_pipeline.errors import reading_setting
from photo_pipeline.imaging.content_credentials.jumbf import MAX_STORE_BYTES, read_contents
from photo_pipeline.runtime.text.user_input import printable, read_text

MAX_SECONDS: Final = 3.0  # Reading takes 5 ms, and up to 500 ms for an upload of 100 MB.
MAX_TEXT: Final = 200
MAX_FAILURES: Final = 10
NO_LIBRARY: Final = "library_missing"

PURPOSES: Final = (
    "1.3.6.1.4.1.62558.2.1",  # C2PA claim signing
    "1.3.6.1.5.5.7.3.36",  # document signing (RFC 9336)
    "1.3.6.1.5.5.7.3.4",  # e-mail protection, which certificates used before 2025
)
"""The accepted extended key usages. By default the library accepts only the last."""

State = Literal["none", "trusted", "valid", "invalid", "unreadable", "remote"]

_trust_list = ""  # the trust anchors, as PEM certificates


def use_trust_list(path: Path | None) -> None:
    """Trust the file's certificates in this process; raise SettingsError if it contains none."""
    global _trust_list  # noqa: PLW0603  # a stage gets only its preset's parameters
    with reading_setting("PHOTO_C2PA_TRUST_FILE"):
        certificates = read_text(path) if path else ""
        if path and "-----BEGIN CERTIFICATE-----" not in certificates:
            raise ValueError(f"{path} contains no certificate in PEM")
    _trust_list = certificates


def read_credentials(data: bytes, store: bytes) -> dict[str, Any]:
    """Validate the manifest *store* of the file *data*, and summarise it.

    - ``state``: ``trusted`` if the signer's certificate chains to the trust list, else ``valid`` if
      the file is as it was signed, else ``invalid``. A failed read gives ``unreadable``.
    - ``signer``: the organisation in the certificate; ``generator``: the program or camera.
    - ``failures``: the C2PA validation codes, or the reason why the store is unreadable.
    """
    if len(store) > MAX_STORE_BYTES:
        return unreadable("too_large")
    try:
        for _ in read_contents(store):  # enforces our limits, which keep c2pa-python from crashing
            pass
    except ValueError:
        return unreadable("damaged")
    return _read_with_timeout(data, store)


def credentials(state: State, **fields: Any) -> dict[str, Any]:
    return {"state": state, "signer": None, "generator": None, "failures": [], **fields}


def unreadable(reason: str) -> dict[str, Any]:
    return credentials("unreadable", failures=[reason])


def _read_with_timeout(data: bytes, store: bytes) -> dict[str, Any]:
    """Read *data* in a thread: the library cannot be interrupted, only abandoned."""
    results: list[dict[str, Any]] = []
    thread = Thread(target=lambda: results.append(_read(data, store)), daemon=True)
    try:
        thread.start()
    except RuntimeError:  # no memory for the thread's stack
        return unreadable("out_of_memory")
    thread.join(MAX_SECONDS)
    return results[0] if results else unreadable("timeout")


def _read(data: bytes, store: bytes) -> dict[str, Any]:
    try:
        import c2pa  # noqa: PLC0415  # takes 0.1 s, and most photos have no manifest
    except ImportError, OSError:
        return unreadable(NO_LIBRARY)
    try:
        context = _context(_trust_list)
        content_type = FORMATS[recognise(data) or ""].content_type
        # Passing the store saves the library one pass over the file.
        with c2pa.Reader(content_type, io.BytesIO(data), store, context) as reader:
            return _summary(json.loads(reader.json()), reader.get_validation_state())
    except Exception as error:  # noqa: BLE001  # c2pa may raise anything on an untrusted file
        reason = type(error).__name__.removeprefix("_C2pa").lower()  # "_C2paIo" gives "io"
        return unreadable(reason)


@lru_cache(maxsize=1)
def _context(trust_list: str) -> Any:
    """Return the library's offline settings: by default it would fetch the URLs in an upload."""
    import c2pa  # noqa: PLC0415

    trust = {"trust_config": "\n".join(PURPOSES)}
    if trust_list:
        trust["trust_anchors"] = trust_list
    offline = {"remote_manifest_fetch": False, "ocsp_fetch": False}
    return c2pa.Context.from_dict({"verify": offline, "trust": trust})


def _summary(report: Mapping[str, Any], state: str) -> dict[str, Any]:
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
    """Return *value* as one short printable line, or None if it is not a string."""
    if not isinstance(value, str):
        return None
    return " ".join(printable(value[:MAX_TEXT]).split()) or None
