"""Find the photos and sidecars in exports and on network drives, on disk and in S3."""

import json
import unicodedata
from collections.abc import AsyncIterator, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import unquote

import pytest

from photo_pipeline.cli.submit.dry_run import dry_run
from photo_pipeline.cli.submit.sources.files import PhotoFiles
from photo_pipeline.cli.submit.sources.source import Source
from photo_pipeline.errors import MissingBlobError, SettingsError
from photo_pipeline.storage import backends
from support.exports import RIGHTS, TAKEN, takeout_json, write_files


@dataclass
class Library:
    """The files below ``root``, a folder or a URL in S3. It is also their bucket."""

    root: Path | str
    files: dict[str, str] = field(default_factory=dict)
    skipped: dict[str, str] = field(default_factory=dict)

    def keys(self, prefix: str) -> Iterator[str]:
        keys = sorted(f"library/{name}" for name in self.files)
        return (key for key in keys if key.startswith(prefix))

    async def stream(self, key: str) -> AsyncIterator[bytes]:
        if (name := key.removeprefix("library/")) not in self.files:
            raise MissingBlobError(f"{key} is missing")
        yield self.files[name].encode()

    def search(
        self, *empty: str, files: Mapping[str, str] = {}, at: str = "", exclude: str = ""
    ) -> dict[str, Source]:
        self.files = {**dict.fromkeys(empty, ""), **files}
        if isinstance(self.root, Path):
            write_files(self.root, self.files)
        photos = PhotoFiles([f"{self.root}/{at}"], exclude=exclude.split())
        found = photos.search(lambda file, reason: self.skipped.update({self.name(file): reason}))
        return {self.name(photo.location): photo for photo in found}

    def name(self, location: Path | str) -> str:
        return unquote(str(location).removeprefix(f"{self.root}/"))


