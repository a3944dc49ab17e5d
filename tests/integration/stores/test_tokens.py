"""One suite over the fake and the real store of owners' tokens."""

from datetime import timedelta

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.storage.mongo.access.credentials import MongoTokens, StoredToken
from photo_pipeline.storage.mongo.client import Database

pytestmark = pytest.mark.smoke


@pytest.fixture
def tokens(database: Database) -> MongoTokens:
    """Return a store without indexes, so that MongoDB does not remove expired tokens."""
    return MongoTokens(database)


def _token(lifetime: timedelta) -> StoredToken:
    return StoredToken(
        digest="digest",
        owner="ada",
        scopes=("read", "edit"),
        preset="avatar",
        expires_at=utc_now() + lifetime,
        issuer="site",
        by_person=False,
        max_per_day=10,
        fixed={"creator": "Ada"},
    )


async def test_token_is_found_by_its_digest(tokens: MongoTokens) -> None:
    token = _token(timedelta(hours=1))
    await tokens.add(token)
    assert await tokens.find(token.digest) == token
    assert await tokens.find("other") is None


async def test_expired_token_is_not_found(tokens: MongoTokens) -> None:
    token = _token(timedelta(seconds=-1))
    await tokens.add(token)
    assert await tokens.find(token.digest) is None
