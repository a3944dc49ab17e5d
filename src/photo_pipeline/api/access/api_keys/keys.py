"""API keys: make them, parse the list of their hashes, and find the one that was sent.

Only hashes are stored, so a leaked list gives no access.
"""

import re
import secrets
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from hashlib import sha256
from hmac import compare_digest
from typing import Final, NamedTuple

from photo_pipeline.api.access.api_keys.key_limits import UNLIMITED, KeyLimits
from photo_pipeline.api.access.caller import Caller, Scope, parse_scopes

KEY_PREFIX: Final = "photo_"  # lets people and secret scanners recognise a key
RANDOM_BYTES: Final = 32  # too many to brute-force, so an unsalted SHA-256 is safe
ID_DIGITS: Final = 8  # a key's id is the start of its SHA-256, which operators see in the key list

_NAME: Final = re.compile(r"[\w.@+-]{1,64}")
_DIGEST: Final = re.compile(r"[0-9a-fA-F]{64}")
_COMMENT: Final = re.compile(r"(?:^|\s)#.*")
_SPACED_EQUALS: Final = re.compile(r"\s*=\s*")
_WRONG_FORMAT: Final = "must be NAME SCOPE[,SCOPE] SHA256, as `photo-pipeline key` prints it"


@dataclass(frozen=True, slots=True)
class ApiKey:
    """A valid API key; ``digest`` is the SHA-256 of the key."""

    name: str
    scopes: frozenset[Scope]
    digest: bytes
    limits: KeyLimits = UNLIMITED

    @property
    def caller(self) -> Caller:
        key_id = self.digest.hex()[:ID_DIGITS]
        return Caller(self.name, self.scopes, limits=self.limits, key_id=key_id)


class ParsedKeys(NamedTuple):
    """The keys of the valid lines, and why the other lines are invalid.

    An error has the number of its line, but never the text, which may contain a key.
    """

    keys: tuple[ApiKey, ...]
    errors: tuple[str, ...]

    def all_keys(self) -> tuple[ApiKey, ...]:
        """Return the keys; raise ValueError if a line is invalid, or if there is no key."""
        if self.errors:
            raise ValueError(self.errors[0])
        return self.keys


def make_key() -> str:
    return KEY_PREFIX + secrets.token_urlsafe(RANDOM_BYTES)


def make_token() -> tuple[str, str]:
    """Return a new random token, and its SHA-256 in hex."""
    token = secrets.token_urlsafe(RANDOM_BYTES)
    return token, digest_of(token).hex()


def digest_of(key: str) -> bytes:
    return sha256(key.encode(errors="surrogateescape")).digest()


def key_line(name: str, scopes: Iterable[Scope], key: str, limits: KeyLimits = UNLIMITED) -> str:
    """Return the line for *key* in a key file; raise ValueError for an invalid name or limit."""
    _check_name(name)
    KeyLimits.parse(limits.terms())  # only to validate the limits
    allowed = ",".join(scope for scope in Scope if scope in set(scopes))
    return " ".join((name, allowed, *limits.terms(), digest_of(key).hex()))


def parse_keys(text: str) -> tuple[ApiKey, ...]:
    """Parse a key file that must have no error, or raise ValueError."""
    return parse_valid_keys(text).all_keys()


def parse_valid_keys(text: str) -> ParsedKeys:
    """Parse keys, one per line or separated by semicolons. A line that begins with ``#`` has none.

    Several keys may have the same name, so that a key can be rotated without downtime.
    """
    lines = ["" if line.lstrip().startswith("#") else line for line in text.split("\n")]
    return _parse_lines(lines)


def parse_key_setting(text: str) -> tuple[ApiKey, ...]:
    """Parse ``PHOTO_API_KEYS`` like a file. In a single line, keys may follow a leading comment."""
    if "\n" in text.strip():
        return parse_keys(text)
    return _parse_lines([text.strip()]).all_keys()


def _parse_lines(lines: Iterable[str]) -> ParsedKeys:
    keys: dict[bytes, ApiKey] = {}
    ambiguous: set[bytes] = set()  # either of a key's lines may grant too much, so neither applies
    errors = []
    for number, line in enumerate(lines, 1):
        try:
            keys_of_line = list(_parse_line(line))
        except ValueError as error:
            errors.append(f"line {number}: {error}")
            continue
        for key in keys_of_line:
            if keys.setdefault(key.digest, key) != key:
                errors.append(f"line {number}: this key has another line already")
                ambiguous.add(key.digest)
    if not keys:
        errors.append("has no key")
    valid_keys = (key for key in keys.values() if key.digest not in ambiguous)
    return ParsedKeys(tuple(valid_keys), tuple(errors))


def _parse_line(line: str) -> Iterator[ApiKey]:
    """Yield the keys in *line*. A comment continues after a semicolon, unless a key follows."""
    is_in_comment = False
    for entry in line.split(";"):
        without_comment = _COMMENT.sub("", entry)
        fields = _SPACED_EQUALS.sub("=", without_comment).split()  # "a = 1" is one field
        if fields:
            try:
                key = _parse_entry(fields)
            except ValueError:
                if not is_in_comment:
                    raise
            else:
                is_in_comment = False
                yield key
        if without_comment != entry:
            is_in_comment = True


def _parse_entry(fields: list[str]) -> ApiKey:
    if len(fields) < 3 or not _DIGEST.fullmatch(fields[-1]):  # noqa: PLR2004  # name, scope, hash
        raise ValueError(_WRONG_FORMAT)
    name, *terms, digest = fields
    _check_name(name)
    limits = KeyLimits.parse(term for term in terms if "=" in term)
    try:
        scopes = parse_scopes(" ".join(term for term in terms if "=" not in term))
    except ValueError as error:
        raise ValueError(f"the scope {error}") from None
    return ApiKey(name, scopes, bytes.fromhex(digest), limits)


def _check_name(name: str) -> None:
    if not _NAME.fullmatch(name):
        raise ValueError("the name must have at most 64 characters: letters, digits and . _ @ + -")


@dataclass(slots=True)
class Keyring:
    """The keys that are valid at this moment."""

    keys: tuple[ApiKey, ...] = ()

    def named(self, name: str | None) -> list[ApiKey]:
        return [key for key in self.keys if key.name == name]

    def find(self, digest: bytes) -> ApiKey | None:
        """Return the key with this SHA-256. Compare all keys, so that timing reveals nothing."""
        found = None
        for key in self.keys:
            if compare_digest(key.digest, digest):
                found = key
        return found
