"""The URL at which clients reach the API."""

from dataclasses import dataclass, field, replace
from datetime import datetime
from math import ceil
from typing import Final, Self, override

from yarl import URL

from photo_pipeline.runtime.urls.signed_urls import SignedShare, Signer


@dataclass(frozen=True, slots=True)
class PublicUrl:
    """A URL such as ``https://example.org/photos-api``, without a trailing slash.

    If ``text`` is empty, the URL is unknown, and the methods return paths without a host.
    """

    text: str = ""
    signer: Signer = field(default_factory=Signer)  # signs picture URLs

    @override
    def __str__(self) -> str:
        return self.text

    @property
    def origin(self) -> str:
        """The origin (RFC 6454) of pages below this URL."""
        return str(URL(self.text).origin()) if self.text else ""

    @property
    def path(self) -> str:
        """The path that a proxy puts in front of the API's own, such as ``/photos-api``."""
        return URL(self.text).raw_path.rstrip("/") if self.text else ""

    def signing_private(self) -> Self:
        """Return this URL for a reader who gets signed URLs for private photos too."""
        return replace(self, signer=replace(self.signer, signs_private=True))

    def for_share(self, share_id: str, expires_at: datetime) -> Self:
        """Return this URL for the reader of a share, whose signed URLs end with the share."""
        share = SignedShare(share_id, ceil(expires_at.timestamp()))
        return replace(self, signer=replace(self.signer, share=share))

    def http(self, path: str) -> str:
        return self.text + path

    def websocket(self, path: str) -> str:
        return self.text.replace("http", "ws", 1) + path


UNKNOWN: Final = PublicUrl()
