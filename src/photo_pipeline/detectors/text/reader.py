"""Read lines of text with PP-OCR: one model finds the lines, and another reads each of them."""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np
from PIL import Image

from photo_pipeline.detectors.detector import SCORE_DIGITS, Detector, Facts, Loaded, Thresholds
from photo_pipeline.detectors.inference.bounding_boxes import as_fractions
from photo_pipeline.detectors.inference.ocr_files import ocr_files, ocr_model_problem
from photo_pipeline.detectors.inference.session import Array, Session, open_session, run
from photo_pipeline.detectors.text.regions import Corners, line_corners
from photo_pipeline.runtime.text.user_input import printable

SEARCH_PIXELS: Final = 960 * 640
"""Lines are searched in a copy of this area, so that the cost is the same for every shape."""
MAX_ENLARGEMENT: Final = 1.5
STRIDE: Final = 32  # the sides of that copy must be multiples of this
MEAN: Final = np.array([0.485, 0.456, 0.406], np.float32)
DEVIATION: Final = np.array([0.229, 0.224, 0.225], np.float32)

LINE_HEIGHT: Final = 48  # pixels, as the recognizer needs it
PADDING: Final = 16  # pixels after a line, or its last character may be lost
# The following lengths are multiples of a line's height. About three characters have the length 1.
MIN_VERTICAL_LENGTH: Final = 1.5  # a shorter, upright box is a single character
MIN_FLIPPED_LENGTH: Final = 2.5  # shorter lines are not turned over, so that 66 is not read as 99
END_MARGIN: Final = 0.3  # without it, the model often drops a leading @
MAX_LINE_LENGTH: Final = 40
"""Longer lines are read in overlapping pieces, which limits the memory."""
STRETCH: Final = 2  # a doubtful line is read again, this many times as wide
MAX_TOTAL_LENGTH: Final = 600
"""Limits the CPU time for one picture to a few seconds."""
LINE_OVERHEAD: Final = 2  # the fixed cost of reading a line, as a length

MIN_SCORE: Final = 0.5
MIN_UPRIGHT_SCORE: Final = 0.95  # a line with a lower score may be upside down
MIN_UNSTRETCHED_SCORE: Final = 0.98  # a line with a lower score may have lost characters


class Line(NamedTuple):
    """A line of text. Its *box* is left, top, width and height, in fractions of the picture."""

    text: str
    score: float
    box: list[float]

    @property
    def left(self) -> float:
        return self.box[0]

    @property
    def top(self) -> float:
        return self.box[1]

    @property
    def height(self) -> float:
        return self.box[3]


class Reading(NamedTuple):
    """The lines of a picture, the largest first, and whether all of them were read."""

    lines: list[Line]
    is_complete: bool


@dataclass
class OcrModel:
    """The two models. Their sessions open on first use, because most presets read no text.

    The files are read earlier, because a confined process cannot open them.
    """

    detector_file: bytes
    recognizer_file: bytes
    alphabet: Sequence[str]

    @cached_property
    def detector(self) -> Session:
        return open_session(self.detector_file, one_shape=False)

    @cached_property
    def recognizer(self) -> Session:
        return open_session(self.recognizer_file, one_shape=False)


def read(model: OcrModel, picture: Image.Image) -> Reading:
    """Read an RGB *picture*, up to MAX_TOTAL_LENGTH."""
    lines: list[Line] = []
    total_length = 0.0
    for corners in _find_lines(model, picture):
        width, height = _size(corners)
        total_length += width / height + LINE_OVERHEAD
        if total_length > MAX_TOTAL_LENGTH:
            return Reading(lines, is_complete=False)
        line = _read_line(model, picture, corners)
        if line.text and line.score >= MIN_SCORE:
            lines.append(line)
    return Reading(lines, is_complete=True)


def _find_lines(model: OcrModel, picture: Image.Image) -> Iterator[Corners]:
    area_ratio = SEARCH_PIXELS / math.prod(picture.size)
    scale = min(MAX_ENLARGEMENT, math.sqrt(area_ratio))  # the factor for each side
    width, height = (max(1, round(side * scale / STRIDE)) * STRIDE for side in picture.size)
    pixels = (_bgr(picture, width, height) - MEAN) / DEVIATION
    scores = _infer(model.detector, pixels)[0]
    scale_to_picture = np.divide(picture.size, (width, height))  # for x and y
    for corners in line_corners(scores):
        yield from _pieces(corners * scale_to_picture)


