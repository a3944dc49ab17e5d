"""Read lists of photos as people save them."""

import json
import os
import sys
from io import BytesIO, TextIOWrapper
from pathlib import Path

import pytest

from photo_pipeline.cli.submit.command import submit
from photo_pipeline.cli.submit.sources.files import PhotoFiles
from photo_pipeline.cli.submit.sources.lists import read_list, standard_input, without_repeats
from photo_pipeline.cli.submit.sources.source import Source
from photo_pipeline.errors import SettingsError
from support.fake_service import Fake, files_in, serving


def listed(file: Path) -> list[Source]:
    return [*PhotoFiles([file])]


@pytest.mark.parametrize("separator", ["\n", "\r\n", "\0"])
def test_paths_are_read_from_standard_input(
    monkeypatch: pytest.MonkeyPatch, separator: str
) -> None:
    names = ["a b.jpg", " ü.jpg", os.fsdecode(b"\xff.jpg"), "https://old.example/7.jpg"]
    data = os.fsencode(separator.join([*names, ""]))
    monkeypatch.setattr(sys, "stdin", TextIOWrapper(BytesIO(data)))
    with standard_input() as copy:
        photos = PhotoFiles([], copy)
        for _ in range(2):
            assert [photo.location for photo in photos] == [*map(Path, names[:3]), names[3]]


TABLE = (
    "URL;File Name;Alt-Text;Metadata.old_id;focal point\r\n"
    "https://old.example/7.jpg;harbour.jpg;Zwei Schiffe, grün;7;0.5,0.4\r\n"
    ";;;;\r\n"
    'https://old.example/8.jpg;;"Ein ""Hund""\nam Strand";8;\r\n'
)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_table_is_read_as_spreadsheets_save_it(tmp_path: Path, encoding: str) -> None:
    file = tmp_path / "urls.CSV"
    file.write_bytes(TABLE.encode(encoding))
    first, second = listed(file)
    assert first == Source(
        "https://old.example/7.jpg",
        {
            "focal_point": "0.5,0.4",
            "alt_text": "Zwei Schiffe, grün",
            "metadata": json.dumps({"old_id": "7"}),
        },
        "harbour.jpg",
    )
    assert second.fields["alt_text"] == 'Ein "Hund"\nam Strand'


@pytest.mark.parametrize(
    "text",
    [
        "path;title\na.jpg;Market\nb.jpg;Rynek w Łodzi nocą\n",
        '\n{"path": "a.jpg", "title": "Market"}\n{"path": "b.jpg", "title": "Rynek w Łodzi"}\n',
    ],
)
def test_an_entry_that_is_not_utf_8_fails_with_the_remedy(tmp_path: Path, text: str) -> None:
    file = tmp_path / "list.txt"
    file.write_bytes(text.encode("cp1250"))
    first, second = read_list(file, tmp_path, "list.txt")
    assert first.fields == {"title": "Market"}
    remedy = "save it as UTF-8, which Excel calls CSV UTF-8"
    assert second == Source("list.txt, line 3", problem=f"is not UTF-8 text: {remedy}")


@pytest.mark.parametrize("text", ["path,metadata.Größe\na.jpg,7\n", '[{"path": "Größe.jpg"}]'])
def test_a_header_or_json_array_that_is_not_utf_8_is_refused(tmp_path: Path, text: str) -> None:
    file = tmp_path / "list.txt"
    file.write_bytes(text.encode("cp1252"))
    with pytest.raises(SettingsError, match="is not UTF-8 text: save it as UTF-8"):
        listed(file)


