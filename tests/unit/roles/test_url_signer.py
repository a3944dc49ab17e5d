"""Without PHOTO_SIGNING_SECRETS, all processes sign with one secret from the database."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from unittest.mock import AsyncMock
from urllib.parse import parse_qsl, urlsplit

import pytest

from photo_pipeline.errors import InvalidSignatureError, SettingsError, StoreUnavailableError
from photo_pipeline.migrations.signing_secret import import_signing_secret
from photo_pipeline.roles import url_signer
from photo_pipeline.roles.url_signer import open_url_signer
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.runtime.urls.signed_urls import Signer
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.installation.signing_secret import (
    delete_secrets,
    read_or_create_secrets,
)
from support.servers.shared_database import separate_database
from support.waiting import DEADLINE_S, until

PATH = "/photos/01a2/640"
OWN = "a-secret-of-the-operator"
OF_FOLDER = "5e" * 32
DEFAULT = read_settings({}).access
CONFIGURED = read_settings({"PHOTO_SIGNING_SECRETS": OWN}).access


@pytest.fixture
def mongo_url(monkeypatch: pytest.MonkeyPatch) -> Iterator[str]:
    monkeypatch.setattr(url_signer, "READINESS_S", DEADLINE_S)
    with separate_database() as url:
        yield url


@pytest.fixture
async def database(mongo_url: str) -> AsyncIterator[Database]:
    async with open_database(mongo_url) as database:
        yield database


def accepts(signer: Signer, of: Signer) -> bool:
    query = dict(parse_qsl(urlsplit(of.sign(PATH, "v=1")).query))
    try:
        return signer.seconds_left(PATH, query) > 0
    except InvalidSignatureError:
        return False


async def start_api_with_the_setting(database: Database, stored: str) -> None:
    async def is_deleted() -> bool:
        return stored not in str(await database["installation"].find().to_list(None))

    async with open_url_signer(CONFIGURED, database, is_api=True) as signer:
        assert list(signer.secrets) == [OWN.encode()]
        await until(is_deleted)


@pytest.mark.parametrize("was_deleted", [False, True])
async def test_concurrent_starts_make_one_secret(database: Database, was_deleted: bool) -> None:
    if was_deleted:
        await delete_secrets(database)
    results = await asyncio.gather(*(read_or_create_secrets(database) for _ in range(20)))
    (secret,) = {secret for secrets in results for secret in secrets}
    assert len(secret) == 64


async def test_api_accepts_what_a_worker_has_signed_before(database: Database) -> None:
    async with open_url_signer(DEFAULT, database, is_api=False) as worker:
        pass
    async with open_url_signer(DEFAULT, database, is_api=True) as api:
        assert accepts(api, of=worker)
        assert not accepts(api, of=CONFIGURED.signer)
        assert next(iter(api.secrets)).decode() not in repr(api)


async def test_api_with_the_setting_ends_the_stored_secret_in_all_roles(database, monkeypatch):
    monkeypatch.setattr(url_signer, "READ_INTERVAL_S", 0.01)
    async with open_url_signer(DEFAULT, database, is_api=False) as worker:
        (first,) = worker.secrets
        await start_api_with_the_setting(database, first.decode())
        async with open_url_signer(DEFAULT, database, is_api=True) as api:
            assert not accepts(api, of=Signer(secrets=(first,)))
            await until(lambda: accepts(api, of=worker))


async def test_nothing_is_signed_or_refused_until_mongodb_responds(database, monkeypatch):
    read = AsyncMock(side_effect=StoreUnavailableError)
    monkeypatch.setattr(url_signer, "read_or_create_secrets", read)
    monkeypatch.setattr(url_signer, "READINESS_S", 0)
    monkeypatch.setattr(url_signer, "RETRY_S", 0.01)
    async with open_url_signer(DEFAULT, database, is_api=True) as signer:
        with pytest.raises(StoreUnavailableError):
            signer.sign(PATH, "v=1")
        with pytest.raises(StoreUnavailableError):
            accepts(signer, of=CONFIGURED.signer)
        read.side_effect, read.return_value = None, [OWN]
        await until(signer.secrets.were_read.is_set)
        assert accepts(signer, of=CONFIGURED.signer)


async def test_secret_of_a_data_folder_is_imported_only_once(database, mongo_url, tmp_path: Path):
    (tmp_path / "signing-secret").write_text(OF_FOLDER)
    of_folder = Signer(secrets=(OF_FOLDER.encode(),))
    for is_valid in (True, False):
        await import_signing_secret(tmp_path, mongo_url)
        async with open_url_signer(DEFAULT, database, is_api=True) as signer:
            assert accepts(signer, of=of_folder) is is_valid
        await start_api_with_the_setting(database, OF_FOLDER)
    assert (tmp_path / "signing-secret").read_text() == OF_FOLDER


async def test_invalid_secret_of_a_data_folder_is_named_but_not_shown(mongo_url, tmp_path: Path):
    (tmp_path / "signing-secret").write_text("tiny")
    with pytest.raises(SettingsError, match=r"signing-secret: .*at least 16") as raised:
        await import_signing_secret(tmp_path, mongo_url)
    assert "tiny" not in str(raised.value)


def test_secrets_are_a_list_of_long_texts() -> None:
    with pytest.raises(SettingsError, match="PHOTO_SIGNING_SECRETS: item 1 must have at least 16"):
        read_settings({"PHOTO_SIGNING_SECRETS": "a secret-of-16-characters"})
    access = read_settings({"PHOTO_SIGNING_SECRETS": f"'{OWN}', {OF_FOLDER}"}).access
    assert access.signer.secrets == (OWN.encode(), OF_FOLDER.encode())
