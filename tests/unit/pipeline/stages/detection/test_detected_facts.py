"""What the real models find in the sample photos."""

import json
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any, Final

import pytest
from PIL import Image

from photo_pipeline.api.contract.parts import EXAMPLES
from photo_pipeline.detectors.labels import GROUPS, NAMES
from photo_pipeline.detectors.registry import DETECTORS
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.pipeline.stages.detect import STAGE, DetectParameters, detect
from photo_pipeline.pipeline.stages.resize import ResizeParameters, resize
from support.models import change_model_settings
from support.paths import ROOT, SAMPLES
from support.pictures import gaussian_noise, raw_png, save

pytestmark = pytest.mark.slow


@dataclass(frozen=True)
class Expected:
    """The best label with its minimum score, a group, the number of faces, colours, band."""

    label: tuple[str, float] | None
    group: str | None
    faces: int
    colours: set[str]
    band: str = "ok"


DETECTION: Final = EXAMPLES["getStatus 200"]["detection"]
TABLE: Final = {
    "astronaut.jpg": Expected(None, None, 1, {"grey", "black", "orange"}),
    "brushes-display-p3.jpg": Expected(("paintbrush", 0.9), None, 0, {"brown", "blue"}),
    "cat-small.jpg": Expected(("Egyptian cat", 0.25), "cat", 0, {"brown", "beige"}),
    "coffee-gps.jpg": Expected(("espresso", 0.8), None, 0, {"brown", "red"}),
    "dandelion-16mp.jpg": Expected(None, None, 0, {"black", "brown"}),
    "dogs-orientation-6.jpg": Expected(("cocker spaniel", 0.25), "dog", 0, {"grey"}),
    # Wine in warm light: a false positive, which "review" leaves to a moderator.
    "drum-orientation-5.jpg": Expected(("drum", 0.3), None, 0, {"brown"}, "review"),
    "fig-cutout-alpha.png": Expected(None, None, 0, {"red"}),
    "galaxies.webp": Expected(None, None, 0, {"black"}),
    "mountains-orientation-3.jpg": Expected(("alp", 0.6), None, 0, {"brown", "blue"}),
    "photographer-gray.jpg": Expected(("tripod", 0.8), None, 1, {"grey", "black"}),
    "rocket-adobe-rgb.jpg": Expected(None, None, 0, {"blue"}),
}


@cache
def facts(photo: str) -> dict[str, Any]:
    """Return the facts of a sample, with the defaults of ``resize`` and ``detect``."""
    return dict(detect({"1280": rendition(photo)}, DetectParameters()).facts)


@cache
def rendition(photo: str) -> bytes:
    """Return the rendition that ``detect`` reads."""
    original = (ROOT / "samples" / photo).read_bytes()
    _, made = resize({ORIGINAL: original}, ResizeParameters(sizes=(2048, 1280))).pictures
    return made.data


def test_the_table_has_every_sample() -> None:
    photos = json.loads((ROOT / "samples/MANIFEST.json").read_text())
    assert {photo["file"] for photo in photos} == set(TABLE)


@pytest.mark.parametrize("photo", TABLE)
def test_the_models_find_the_expected_facts(photo: str) -> None:
    found, expected = facts(photo), TABLE[photo]
    labels = {label["name"]: label["score"] for label in found["labels"]}
    if expected.label:
        name, min_score = expected.label
        assert next(iter(labels)) == name
        assert labels[name] >= min_score
    else:
        assert not labels, "nothing that ImageNet has a class for"
    assert [group["name"] for group in found["groups"]] == [expected.group] * bool(expected.group)
    assert len(found["faces"]) == expected.faces
    assert found["unsafe"]["band"] == expected.band
    assert expected.colours <= {colour["name"] for colour in found["colours"]}


def test_groups_contain_the_right_classes() -> None:
    named = {group: [NAMES[i] for i in classes] for group, classes in GROUPS.items()}
    assert (len(NAMES), NAMES[0], NAMES[999]) == (1000, "tench", "toilet tissue")
    assert named["cat"] == ["tabby", "tiger cat", "Persian cat", "Siamese cat", "Egyptian cat"]
    assert named["bus"] == ["minibus", "school bus", "trolleybus"]
    assert (named["dog"][0], named["dog"][-1]) == ("Chihuahua", "Mexican hairless")
    assert {"airliner", "warplane"} == set(named["airplane"])
    every = [i for classes in GROUPS.values() for i in classes]
    assert len(every) == len(set(every)), "no class is in two groups"


