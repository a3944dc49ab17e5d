"""Compute the vectors of the words for tags, and write them to ``vocabulary.npy`` in the package.

``python tests/generators/embed_vocabulary.py`` needs the text model (``PHOTO_UNDERSTANDING=search
photo-pipeline download-models``) and a minute of CPU. It keeps the vectors of unchanged phrases:
delete the file when the model or TEMPLATES change.
"""

from importlib.resources import files
from pathlib import Path
from typing import Final

import numpy as np
from numpy.typing import NDArray

from photo_pipeline.detectors.inference.siglip import DIMENSIONS, text_vector
from photo_pipeline.detectors.tags import VECTORS_FILE
from photo_pipeline.detectors.vocabulary import vocabulary

TARGET: Final = Path(str(files("photo_pipeline.detectors") / VECTORS_FILE))
VECTOR_ROW: Final = np.dtype([("phrase", "S32"), ("values", "i1", DIMENSIONS)])
"""A phrase, and its vector, scaled to fill 8 bits."""
TEMPLATES: Final = ("{}", "a photo of {}.")  # their mean gives fewer wrong tags than either


def embed(phrase: str) -> NDArray[np.int8]:
    """Return the vector of *phrase*, scaled to fill 8 bits."""
    vector = np.sum([text_vector(template.format(phrase)) for template in TEMPLATES], axis=0)
    return np.asarray(np.round(vector * 127 / np.abs(vector).max()), np.int8)


def main() -> None:
    """Write a row for each phrase."""
    old = {phrase.decode(): values for phrase, values in np.load(TARGET)} if TARGET.exists() else {}
    phrases = sorted({phrase for word in vocabulary() for phrase in word.phrases})
    rows = [(each.encode(), old[each] if each in old else embed(each)) for each in phrases]
    np.save(TARGET, np.array(rows, VECTOR_ROW))


if __name__ == "__main__":
    main()
