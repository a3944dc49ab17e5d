"""Find the files to upload."""

import json
import os
from pathlib import Path

import pytest

from photo_pipeline.cli.submit.command import submit
from photo_pipeline.cli.submit.sources.files import STORES, PhotoFiles, labels
from photo_pipeline.errors import SettingsError
from support.fake_service import FIRST_ID, PICTURE, Fake, files_in, run, serving


def found_paths(*paths: Path) -> list[Path]:
    return [Path(photo.location) for photo in PhotoFiles(paths)]


async def test_an_alt_text_for_several_photos_is_refused(tmp_path: Path) -> None:
    paths = [tmp_path / name for name in ("a.jpg", "b.jpg")]
    for path in paths:
        path.write_bytes(PICTURE)
    with pytest.raises(SettingsError, match="--alt-text: describes one photo, but there are 2"):
        await submit(paths, url="http://127.0.0.1:9", fields={"alt_text": "Two cats"})


def test_a_folder_is_searched_for_photos(tmp_path: Path) -> None:
    files_in(
        tmp_path,
        *("b.JPG", "a.avif", "sub/c.tiff", ".hidden.jpg", ".dir/d.jpg", "notes.txt", "e.gif/f.png"),
    )
    (tmp_path / "link.jpg").symlink_to(tmp_path / "nowhere")
    found = [file.relative_to(tmp_path).as_posix() for file in found_paths(tmp_path)]
    assert found == ["a.avif", "b.JPG", "e.gif/f.png", "sub/c.tiff"]


def test_named_files_are_uploaded_once(tmp_path: Path) -> None:
    text, photo = files_in(tmp_path, "notes.doc", "a.jpg")
    missing = tmp_path / "missing.jpg"
    assert found_paths(text, tmp_path, photo, missing) == [text, photo, missing]


def test_all_formats_are_found_and_skipped_files_named(tmp_path: Path) -> None:
    taken = [
        "1.HEIC",
        "2.JPG",
        "3.jfif",
        "4.heif",
        "5.HIF",
        "6.jp2",
        "7.J2K",
        "8.jpe",
        "sub/9.Jpeg",
    ]
    skipped = ["a.NEF", "b.MOV", "._1.HEIC", "Thumbs.db", "@eaDir/2.JPG/THUMB_M.jpg"]
    movies = [f"sub/{n}.MP4" for n in range(4)]
    files_in(tmp_path, *taken, *skipped, *movies)
    found = PhotoFiles([tmp_path])
    assert [photo.location for photo in found] == [tmp_path / name for name in taken]
    message = found.skipped.describe()
    assert message.startswith("skipped: ")
    assert {*message.removeprefix("skipped: ").split(", ")} == {
        *("a.NEF", "b.MOV", "._1.HEIC", "Thumbs.db", "@eaDir", "4 MP4 files")
    }


def test_raw_file_is_skipped_only_beside_its_jpeg(tmp_path: Path) -> None:
    taken = ["P1.RAW-01.MP.COVER.jpg", "a.jpg", "b.DNG", "sub/a.dng"]
    files_in(tmp_path, *taken, "A.DNG", "P1.RAW-02.ORIGINAL.dng")
    found = PhotoFiles([tmp_path])
    assert [photo.location for photo in found] == [tmp_path / name for name in taken]
    assert found.skipped.describe() == (
        "skipped: A.DNG (part of a RAW+JPEG pair), P1.RAW-02.ORIGINAL.dng (part of a RAW+JPEG pair)"
    )


def test_service_storage_folders_are_skipped(tmp_path: Path) -> None:
    files_in(
        tmp_path,
        *("a.jpg", "originals/b.jpg", "data/mongod/x.jpg", "data/rabbitmq/y", "data/photos/z.jpg"),
        *(f"store/{kind}/0f/{FIRST_ID}/c.jpg" for kind in ("originals", "renditions")),
        f"archive/2026/03/09/{FIRST_ID}/original/d.jpg",
    )
    found = PhotoFiles([tmp_path])
    assert [photo.location for photo in found] == [tmp_path / "a.jpg", tmp_path / "originals/b.jpg"]
    alone = PhotoFiles([tmp_path / "data"])
    assert [*alone] == []
    assert alone.skipped.describe() == "skipped: . (where the service stores photos)"
    assert found.skipped.describe() == f"skipped: 4 {STORES}"


def test_labels_are_short_and_printable() -> None:
    assert labels([Path("/x/a/1.jpg"), Path("/x/b/2.jpg")]) == ["a/1.jpg", "b/2.jpg"]
    assert labels([Path("/x/a/1.jpg")]) == ["1.jpg"]
    assert labels([Path("samples/1.jpg"), Path("/elsewhere/2.jpg")]) == [
        "samples/1.jpg",
        "/elsewhere/2.jpg",
    ]
    assert labels([Path("/x/\x1b[31m\udcff.jpg")]) == ["\ufffd[31m\ufffd.jpg"]


@pytest.mark.parametrize("as_json", [True, False])
async def test_nothing_to_upload(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], *, as_json: bool
) -> None:
    assert await run([tmp_path], "http://127.0.0.1:9", as_json=as_json) == 2
    assert await run([tmp_path / "missing.jpg"], "http://127.0.0.1:9", as_json=as_json) == 2
    assert await run([], "http://127.0.0.1:9", as_json=as_json) == 2
    printed = capsys.readouterr()
    assert f"no photos found at {tmp_path}/missing.jpg" in printed.err
    assert printed.out == ("[]\n" * 3 if as_json else "")


async def test_unreadable_files_are_reported(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    good, missing, pipe = files_in(tmp_path, "good.jpg")[0], tmp_path / "no.jpg", tmp_path / "pipe"
    os.mkfifo(pipe)
    async with serving(Fake()) as fake:
        assert await run([good, missing, pipe], fake.url) == 1
    out = capsys.readouterr().out
    assert "unreadable  no.jpg: unreadable_file: No such file or directory" in out
    assert "unreadable  pipe: unreadable_file: not a regular file" in out


async def test_files_are_imported_with_whatever_names_they_have(tmp_path: Path) -> None:
    """Names as old systems, cameras and network drives leave them behind."""
    library, journal = tmp_path / "library", tmp_path / "import.jsonl"
    names = [
        "two\nlines.jpg",
        os.fsdecode(b"\xe9t\xe9.jpg"),
        "x" * 251 + ".jpg",
        " .jpg",
        "%41.jpg",
    ]
    files_in(library, *names, ".DS_Store", "._a.jpg", "@eaDir/a.jpg/THUMB.jpg", "empty/.keep")
    (library / "loop").symlink_to(library)
    (library / "itself").symlink_to(library / "itself")
    async with serving(Fake()) as fake:
        for _ in range(2):
            assert await submit([library, library], url=fake.url, journal=journal) == 0
            fake.photos.clear()
        assert await submit([library], url=fake.url) == 0
        assert len(fake.names) == len(names)
    sources = {json.loads(line)["source"] for line in journal.read_text().splitlines()}
    assert sources == {str(library / name) for name in names}


def test_unusable_link_does_not_hide_its_folder(tmp_path: Path) -> None:
    (photo,) = files_in(tmp_path, "a.jpg")
    link = tmp_path / "link.jpg"
    link.symlink_to("x" * 300)  # fails even for root, unlike a link into a protected folder
    assert found_paths(tmp_path) == [photo, link]
