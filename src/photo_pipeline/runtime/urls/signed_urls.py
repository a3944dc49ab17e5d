"""Sign the URLs of pictures, and check them.

Presets with ``serve = "signed"`` need this. The signature is the hex HMAC-SHA256 of the path with
its expiry, such as ``/photos/01a2/640?exp=1790000000``. So other programs that have the secret can
sign URLs too.

The URLs of a share also have its id, as in ``/photos/01a2/640?share=3f1c&exp=1790000000``. So
their signatures are not valid without the share.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from hashlib import sha256
from hmac import compare_digest
from hmac import digest as hmac_digest
from typing import Final, NamedTuple

from photo_pipeline import clock
from photo_pipeline.errors import InvalidSignatureError, SignatureExpiredError

EXPIRY: Final = "exp"
SIGNATURE: Final = "sig"
SHARE: Final = "share"
DOWNLOAD: Final = "download"  # the name of an attachment; no signature covers it

_UNIX_TIME: Final = re.compile("[0-9]{1,11}")
_SIGNED_URL: Final = re.compile(
    rf"(?P<path>/photos/[^/?]+/[^/?]+)\?(?P<query>[^\s,]*?)&{EXPIRY}=\d+&{SIGNATURE}=[0-9a-f]+"
)


class SignedShare(NamedTuple):
    """The share whose URLs a signer makes."""

    id: str
    expiry: int  # in Unix seconds


@dataclass(frozen=True, slots=True, kw_only=True)
class Signer:
    """Signs with the first of the *secrets*, and accepts the signatures of all.

    Every role has secrets. Tools that only read status documents have none, and get unsigned URLs.
    """

    secrets: Iterable[bytes] = field(default=(), repr=False)
    lifetime_s: int = 86_400
    signs_private: bool = False  # whether documents have signed URLs for a private photo
    share: SignedShare | None = None

    def expiry(self) -> int:
        """Return when a URL that is signed now expires, in Unix seconds.

        The URL is a cache key, so the expiry changes only twice per ``lifetime_s``. A new URL is
        therefore valid for between half and all of ``lifetime_s``. A share's URLs expire with it.
        """
        if self.share:
            return self.share.expiry
        step = self.lifetime_s // 2
        step_start = int(clock.unix_time()) // step * step
        return step_start + 2 * step

    def sign(self, path: str, query: str) -> str:
        """Return the URL of *path* with *query*, signed if there is a secret."""
        secret = next(iter(self.secrets), None)
        if secret is None:
            return f"{path}?{query}"
        expiry = str(self.expiry())
        share_id = self.share.id if self.share else None
        digest = signature(secret, path, expiry, share_id)
        if share_id:
            query += f"&{SHARE}={share_id}"
        return f"{path}?{query}&{EXPIRY}={expiry}&{SIGNATURE}={digest}"

    def seconds_left(self, path: str, query: Mapping[str, str], share_id: str | None = None) -> int:
        """Return how long the URL of *path* with this *query* is valid.

        A share's URL is valid only with its *share_id*. The caller must then check the share too.
        Raises InvalidSignatureError or SignatureExpiredError.
        """
        expiry = query.get(EXPIRY, "")
        sent = query.get(SIGNATURE, "")
        if not (_UNIX_TIME.fullmatch(expiry) and sent.isascii()):
            raise InvalidSignatureError
        valid = (signature(each, path, expiry, share_id) for each in self.secrets)
        if not any(compare_digest(each, sent) for each in valid):
            raise InvalidSignatureError
        left_s = int(expiry) - clock.unix_time()
        if left_s <= 0:
            raise SignatureExpiredError
        return int(left_s)

    def sign_again(self, text: str) -> str:
        """Replace the signatures of all URLs in *text*."""
        return _SIGNED_URL.sub(lambda found: self.sign(found["path"], found["query"]), text)


def without_signatures(text: str) -> str:
    return _SIGNED_URL.sub(r"\g<path>?\g<query>", text)


def signature(secret: bytes, path: str, expiry: str, share_id: str | None = None) -> str:
    """Return the signature of *path* until *expiry*, in Unix seconds."""
    query = f"{EXPIRY}={expiry}"
    if share_id is not None:
        query = f"{SHARE}={share_id}&{query}"
    return hmac_digest(secret, f"{path}?{query}".encode(), sha256).hex()
