"""Requests that clients may have come to rely on: odd form fields, queries, headers and files.

``record_requests.py`` sends them to a release, and ``test_requests.py`` to today's API. After
adding a case, pin every release again.
"""

import io
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from itertools import product
from typing import Any

from aiohttp import BytesPayload, FormData
from PIL import Image

LATER_FIELDS = (
    *("folder", "batch", "background", "headline", "caption", "keywords", "creator", "credit"),
    *("copyright", "usage_terms", "relativePath", "owner", "title", "taken_at"),
)
"""Names that have got a meaning, or are likely to get one, after releases ignored them."""
OTHER_FIELDS = (
    *("background_color", "backgroundColor", "folder_id", "batch_id", "captions", "owner_id"),
    *("watermark", "rotate", "crop", "tags", "edit", "_charset_", "csrf_token", "dzuuid"),
    *("presett", "focal-point", "metaData", "alttext"),
)
VALUES: Mapping[str, Sequence[str | bytes]] = {
    "red": ["red"],
    "empty": [""],
    "65 characters": ["a" * 65],
    "2000 characters": ["a" * 2000],
    "20000 characters": ["a" * 20_000],
    "control characters": ["a\n\x01b"],
    "Latin-1": ["Hörnum".encode("latin-1")],
    "twice": ["1", "0"],
}
FIELDS = (
    *(("preset", value) for value in ("default", " Default ", "", "unknown")),
    *(("focal_point", value) for value in ("0.5, 0.4", "[0.5;0.4]", "1e-1,1", " ", "2,2")),
    *(("metadata", value) for value in (' {"a": [null]} ', "", "[]", '{"$a": 1}')),
    *(("alt_text", value) for value in ("A\r\ncat", "")),
    *(("dztotalchunkcount", value) for value in ("1", "2")),
)
HEADERS = (
    *(("Idempotency-Key", value) for value in ("bare key", '"quoted"')),
    *(("traceparent", "nonsense"), ("tracestate", "=,="), ("If-Match", '"0"')),
    *(("Accept", "text/html"), ("X-Request-ID", "a" * 200)),
)
QUERIES = (
    *("/photos/{id}/original?w=400", "/photos/{id}/original?v=old&download", "/status/{id}?x=1"),
    *("/status/{id}?wait=0.0", "/photos?_=1700000000", "/photos?limit=0200", "/photos?limit=0"),
    *("/photos?status=done&status=failed", "/photos?label=Tabby+Cat", "/photos?colour=Gray"),
    *("/photos?faces=0", "/dead?state=any", "/review?t=1", "/presets?x=1", "/photos?page=2"),
)

MODES = ("1", "L", "LA", "P", "PA", "RGB", "RGBA", "CMYK", "YCbCr", "LAB", "I;16", "I", "F")
ENCODINGS: Sequence[tuple[str, Mapping[str, Any]]] = (
    *((name, {}) for name in ("JPEG", "PNG", "GIF", "BMP", "WEBP", "TIFF")),
    ("JPEG", {"progressive": True}),
    ("WEBP", {"lossless": True}),
    *(("TIFF", {"compression": name}) for name in ("tiff_lzw", "tiff_adobe_deflate", "packbits")),
)


@dataclass(frozen=True)
class Upload:
    """An upload to ``/upload/``, or to a new upload URL."""

    fields: Sequence[tuple[str, str | bytes]] = ()
    headers: Mapping[str, str] = field(default_factory=dict)
    file: bytes | None = None
    to_upload_url: bool = False


def _picture(mode: str, format_: str, **options: Any) -> bytes:
    gradient = Image.linear_gradient("L").resize((48, 32))
    colours = Image.merge("RGB", (gradient, gradient.rotate(180), gradient))
    image = (gradient if mode in {"I;16", "I", "F"} else colours).convert(mode)
    image.save(file := io.BytesIO(), format_, **options)
    return file.getvalue()


@cache
def _jpeg() -> bytes:
    return _picture("RGB", "JPEG")


def file_cases() -> Iterator[tuple[str, Upload]]:
    """Yield a file of each mode in each encoding that Pillow writes, with the name of the case."""
    for mode, (format_, options) in product(MODES, ENCODINGS):
        name = " ".join(["file", format_, mode, *(f"{k}={v}" for k, v in options.items())])
        with suppress(OSError, ValueError):  # the format has no such mode
            yield name, Upload(file=_picture(mode, format_, **options))


def other_cases() -> Iterator[tuple[str, Upload | str]]:
    """Yield uploads of an ordinary photo, and paths to get, with the name of the case."""
    for name, (kind, values) in product(LATER_FIELDS, VALUES.items()):
        yield f"field {name}: {kind}", Upload([(name, value) for value in values])
    for name, value in (*((name, "1") for name in OTHER_FIELDS), *FIELDS):
        yield f"field {name}={value!r}", Upload([(name, value)])
    for name in (*LATER_FIELDS, "background_color", "preset"):
        yield f"upload URL, field {name}: red", Upload([(name, "red")], to_upload_url=True)
    for name, value in HEADERS:
        yield f"header {name}: {value[:20]}", Upload(headers={name: value})
    yield from ((f"GET {path}", path) for path in QUERIES)


async def send(client: Any, case: Upload | str, photo_id: str = "") -> tuple[int, Any]:
    """Send *case* with an aiohttp client; return the status, and the body of an upload."""
    if isinstance(case, str):
        async with client.get(case.format(id=photo_id)) as response:
            return response.status, None
    url = "/upload/"
    if case.to_upload_url:
        async with client.post("/uploads") as response:
            if not response.ok:
                return response.status, None
            url = (await response.json())["url"]
    form = FormData(quote_fields=False)
    for name, value in case.fields:
        form.add_field(name, value if isinstance(value, str) else _text(value))
    form.add_field("file", case.file or _jpeg(), filename="photo")
    async with client.post(url, data=form, headers=case.headers) as response:
        return response.status, await response.json()


def _text(value: bytes) -> BytesPayload:
    """Return a part without a file name, which aiohttp would give to plain bytes."""
    return BytesPayload(value, content_type="text/plain")
