"""The values of PHOTO_SAFEGUARDS. Each names a release, and includes the rules of earlier ones."""

from typing import Final, Literal

from pydantic import TypeAdapter

Release = Literal["0.8", "0.9", "0.10"]
LATEST: Final = "0.10"


def parse_safeguards(text: str) -> bool | str:
    """Return the release whose rules a site has accepted. Those of 0.8 are spelt ``true``."""
    if text in ("0.9", "0.10"):
        return text
    if text == "0.8":
        return True
    if text == "0.1":
        raise ValueError('0.1 is no release; YAML reads 0.10 as a number, so quote it: "0.10"')
    try:
        return TypeAdapter(bool).validate_python(text)
    except ValueError:
        raise ValueError("must be 0.10, 0.9, 0.8 (the same as true) or false") from None


def release_of(safeguards: bool | str) -> str:  # noqa: FBT001  # the value of the setting
    """Return the release that a site with safeguards has accepted."""
    return safeguards if isinstance(safeguards, str) else "0.8"


def has_rules(safeguards: bool | str, release: Release) -> bool:  # noqa: FBT001
    """Return whether a site with this value of the setting has the rules that *release* adds."""
    return bool(safeguards) and _order(release_of(safeguards)) >= _order(release)


def _order(release: str) -> tuple[int, ...]:
    return tuple(map(int, release.split(".")))
