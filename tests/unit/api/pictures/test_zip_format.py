"""The format of ZIP files, also where numbers need more than 32 bits."""

import io
import os
import subprocess
from datetime import UTC, datetime
from pathlib import Path
from zipfile import ZipFile
from zlib import crc32

import pytest

from photo_pipeline.api.endpoints.pictures.zipping.format import ZipWriter
from photo_pipeline.api.endpoints.pictures.zipping.names import MAX_PATH, FileNames

AT = datetime(2026, 12, 24, 17, 30, 12, tzinfo=UTC)
LARGE = 5 * 2**30


@pytest.mark.slow
@pytest.mark.parametrize("first", [3, LARGE], ids=["small", "large"])
def test_every_program_reads_the_files_before_and_after_a_large_one(
    tmp_path: Path, first: int
) -> None:
    path, zipped, text = tmp_path / "photos.zip", ZipWriter(), "Glück".encode()
    with path.open("wb") as file:
        file.write(zipped.begin("large.tif", AT, size=first, crc=crc32(bytes(3))))
        file.seek(first, 1)  # the disk keeps no zeros
        file.write(zipped.begin("Fähre/日本.jpg", AT, size=len(text), crc=crc32(text)))
        file.write(text)
        file.write(zipped.end())
    with ZipFile(path) as read:
        large, small = read.infolist()
        assert (large.file_size, read.read(small)) == (first, text)
        assert (small.filename, small.date_time) == ("Fähre/日本.jpg", AT.timetuple()[:6])
    command = ["unzip", "-p", path, "*.jpg"]
    assert subprocess.run(command, capture_output=True, check=True).stdout == text
    if first < LARGE:
        subprocess.run(["unzip", "-tq", path], capture_output=True, check=True)
        assert b"\x01\x00\x10\x00" not in path.read_bytes()  # no ZIP64 where nothing needs it


@pytest.mark.slow
def test_more_files_than_the_old_format_can_count(tmp_path: Path) -> None:
    path, zipped = tmp_path / "photos.zip", ZipWriter()
    files = b"".join(zipped.begin(f"{n}", AT, size=0, crc=0) for n in range(70_000))
    path.write_bytes(files + zipped.end())
    with ZipFile(path) as read:
        assert len(read.infolist()) == 70_000
    listed = subprocess.run(["unzip", "-l", path], capture_output=True, check=True).stdout
    assert b"70000 files" in listed


def test_name_is_written_as_utf8_even_if_dos_has_its_letters() -> None:
    zipped = ZipWriter()
    header = zipped.begin("Fähre.jpg", AT, size=0, crc=0)
    assert "Fähre.jpg".encode() in header
    assert "Fähre.jpg".encode() in zipped.end()


def test_names_are_unique_and_valid_on_every_system() -> None:
    names = FileNames()
    given = [
        names.add(*each)
        for each in (
            ("a.jpg",),
            ("A.JPG",),
            ("a.jpg",),
            ("a (2).jpg",),
            ("a.jpg", "Iceland/day 1"),
            ("con.jpg",),
            ("Com1", "aux/x"),
            ('what? "1:2".jpg', "a. /b|c"),
            ("..", "../.."),
            (f"{'日' * 200}.jpeg",),
            ("deep.jpg", "/".join(["twenty characters ok"] * 20)),
        )
    ]
    assert given == [
        "a.jpg",
        "A (2).JPG",
        "a (3).jpg",
        "a (2) (2).jpg",
        "Iceland/day 1/a.jpg",
        "_con.jpg",
        "_aux/x/_Com1",
        "a/b_c/what_ _1_2_.jpg",
        "_/_/_",
        f"{'日' * 48}.jpeg",
        f"{'twenty characters ok/' * 4}deep.jpg",
    ]


def test_name_that_is_shortened_to_a_device_name_is_escaped() -> None:
    assert FileNames().add(f"con{' ' * 200}x.jpg") == "_con.jpg"


def test_names_differ_from_folders_and_in_every_unicode_form() -> None:
    names = FileNames()
    given = [
        ("cafe\u0301.jpg", None, "caf\xe9.jpg"),
        ("CAF\xc9.jpg", None, "CAF\xc9 (2).jpg"),
        ("a.jpg", "caf\xe9.jpg/day", "caf\xe9 (3).jpg/day/a.jpg"),
        ("b.jpg", "caf\xe9.jpg", "caf\xe9 (3).jpg/b.jpg"),
        ("a.jpg", "Trip.jpg", "Trip.jpg/a.jpg"),
        ("trip.jpg", None, "trip (2).jpg"),
        ("a.jpg", "trip.jpg", "Trip.jpg/a (2).jpg"),
    ]
    assert [names.add(name, folder) for name, folder, _ in given] == [path for *_, path in given]


@pytest.mark.parametrize("letter", ["a", "日", "😀"])
def test_whole_path_is_short_enough_for_windows(letter: str) -> None:
    names = FileNames()
    paths = {names.add(f"{letter * 250}.jpg", "/".join([letter * 24] * 4)) for _ in range(12)}
    assert len(paths) == 12
    assert all(path.endswith(".jpg") and "/" in path for path in paths)
    assert max(len(path.encode("utf-16-le")) // 2 for path in paths) <= MAX_PATH


@pytest.mark.slow
def test_unpacked_time_is_right_in_every_time_zone(tmp_path: Path) -> None:
    path, zipped = tmp_path / "photos.zip", ZipWriter()
    path.write_bytes(zipped.begin("a.jpg", AT, size=0, crc=0) + zipped.end())
    subprocess.run(
        ["unzip", "-q", path], cwd=tmp_path, env=os.environ | {"TZ": "JST-9"}, check=True
    )
    assert (tmp_path / "a.jpg").stat().st_mtime == AT.timestamp()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("taken_at", "unpacked"),
    [
        ("2021-01-01T00:30:00+13:00", "2021-01-01T00:30:00+13:00"),
        ("2009-06-15T23:50:00", "2009-06-15T23:50:00+09:00"),
        ("1974-08-03T15:00:00+02:00", "1974-08-03T15:00:00+02:00"),
        ("1962-08-03T15:00:00+02:00", "1980-01-01T00:00:00+09:00"),
        ("1890-01-01T00:00:00", "1980-01-01T00:00:00+09:00"),
    ],
)
def test_unpacked_file_has_the_time_taken(tmp_path: Path, taken_at: str, unpacked: str) -> None:
    path, zipped = tmp_path / "photos.zip", ZipWriter()
    header = zipped.begin("a.jpg", datetime.fromisoformat(taken_at), size=0, crc=0)
    path.write_bytes(header + zipped.end())
    subprocess.run(
        ["unzip", "-q", path], cwd=tmp_path, env=os.environ | {"TZ": "JST-9"}, check=True
    )
    assert (tmp_path / "a.jpg").stat().st_mtime == datetime.fromisoformat(unpacked).timestamp()


@pytest.mark.parametrize("taken_at", ["1962-08-03T15:00:00", "1969-12-31T23:59:59+00:00"])
def test_time_before_1970_has_no_extended_timestamp(taken_at: str) -> None:
    zipped = ZipWriter()
    header = zipped.begin("a.jpg", datetime.fromisoformat(taken_at), size=0, crc=0)
    (file,) = ZipFile(io.BytesIO(header + zipped.end())).infolist()
    assert (file.extra, file.date_time[0]) == (b"", 1980)
