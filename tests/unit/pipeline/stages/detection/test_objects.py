"""The object detector supports all documented layouts, and refuses others."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from photo_pipeline.detectors.inference.object_model import read_class_names
from photo_pipeline.detectors.inference.problems import ModelUnavailableError
from photo_pipeline.detectors.inference.yolo_layouts import recognise_layout
from photo_pipeline.detectors.objects import OBJECTS, YoloModel, detect, open_objects
from photo_pipeline.detectors.registry import run_detectors
from photo_pipeline.errors import SettingsError
from photo_pipeline.pipeline.stages import load
from photo_pipeline.runtime.settings import read_settings
from support import onnx_files
from support.models import change_model_settings
from support.onnx_files import BOX, CLASSES, LAYOUTS, SIDE, always

WIDE = Image.new("RGB", (128, 64), (200, 100, 50))
THRESHOLDS = {"score": 0.5}


def yolo(path: Path, model: bytes, labels: Path | None = None) -> YoloModel:
    path.write_bytes(model)
    return open_objects(path, labels).model


def refusal(path: Path, model: bytes, labels: Path | None = None) -> str:
    path.write_bytes(model)
    with pytest.raises(ModelUnavailableError) as raised:
        replace(OBJECTS, load=lambda: open_objects(path, labels)).loaded()
    return str(raised.value)


@pytest.mark.slow
@pytest.mark.parametrize("layout", LAYOUTS)
def test_every_layout_is_recognised_and_decoded(layout: str, tmp_path: Path) -> None:
    name, outputs = LAYOUTS[layout]
    opened = yolo(tmp_path / "m.onnx", always(*outputs))
    assert opened.layout.name == name
    # The square has 16 px above and below the picture; what lies there is cut off.
    left, top, right, _ = BOX
    box = [left / SIDE, (top - 16) / 32, (right - left) / SIDE, 1 - (top - 16) / 32]
    (found,) = detect(opened, WIDE, THRESHOLDS)["objects"]
    assert found == {"label": "bee", "score": 0.75, "box": pytest.approx(box, abs=1e-3)}
    assert detect(opened, WIDE, {"score": 0.8}) == {"objects": []}


def test_published_models_are_recognised() -> None:
    """Published models have these shapes, at their input sizes, with the 80 classes of COCO."""
    coco = 80
    known = {
        "yolov8": (((1, 84, 8400),), 640),
        "yolov5": (((1, 25_200, 85),), 640),
        "yolox": (((1, 3549, 85),), 416),
        "yolov10": (((1, 300, 6),), 640),
        "nanodet+": (((1, 3598, 112),), 416),
        "nanodet": (tuple((1, n * n, width) for n in (52, 26, 13) for width in (80, 44)), 416),
    }
    for name, (shapes, side) in known.items():
        layout = recognise_layout(shapes, coco, side)
        assert layout is not None, name
        assert layout.name == name


@pytest.mark.parametrize(
    ("shapes", "classes"),
    [
        ([(1, 1000)], 80),  # a classifier
        ([(1, 84, 8400)], 20),  # of other classes
        ([(1, 25_200, 84)], 80),
        ([(1, 3, 80, 80, 85)], 80),
        ([(2, 84, 8400)], 80),
        ([(1, 5000, 6)], 80),
        ([(1, 1600, 80)] * 6, 80),
        ([], 80),
    ],
)
def test_unknown_layouts_are_refused(shapes: list[tuple[int, ...]], classes: int) -> None:
    assert recognise_layout(shapes, classes, 640) is None


@pytest.mark.slow
def test_errors_describe_the_unsupported_model(tmp_path: Path) -> None:
    path = tmp_path / "m.onnx"
    assert refusal(path, always(np.zeros((1, 1000), np.float32))) == (
        "unknown layout of the object model: outputs [[1, 1000]] for 3 classes at 64 pixels"
    )
    assert "takes tensor(float) [1, 7]" in refusal(
        path, always(np.zeros((1, 10, 6), np.float32), shape=(1, 7))
    )
    assert refusal(path, b"no model").startswith("the model cannot be loaded: ")
    with pytest.raises(ModelUnavailableError) as raised:
        open_objects(tmp_path / "missing.onnx", None)
    assert str(raised.value) == "model file missing: No such file or directory"


def test_a_model_for_pictures_that_are_not_square_is_refused(tmp_path: Path) -> None:
    wide = always(*onnx_files.yolov8(), shape=(1, 3, SIDE, 96))
    assert refusal(tmp_path / "m", wide) == "the object model takes 96 x 64 pixels, not a square"


@pytest.mark.slow
def test_names_come_from_the_file_then_the_model_then_coco(tmp_path: Path) -> None:
    path, labels = tmp_path / "m.onnx", tmp_path / "labels.txt"
    labels.write_text("apple\nbanana\n\ncherry\n")
    model = always(*onnx_files.yolov10())
    assert yolo(path, model).names == CLASSES
    assert yolo(path, model, labels).names == ("apple", "banana", "cherry")
    coco = yolo(path, always(*onnx_files.yolov10(), metadata={})).names
    assert (len(coco), coco[0], coco[79]) == (80, "person", "toothbrush")
    listed = always(*onnx_files.yolov10(), metadata={"names": "['one', 'two']"})
    assert yolo(path, listed).names == ("one", "two")
    mixed = always(*onnx_files.yolov10(), metadata={"names": "{1: 'two', 0: 'one'}"})
    assert yolo(path, mixed).names == ("one", "two")
    labels.write_text("apple\nbanana\n", encoding="utf-8-sig")
    assert yolo(path, model, labels).names == ("apple", "banana")
    assert "No such file" in refusal(path, model, tmp_path / "no-labels.txt")


@pytest.mark.slow
def test_inputs_may_have_channels_last_or_a_variable_size(tmp_path: Path) -> None:
    rows = yolo(tmp_path / "m.onnx", always(*onnx_files.yolov10(), shape=(1, SIDE, SIDE, 3)))
    assert rows.channels_last
    assert len(detect(rows, WIDE, THRESHOLDS)["objects"]) == 1
    free = yolo(
        tmp_path / "m.onnx", always(*onnx_files.yolov10(), shape=("n", 3, "height", "width"))
    )
    assert (free.channels_last, free.side) == (False, 640)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("layout", "pixel"),
    [
        ("yolov8", [1, 0.5, 0]),
        ("yolov5", [1, 0.5, 0]),
        ("yolov10", [1, 0.5, 0]),
        ("yolox", [0, 127.5, 255]),
        ("nanodet", [-103.53 / 57.375, (127.5 - 116.28) / 57.12, (255 - 123.675) / 58.395]),
        ("nanodet+", [-103.53 / 57.375, (127.5 - 116.28) / 57.12, (255 - 123.675) / 58.395]),
    ],
)
def test_each_layout_gets_pixels_as_in_training(
    layout: str, pixel: list[float], tmp_path: Path
) -> None:
    feed = yolo(tmp_path / "m.onnx", always(*LAYOUTS[layout][1])).layout.feed
    found = feed(np.array([[[255, 127.5, 0]]], np.float32))
    assert np.allclose(found[0, 0], pixel, atol=1e-5)


@pytest.mark.slow
def test_only_boxes_of_the_same_class_suppress_each_other(tmp_path: Path) -> None:
    out = onnx_files.yolov10()[0]
    out[0, 3] = [21, 21, 53, 53, 0.6, 1]  # the same bee again
    out[0, 4] = [21, 21, 53, 53, 0.7, 0]  # an ant in the same place
    found = detect(yolo(tmp_path / "m.onnx", always(out)), WIDE, THRESHOLDS)["objects"]
    assert [(each["label"], each["score"]) for each in found] == [("bee", 0.75), ("ant", 0.7)]


@pytest.mark.slow
def test_the_report_has_the_hash_of_the_model(tmp_path: Path) -> None:
    path = tmp_path / "m.onnx"
    path.write_bytes(always(*onnx_files.yolov8()))
    detector = replace(OBJECTS, load=lambda: open_objects(path, None))
    found = run_detectors(WIDE, {"objects": THRESHOLDS}, (detector,))
    report = found.reports["objects"]
    assert (report["status"], report["thresholds"]) == ("run", THRESHOLDS)
    assert len(report["model_sha256"]) == 64
    assert len(found.facts["objects"]) == 1


def test_labels_without_a_model_are_an_error() -> None:
    with pytest.raises(SettingsError, match="PHOTO_OBJECT_LABELS"):
        read_settings({"PHOTO_OBJECT_LABELS": "/labels.txt"})
    settings = read_settings({"PHOTO_OBJECT_MODEL": "/m.onnx", "PHOTO_OBJECT_LABELS": "/l.txt"})
    assert settings.work.object_model == Path("/m.onnx")


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_labels_are_read_however_they_were_saved(encoding: str, tmp_path: Path) -> None:
    path = tmp_path / "labels.txt"
    for text in (
        "Ameise\nBiene, große\n#\n",
        "Ameise\r\n\r\n Biene, große \r\n#",
        "# our classes\nAmeise\nBiene, gro\u00dfe\n#\n",
        '"Ameise",\n"Biene, große",\n"#"\n',
        "0: Ameise\n1: Biene, große\n2: #\n",
        "- Ameise\n- Biene, große\n- '#'\n",
    ):
        path.write_bytes(text.encode(encoding))
        assert read_class_names(path) == ("Ameise", "Biene, große", "#")


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        (None, "cannot read {}: No such file or directory"),
        ("Ameise\nKäfer\n".encode("cp1252"), "{} is not UTF-8 text (line 2): save it as UTF-8"),
        (b"\n", "{} is empty: write the name of one class a line"),
    ],
)
def test_unreadable_labels_stop_the_stage_at_its_start(
    content: bytes | None, expected: str, tmp_path: Path
) -> None:
    path = tmp_path / "labels.txt"
    if content is not None:
        path.write_bytes(content)
    change_model_settings(object_model=tmp_path / "m.onnx")
    change_model_settings(object_labels=path)
    with pytest.raises(SettingsError) as caught:
        load("detect").missing()  # the worker calls this before it consumes photos
    assert caught.value.message == f"PHOTO_OBJECT_LABELS: {expected.format(path)}"
