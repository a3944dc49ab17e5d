"""The parts of a form, wherever the network splits them, and from odd clients."""

import asyncio
import random
from collections.abc import Sequence
from typing import cast

import pytest
from aiohttp import FormData, StreamReader

from photo_pipeline.api.uploading import multipart
from photo_pipeline.api.uploading.multipart import (
    MAX_FRAMING_BYTES,
    MAX_HEADER_BYTES,
    MultipartReader,
)
from photo_pipeline.errors import InvalidRequestError

FORM = "multipart/form-data; boundary=bound"
LIMIT = b"\r\n--bound"
NASTY = (b"\r", b"\n", b"\r\n", b"-", b"--", b"\r\n--", b"\r\n--boun", b"bound", b"d", b"\0")
"""Pieces of a boundary, and bytes that resemble one."""
HEAD = b'Content-Disposition: form-data; name="file"; filename="a.jpg"\r\n\r\n'
PRIVATE = b'Content-Disposition: form-data; name="private"\r\n\r\ntrue'


class Network:
    """A body that comes in these pieces, and then ends or stalls."""

    def __init__(self, pieces: Sequence[bytes], *, stalls: bool = False) -> None:
        self._pieces = iter(pieces)
        self._stalls = stalls

    def read_nowait(self) -> bytes:
        return b""

    async def readany(self) -> bytes:
        piece = next(self._pieces, b"")
        if not piece and self._stalls:
            await asyncio.Event().wait()
        return piece


async def _read(
    *pieces: bytes, content_type: str = FORM, stalls: bool = False
) -> list[tuple[str, str, bytes]]:
    parts = MultipartReader(content_type, cast("StreamReader", Network(pieces, stalls=stalls)))
    found = []
    while part := await parts.next():
        found.append((part.name, part.filename, b"".join([c async for c in part.chunks])))
    return found


def _nasty(rng: random.Random) -> bytes:
    """Return content in which no line begins with the boundary, as RFC 2046 demands."""
    while True:
        data = b"".join(rng.choices(NASTY, k=rng.randrange(60)))
        if b"\n--bound" not in b"\n" + data:
            return data


@pytest.mark.parametrize("seed", range(100))
async def test_parts_are_read_however_the_network_splits_them(seed: int) -> None:
    rng = random.Random(seed)  # noqa: S311  # not for secrets
    sent = [_nasty(rng) for _ in range(3)]
    body = b"".join(LIMIT + b"\r\n" + HEAD + data for data in sent)[2:] + LIMIT + b"--\r\n"
    cuts = sorted(rng.choices(range(len(body)), k=rng.choice([0, 1, 5, len(body)])))
    pieces = [body[a:b] for a, b in zip([0, *cuts], [*cuts, len(body)], strict=True) if a < b]
    assert await _read(*pieces) == [("file", "a.jpg", data) for data in sent]


async def test_chunks_of_a_photo_are_not_copied() -> None:
    photo = [bytes([n]) * 1000 for n in range(5)]
    parts = MultipartReader(
        FORM, cast("StreamReader", Network([LIMIT + b"\r\n" + HEAD, *photo, LIMIT + b"--"]))
    )
    part = await parts.next()
    assert part is not None
    received = [chunk async for chunk in part.chunks]
    assert all(a is b for a, b in zip(received, photo, strict=True))


async def test_preamble_padding_and_epilogue_are_ignored() -> None:
    parts = LIMIT + b" \t\r\n" + HEAD + b"x" + LIMIT + b"--"
    assert await _read(b"preamble" + parts + b"epilogue") == [("file", "a.jpg", b"x")]
    assert await _read(parts + LIMIT + b"--") == [("file", "a.jpg", b"x")]
    assert await _read(LIMIT + b"--") == []


