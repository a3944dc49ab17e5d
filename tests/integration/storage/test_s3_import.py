"""Import photos from a bucket that another program has filled."""

import json
from pathlib import Path
from uuid import uuid4

import obstore

from photo_pipeline.cli.submit.command import submit
from support.fake_service import PICTURE, Fake, serving
from support.servers.s3 import S3Server

NAMES = ("1890/harbour.jpg", "1890/Grüße 100%.JPG", "a b+c#1.png", "notes.txt", ".trash/x.jpg")


async def test_the_photos_of_a_folder_are_imported_once(
    s3_credentials: S3Server, tmp_path: Path
) -> None:
    library, journal = f"{uuid4().hex}/library", tmp_path / "import.jsonl"
    for number, name in enumerate(NAMES):
        await obstore.put_async(s3_credentials.store(library), name, PICTURE + bytes(number))
    url = s3_credentials.url(library)
    async with serving(Fake()) as fake:
        for _ in range(2):
            assert await submit([url], url=fake.url, journal=journal) == 0
            fake.photos.clear()
        photos = {name: fake.fields[photo_id]["folder"] for photo_id, name in fake.names.items()}
        assert photos == {
            "harbour.jpg": "library/1890",
            "Grüße 100%.JPG": "library/1890",
            "a b+c#1.png": "library",
        }
        assert len(fake.keys) == 3
        one, missing = (url.replace("?", f"/{name}?") for name in (NAMES[0], "1890/gone.jpg"))
        assert await submit([one, missing], url=fake.url, journal=journal) == 1
        assert len(fake.keys) == 3
    failed = json.loads(journal.read_text().splitlines()[-1])
    assert failed["error"] == {
        "code": "no_photo_at_address",
        "message": f"{library}/1890/gone.jpg is missing",
    }