@pytest.fixture(params=["disk", "s3"])
def library(
    request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Library:
    library = Library(tmp_path if request.param == "disk" else "s3://old/library")
    monkeypatch.setattr(backends, "open_bucket", lambda _: library)
    return library


def test_trash_snapshots_and_previews_are_skipped(library: Library) -> None:
    kept = {"2020/a.jpg", "2020/z.jpg", "Trash/can.jpg", "My.photoslibrary/originals/4/4F.jpeg"}
    skipped = {
        **dict.fromkeys(("@Recycle", "#recycle", "Recently Deleted"), "in the trash"),
        **dict.fromkeys(("#snapshot", "@Recently-Snapshot"), "snapshots"),
        **dict.fromkeys(
            ("2020/@__thumb", "My.photoslibrary/resources", "Catalog Previews.lrdata"),
            "previews or caches",
        ),
    }
    inside = (f"{folder}/{name}" for folder in skipped for name in ("a.jpg", "sub/b.jpg"))
    assert library.search(*kept, *inside).keys() == kept
    assert library.skipped == skipped


def test_takeout_trash_is_recognized_by_its_json(library: Library) -> None:
    files = {
        "Papierkorb/a.jpg.json": takeout_json(trashed=True),
        "b.jpg.json": takeout_json(inLockedFolder=True),
        "c.jpg.json": takeout_json(archived=True),
    }
    photos = "Papierkorb/a.jpg", "Papierkorb/a-bearbeitet.jpg", "b.jpg", "c.jpg"
    assert [*library.search(*photos, files=files)] == ["c.jpg"]
    assert library.skipped == {
        **dict.fromkeys(photos[:2], "in the trash"),
        "b.jpg": "hidden by the owner",
    }


def test_icloud_details_hide_photos_and_give_a_fallback_date(library: Library) -> None:
    header = "imgName,hidden,deleted,originalCreationDate\n"
    files = {
        "Photo Details.csv": f'{header}A.JPG,no,no,"Saturday July 13,2019 11:10 AM GMT"\n',
        "Photo Details-1.csv": f"{header}B.JPG,yes,no,\nC.JPG,no,yes,\n",
    }
    (photo,) = library.search("A.JPG", "B.JPG", "C.JPG", files=files).values()
    assert photo.sidecar == {"digitized_at": TAKEN}
    assert library.skipped == {"B.JPG": "hidden by the owner", "C.JPG": "in the trash"}


@pytest.mark.parametrize("encoding", ["utf-16", "utf-8-sig"])
def test_icloud_details_from_a_spreadsheet_hide_photos(tmp_path: Path, encoding: str) -> None:
    details = "sep=;\r\nImg Name; Hidden\r\né.jpg ; Yes\r\na.jpg;no\r\n".encode(encoding)
    write_files(tmp_path, {"Photo Details.csv": details, "é.jpg": "", "a.jpg": ""})
    assert [photo.location for photo in PhotoFiles([tmp_path])] == [tmp_path / "a.jpg"]


def test_one_invalid_byte_in_icloud_details_reveals_no_photo(tmp_path: Path) -> None:
    details = "imgName,hidden\né.jpg,yes\n".encode("utf-8-sig") + b"\xfc.jpg,yes\n"
    write_files(tmp_path, {"Photo Details.csv": details, "é.jpg": "", "ü.jpg": "", "a.jpg": ""})
    problem = (
        "cannot read the sidecar Photo Details.csv: is not UTF-8 text (line 3): "
        "save it as UTF-8, which Excel calls CSV UTF-8"
    )
    assert [photo.problem for photo in PhotoFiles([tmp_path])] == [problem] * 3


def test_every_takeout_name_brings_description_and_date(library: Library) -> None:
    names = {
        "a.jpg": "a.jpg.json",
        "a(1).jpg": "a.jpg(1).json",
        "b.jpg": "b.jpg.supplemental-metadata.json",
        "b(2).jpg": "b.jpg.supplemental-metadata(2).json",
        "c(1).jpg": "c(1).jpg.json",
        "d.png": "d.json",
        "e-edited.jpg": "e.jpg.json",
        f"{'f' * 31}.jpg": f"{'f' * 31}.jpg.supplement.json",
        f"{'f' * 31}(1).jpg": f"{'f' * 31}.jpg.supplement(1).json",
        f"{'g' * 47}.jpg": f"{'g' * 46}.json",
        f"{'h' * 31}.jpg": f"{'h' * 31}.jpg.supplemental-metadata.json",
    }
    people = [{"name": "Ada"}, {"name": "Bo"}]
    files = {name: takeout_json(photo, people=people) for photo, name in names.items()}
    found = library.search(*names, files={**files, "metadata.json": '{"title": "Album"}'})
    assert {name: photo.sidecar for name, photo in found.items()} == {
        name: {"caption": name, "taken_at": TAKEN, "people": "Ada; Bo"} for name in names
    }
    assert library.skipped == {"metadata.json": "JSON files"}


LONG = "Wedding_of_Anna_and_Ben_at_the_lake_in_August_2"  # 47 characters


@pytest.mark.parametrize(
    "photos",  # each has its name, the stem of its JSON, and its title
    [
        [
            (f"{LONG}.jpg", LONG[:46], f"{LONG}0.jpg"),
            (f"{LONG}(1).jpg", f"{LONG[:46]}(1)", f"{LONG}1.jpg"),
            (f"{LONG[:46]}3.jpg", f"{LONG[:46]}(2)", f"{LONG[:46]}30.jpg"),
            (f"{LONG}.png", f"{LONG[:46]}(3)", f"{LONG}2.png"),
            (f"{LONG}(2).jpg", f"{LONG[:46]}(4)", f"{LONG}3.jpg"),
        ],
        [("a.jpg", "a", "a.jpg"), ("a.png", "a(1)", "a.png")],
        [(f"{'🙂' * 23}.jpg", "🙂" * 23, f"{'🙂' * 30}.jpg")],
        [(f"a{'🙂' * 20}.jpg", f"a{'🙂' * 20}.jpg.", "")],
        [(f"{LONG[:45]}-e.jpg", f"{LONG[:45]}.", "")],
        [(f"{LONG[:41]}-ha ed(1).jpg", f"{LONG[:41]}.jpg.(1)", "")],
        [(f"{LONG[:44]}-編集.jpg", f"{LONG[:44]}.j", "")],
    ],
)
def test_cut_takeout_names_get_their_own_json(library: Library, photos: list[list[str]]) -> None:
    files = {f"{stem}.json": takeout_json(name, title=title) for name, stem, title in photos}
    found = library.search(*(name for name, _, _ in photos), files=files)
    assert [found[name].sidecar["caption"] for name, _, _ in photos] == [p[0] for p in photos]


def test_copy_without_json_is_skipped_with_its_original(library: Library) -> None:
    files = dict.fromkeys((f"{LONG[:46]}.json", "a.heic.json"), takeout_json(trashed=True))
    photos = f"{LONG}.jpg", f"{LONG}(1).jpg", "a.heic", "a-düzenlendi.jpg", "a-2.jpg"
    assert [*library.search(*photos, files=files)] == ["a-2.jpg"]


def test_edited_copy_of_an_unknown_namesake_gets_no_json(library: Library) -> None:
    files = {f"{name}.jpg{n}.json": takeout_json(name + n) for name in "ab" for n in ("", "(1)")}
    photos = "a-edited.jpg", "b-edited.jpg", "b-edited(1).jpg"
    found = library.search(*photos, files=files)
    assert [found[name].sidecar.get("caption") for name in photos] == [None, "b", "b(1)"]


def test_photos_without_json_are_reported_if_others_have_one(tmp_path: Path) -> None:
    empty = dict.fromkeys((f"{LONG}.jpg", f"{LONG}(1).jpg", "plain/a.jpg"), "")
    write_files(tmp_path, {**empty, f"{LONG[:46]}.json": takeout_json("first")})
    photos = PhotoFiles([tmp_path])
    assert [photo.sidecar.get("caption") for photo in photos] == [None, "first", None]
    assert photos.skipped.describe_without_json() == f"no JSON file found for {LONG}(1).jpg"


@pytest.mark.parametrize("named", [["."], ["a.jpg", "b.jpg", "c.jpg"]], ids=["folder", "files"])
async def test_archived_photos_are_counted_as_private(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], named: list[str]
) -> None:
    for name, is_archived in {"a.jpg": True, "b.jpg": True, "c.jpg": False}.items():
        details = json.loads(takeout_json(name)) | {"archived": is_archived}
        write_files(tmp_path, {name: "photo", f"{name}.json": json.dumps(details)})

    await dry_run([tmp_path / name for name in named], url="unused", again=True)

    output = capsys.readouterr()
    assert "3 new" in output.out
    assert "2 photos are imported as private" in output.err