async def test_file_names_as_clients_write_them() -> None:
    for parameters, name in (
        (b'filename="\xe6\x97\xa5\xe6\x9c\xac.jpg"', "日本.jpg"),
        (b"filename=plain.jpg", "plain.jpg"),
        (b"\tfilename=my photo.jpg;", "my photo.jpg"),
        (b"filename*=UTF-8''%E6%97%A5.jpg; filename=\"x.jpg\"", "日.jpg"),
        (b"filename*=iso-8859-1'de'M%FCller%3B%3B.jpg", "Müller;;.jpg"),
        (b"filename=x.jpg; filename*=UTF-8''%FC.jpg", "x.jpg"),
        (b"filename=x.jpg; filename*=unknown''%FC.jpg", "x.jpg"),
        (b"filename=x.jpg; filename*=undefined''%FC.jpg", "x.jpg"),  # a codec that always fails
        (b"filename=\"a;b;c.jpg\"; filename*=utf-8''a%3Bb%3Bc.jpg", "a;b;c.jpg"),
        (
            b"filename=\"=?utf-8?B?5pelLmpwZw==?=\"; filename*=utf-8''%E6%97%A5.jpg",
            "日.jpg",
        ),  # .NET
        (b'filename="a;b;c.jpg"', "a;b;c.jpg"),
        ('filename="写真表"'.encode("cp932"), "写真表"),  # the last byte is a backslash
        (b'filename="Paris; day 2; \\"noon\\".jpg"; size=1', 'Paris; day 2; "noon".jpg'),
        (b'filename="C:\\photos\\a.jpg"', "a.jpg"),
        (b'filename="photos\\a.jpg"', "photos\\a.jpg"),
        (b'size="1"', ""),
    ):
        head = b"content-DISPOSITION: form-data; name=file; " + parameters + b"\r\n\r\n"
        assert await _read(LIMIT + b"\r\n" + head + LIMIT + b"--") == [("file", name, b"")]


@pytest.mark.parametrize(
    ("sent", "name"),
    [
        (b"=?utf-8?B?S8O8Y2hlLmpwZw==?=", "Küche.jpg"),  # PowerShell
        (b'"=?UTF-8?Q?K=C3=BCndigung_Stra=C3=9Fe.jpg?="', "Kündigung Straße.jpg"),  # Spring
        (b'"=?utf-8?Q?=E6=97?= =?utf-8?Q?=A5.jpg?="', "日.jpg"),  # in two words
        (b'"=?iso-8859-1?q?M=FCller.jpg?="', "Müller.jpg"),
        (b'"M\xfcller 2 \x80.jpg"', "Müller 2 €.jpg"),  # Windows-1252
        ('"Свадьба в Москве.jpg"'.encode("cp1251"), "Свадьба в Москве.jpg"),
        ('"結婚式の写真.jpg"'.encode("cp932"), "結婚式の写真.jpg"),
        (b'"K%C3%BCche%20%28100%25%29.jpg"', "Küche (100%).jpg"),  # React Native, aiohttp
    ],
)
async def test_names_in_other_encodings_are_decoded(sent: bytes, name: str) -> None:
    head = b"Content-Disposition: form-data; name=file; filename=" + sent + b"\r\n\r\n"
    assert await _read(LIMIT + b"\r\n" + head + LIMIT + b"--") == [("file", name, b"")]


@pytest.mark.parametrize(
    "name",
    [
        *("100%25.jpg", "50%20off.jpg", "K%C3%BCche 2.jpg", "%C3.jpg", "100%.jpg"),
        *("=?what?=.jpg", "=?utf-8?B?S8O8?=.jpg", "=?none?Q?a?=", "=?utf-8?B?S8O?=", "a=?b?q?c?="),
        *("=?utf-8?Q?=FC?=",),
    ],
)
async def test_names_that_only_look_encoded_stay(name: str) -> None:
    head = f'Content-Disposition: form-data; name=file; filename="{name}"\r\n\r\n'.encode()
    assert await _read(LIMIT + b"\r\n" + head + LIMIT + b"--") == [("file", name, b"")]


async def test_other_headers_of_a_part_are_ignored() -> None:
    """As RFC 7578, 4.8 demands, even if they are wrong."""
    body = LIMIT + b"\r\nContent-Length: 1\r\n" + HEAD + b"bytes" + LIMIT + b"--"
    assert await _read(body) == [("file", "a.jpg", b"bytes")]


async def test_nothing_is_read_after_the_last_boundary() -> None:
    """A client could send without end there, and keep its upload slot."""
    assert await _read(LIMIT + b"\r\n" + HEAD + LIMIT + b"--", stalls=True) == [
        ("file", "a.jpg", b"")
    ]


