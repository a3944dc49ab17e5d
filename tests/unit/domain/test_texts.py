"""Which source of a photo's texts wins, also in documents of earlier releases."""

from datetime import timedelta
from typing import Any

import pytest

from photo_pipeline.domain.photo import RESIZE, Candidate, StageSlot, utc_now
from photo_pipeline.domain.presets.metadata import MAX_KEYWORDS, MAX_KEYWORDS_LENGTH
from photo_pipeline.domain.rules.changes import photo_edited
from photo_pipeline.domain.rules.runs.replacing import with_candidate
from photo_pipeline.domain.values.texts.capture_time import parse_capture_time, parse_device_time
from photo_pipeline.domain.values.texts.fields import TextLayers
from photo_pipeline.imaging.metadata.items import join_keywords
from photo_pipeline.imaging.metadata.sidecar import read_sidecars
from photo_pipeline.imaging.metadata.xmp_packet import make_xmp
from support.pipeline import make_photo

LOCAL = "2019-07-14T00:30:00"


@pytest.mark.parametrize(
    ("text", "parsed"),
    [
        ("2019-07-14T00:30:00+13:00", f"{LOCAL}+13:00"),
        ("2019:07:14 00:30:00", LOCAL),
        (" 2019/7/14 0:30 ", LOCAL),
        ("2019-07-14t00:30:00.250z", f"{LOCAL}+00:00"),
        ("20190714 003000-0330", f"{LOCAL}-03:30"),
        ("2019:07:14 24:30:00", LOCAL),
        *[(text, "2019-07-01T00:00:00") for text in ("2019-07", "2019:07:00 00:00:00", "20190700")],
        *[(text, "2019-01-01T00:00:00") for text in ("20190000", "2019-00-14", "2019: : : :")],
        *[(text, "") for text in ("0000:00:00 00:00:00", "0001-01-01", "2019-02-30", "14/07/2019")],
        *[
            (text, "")
            for text in ("", "yesterday", f"{LOCAL}+15:00", "1563064200", "2019-07-14 25:00")
        ],
    ],
)
def test_capture_time_notations(text: str, parsed: str) -> None:
    assert parse_capture_time(text) == parsed


@pytest.mark.parametrize(
    ("text", "is_date"),
    [
        *[(text, False) for text in ("4501:01:01 00:00:00", "1904:01:01 00:00:00", "19700101")],
        *[(text, False) for text in ("1970:01:01 01:03:12", "1969-12-31T16:00:00-08:00")],
        *[(text, True) for text in ("1970", "1970 ", "19700000", "1970-01", "1904:01:00 00:00:00")],
        *[(text, True) for text in ("1970-01-02", "1969-12-31", "1890-01-01", "1980-01-01")],
    ],
)
def test_placeholder_dates_of_devices_are_unknown(text: str, is_date: bool) -> None:
    assert parse_capture_time(text)
    assert bool(parse_device_time(text)) == is_date


@pytest.mark.parametrize(("hours", "is_date"), [(15, True), (48, False)])
def test_clock_in_a_time_zone_ahead_is_not_in_the_future(hours: int, is_date: bool) -> None:
    clock = utc_now() + timedelta(hours=hours)
    assert bool(parse_device_time(f"{clock:%Y:%m:%d %H:%M:%S}")) == is_date


NAMES = {
    "2024-02-03T00:00:00": ("IMG-20240203-WA0001.jpg", "2024-02-03 Beach 12.jpg"),
    "2024-02-03T00:05:06": ("Screen Shot 2024-02-03 at 12.05.06 AM.png",),
    "2024-02-03T14:05:06+00:00": ("PXL_20240203_140506123.MP.jpg",),
    "2024-02-03T14:05:06": (
        "WhatsApp Image 2024-02-03 at 14.05.06 (1).jpeg",
        "signal-2024-02-03-140506_002.jpeg",
        "signal-2024-02-03-14-05-06-123.jpg",
        "photo_2024-02-03_14-05-06.jpg",
        "Screenshot_20240203-140506_Chrome.png",
        "Screenshot 2024-02-03 140506.png",
        "Screenshot 2024-02-03 at 2.05.06\u202fPM.png",
        "Captura de pantalla 2024-02-03 a la(s) 2.05.06 p. m..png",
        "IMG_20240203_140506.jpg",
        "IMG20240203140506.jpg",
        "20240203_140506.heic",
    ),
    None: (
        "IMG_2024.jpg",
        "20240203.jpg",
        "20120304_10153456789012345_n.jpg",
        "FB_IMG_1706969106123.jpg",
        "3fa20240203140506c1.jpg",
        "20240203-1405-4a06-8000-0123456789ab.jpg",
        "IMG_20241303_140506.jpg",
        "IMG_19700101_000312.jpg",
        "poster 2099-02-03.png",
    ),
}


