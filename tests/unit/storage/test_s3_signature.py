"""Presigned URLs of S3; the integration tests send them to a server."""

from datetime import UTC, datetime

from photo_pipeline.runtime.settings.s3_url import S3Url
from photo_pipeline.storage.s3.connection import S3Folder
from photo_pipeline.storage.s3.signature import Validity, sign

VARIABLES = {
    "AWS_ACCESS_KEY_ID": "id",
    "AWS_SECRET_ACCESS_KEY": "secret",
    "AWS_SESSION_TOKEN": "temporary/=",
}


async def test_a_url_is_signed_for_the_given_time_and_the_literal_key() -> None:
    """This fails if botocore stops taking the time from the request's context."""
    folder = S3Folder.find(S3Url.parse("s3://photos"), VARIABLES)
    credentials = await folder.credentials.get()
    validity = Validity(signed_at=datetime(2024, 5, 6, 7, 8, 9, tzinfo=UTC), seconds=600)
    parameters = {"response-content-type": "image/jpeg"}
    assert sign(folder, credentials, "a b/../ü+.jpg", validity, parameters) == (
        "https://photos.s3.us-east-1.amazonaws.com/a%20b/../%C3%BC%2B.jpg"
        "?X-Amz-Algorithm=AWS4-HMAC-SHA256"
        "&X-Amz-Credential=id%2F20240506%2Fus-east-1%2Fs3%2Faws4_request"
        "&X-Amz-Date=20240506T070809Z"
        "&X-Amz-Expires=600"
        "&X-Amz-Security-Token=temporary%2F%3D"
        "&X-Amz-SignedHeaders=host"
        "&response-content-type=image%2Fjpeg"
        "&X-Amz-Signature=f95756d5a09ddef7910260d09736c61d8306869d46dd3e1805122cf2ffd055ea"
    )