def test_a_face_is_found_in_the_right_place() -> None:
    (face,) = facts("astronaut.jpg")["faces"]
    assert face["score"] > 0.99
    left, top, width, height = face["box"]
    assert (left, top, width, height) == pytest.approx((0.35, 0.11, 0.18, 0.23), abs=0.03)
    points = face["landmarks"]
    for x, y in points.values():
        assert left < x < left + width
        assert top < y < top + height
    assert points["left_eye"][0] < points["nose"][0] < points["right_eye"][0]
    assert points["mouth_left"][0] < points["mouth_right"][0]
    assert points["left_eye"][1] < points["nose"][1] < points["mouth_left"][1]


@pytest.mark.parametrize("turned", [False, True])
def test_every_face_of_a_long_picture_is_found(turned: bool) -> None:
    """Shrunk as a whole, such a screenshot would be an illegible strip."""
    face = Image.open(SAMPLES / "astronaut.jpg").convert("RGB").crop((150, 0, 300, 200))
    canvas = Image.new("RGB", (400, 5000), "grey")
    tops = (0, 1130, 2400, 4800)
    for index, top in enumerate(tops):
        canvas.paste(face, (80 * index, top))
    if turned:  # from left to right instead, with upright faces
        canvas = Image.new("RGB", (5000, 400), "grey")
        for index, left in enumerate(tops):
            canvas.paste(face, (left, 60 * index))
    found = detect({"1280": raw_png(canvas)}, DetectParameters(detectors=("faces",))).facts["faces"]
    along = 0 if turned else 1
    starts = sorted(each["box"][along] * 5000 for each in found)
    (first, *_) = starts
    assert starts == pytest.approx([top + first for top in tops], abs=12)


def test_boxes_of_faces_are_fractions_of_the_displayed_picture() -> None:
    """The same picture larger, with a margin: the box moves as the face does."""
    with Image.open(ROOT / "samples/astronaut.jpg") as photo:
        canvas = Image.new("RGB", (1280, 1024), "white")
        canvas.paste(photo.convert("RGB"), (640, 256))
    (face,) = detect({"1280": raw_png(canvas)}, DetectParameters()).facts["faces"]
    (before,) = facts("astronaut.jpg")["faces"]
    left, top, width, height = before["box"]
    expected = (0.5 + left * 0.4, 0.25 + top * 0.5, width * 0.4, height * 0.5)
    assert tuple(face["box"]) == pytest.approx(expected, abs=0.02)


@pytest.mark.usefixtures("understanding")
def test_every_detector_reports_version_model_and_thresholds() -> None:
    reports = detect({"1280": rendition("cat-small.jpg")}, DetectParameters()).facts["detectors"]
    assert list(reports) == [detector.name for detector in DETECTORS]
    assert reports.pop("objects") == {"status": "not_run", "reason": "no model given"}
    assert reports.pop("codes") == {
        "status": "run",
        "version": 1,
        "model_sha256": None,
        "thresholds": {},
    }
    for name, report in reports.items():
        assert report["status"] == "run"
        assert report["version"] == {"labels": 4, "faces": 5, "unsafe": 3, "tags": 4}[name]
        assert len(report["model_sha256"]) == 64, name
    assert {name: report["thresholds"] for name, report in reports.items()} == {
        "labels": {"label": 0.15, "group": 0.4},
        "faces": {"score": 0.9},
        "unsafe": {"review": 0.2, "block": 0.8},
        "tags": {"score": 0.5},
    }


ALL_RAN: Final = {detector.name: {"status": "run"} for detector in DETECTORS}


def test_facts_of_a_release_without_tags_are_incomplete() -> None:
    assert not STAGE.complete({"detectors": {k: v for k, v in ALL_RAN.items() if k != "tags"}})


@pytest.mark.parametrize(
    ("report", "complete"),
    [
        ({"status": "run"}, True),
        ({"status": "not_run", "reason": "not wanted"}, True),
        ({"status": "not_run", "reason": "no model given"}, False),  # there is one
        ({"status": "not_run", "reason": "not installed"}, False),
        ({"status": "failed", "reason": "RuntimeError: oh"}, False),
    ],
)
def test_facts_are_incomplete_if_a_detector_could_run_now(
    report: dict[str, str], complete: bool
) -> None:
    assert STAGE.complete({"detectors": {**ALL_RAN, "faces": report}}) is complete