@pytest.mark.parametrize("form", ["lines", "array"])
def test_json_list_has_fields_per_photo(tmp_path: Path, form: str) -> None:
    entries = [
        {"url": "https://old.example/7.jpg", "metadata": {"old_id": 7}, "focal_point": [0.5, 0.4]},
        {"path": "1890/harbour.jpg", "preset": "web", "alt_text": None},
        {"alt_text": "of nothing"},
        {"url": "https://old.example/8.jpg", "captoin": "x"},
    ]
    file = tmp_path / "list.jsonl"
    text = json.dumps(entries, indent=1) if form == "array" else "\n".join(map(json.dumps, entries))
    file.write_text(text)
    first, second, nothing, misspelt = listed(file)
    assert first.fields == {"metadata": '{"old_id": 7}', "focal_point": "0.5; 0.4"}
    assert second == Source(tmp_path / "1890/harbour.jpg", {"preset": "web"})
    assert nothing.problem == "needs one of: url, path, file"
    assert misspelt.problem.startswith("unknown column 'captoin'")


def test_an_invalid_entry_stops_no_other(tmp_path: Path) -> None:
    file = tmp_path / "list.csv"
    file.write_text('path,metadata\na.jpg,7\nb.jpg,order 7\nc.jpg,"{""order"": 7}"\n')
    *invalid, right = listed(file)
    assert [each.problem for each in invalid] == [
        "metadata must be a JSON object, not 7",
        "metadata must be a JSON object, not 'order 7'",
    ]
    assert right.fields == {"metadata": '{"order": 7}'}


def test_windows_paths_are_converted(tmp_path: Path) -> None:
    photo = tmp_path / "1890" / "harbour.jpg"
    photo.parent.mkdir()
    photo.touch()
    file = tmp_path / "list.csv"
    file.write_text("path\n1890\\harbour.jpg\nC:\\harbour.jpg\n")
    assert [each.location for each in listed(file)] == [photo, tmp_path / "C:\\harbour.jpg"]


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("path,colour\na.jpg,red\n", "'colour'; for custom data, use metadata.colour"),
        ("path,alttext2\na.jpg,red\n", "did you mean alt_text?"),
        ("filename,caption\na.jpg,x\n", "needs a header with one of the columns url, path, file"),
        ("[1, ", "Expecting value"),
    ],
)
def test_a_list_that_cannot_be_used_is_refused_at_once(
    tmp_path: Path, text: str, reason: str
) -> None:
    file = tmp_path / "list.csv"
    file.write_text(text)
    with pytest.raises(SettingsError, match=f"list.csv: .*{reason}".replace("?", r"\?")):
        listed(file)


async def test_entry_fields_override_command_fields(tmp_path: Path) -> None:
    files_in(tmp_path, "a.jpg", "b.jpg")
    file = tmp_path / "list.csv"
    file.write_text('path,metadata,filename\na.jpg,"{""id"": 7}",z.jpg\nb.jpg,,\na.jpg,,\n')
    async with serving(Fake()) as fake:
        fields = {"metadata": '{"id": 0, "from": "old site"}'}
        assert await submit([file], url=fake.url, fields=fields) == 0
    sent = {fake.names[key]: json.loads(each["metadata"]) for key, each in fake.fields.items()}
    assert sent == {
        "z.jpg": {"id": 7, "from": "old site"},
        "b.jpg": {"id": 0, "from": "old site"},
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    ("column", "values", "photos"),
    [
        ("metadata.owner", ("7", "8"), 2),
        ("metadata.owner", ("", "8"), 1),
        ("folder", ("logos", "8/logos"), 2),
        ("folder", ("", "8"), 2),
        ("folder", ("logos", "/logos/"), 1),
        ("caption", ("A lgoo", "A logo"), 1),
        ("alt_text", ("A lgoo", "A logo"), 1),
    ],
)
async def test_metadata_and_folder_of_a_row_identify_its_photo(
    tmp_path: Path, column: str, values: tuple[str, str], photos: int
) -> None:
    file = tmp_path / "list.csv"
    files_in(tmp_path, "0/logo.jpg", "1/logo.jpg")
    async with serving(Fake()) as fake:
        for number, value in [*enumerate(values)] * 2:
            file.write_text(f"path,{column}\n{number}/logo.jpg,{value}\n")
            assert await submit([file], url=fake.url) == 0
            fake.photos.clear()  # forgets the idempotency keys
    assert len(fake.names) == photos


