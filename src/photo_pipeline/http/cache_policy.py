"""Say which caches may keep a response, and for how long."""

from dataclasses import dataclass, replace
from typing import Self


@dataclass(frozen=True, slots=True, kw_only=True)
class CachePolicy:
    """The directives of ``Cache-Control``.

    *shared*: the response does not depend on the caller, so a CDN may keep it. Without *max_age_s*,
    caches revalidate it before each use. *shared_max_age_s* overrides that age for a CDN.
    """

    shared: bool = False
    store: bool = True
    max_age_s: int | None = None
    shared_max_age_s: int | None = None
    must_revalidate: bool = False
    immutable: bool = False

    def at_most(self, limit_s: int) -> Self:
        """Return this policy with no lifetime above *limit_s*."""
        return replace(
            self,
            max_age_s=self.max_age_s and min(self.max_age_s, limit_s),
            shared_max_age_s=self.shared_max_age_s and min(self.shared_max_age_s, limit_s),
            immutable=False,
        )

    @property
    def header(self) -> str:
        """The value of ``Cache-Control``."""
        if not self.store:
            return "no-store" if self.shared else "private, no-store"
        if self.max_age_s is None:
            return "no-cache" if self.shared else "private, no-cache"
        directives = ["public" if self.shared else "private", f"max-age={self.max_age_s}"]
        if self.shared_max_age_s is not None:
            directives.append(f"s-maxage={self.shared_max_age_s}")
        if self.must_revalidate:
            directives.append("must-revalidate")
        if self.immutable:
            directives.append("immutable")
        return ", ".join(directives)
