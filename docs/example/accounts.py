"""Users, sessions and notices in SQLite. A public site also limits the attempts to sign in."""

import hashlib
import hmac
import os
import secrets
import sqlite3
import time
from contextlib import closing
from typing import Any, NamedTuple
from uuid import uuid4

MIN_PASSWORD_LENGTH = 8
SESSION_LIFETIME_S = 7 * 86_400
SCHEMA = """
PRAGMA foreign_keys = ON;
PRAGMA secure_delete = ON;
CREATE TABLE IF NOT EXISTS users (id TEXT PRIMARY KEY, name, email UNIQUE, salt, password_hash);
CREATE TABLE IF NOT EXISTS sessions (
    hash PRIMARY KEY, user TEXT REFERENCES users ON DELETE CASCADE, expires_at
);
CREATE TABLE IF NOT EXISTS notices (
    id PRIMARY KEY, user TEXT REFERENCES users ON DELETE CASCADE, text
);
"""


class AccountError(Exception):
    """A form cannot be accepted; the message is for the user."""


class User(NamedTuple):
    """An account. Its ``id`` is random, so that it reveals nothing and is never used again."""

    id: str
    name: str
    email: str


def create(name: str, email: str, password: str) -> None:
    """Create an account, or raise AccountError."""
    if not name.strip() or "@" not in email:
        raise AccountError("Enter your name and your email address.")
    if len(password) < MIN_PASSWORD_LENGTH:
        raise AccountError(f"The password needs at least {MIN_PASSWORD_LENGTH} characters.")
    salt = secrets.token_bytes(16)
    row = str(uuid4()), name.strip(), email.strip().lower(), salt, _hash(password, salt)
    try:
        _sql("INSERT INTO users VALUES (?, ?, ?, ?, ?)", *row)
    except sqlite3.IntegrityError:
        raise AccountError("This email address already has an account.") from None


def authenticate(email: str, password: str) -> User:
    """Return the user with this password, or raise AccountError."""
    rows = _sql("SELECT * FROM users WHERE email = ?", email.strip().lower())
    *user, salt, expected = rows[0] if rows else (b"", b"")  # an unknown address takes as long
    if not hmac.compare_digest(_hash(password, salt), expected):
        raise AccountError("Wrong email address or password.")
    return User(*user)


def delete(user: User) -> None:
    """Delete an account with its sessions and notices."""
    _sql("DELETE FROM users WHERE id = ?", user.id)


def start_session(user: User) -> str:
    """Return the secret of a new session; only its hash is stored."""
    session, expires_at = secrets.token_urlsafe(), time.time() + SESSION_LIFETIME_S
    _sql("INSERT INTO sessions VALUES (?, ?, ?)", _digest(session), user.id, expires_at)
    return session


def user_of_session(session: str) -> User | None:
    """Return the user of a session that has not ended."""
    rows = _sql(
        "SELECT id, name, email FROM sessions JOIN users ON id = user "
        "WHERE hash = ? AND expires_at > ?",
        *(_digest(session), time.time()),
    )
    return User(*rows[0]) if rows else None


def end_session(session: str) -> None:
    """End a session."""
    _sql("DELETE FROM sessions WHERE hash = ?", _digest(session))


def add_notice(notice_id: str, user_id: str | None, text: str) -> None:
    """Store a notice once, unless its user does not exist."""
    statement = "INSERT OR IGNORE INTO notices SELECT ?, id, ? FROM users WHERE id = ?"
    _sql(statement, notice_id, text, user_id)


def notices(user: User) -> list[str]:
    """Return the latest notices."""
    rows = _sql("SELECT text FROM notices WHERE user = ? ORDER BY rowid DESC LIMIT 5", user.id)
    return [text for (text,) in rows]


def _hash(password: str, salt: bytes) -> bytes:
    return hashlib.scrypt(password.encode(), salt=salt, n=2**15, r=8, p=3, maxmem=2**26)


def _digest(session: str) -> bytes:
    return hashlib.sha256(session.encode()).digest()


def _sql(statement: str, *values: object) -> list[Any]:
    with closing(sqlite3.connect(os.environ["SITE_DATABASE"])) as database, database:
        database.executescript(SCHEMA)
        return database.execute(statement, values).fetchall()
