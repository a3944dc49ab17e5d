"""Turn pictures and texts into vectors with SigLIP 2, and score how well they match.

All vectors have length 1, so the dot product of two vectors is their cosine.
"""

import mmap
import weakref
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any, Final, NamedTuple

import numpy as np
from numpy.typing import NDArray
from PIL import Image

from photo_pipeline.detectors.inference.conversion.encoder import WIDTH
from photo_pipeline.detectors.inference.conversion.siglip import (
    MERGED_TOKENS,
    PATCH,
    POSITIONS_BYTES,
    SIDE,
    TEXT_TOKENS,
    TOKEN_ROW,
    parts_extension,
)
from photo_pipeline.detectors.inference.problems import ModelUnavailableError
from photo_pipeline.detectors.inference.session import (
    Array,
    Session,
    open_extended_session,
    open_session,
    run,
)
from photo_pipeline.detectors.models import (
    IMAGE_MODEL,
    TEXT_MODEL,
    TOKEN_TABLE,
    TOKENIZER,
    image_model_problem,
)
from photo_pipeline.imaging.scale import BILINEAR, Region, shrink

DIMENSIONS: Final = WIDTH
LOGIT_SCALE, LOGIT_BIAS = 112.6689, -16.771725  # learned with the model
PADDING, END_OF_TEXT = 0, 1  # token ids
GRID: Final = SIDE // PATCH  # the number of patches along each side of a picture

type Indexes = NDArray[np.intp]


class TextModel(NamedTuple):
    """The loaded parts of the text model."""

    tokenizer: Any
    positions: Array
    table: NDArray[np.void]
    session: Session


class PictureVectors(NamedTuple):
    """The vector of a whole picture, and a row in *parts* and in *centres* for each of its parts.

    A part is a group of similar patches, which need not touch. Its centre is the mean of their x
    and y, in fractions of the picture. *part_of_patch* has the index of each patch's part, by row
    and column of the picture.
    """

    whole: Array
    parts: Array
    centres: Array
    part_of_patch: Indexes


@dataclass(slots=True)
class _Latest:
    picture: weakref.ref[Image.Image] | None = None
    vectors: PictureVectors | None = None


_LATEST: Final = _Latest()  # the last picture that ``picture_vectors`` has seen, and its result


def logit[Scores: (float, Array)](cosine: Scores) -> Scores:
    """Return the model's score for the *cosine* of a picture and a text; -5 is a good match."""
    return cosine * LOGIT_SCALE + LOGIT_BIAS


def probability(score: float) -> float:
    return float(1 / (1 + np.exp(-float(score))))


def picture_vector(picture: Image.Image) -> Array:
    """Return the vector of the whole *picture*, as ``picture_vectors`` does."""
    return picture_vectors(picture).whole


def picture_vectors(picture: Image.Image) -> PictureVectors:
    """Return the vectors of an upright RGB picture; may raise ModelUnavailableError.

    The model runs once for consecutive calls with the same object, so tags, rules and search share
    one run. Do not change the picture between such calls.
    """
    latest_picture = None if _LATEST.picture is None else _LATEST.picture()  # a weak reference
    if _LATEST.vectors is None or latest_picture is not picture:
        _LATEST.vectors = region_vectors(picture, None)
        _LATEST.picture = weakref.ref(picture)
    return _LATEST.vectors


def region_vectors(picture: Image.Image, region: Region | None) -> PictureVectors:
    """Run the model on a *region* of *picture*, or on all of it. Centres refer to the region."""
    # As in training: squeeze the picture into a square, with a bilinear filter.
    pixels = np.asarray(shrink(picture, (SIDE, SIDE), region, by=BILINEAR))
    (whole,), parts, *merges = run(_image_session(), pixels)
    whole.flags.writeable = False
    part_of_patch = _part_of_patch(merges[0::2], merges[1::2])
    return PictureVectors(whole, parts, _centres(part_of_patch), part_of_patch)


def _part_of_patch(rankings: Sequence[NDArray[Any]], partners: Sequence[NDArray[Any]]) -> Indexes:
    """Return the part of each patch, by following the patches through the model's merges.

    Each layer merges some even tokens into odd ones. The other even tokens then come first.
    """
    tokens = np.arange(GRID * GRID)
    for ranking, partner in zip(rankings, partners, strict=True):
        merged, kept = np.split(ranking, [MERGED_TOKENS])
        new_indexes = np.empty(tokens.max() + 1, np.intp)
        even, odd = new_indexes[0::2], new_indexes[1::2]
        even[kept] = np.arange(len(kept))
        odd[:] = len(kept) + np.arange(len(odd))
        even[merged] = odd[partner[merged, 0]]
        tokens = new_indexes[tokens]
    return tokens.reshape(GRID, GRID)


def _centres(part_of_patch: Indexes) -> Array:
    parts = part_of_patch.ravel()
    y, x = (np.indices((GRID, GRID)).reshape(2, -1) + 0.5) / GRID
    sums = np.column_stack([np.bincount(parts, x), np.bincount(parts, y)])
    return np.asarray(sums / np.bincount(parts)[:, None], np.float32)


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
    path = IMAGE_MODEL.path()
    return open_extended_session(path, _read_parts_extension(path))


def _read_parts_extension(path: Path) -> bytes:
    with path.open("rb") as file:  # mapped, because only a quarter of the file is needed
        return parts_extension(memoryview(mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ)))
