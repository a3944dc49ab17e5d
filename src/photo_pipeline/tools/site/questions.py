"""Ask for secrets, on a terminal without an echo, or read them from standard input."""

import asyncio
import os
import sys
from getpass import getpass
from typing import NamedTuple

from photo_pipeline.errors import BlobUnavailableError, SettingsError
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.text.user_input import clean
from photo_pipeline.tools.check.storages import remedy_for
from photo_pipeline.tools.site.env_file import EnvFile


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


def add_storage_key(settings: EnvFile, url: str) -> None:
    """Ask for the key of the bucket at *url*, and add it to *settings* if it can write there."""
    key = ask_access_key("the photos' bucket")
    os.environ["PHOTO_S3_ACCESS_KEY_ID"] = key.id  # the storage reads its key from here
    os.environ["PHOTO_S3_SECRET_ACCESS_KEY"] = key.secret
    try:
        asyncio.run(open_blobs(url).check())
    except BlobUnavailableError as error:
        remedy = remedy_for("the bucket's URL", url, error)
        raise SettingsError(f"cannot write to {url} ({error.message}); {remedy}") from None
    settings.set("PHOTO_S3_ACCESS_KEY_ID", key.id, comment="The key of the photos' bucket.")
    settings.set("PHOTO_S3_SECRET_ACCESS_KEY", key.secret)