@pytest.mark.parametrize(
    ("name", "taken_at"), [(name, time) for time, names in NAMES.items() for name in names]
)
def test_file_name_is_the_last_source_of_the_date(name: str, taken_at: str | None) -> None:
    assert make_photo(filename=name).layers.shown["taken_at"] == taken_at
    for layer in ({"embedded": {"digitized_at": LOCAL}}, {"sidecar": {"taken_at": LOCAL}}):
        assert TextLayers(filename=name, **layer).shown["taken_at"] == LOCAL
    assert TextLayers(filename=name, edits={"taken_at": ""}).shown["taken_at"] is None


@pytest.mark.parametrize("text", ["0", "0/1", "0/0", "1/0", "-2", "nan", "1/2/3", "9" * 400])
def test_unusable_exposure_is_left_out(text: str) -> None:
    exposure = dict.fromkeys(("exposure_time", "f_number", "iso", "focal_length"), text)
    assert TextLayers(embedded=exposure).shown["camera"] is None
    camera = TextLayers(embedded=exposure | {"make": "Nikon"}).shown["camera"]
    assert camera == {"make": "Nikon", "model": None, "lens": None}


def test_replacement_has_the_date_of_its_own_name() -> None:
    photo = make_photo(filename="IMG-20240203-WA0001.jpg")
    candidate = Candidate(**vars(photo) | {"filename": "IMG_20190714_003000.jpg"})
    assert with_candidate(photo, candidate).taken_at == LOCAL


def test_replacement_without_a_date_keeps_the_date_of_the_former_name() -> None:
    layers = TextLayers(filename="IMG_20190714_003000.jpg")
    layers = layers.with_new_file("export.png", {}).with_new_file("export-2.png", {})
    assert layers.resolved == {"taken_at": LOCAL}


def test_date_of_an_export_does_not_override_the_inherited_date_taken() -> None:
    layers = TextLayers(embedded={"taken_at": LOCAL})
    exported = {"digitized_at": "2024-02-03T14:05:06"}
    assert layers.with_new_file("Screenshot 2024-02-03 140506.png", exported).resolved == {
        "taken_at": LOCAL
    }


AI_LABEL = {"digital_source_type": "trainedAlgorithmicMedia", "ai_system": "Dreamer"}


@pytest.mark.parametrize(
    ("old", "new", "resolved"),
    [
        ({"title": "a", "caption": "a"}, {"caption": "b"}, {"title": "a", "caption": "b"}),
        ({"city": "Vik", "location": "Home", "event": "Fair"}, {}, {"event": "Fair"}),
        ({"make": "Nikon", "lens_model": "50 mm"}, {"model": "Pixel"}, {"model": "Pixel"}),
        ({"make": "Nikon", "f_number": "8/1"}, {"iso": "50"}, {"make": "Nikon", "iso": "50"}),
        (AI_LABEL, {"digital_source_type": "trainedAlgorithmicMedia"}, AI_LABEL),
        (AI_LABEL, {"digital_source_type": "print"}, {"digital_source_type": "print"}),
        ({"ai_system": "A", "ai_system_version": "2"}, {"ai_system": "B"}, {"ai_system": "B"}),
    ],
    ids=["texts", "place", "camera", "exposure", "still-ai", "no-longer-ai", "other-system"],
)
def test_replacement_inherits_what_it_does_not_contradict(
    old: dict[str, str], new: dict[str, str], resolved: dict[str, str]
) -> None:
    layers = TextLayers(embedded=old).with_new_file("new.png", new)
    assert layers.resolved == resolved
    inheritable = {name: text for name, text in resolved.items() if name != "iso"}
    assert layers.with_new_file("bare.png", {}).resolved == inheritable


def test_inherited_fields_are_those_that_no_other_source_overrides() -> None:
    old = {"title": "a", "caption": "a", "creator": "a", "people": "a", "make": "a", **AI_LABEL}
    layers = TextLayers(filename="IMG_20190714_003000.jpg", embedded=old, edits={"creator": ""})
    layers = layers.with_new_file("new.png", {"caption": "b"})
    assert layers.inherited_fields == ("camera", "details.people", "origin", "taken_at", "title")


def test_replacement_can_drop_the_texts_of_all_earlier_files() -> None:
    sent = {"sidecar": {"event": "Fair"}, "upload": {"title": "a"}, "edits": {"credit": "b"}}
    layers = TextLayers(filename="IMG_20190714_003000.jpg", embedded=AI_LABEL, **sent)
    layers = layers.with_new_file("second.png", {"people": "Ada"})
    layers = layers.with_new_file("third.png", {"caption": "c"}, keep=False)
    assert layers.resolved == {"event": "Fair", "title": "a", "credit": "b", "caption": "c"}
    assert layers.inherited_fields == ()


