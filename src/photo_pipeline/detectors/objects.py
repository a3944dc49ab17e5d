"""Find objects with the operator's own model, any detector of the YOLO family."""

from ast import literal_eval
from dataclasses import dataclass
from importlib.resources import files
from pathlib import Path
from typing import Any, Final

import numpy as np
from PIL import Image

from photo_pipeline.detectors.detector import SCORE_DIGITS, Detector, Facts, Loaded, Thresholds
from photo_pipeline.detectors.inference.bounding_boxes import as_fractions, non_max_suppression
from photo_pipeline.detectors.inference.model_files import missing_runtime, read_file
from photo_pipeline.detectors.inference.model_settings import model_settings
from photo_pipeline.detectors.inference.object_model import read_class_names
from photo_pipeline.detectors.inference.problems import ModelProblem, ModelUnavailableError
from photo_pipeline.detectors.inference.session import Array, Session, open_session, run
from photo_pipeline.detectors.inference.yolo_layouts import Layout, recognise_layout
from photo_pipeline.detectors.models import object_model_problem

DEFAULT_SIDE: Final = 640  # Side of the input in pixels, for a model that takes any size.
MAX_OBJECTS: Final = 100  # A status document has room for this many.
MAX_OVERLAP: Final = 0.5  # Boxes of a class that overlap by more are one object, as usual for COCO.
CHANNELS: Final = 3
FLOAT32_TENSOR: Final = "tensor(float)"


@dataclass(frozen=True, slots=True, kw_only=True)
class YoloModel:
    """A loaded model, and the format of its inputs and outputs."""

    session: Session
    layout: Layout
    names: tuple[str, ...]
    side: int
    channels_last: bool  # the input is rows x columns x RGB, not RGB x rows x columns


def detect(model: YoloModel, picture: Image.Image, thresholds: Thresholds) -> Facts:
    """Return ``objects``, highest score first: label, score (0 to 1) and box."""
    # The model takes a square. Fit the picture into its centre, and pad the rest.
    factor = model.side / max(picture.size)
    width, height = (max(1, round(side * factor)) for side in picture.size)
    corner = ((model.side - width) // 2, (model.side - height) // 2)
    square = Image.new("RGB", (model.side, model.side), (model.layout.padding,) * CHANNELS)
    square.paste(picture.resize((width, height), Image.Resampling.BILINEAR, reducing_gap=2), corner)
    outputs = run(model.session, _input(model, np.asarray(square, np.float32)))
    proposals = model.layout.decode(outputs, model.side, len(model.names))
    is_confident = proposals.scores >= thresholds["score"]
    boxes = proposals.boxes[is_confident]
    scores = proposals.scores[is_confident]
    classes = proposals.classes[is_confident]
    # Shift the classes far apart, so that a box suppresses only boxes of its own class.
    shifted_boxes = boxes + classes[:, None].astype(np.float32) * (4 * model.side)
    unpadded_boxes = boxes - np.tile(np.asarray(corner, np.float32), 2)
    return {
        "objects": [
            {
                "label": model.names[int(classes[i])],
                "score": round(float(scores[i]), SCORE_DIGITS),
                "box": as_fractions(unpadded_boxes[i], (width, height)),
            }
            for i in non_max_suppression(shifted_boxes, scores, MAX_OVERLAP, most=MAX_OBJECTS)
        ]
    }


def _input(model: YoloModel, pixels: Array) -> Array:
    values = model.layout.feed(pixels)
    ordered = values if model.channels_last else values.transpose(2, 0, 1)
    return np.ascontiguousarray(ordered[None], np.float32)


def open_objects(path: Path, labels: Path | None) -> Loaded[YoloModel]:
    """Load the model at *path* and run it once, or raise ModelUnavailableError.

    The names of its classes come from *labels*, else from the model (as Ultralytics writes them),
    else from COCO.
    """
    data, sha256 = read_file(path)
    session = open_session(data)
    side, channels_last = _input_format(session)
    input_shape = (1, side, side, CHANNELS) if channels_last else (1, CHANNELS, side, side)
    blank = np.zeros(input_shape, np.float32)
    output_shapes = [tuple(output.shape) for output in run(session, blank)]
    names = _names(session, labels)
    layout = recognise_layout(output_shapes, len(names), side)
    if layout is None:
        hint = f"; {labels} must have one class a line" if labels else ""
        raise ModelUnavailableError(
            f"unknown layout of the object model: "
            f"outputs {[list(shape) for shape in output_shapes]} for "
            f"{len(names)} classes at {side} pixels{hint}"
        )
    model = YoloModel(
        session=session, layout=layout, names=names, side=side, channels_last=channels_last
    )
    return Loaded(model, sha256)


def _input_format(session: Session) -> tuple[int, bool]:
    """Return the side of the model's square input, and whether the channels are its last axis."""
    inputs = session.get_inputs()
    if len(inputs) != 1 or len(inputs[0].shape) != 4 or inputs[0].type != FLOAT32_TENSOR:  # noqa: PLR2004  # batch, rows, columns, RGB
        signature = ", ".join(f"{each.type} {each.shape}" for each in inputs)
        raise ModelUnavailableError(
            f"the object model takes {signature}, not one picture in float32"
        )
    declared_shape = inputs[0].shape
    channels_last = declared_shape[-1] == CHANNELS
    rows, columns = declared_shape[1:3] if channels_last else declared_shape[2:]
    # A side is a number only if the model fixes it. A variable side has a name, or is None.
    fixed_sides = {each for each in (rows, columns) if isinstance(each, int)}
    if len(fixed_sides) > 1:
        raise ModelUnavailableError(
            f"the object model takes {columns} x {rows} pixels, not a square"
        )
    return max(fixed_sides, default=DEFAULT_SIDE), channels_last


def _names(session: Session, labels: Path | None) -> tuple[str, ...]:
    if labels is not None:
        return read_class_names(labels)
    if literal := session.get_modelmeta().custom_metadata_map.get("names"):
        names: Any = literal_eval(literal)  # a list, or a dictionary by number in any order
        if isinstance(names, dict):
            names = [names[number] for number in sorted(names, key=int)]
        return tuple(map(str, names))
    coco = files(__package__).joinpath("coco.txt").read_text(encoding="utf-8")
    return tuple(coco.splitlines())


def _load() -> Loaded[YoloModel]:
    settings = model_settings()
    if settings.object_model is None:
        raise ModelUnavailableError(ModelProblem.NO_MODEL)
    if reason := missing_runtime():
        raise ModelUnavailableError(reason)
    return open_objects(settings.object_model, settings.object_labels)


OBJECTS: Final = Detector(
    name="objects", version=2, available=object_model_problem, load=_load, infer=detect
)
