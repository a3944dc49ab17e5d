"""Sign a rendition: write a C2PA manifest that names our edits, and nothing else.

The manifest contains no time, location, person or data of the upload, not even the upload's own
manifest. All ids are content hashes, so the same rendition always gives the same bytes.

Hand-written because c2pa-python salts its manifests, so each signing gives other bytes. A rendition
is stored under a key from its recipe, so a repeated delivery could replace the bytes whose hash has
been recorded. The library's manifests are also 1.9 times as large.

Sources: C2PA 2.4, and version 0.2 of its "Additional Conformance Requirements".

In C2PA, an *assertion* is one statement about a file, such as its edits or its hash. The *claim*
lists the hashes of the assertions, and is signed. Assertions, claim and signature form a
*manifest*, and the *store* is the outer box around it.
"""

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from functools import lru_cache
from hashlib import sha256
from typing import Any, Final, NamedTuple
from uuid import UUID

from photo_pipeline.domain.values.provenance import SOURCE_TYPES
from photo_pipeline.imaging.containers.boxes import HEADER_BYTES, make_box
from photo_pipeline.imaging.content_credentials import cbor, embedding
from photo_pipeline.imaging.content_credentials.jumbf import cbor_box, read_contents, superbox

GENERATOR: Final = {"name": "Photo Pipeline", "specVersion": "2.4"}
ALTERED: Final = "algorithmicallyEnhanced"
"""The source type of an edit that changes the content without generative AI."""
NOT_EDITORIAL: Final = frozenset({"c2pa.converted", "c2pa.resized.proportional"})
"""Edits that leave the content as it is, and therefore need no source type."""
INGREDIENT: Final = "c2pa.ingredient.v3"
ACTIONS: Final = "c2pa.actions.v2"
HASH: Final = "c2pa.hash.data"
CLAIM: Final = "c2pa.claim.v2"
SIGNATURE: Final = "c2pa.signature"
ASSERTIONS: Final = "c2pa.assertions"
STORE: Final = "c2pa"
ESTIMATED_STORE_BYTES: Final = 2000
FORMAT: Final = b"3"
"""Change this whenever the output for the same rendition and certificate changes."""
_ID_CHARACTERS: Final = 32


@dataclass(frozen=True, slots=True, kw_only=True)
class Certificate:
    """A certificate that signs claims until it expires. Equal claims get equal signatures.

    ``header`` is the protected header of each signature, with the leaf and intermediate
    certificates. ``expires`` is their earliest expiry, which also invalidates earlier signatures.
    ``signature`` signs a message, and returns ``signature_bytes`` bytes.
    """

    header: bytes
    expires: datetime
    signature: Callable[[bytes], bytes]
    signature_bytes: int

    @property
    def id(self) -> str:
        """Identify the certificates and the manifest format, for recipe hashes."""
        return sha256(FORMAT + self.header).hexdigest()[:_ID_CHARACTERS]

    def sign(self, claim: bytes) -> bytes:
        """Return the COSE_Sign1 structure (RFC 9052) for *claim*, without the claim itself."""
        message = cbor.encode(["Signature1", self.header, b"", claim])
        return self._cose(self.signature(message))

    def unsigned(self) -> bytes:
        """Return a placeholder as long as the result of ``sign``."""
        return self._cose(bytes(self.signature_bytes))

    def _cose(self, signature: bytes) -> bytes:
        tag = b"\xd2"  # the CBOR tag 18, which marks a COSE_Sign1
        return tag + cbor.encode([self.header, {}, None, signature])


class Signed(NamedTuple):
    """A signed file and its manifest store, which may be embedded in it.

    ``unsigned_sha256`` is the hex digest of the file before signing.
    """

    data: bytes
    store: bytes
    unsigned_sha256: str


def sign(
    data: bytes, signer: Certificate, actions: Sequence[str], *, source_type: str = "", embed: bool
) -> Signed:
    """Sign the rendition *data*, and put the manifest into it if *embed* is true.

    *actions* are the edits, such as ``c2pa.cropped``. *source_type* is the IPTC digital source
    type, such as ``trainedAlgorithmicMedia``.
    """
    data = embedding.removed(data)  # two manifests in a file would make both invalid
    unsigned_hash = sha256(data)
    history = _history(tuple(actions), source_type)
    id_source = json.dumps([unsigned_hash.hexdigest(), signer.id, actions, source_type, embed])
    # C2PA requires a version 4 UUID.
    manifest_id = UUID(bytes=sha256(id_source.encode()).digest()[:16], version=4)
    if not embed:
        store = _store(manifest_id, history, unsigned_hash.digest(), signer.sign)
        return Signed(data, store, unsigned_hash.hexdigest())
    at = embedding.insertion_offset(data)
    magic = next(start for start in embedding.MAGIC if data.startswith(start))
    # Offsets with equally long encodings need the same space, so they can share a cache entry.
    cached_offset = cbor.smallest_alike(at)
    cached_space = _space(magic, cached_offset, history, signer.unsigned())
    space = cached_space._replace(at=at)
    # The hash covers the finished file without the manifest.
    with_final_headers = embedding.with_size(data, len(data) + space.length)
    file_hash = unsigned_hash if with_final_headers is data else sha256(with_final_headers)
    store = _store(manifest_id, history, file_hash.digest(), signer.sign, space)
    signed_file = embedding.inserted(data, embedding.wrapped(data, store))
    return Signed(signed_file, store, unsigned_hash.hexdigest())