@pytest.mark.parametrize(("version", "complete"), [(2, False), (3, False), (4, True)])
def test_reprocessing_completes_earlier_tags(version: int, complete: bool) -> None:
    reports = {**ALL_RAN, "tags": {"status": "run", "version": version}}
    assert STAGE.complete({"detectors": reports}) is complete


def test_facts_are_incomplete_once_an_object_model_is_configured(tmp_path: Path) -> None:
    facts = {"detectors": {**ALL_RAN, "objects": {"status": "not_run", "reason": "no model given"}}}
    assert STAGE.complete(facts)
    change_model_settings(object_model=tmp_path / "m.onnx")
    (tmp_path / "m.onnx").touch()
    assert not STAGE.complete(facts)


def test_unwanted_detectors_add_no_facts() -> None:
    found = detect(
        {"1280": (ROOT / "samples/cat-small.jpg").read_bytes()},
        DetectParameters(detectors=("faces",)),
    )
    assert found.facts["faces"] == []
    assert not {"labels", "groups", "unsafe", "objects"} & found.facts.keys()
    assert found.facts["detectors"]["unsafe"] == {"status": "not_run", "reason": "not wanted"}
    assert found.timings_ms.keys() == {"faces"}


def test_thresholds_filter_the_facts() -> None:
    photo = {"1280": (ROOT / "samples/drum-orientation-5.jpg").read_bytes()}
    bands = [
        detect(photo, DetectParameters(detectors=("unsafe",), review=review, block=block)).facts[
            "unsafe"
        ]["band"]
        for review, block in ((0.5, 0.9), (0.1, 0.9), (0.01, 0.1))
    ]
    assert bands == ["ok", "review", "block"]
    few = DetectParameters(detectors=("labels",), min_label=0.9, min_group=1)
    found = detect({"1280": (ROOT / "samples/cat-small.jpg").read_bytes()}, few).facts
    assert (found["labels"], found["groups"]) == ([], [])


def test_timings_are_recorded_but_not_compared() -> None:
    photo = {"1280": (ROOT / "samples/cat-small.jpg").read_bytes()}
    one, other = (detect(photo, DetectParameters()) for _ in range(2))
    assert one == other
    assert one.recorded["timings_ms"].keys() == {"labels", "faces", "unsafe", "codes"}
    assert all(cost > 0 for cost in one.recorded["timings_ms"].values())
    assert "timings_ms" not in one.facts


@pytest.mark.parametrize("size", [(1, 1), (5, 1280), (1280, 3), (12, 12), (24, 24)])
@pytest.mark.usefixtures("understanding")
def test_detectors_accept_pictures_of_any_shape(size: tuple[int, int]) -> None:
    found = detect({"1280": save(Image.new("RGB", size, "teal"))}, DetectParameters()).facts
    assert found["faces"] == []
    assert all(r["status"] == "run" for n, r in found["detectors"].items() if n != "objects")


def test_noise_costs_no_more_than_a_crowd() -> None:
    """The number of candidates is limited before they are compared."""
    noise = gaussian_noise((1024, 1024), 200).convert("RGB")
    found = detect({"1280": raw_png(noise)}, DetectParameters(detectors=("faces",)))
    assert found.facts["detectors"]["faces"]["status"] == "run"
    assert found.timings_ms["faces"] < 20_000


def test_head_of_a_dog_is_recorded_only_as_a_doubtful_face() -> None:
    inputs = {"1280": rendition("dogs-orientation-6.jpg")}
    found = detect(inputs, DetectParameters(detectors=("faces",))).recorded
    assert found["faces"] == []
    for left, top, width, height in found["doubtful_faces"]:
        assert 0.25 < left + width / 2 < 0.75
        assert 0.2 < top + height / 2 < 0.7
    assert found["doubtful_faces"]


def shape(value: Any) -> Any:
    """Return the keys and types of a JSON value; a list is reduced to its first item."""
    if isinstance(value, dict):
        return {name: shape(item) for name, item in value.items()}
    return [shape(each) for each in value[:1]] if isinstance(value, list) else type(value)


@pytest.mark.usefixtures("understanding")
def test_the_example_in_the_api_contract_has_the_shape_of_real_facts() -> None:
    real = detect({"1280": rendition("photographer-gray.jpg")}, DetectParameters()).recorded
    del real["fingerprints"], real["subject"]  # status documents omit them
    none: dict[str, Any] = {"groups": [], "faces": []}  # the example shows dogs
    assert shape({**DETECTION, **none}) == shape({**real, **none})
    (group,) = facts("cat-small.jpg")["groups"]
    assert shape(DETECTION["groups"]) == [shape(group)]
