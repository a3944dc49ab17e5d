"""Temporary credentials for S3."""

from pathlib import Path
from unittest.mock import AsyncMock, MagicMock

from photo_pipeline.storage.s3.credentials import find_credentials

STS_RESPONSE = """
<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
  <AssumeRoleWithWebIdentityResult><Credentials>
    <AccessKeyId>key</AccessKeyId><SecretAccessKey>hush</SecretAccessKey>
    <SessionToken>short</SessionToken><Expiration>2020-01-01T00:00:00Z</Expiration>
  </Credentials></AssumeRoleWithWebIdentityResult>
</AssumeRoleWithWebIdentityResponse>
"""


async def test_sts_response_is_parsed_without_warning(tmp_path: Path) -> None:
    token_file = tmp_path / "token"
    token_file.write_text("token")
    environment = {"AWS_WEB_IDENTITY_TOKEN_FILE": str(token_file), "AWS_ROLE_ARN": "arn"}
    http = MagicMock()
    response = http.post.return_value.__aenter__.return_value
    response.text = AsyncMock(return_value=STS_RESPONSE)
    found = await find_credentials(http, "eu-west-1", environment)
    assert (found.key_id, found.secret, found.token) == ("key", "hush", "short")
