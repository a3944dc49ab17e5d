"""Describe the parameters and responses that all picture endpoints share."""

from typing import Final

from photo_pipeline import errors
from photo_pipeline.api.contract.endpoint import Response
from photo_pipeline.api.contract.parts import EXAMPLES, PHOTO_ID, TEXT, header, in_header, in_query
from photo_pipeline.api.contract.schemas import Json
from photo_pipeline.api.endpoints.pictures.caching import VERSIONED_CACHE
from photo_pipeline.api.endpoints.pictures.sending import IGNORED_PARAMETERS
from photo_pipeline.domain.values.provenance import TDM_POLICY, TDM_RESERVATION
from photo_pipeline.runtime.http.cache_policy import PRIVATE_NO_STORE, TAG_HEADERS
from photo_pipeline.runtime.urls.signed_urls import DOWNLOAD
from photo_pipeline.storage.blobs import LINK_VALID_S

IMAGE: Final = {"image/*": {"type": "string", "format": "binary"}}
_STORAGE_URL: Final = "https://photos.s3.eu-west-1.amazonaws.com/renditions/9c/1280.jpg"
_ETAG: Final = f'"{EXAMPLES["getStatus 200"]["sha256"]}"'

_TAGS: Final = dict.fromkeys(
    TAG_HEADERS, header("The photo's id, by which a CDN purges all its pictures.", PHOTO_ID)
)
_INFO_HEADERS: Final = {
    IGNORED_PARAMETERS: header(
        "Query parameters such as `w` that had no effect. A size belongs in the path: `w480`.",
        "w, format",
        required=False,
    ),
    TDM_RESERVATION: header(
        "Whether the right to text and data mining is reserved (1) or not (0); missing if unknown.",
        "1",
        required=False,
    ),
    TDM_POLICY: header(
        "The conditions for data mining, if it is reserved.",
        "https://example.org/licence",
        required=False,
    ),
}


def file_responses(
    cache_control: Json, content: Json = IMAGE, **headers: Json
) -> dict[int, Response]:
    """Describe the responses of an endpoint that serves a file, with *headers* of its own."""
    cached = {
        "ETag": header("The SHA-256 of the file in hex.", _ETAG),
        "Cache-Control": cache_control,
        **_TAGS,
    }
    served = {
        **cached,
        "Content-Disposition": header(
            f"The suggested file name, as an `attachment` with `{DOWNLOAD}`. Only the original has "
            "the name of the upload.",
            'inline; filename="photo-1280.jpg"',
        ),
        "Accept-Ranges": header("Range requests are supported.", "bytes"),
        **headers,
        **_INFO_HEADERS,
    }
    content_range = header("The range, and the size of the file.", "bytes 0-1023/214310")
    return {
        200: Response("The file.", content, served),
        206: Response(
            "The requested range of the file.", content, {**served, "Content-Range": content_range}
        ),
        302: Response(
            "With `PHOTO_PICTURE_DELIVERY=redirect`: a presigned URL that is valid for some "
            "minutes.",
            headers={
                "Location": header("The URL in the photo storage.", _STORAGE_URL),
                "Cache-Control": header(
                    "Valid no longer than the URL.", VERSIONED_CACHE.at_most(LINK_VALID_S).header
                ),
                "Vary": header("CORS requests get another URL.", "Sec-Fetch-Mode, Origin"),
                **_TAGS,
                **headers,
                **_INFO_HEADERS,
            },
        ),
        304: Response("Your copy is up to date.", headers=cached),
        308: Response(
            "A redirect to the canonical URL: an unavailable width is rounded up, and digits of "
            "other scripts become ASCII.",
            headers={"Location": header("That URL.", f"/photos/{PHOTO_ID}/w960"), **_TAGS},
        ),
    }


TO_WATERMARKED_COPY: Final = Response(
    "The rendition has no watermark, and the request has no credentials.",
    headers={
        "Location": header("The watermarked copy.", f"/photos/{PHOTO_ID}/2048-watermarked?v=07ca"),
        "Cache-Control": header("Caches must not store it.", PRIVATE_NO_STORE.header),
        **_TAGS,
    },
)

CONDITIONAL_HEADERS: Final = (
    in_header(
        "Range",
        "One range of bytes (RFC 9110, 14). For several ranges the whole file is sent.",
        "bytes=0-9",
    ),
    in_header("If-Range", "The `ETag` of the file that you have a part of.", _ETAG),
    in_header("If-None-Match", "The `ETag` of your copy.", _ETAG),
    in_header("If-Match", "The `ETag` that the file must have.", _ETAG),
)
FILE_PARAMETERS: Final = (
    in_query(
        DOWNLOAD,
        "Make a browser save the file under this name, with the extension of its format. An empty "
        "value keeps the usual name. You can append it to a signed URL.",
        {**TEXT, "examples": ["Harbour at dawn"]},
    ),
    *CONDITIONAL_HEADERS,
)
FILE_ERRORS: Final = (
    errors.MissingBlobError,
    errors.PhotoDeletedError,
    errors.PreconditionFailedError,
    errors.RangeNotSatisfiableError,
    errors.StoreUnavailableError,
    errors.BlobUnavailableError,
)