async def test_a_form_of_another_library_is_read() -> None:
    form = FormData(default_to_multipart=True)
    form.add_field("preset", "web")
    form.add_field("file", b"bytes", filename="a.jpg")
    payload = form()
    body = await payload.as_bytes()
    found = await _read(body, content_type=payload.headers["Content-Type"])
    assert found == [("preset", "", b"web"), ("file", "a.jpg", b"bytes")]


@pytest.mark.parametrize(
    "body",
    [
        b"",
        b"no boundary",
        b"--bound",
        b"--bound\r\nno end of the headers",
        b"--boundless\r\n" + HEAD,
        b"--bound\r\n" + HEAD + b"no end",
        b"--bound\r\n" + HEAD + b"half a boundary\r\n--bou",
        b"--bound\r\nContent-Type: multipart/mixed; boundary=c\r\n\r\n--c--\r\n--bound--",
        b"--bound\r\nX: " + b"x" * MAX_HEADER_BYTES + b"\r\n\r\n--bound--",
        b"--bound\r\n" + b"X: x\r\n" * 100 + HEAD + LIMIT + b"--",
        b"--bound\r\nX: folded\r\n line\r\n" + HEAD + LIMIT + b"--",
        b"--bound\n" + HEAD + LIMIT + b"--",
        b"preamble--bound--",
        b'--bound\r\nContent-Disposition: form-data"; name="private"\r\n\r\ntrue\r\n--bound--',
    ],
    ids=lambda body: repr(body[:40]),
)
async def test_a_malformed_body_is_refused(body: bytes) -> None:
    with pytest.raises(InvalidRequestError):
        await _read(body)


@pytest.mark.parametrize(
    "line", [LIMIT + b"\n", LIMIT + b"x\r\n", LIMIT + b"-\r\n", LIMIT[1:] + b"\r\n"]
)
@pytest.mark.parametrize(
    "before", [b"preamble", b"--bound\r\n" + HEAD + b"photo", b"--bound\r\n" + HEAD[:-2]]
)
async def test_a_damaged_boundary_line_cannot_hide_a_field(before: bytes, line: bytes) -> None:
    body = before + line + PRIVATE + LIMIT + b"\r\n" + HEAD + LIMIT + b"--"
    for size in (1, 2, 3, 7, 11, len(body)):
        pieces = [body[at : at + size] for at in range(0, len(body), size)]
        with pytest.raises(InvalidRequestError, match="malformed multipart body"):
            await _read(*pieces)


async def test_a_field_after_a_padded_boundary_is_read() -> None:
    body = LIMIT + b"\r\n" + HEAD + b"photo" + LIMIT + b" \t\r\n" + PRIVATE + LIMIT + b"--"
    for cut in range(1, len(body)):
        found = await _read(body[:cut], body[cut:])
        assert found == [("file", "a.jpg", b"photo"), ("private", "", b"true")]


@pytest.mark.parametrize(
    ("start", "filler"),
    [(b"", b"x"), (b"", b"\r\n"), (b"--bound", b" "), (b"--bound\r\n" + HEAD + LIMIT, b" ")],
    ids=["preamble", "empty-lines", "first-padding", "later-padding"],
)
async def test_endless_bytes_outside_the_parts_are_refused(start: bytes, filler: bytes) -> None:
    """No limit on a file or a field counts them."""
    with pytest.raises(InvalidRequestError, match="not the content of a part"):
        await _read(start + filler, filler * MAX_FRAMING_BYTES)


async def test_a_boundary_may_have_any_bytes() -> None:
    body = "--日".encode() + b"\xff\r\n" + HEAD + "x\r\n--日".encode() + b"\xff--"
    content_type = "multipart/form-data; boundary=日\udcff"  # as aiohttp decodes a header
    assert await _read(body, content_type=content_type) == [("file", "a.jpg", b"x")]


@pytest.mark.parametrize(
    "boundary", ["", "; boundary=", "; boundary=" + "b" * 300, "; boundary*=a''b; boundary*0=b"]
)
async def test_a_content_type_without_a_valid_boundary_is_refused(boundary: str) -> None:
    with pytest.raises(InvalidRequestError, match="the Content-Type has no"):
        await _read(LIMIT + b"--", content_type=f"multipart/form-data{boundary}")


async def test_a_client_that_stalls_is_cut_off(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(multipart, "STALL_S", 0.01)
    with pytest.raises(TimeoutError):
        await _read(LIMIT + b"\r\n" + HEAD + b"half", stalls=True)