async def test_row_that_overrides_the_command_is_found_again(tmp_path: Path) -> None:
    file = tmp_path / "list.csv"
    files_in(tmp_path, "a.jpg")
    file.write_text("path,metadata.owner,alt_text\na.jpg,7,Own\n")
    fields = {"metadata": '{"owner": "0"}', "alt_text": "Common"}
    async with serving(Fake()) as fake:
        for _ in range(2):
            assert await submit([file], url=fake.url, fields=fields) == 0
            fake.photos.clear()
    assert len(fake.names) == 1


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("list.csv", "sep=;\r\npath;caption\r\na.jpg;Ships, boats\r\n"),
        ("list.csv", 'Summer photos,\n,\npath,caption\na.jpg,"Ships, boats"\n'),
        ("list.csv", 'path,caption\n a.jpg ,"Ships, boats " \n   \n , \n'),
        ("list.csv", 'path, caption\na.jpg, "Ships, boats",\n'),
        ("list.txt", "\ufeff\npath\tcaption\t\na.jpg\tShips, boats\t\n"),
        ("list.json", '// exported\n[{"path": "a.jpg", "caption": "Ships, boats"}]'),
        ("list.json", '{\n "path": "a.jpg",\n "caption": "Ships, boats"\n}'),
    ],
)
def test_layout_does_not_change_a_row(tmp_path: Path, name: str, text: str) -> None:
    (photo,) = files_in(tmp_path, "a.jpg")
    (tmp_path / name).write_text(text)
    assert listed(tmp_path / name) == [Source(photo, {"caption": "Ships, boats"})]


def test_text_file_names_files_in_any_spelling(tmp_path: Path) -> None:
    photos = files_in(tmp_path, "\xe9t\xe9/Ko\u0308ln.jpg", "a.jpg", "b.jpg", "file")
    file = tmp_path / "paths.txt"
    file.write_text('e\u0301te\u0301/K\xf6ln.jpg\na.jpg \n"b.jpg"\nfile\n')
    assert [each.location for each in listed(file)] == photos


@pytest.mark.parametrize(
    ("text", "position", "problem"),
    [
        (
            "path,caption,title\na.jpg,Ships, boats,Quay\n",
            "line 2",
            "4 cells, but the header has 3",
        ),
        ("path,caption,title\na.jpg,Ships, boats,\n", "line 2", "4 cells, but the header has 3"),
        ("Title\n\npath,,caption\na.jpg,7,x\n", "line 4", "'7' is in a column without a name"),
        ("path,caption,Caption\na.jpg,x,y\n", "line 2", "two values for 'caption'"),
        ('{"path": "a.jpg", "title": "x", "title": "y"}', "line 1", "two values for 'title'"),
        ('path,caption\na.jpg,"Ships\nb.jpg,Mill\n', "lines 2 to 3", "invalid quotes"),
        ("path,taken_at\na.jpg,01/02/2019\n", "line 2", "such as 2019-07-14"),
        ("a.jpg,Ships\n", "line 1", "a table needs a header"),
    ],
)
def test_row_that_would_lose_a_cell_is_named(
    tmp_path: Path, text: str, position: str, problem: str
) -> None:
    file = tmp_path / "list.csv"
    file.write_text(text)
    (row,) = listed(file)
    assert row.location == f"{file}, {position}"
    assert problem in row.problem


def test_repeated_file_with_other_values_is_named(tmp_path: Path) -> None:
    file = tmp_path / "list.csv"
    file.write_text("path,folder\na.jpg,red\na.jpg,red\na.jpg,blue\n")
    first, other = without_repeats(read_list(file, tmp_path, "list.csv"))
    assert (first.fields, first.problem) == ({"folder": "red"}, "")
    assert other.location == tmp_path / "a.jpg"
    assert "listed again with different values" in other.problem


def test_deeply_nested_json_is_an_invalid_entry(tmp_path: Path) -> None:
    file = tmp_path / "list.jsonl"
    file.write_text(f'{{"path": "a.jpg", "metadata": {"[" * 100_000}}}\n{{"path": "b.jpg"}}\n')
    assert [bool(each.problem) for each in listed(file)] == [True, False]