def test_flickr_title_may_be_a_number(library: Library) -> None:
    files = {"photo_4812345671.json": '{"name": "001"}'}
    (photo,) = library.search("001_4812345671_o.jpg", files=files).values()
    assert photo.sidecar == {"title": "001"}


def test_private_flickr_photos_are_skipped_unless_included(library: Library) -> None:
    privacies = {10001: "public", 10002: "private", 10003: "friend & family"}
    files = {f"photo_{id_}.json": json.dumps({"privacy": each}) for id_, each in privacies.items()}
    public, *private = photos = [f"mill_{id_}_o.jpg" for id_ in privacies]
    assert list(library.search(*photos, files=files)) == [public]
    reason = "private on Flickr: --include-private imports it as private"
    assert library.skipped == dict.fromkeys(private, reason)
    included = PhotoFiles([f"{library.root}/"], include_private=True)
    assert [library.name(photo.location) for photo in included] == photos
    assert [photo.is_private for photo in included] == [False, True, True]


def test_named_flickr_photo_is_private_by_the_json_in_another_folder(tmp_path: Path) -> None:
    files = {"part-1/mill_10002_o.jpg": "", "z/photo_10002.json": '{"privacy": "private"}'}
    write_files(tmp_path, files)
    (photo,) = PhotoFiles([f"{tmp_path}/part-1/mill_10002_o.jpg", f"{tmp_path}/z"])
    assert photo.is_private


