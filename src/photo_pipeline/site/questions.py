"""Ask for secrets, on a terminal without an echo, or read them from standard input."""

import asyncio
import os
import sys
from getpass import getpass
from typing import Final, NamedTuple

from photo_pipeline.errors import BlobUnavailableError, SettingsError
from photo_pipeline.runtime.text.user_input import clean
from photo_pipeline.site.check.storages import remedy_for
from photo_pipeline.site.clone import SETTINGS, note
from photo_pipeline.site.env_file import EnvFile
from photo_pipeline.storage.backends import open_blobs

_KEY_ID: Final = "PHOTO_S3_ACCESS_KEY_ID"
_SECRET: Final = "PHOTO_S3_SECRET_ACCESS_KEY"  # noqa: S105  # a setting's name


class AccessKey(NamedTuple):
    """The credentials for a bucket."""

    id: str
    secret: str


def ask(question: str) -> str:
    """Return the answer, which is empty at the end of the input."""
    if not sys.stdin.isatty():
        return clean(sys.stdin.readline())
    try:
        return clean(getpass(f"{question} (not shown): "))
    except EOFError:
        return ""


def ask_access_key(bucket: str) -> AccessKey:
    key = AccessKey(ask(f"Access key id of {bucket}"), ask("Its secret access key"))
    if not key.id or not key.secret:
        raise SettingsError(
            f"the access key of {bucket} is missing; type its id and its secret when asked, or "
            "give each a line of standard input"
        )
    return key


def has_storage_key(settings: EnvFile, url: str) -> bool:
    """Return whether *settings* have a key that can write to the bucket at *url*."""
    key = AccessKey(settings.get(_KEY_ID), settings.get(_SECRET))
    if not key.id or not key.secret:
        return False
    try:
        _try_to_write(url, key)
    except BlobUnavailableError as error:
        note(f"the key in {SETTINGS} cannot write to that bucket ({error.message})")
        return False
    return True


def add_storage_key(settings: EnvFile, url: str) -> None:
    """Ask for the key of the bucket at *url*, and add it to *settings* if it can write there."""
    key = ask_access_key("the photos' bucket")
    try:
        _try_to_write(url, key)
    except BlobUnavailableError as error:
        remedy = remedy_for("the bucket's URL", url, error)
        raise SettingsError(f"cannot write to {url} ({error.message}); {remedy}") from None
    settings.set(_KEY_ID, key.id, comment="The key of the photos' bucket.")
    settings.set(_SECRET, key.secret)


def _try_to_write(url: str, key: AccessKey) -> None:
    os.environ[_KEY_ID] = key.id  # the storage reads its key from here
    os.environ[_SECRET] = key.secret
    asyncio.run(open_blobs(url).check())
