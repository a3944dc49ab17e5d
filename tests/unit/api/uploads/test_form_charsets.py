"""Form fields whose part declares a charset, as those of Java's Apache HttpClient do."""

import pytest

from support.api import PHOTO, Client
from support.pipeline import World


@pytest.mark.parametrize(
    ("charset", "encoding", "title"),
    [
        ("ISO-8859-1", "latin-1", "Café in München"),
        ("ISO-8859-1", "cp1252", "5 €"),
        ("ISO-8859-1", "utf-8", "Café in München"),  # wrongly declared
        ('"windows-1251"', "cp1251", "Ольга"),
        ("Shift_JIS", "cp932", "写真"),
    ],
)
async def test_field_is_read_as_utf_8_or_else_in_its_charset(
    world: World, client: Client, charset: str, encoding: str, title: str
) -> None:
    start = (
        '--part\r\nContent-Disposition: form-data; name="title"\r\n'
        f"Content-Type: text/plain; charset={charset}\r\n\r\n{title}\r\n"
        '--part\r\nContent-Disposition: form-data; name="file"; filename="a.jpg"\r\n\r\n'
    )
    body = start.encode(encoding) + PHOTO + b"\r\n--part--\r\n"
    headers = {"Content-Type": "multipart/form-data; boundary=part"}

    async with client.post("/upload/", data=body, headers=headers) as response:
        assert response.status == 202
        photo = await world.photos.get((await response.json())["id"])

    assert photo.title == title