LOCKED = takeout_json(inLockedFolder=True)


@pytest.mark.parametrize(
    ("name", "files", "is_private"),
    [
        ("b.jpg", {"b.jpg.json": LOCKED}, True),
        ("b.jpg", {"b.jpg.json": takeout_json(), "c.jpg.json": LOCKED}, False),
        ("b(2).jpg", {"b.jpg.supplemental-metadata(2).json": takeout_json(trashed=True)}, True),
        ("b-edited.jpg", {"b.json": takeout_json(archived=True)}, True),
        ("b-düzenlendi.jpg", {"b.jpg": "", "b.jpg.json": LOCKED}, True),
        ("b%20c.jpg", {"b%20c.jpg.json": LOCKED}, True),
        (f"{LONG}.jpg", {f"{LONG[:46]}.json": LOCKED}, True),
        ("mill_10001_o.jpg", {}, True),
        ("mill_10001_o.jpg", {"photo_10001.json": '{"privacy": "private"}'}, True),
        ("mill_10001_o.jpg", {"photo_10001.json": '{"privacy": "public"}'}, False),
        ("B.JPG", {"Photo Details.csv": "imgName,hidden\nB.JPG,yes"}, True),
        ("B.JPG", {"Photo Details-1.csv": "imgName,hidden\nB.JPG,yes"}, True),
    ],
)
def test_named_photo_is_private_if_its_export_says_so(
    library: Library, name: str, files: dict[str, str], *, is_private: bool
) -> None:
    (photo,) = library.search(name, files=files, at=name).values()
    assert (photo.is_private, photo.problem) == (is_private, "")


def test_named_photo_gets_the_texts_of_its_json_or_fails(library: Library) -> None:
    files = {"a.jpg.json": takeout_json("Harbour"), "b.jpg.json": LOCKED[:-5]}
    (photo,) = library.search("a.jpg", files=files, at="a.jpg").values()
    assert photo.sidecar == {"caption": "Harbour", "taken_at": TAKEN}
    (photo,) = library.search("b.jpg", files=files, at="b.jpg").values()
    assert photo.problem == "cannot read the sidecar b.jpg.json: invalid JSON"


def test_flickr_photo_without_its_json_is_private(library: Library) -> None:
    files = {"photo_10001.json": '{"privacy": "public"}'}
    found = library.search("mill_10001_o.jpg", "weir_10002_o.jpg", "other.jpg", files=files)
    assert {name for name, photo in found.items() if photo.is_private} == {"weir_10002_o.jpg"}


def test_archived_photos_and_their_copies_are_private(library: Library) -> None:
    files = {"a.jpg.json": takeout_json(archived=True), "b.jpg.json": takeout_json()}
    archived = {"a.jpg", "a-edited.jpg", "a-in an unknown language.jpg"}
    found = library.search(*archived, "b.jpg", "b-edited.jpg", files=files)
    assert {name for name, photo in found.items() if photo.is_private} == archived


@pytest.mark.parametrize("at", ["", "My.PhotosLibrary/", "My.PhotosLibrary/originals/4/4F.jpeg"])
def test_photos_of_an_apple_library_are_private(library: Library, at: str) -> None:
    inside = "My.PhotosLibrary/originals/4/4F.jpeg"
    found = library.search(inside, "beside.jpg", at=at)
    assert {name for name, photo in found.items() if photo.is_private} == {inside}


