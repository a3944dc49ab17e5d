"""Check the signed URLs of pictures."""

from aiohttp import web

from photo_pipeline.domain.stage import ORIGINAL
from photo_pipeline.http.path_prefix import PUBLIC_URL


def seconds_left(request: web.Request) -> int:
    """Return how long the signed URL of a picture is valid.

    Raises InvalidSignatureError or SignatureExpiredError.
    """
    match = request.match_info
    path = f"/photos/{match['id']}/{match.get('rendition', ORIGINAL)}"
    return request.app[PUBLIC_URL].signer.seconds_left(path, request.query)