def test_sidecar_cannot_remove_an_inherited_ai_label() -> None:
    layers = TextLayers(embedded=AI_LABEL, sidecar={"digital_source_type": "print"})
    assert layers.with_new_file("new.png", {}).shown["origin"]["source_type"] in AI_LABEL.values()


def test_replacement_does_not_inherit_the_data_mining_default_of_a_preset() -> None:
    resized = {RESIZE: StageSlot(facts={"data_mining": "allowed"})}
    photo = make_photo().model_copy(update={"embedded": {}, "stages": resized})
    candidate = Candidate(**vars(photo) | {"stages": {}})
    assert photo.layers.resolved["data_mining"] == "allowed"
    assert with_candidate(photo, candidate).data_mining is None


def test_each_layer_overrides_those_before_it() -> None:
    names = ("title", "caption", "creator", "copyright")
    layers = TextLayers(
        embedded=dict.fromkeys((*names, "headline"), "file"),
        sidecar=dict.fromkeys(names[1:], "sidecar"),
        upload=dict.fromkeys(names[2:], "upload"),
        edits={"copyright": "edit", "headline": ""},
    )
    assert layers.resolved == dict(zip(names, ("file", "sidecar", "upload", "edit"), strict=True))


@pytest.mark.parametrize(
    ("sidecar", "embedded", "resolved"),
    [
        (LOCAL, f"{LOCAL}+13:00", f"{LOCAL}+13:00"),
        ("2019-07-13T11:30:00+00:00", LOCAL, f"{LOCAL}+13:00"),
        ("2019-07-13T11:30:00+00:00", f"{LOCAL}+13:00", f"{LOCAL}+13:00"),
        ("2019-07-13T12:30:00+00:00", f"{LOCAL}+13:00", "2019-07-13T12:30:00+00:00"),
        ("1974-08-03T15:00:00+00:00", LOCAL, "1974-08-03T15:00:00+00:00"),
    ],
)
def test_file_completes_the_same_time_in_a_sidecar(
    sidecar: str, embedded: str, resolved: str
) -> None:
    layers = TextLayers(embedded={"taken_at": embedded}, sidecar={"taken_at": sidecar})
    assert layers.resolved == {"taken_at": resolved}


def test_sidecar_cannot_remove_an_ai_label() -> None:
    embedded = {"digital_source_type": "trainedAlgorithmicMedia", "told_by": "credentials"}
    layers = TextLayers(embedded=embedded, sidecar={"digital_source_type": "digitalCapture"})
    assert (layers.shown["origin"]["ai"], layers.shown["origin"]["told_by"]) == (
        True,
        "credentials",
    )


def test_two_sidecars_are_merged() -> None:
    packets = make_xmp({"title": "First"}), make_xmp({"title": "Second", "caption": "Only here"})
    assert read_sidecars(packets) == {"title": "First", "caption": "Only here"}


@pytest.mark.parametrize(("length", "kept"), [(4, MAX_KEYWORDS), (48, MAX_KEYWORDS_LENGTH // 50)])
def test_keywords_beyond_the_limits_are_dropped_whole(length: int, kept: int) -> None:
    words = [f"{n:0>{length}}" for n in range(1000)]
    assert join_keywords(words).split("; ") == words[:kept]


def test_earlier_releases_get_only_fields_that_they_know() -> None:
    layers = TextLayers(
        sidecar={"city": "Kiel", "credit": "A"}, upload={"title": "B", "taken_at": LOCAL}
    )
    assert layers.stored["texts"] == {"credit": "A"}


def test_texts_of_an_earlier_release_count_as_edits_only_after_an_edit() -> None:
    stored: dict[str, Any] = {
        "texts": {"caption": "Typed", "creator": "Ada"},
        "alt_text": "Masts",
        "stages": {RESIZE: StageSlot(facts={"headline": "File", "keywords": ["a", "b"]})},
    }
    photo = make_photo([RESIZE], **stored)
    assert photo.layers.embedded == {"headline": "File", "keywords": "a; b"}
    assert (photo.layers.upload, photo.layers.edits) == (
        stored["texts"] | {"alt_text": "Masts"},
        {},
    )
    assert photo.subject.texts == stored["texts"]
    entry = photo_edited(photo, {}, at=utc_now()).entry
    edited = photo.model_copy(update={"timeline": (*photo.timeline, entry)}).layers
    assert (edited.upload, set(edited.edits)) == ({"creator": "Ada"}, {"caption", "alt_text"})


def test_edit_by_a_process_of_an_earlier_release_is_recognized() -> None:
    photo = make_photo(text_layers=TextLayers(upload={"caption": "Sent"}), texts={"caption": "New"})
    assert (photo.layers.upload, photo.layers.edits) == ({"caption": "Sent"}, {"caption": "New"})