def test_flickr_json_is_found_in_another_folder(library: Library) -> None:
    details = {
        "name": "Mill",
        "description": 'Wheel &amp; <a href="https://example.org">weir</a>',
        "date_taken": "2019-07-13 11:10:00",
        "license": "Attribution License",
        "tags": [{"tag": "water"}, {"tag": "wood"}],
    }
    photos = "part-1/mill_4827000_o.jpg", "part-2/4827000_1234567890_o.jpg", "part-2/x_99999_o.jpg"
    found = library.search(*photos, files={"z/photo_4827000.json": json.dumps(details)})
    fields = {
        "title": "Mill",
        "caption": "Wheel & weir",
        "taken_at": "2019-07-13T11:10:00",
        "usage_terms": "Attribution License",
        "keywords": "water; wood",
    }
    assert [found[name].sidecar for name in photos] == [fields, fields, {}]
    assert library.skipped == {}


@pytest.mark.parametrize("at", ["", "a.jpg"])
def test_rights_in_a_sidecar_are_not_hidden_by_an_empty_one(library: Library, at: str) -> None:
    (photo,) = library.search("a.jpg", "a.jpg.xmp", files={"a.xmp": RIGHTS}, at=at).values()
    assert photo.sidecar.keys() == {"web_statement", "digital_source_type", "data_mining"}
    assert library.skipped == {}


def test_sidecar_names_are_compared_in_nfc(library: Library) -> None:
    files = {unicodedata.normalize("NFD", "Köln.XMP"): RIGHTS}
    assert "data_mining" in library.search("Köln.jpg", files=files)["Köln.jpg"].sidecar


def test_damaged_takeout_json_fails_its_photo(library: Library) -> None:
    files = {"a.jpg.json": takeout_json(trashed=True)[:-5], "b.json": "not of Takeout"}
    found = library.search("a.jpg", "b.jpg", files=files)
    assert found["a.jpg"].problem == "cannot read the sidecar a.jpg.json: invalid JSON"
    assert not found["b.jpg"].problem


@pytest.mark.parametrize("at", ["", "takeout-001.zip"])
def test_archive_gets_the_hint_to_unpack_it(library: Library, at: str) -> None:
    found = library.search("takeout-001.zip", at=at)
    (reason,) = *library.skipped.values(), *(photo.problem for photo in found.values())
    assert "unpack it" in reason


def test_wordpress_copies_are_skipped_beside_their_original(library: Library) -> None:
    kept = {"pier.jpg", "pier.webp", "poster-600x400.jpg", "big-scaled.jpg", "lone.jpg.webp"}
    copies = {
        *("pier-150x150.jpg", "pier-scaled.jpg", "pier.jpg.webp", "pier-150x150.jpg.webp"),
        *("pier-300x200.webp", "big-300x200.jpg"),
    }
    assert library.search(*kept, *copies).keys() == kept
    assert library.skipped == dict.fromkeys(copies, "a resized or converted copy")


def test_patterns_exclude_files_and_folders(library: Library) -> None:
    names = "a.jpg", "b-Edited.JPG", "x/drafts/c.jpg", "2020/d.png", "2021/d.png"
    found = library.search(*names, exclude="*-edited.jpg drafts/ 2020/*.png")
    assert found.keys() == {"a.jpg", "2021/d.png"}
    assert library.skipped == dict.fromkeys(("b-Edited.JPG", "x/drafts", "2020/d.png"), "excluded")


def test_patterns_exclude_named_files(library: Library) -> None:
    assert library.search("a.jpg", at="a.jpg", exclude="a.*") == {}
    assert library.skipped == {"a.jpg": "excluded"}


def test_empty_pattern_is_refused() -> None:
    with pytest.raises(SettingsError, match="--exclude: must be a name"):
        PhotoFiles([], exclude=[""])


def test_last_line_gives_the_reasons(tmp_path: Path) -> None:
    names = "@Recycle/a.jpg", *(f"{number}.png" for number in range(4))
    write_files(tmp_path, dict.fromkeys(names, ""))
    photos = PhotoFiles([tmp_path], exclude=["*.png"])
    assert [*photos] == []
    assert photos.skipped.describe() == "skipped: 4 excluded, @Recycle (in the trash)"