def _pieces(corners: Corners) -> Iterator[Corners]:
    """Yield a line with its long side as the top, in pieces of at most MAX_LINE_LENGTH."""
    width, height = _size(corners)
    if height > MIN_VERTICAL_LENGTH * width:
        # The line is vertical. Start at the top right corner, so that its right side is the top.
        corners = np.roll(corners, 1, axis=0)
        width, height = height, width
    share = min(1, MAX_LINE_LENGTH * height / width)  # of the line's width, for each piece
    # Neighbours overlap by at least half. The first piece covers two halves of a piece, and each
    # further piece adds at most one half.
    length_in_half_pieces = 2 / share
    piece_count = math.ceil(length_in_half_pieces - 1)
    top_left, bottom_left, _, top_right = corners
    left_side = np.array([top_left, bottom_left, bottom_left, top_left])
    top_edge = top_right - top_left
    for start in np.linspace(0, 1 - share, piece_count):
        # Move the two left corners along the line to the start, and the other two to the end.
        end = start + share
        yield left_side + np.outer([start, start, end, end], top_edge)


def _size(corners: Corners) -> tuple[int, int]:
    top_left, bottom_left, _, top_right = corners
    width = math.dist(top_left, top_right)
    height = math.dist(top_left, bottom_left)
    return math.ceil(width), math.ceil(height)


def _read_line(model: OcrModel, picture: Image.Image, corners: Corners) -> Line:
    width, height = _size(corners)
    top_left, _, _, top_right = corners
    margin = (top_right - top_left) * END_MARGIN * height / width
    # Move the two left corners to the left, and the two right corners to the right.
    wider = corners + np.outer([-1, -1, 1, 1], margin)
    quad = wider.ravel().tolist()
    strip = picture.transform(_size(wider), Image.Transform.QUAD, quad, Image.Resampling.BICUBIC)
    score, text = _read_strip(model, strip, length=width / height)
    bounds = np.concatenate([corners.min(axis=0), corners.max(axis=0)], dtype=np.float32)
    return Line(text, round(score, SCORE_DIGITS), as_fractions(bounds, picture.size))


def _read_strip(model: OcrModel, strip: Image.Image, length: float) -> tuple[float, str]:
    """Return the best score and text of *strip*: as it is, upside down, or stretched."""
    score, text = _recognize(model, strip)
    if score < MIN_UPRIGHT_SCORE and length > MIN_FLIPPED_LENGTH:
        flipped = strip.rotate(180)
        flipped_score, flipped_text = _recognize(model, flipped)
        if flipped_score > score:
            strip, score, text = flipped, flipped_score, flipped_text
    # The box of a small line on a sticker may be the whole sticker. The model then has too few
    # steps for the characters, and drops some.
    if score < MIN_UNSTRETCHED_SCORE and MIN_VERTICAL_LENGTH < length <= MAX_LINE_LENGTH / STRETCH:
        stretched = strip.resize((strip.width * STRETCH, strip.height), Image.Resampling.BICUBIC)
        stretched_score, stretched_text = _recognize(model, stretched)
        if stretched_score > score and len(stretched_text) > len(text):
            return stretched_score, stretched_text
    return score, text


def _recognize(model: OcrModel, strip: Image.Image) -> tuple[float, str]:
    """Return the score and the text of a horizontal *strip*."""
    width = math.ceil(strip.width * LINE_HEIGHT / strip.height)
    pixels = _bgr(strip, width, LINE_HEIGHT) * 2 - 1  # from -1 to 1
    padded_right = np.pad(pixels, ((0, 0), (0, PADDING), (0, 0)))
    # The model steps from left to right. Each row has one step's probability for each character.
    probabilities = _infer(model.recognizer, padded_right)
    # A wrong alphabet would turn all text into nonsense, in which moderation finds nothing.
    if probabilities.shape[1] != len(model.alphabet):
        raise ValueError("the OCR model's list of characters belongs to another model")
    best_characters = probabilities.argmax(axis=1)
    is_blank = best_characters == 0
    is_repeat = np.diff(best_characters, prepend=0) == 0
    kept_steps = np.flatnonzero(~is_blank & ~is_repeat)  # CTC decoding
    if not kept_steps.size:
        return 0.0, ""
    indexes = best_characters[kept_steps]
    text = "".join(model.alphabet[index] for index in indexes)
    score = float(probabilities[kept_steps, indexes].mean())
    return score, printable(text).strip()


def _bgr(picture: Image.Image, width: int, height: int) -> Array:
    resized = picture.resize((width, height), Image.Resampling.BILINEAR)
    return np.asarray(resized, np.float32)[..., ::-1] / np.float32(255)


def _infer(session: Session, pixels: Array) -> Array:
    batch = np.ascontiguousarray(pixels.transpose(2, 0, 1))[None]
    output: Array = run(session, batch)[0][0]
    return output


def _detect(model: OcrModel, picture: Image.Image, _: Thresholds) -> Facts:
    """Return ``text`` as a ``Reading``, from which ``add_text`` chooses the lines to store."""
    return {"text": read(model, picture)}


def _load() -> Loaded[OcrModel]:
    files = ocr_files()
    alphabet = ["", *files.characters(), " "]
    model = OcrModel(files.detector.read_bytes(), files.recognizer.read_bytes(), alphabet)
    return Loaded(model, files.sha256)


TEXT: Final[Detector[OcrModel]] = Detector(
    name="text", version=1, available=ocr_model_problem, load=_load, infer=_detect
)