def is_unchanged(data: bytes, store: bytes) -> bool:
    """Return whether the file *data* is still the one that was signed with the manifest *store*.

    Raises ValueError if *store* is not from ``sign``.
    """
    payloads = (box.payload for box in read_contents(store) if box.labels[-1:] == (HASH,))
    try:
        binding = cbor.decode(next(payloads))
        digest = sha256()
        at = 0
        for exclusion in binding["exclusions"]:
            digest.update(memoryview(data)[at : exclusion["start"]])
            at = exclusion["start"] + exclusion["length"]
        digest.update(memoryview(data)[at:])
        return bool(digest.digest() == binding["hash"])
    except (StopIteration, KeyError, TypeError) as error:
        raise ValueError("no hash of the picture") from error


class _Assertion(NamedTuple):
    """An assertion's box, and the URL and hash that reference it."""

    content: bytes
    url: str
    digest: bytes

    @property
    def reference(self) -> Mapping[str, Any]:
        return {"url": self.url, "hash": self.digest}


class _Space(NamedTuple):
    """The offset and length of a manifest in its file; ``pad`` makes its length even."""

    at: int
    length: int
    pad: bytes


@lru_cache(maxsize=256)
def _history(actions: tuple[str, ...], source_type: str) -> tuple[_Assertion, ...]:
    """Return the assertions of the edits; cached, because most photos have the same edits."""
    ingredient = _assertion(INGREDIENT, {"relationship": "parentOf", **_source_type(source_type)})
    first_action = {"action": "c2pa.opened", "parameters": {"ingredients": [ingredient.reference]}}
    edits = [
        {"action": action, **_source_type("" if action in NOT_EDITORIAL else ALTERED)}
        for action in actions
    ]
    # A stage might declare only some of its edits, so only an empty list is marked as complete.
    action_record = {"actions": [first_action, *edits], "allActionsIncluded": not actions}
    return ingredient, _assertion(ACTIONS, action_record)


def _source_type(code: str) -> dict[str, str]:
    return {"digitalSourceType": SOURCE_TYPES + code} if code else {}


@lru_cache(maxsize=256)
def _space(magic: bytes, at: int, history: tuple[_Assertion, ...], signature: bytes) -> _Space:
    """Return the space for a manifest at the offset *at* of a file that begins with *magic*.

    Cached, because measuring is slower than signing, and most photos need the same space.
    """
    # The manifest states its own length, and a larger number may need more bytes. So build a dummy
    # manifest with an estimate, and repeat with the measured length until the size is stable.
    space = _Space(at, ESTIMATED_STORE_BYTES, b"")
    while True:
        store = _store(UUID(int=0), history, bytes(32), lambda _: signature, space)
        measured_length = len(embedding.wrapped(magic, store))
        if len(store) % 2:
            # Make the length even: WebP pads an odd chunk, and only some validators hash that byte.
            space = space._replace(pad=b"" if space.pad else b"\0")
        elif len(cbor.encode(measured_length)) == len(cbor.encode(space.length)):
            # The real length takes as many bytes as the estimate, so the size stays the same.
            return space._replace(length=measured_length)
        else:
            space = space._replace(length=measured_length)


def _store(
    manifest_id: UUID,
    history: tuple[_Assertion, ...],
    digest: bytes,
    sign: Callable[[bytes], bytes],
    space: _Space | None = None,
) -> bytes:
    """Return the manifest store for a file whose hash is *digest*.

    *space* is what the hash does not cover: the store itself, if it is in the file.
    """
    binding = {
        "exclusions": [{"start": space.at, "length": space.length}] if space else [],
        "alg": "sha256",
        "hash": digest,
        "pad": space.pad if space else b"",
    }
    assertions = *history, _assertion(HASH, binding)
    label = f"urn:c2pa:{manifest_id}"
    claim = cbor.encode(
        {
            "instanceID": f"xmp:iid:{manifest_id}",
            "claim_generator_info": GENERATOR,
            "signature": f"self#jumbf=/{STORE}/{label}/{SIGNATURE}",  # it must be absolute
            "created_assertions": [assertion.reference for assertion in assertions],
            "alg": "sha256",
        }
    )
    manifest = (
        superbox(b"c2as", ASSERTIONS, b"".join(assertion.content for assertion in assertions)),
        superbox(b"c2cl", CLAIM, make_box(b"cbor", claim)),
        superbox(b"c2cs", SIGNATURE, make_box(b"cbor", sign(claim))),
    )
    return superbox(b"c2pa", STORE, superbox(b"c2ma", label, b"".join(manifest)))


def _assertion(label: str, value: Any) -> _Assertion:
    content = cbor_box(label, value)
    digest = sha256(content[HEADER_BYTES:]).digest()
    return _Assertion(content, f"self#jumbf={ASSERTIONS}/{label}", digest)
