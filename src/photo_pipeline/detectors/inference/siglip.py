"""Turn pictures and texts into vectors with SigLIP 2, and score how well they match.

All vectors have length 1, so the dot product of two vectors is their cosine.
"""

import weakref
from dataclasses import dataclass
from functools import cache
from typing import Any, Final, NamedTuple, TypeVar

import numpy as np
from numpy.typing import NDArray
from PIL import Image

from photo_pipeline.detectors.inference.conversion.siglip import (
    POSITIONS_BYTES,
    SIDE,
    TEXT_TOKENS,
    TOKEN_ROW,
    WIDTH,
)
from photo_pipeline.detectors.inference.problems import ModelUnavailableError
from photo_pipeline.detectors.inference.session import Array, Session, open_session, run
from photo_pipeline.detectors.models import (
    IMAGE_MODEL,
    TEXT_MODEL,
    TOKEN_TABLE,
    TOKENIZER,
    image_model_problem,
)
from photo_pipeline.imaging.scale import BILINEAR, shrink

DIMENSIONS: Final = WIDTH
LOGIT_SCALE, LOGIT_BIAS = 112.6689, -16.771725  # learned with the model
PADDING, END_OF_TEXT = 0, 1  # token ids

Scores = TypeVar("Scores", float, Array)


class TextModel(NamedTuple):
    """The loaded parts of the text model."""

    tokenizer: Any
    positions: Array
    table: NDArray[np.void]
    session: Session


@dataclass(slots=True)
class _Latest:
    picture: weakref.ref[Image.Image] | None = None
    vector: Array | None = None


_LATEST: Final = _Latest()  # the last picture that ``picture_vector`` has seen, and its vector


def logit(cosine: Scores) -> Scores:
    """Return the model's score for the *cosine* of a picture and a text; -5 is a good match."""
    return cosine * LOGIT_SCALE + LOGIT_BIAS


def probability(score: float) -> float:
    return float(1 / (1 + np.exp(-float(score))))


def picture_vector(picture: Image.Image) -> Array:
    """Return the vector of an upright RGB picture; may raise ModelUnavailableError.

    The model runs once for consecutive calls with the same object, so tags, rules and search share
    one run. Do not change the picture between such calls.
    """
    latest_picture = None if _LATEST.picture is None else _LATEST.picture()  # a weak reference
    if _LATEST.vector is not None and latest_picture is picture:
        return _LATEST.vector
    # As in training: squeeze the whole picture into a square, with a bilinear filter.
    pixels = np.asarray(shrink(picture, (SIDE, SIDE), by=BILINEAR))
    ((vector,),) = run(_image_session(), pixels)  # one output with one row
    vector.flags.writeable = False
    _LATEST.picture = weakref.ref(picture)
    _LATEST.vector = vector
    return np.asarray(vector)


def text_vector(text: str) -> Array:
    """Return the vector of the first 63 tokens of *text*; may raise ModelUnavailableError."""
    model = load_text_model()
    # The model was trained on lower case, padded to a fixed length, and without an attention mask.
    tokens = [*model.tokenizer.encode(text.lower())[: TEXT_TOKENS - 1], END_OF_TEXT]
    padding = [PADDING] * (TEXT_TOKENS - len(tokens))
    rows = model.table[tokens + padding]
    embeddings = rows["values"] * rows["step"][:, None]  # the table stores int8 and a scale
    ((vector,),) = run(model.session, embeddings + model.positions)
    return np.asarray(vector)


def load_image_model() -> None:
    """Load the image model once; raise ModelUnavailableError if it is missing or turned off."""
    if reason := image_model_problem():
        raise ModelUnavailableError(reason)
    _image_session()


@cache
def load_text_model() -> TextModel:
    """Load the text model once, or raise ModelUnavailableError."""
    table_path, tokenizer_path, model_path = (
        each.path() for each in (TOKEN_TABLE, TOKENIZER, TEXT_MODEL)
    )
    from sentencepiece import SentencePieceProcessor  # noqa: PLC0415  # optional

    return TextModel(
        SentencePieceProcessor(model_file=str(tokenizer_path)),
        np.fromfile(table_path, "<f4", TEXT_TOKENS * WIDTH).reshape(TEXT_TOKENS, WIDTH),
        np.memmap(table_path, TOKEN_ROW, "r", offset=POSITIONS_BYTES),
        open_session(model_path),
    )


@cache
def _image_session() -> Session:
    return open_session(IMAGE_MODEL.path())
