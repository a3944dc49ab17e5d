"""Compute the vectors of the plate detector's phrases, and write them to the package.

    python tests/generators/embed_plate_phrases.py FOLDER

FOLDER has ``model.safetensors`` and ``vocab.json`` of google/owlvit-base-patch32. The text model
runs in NumPy, which spares a developer the installation of PyTorch for five short phrases.
"""

import json
import sys
from importlib.resources import files
from pathlib import Path
from typing import Final

import numpy as np
from safetensors.numpy import load_file

from photo_pipeline.detectors.inference.session import Array

TARGET: Final = Path(str(files("photo_pipeline.detectors") / "plate_phrases.npy"))
THINGS: Final = ("license plate", "car", "bus", "truck", "motorcycle")  # the plate comes first
TEMPLATE: Final = "a photo of a {}"  # the bare words find far fewer plates
LAYERS: Final = 12
HEADS: Final = 8


class TextEncoder:
    """The text model of OWL-ViT, for phrases in which each word is one token."""

    def __init__(self, folder: Path) -> None:
        tensors = load_file(folder / "model.safetensors")
        self.weights = {name.removeprefix("owlvit.text_model."): tensors[name] for name in tensors}
        self.token_ids = json.loads((folder / "vocab.json").read_bytes())

    def embed(self, phrase: str) -> Array:
        words = [f"{word}</w>" for word in phrase.split()]
        ids = [self.token_ids[each] for each in ("<|startoftext|>", *words, "<|endoftext|>")]
        x = self.weights["embeddings.token_embedding.weight"][ids]
        x += self.weights["embeddings.position_embedding.weight"][: len(ids)]
        for layer in (f"encoder.layers.{number}" for number in range(LAYERS)):
            x += self.attention(self.norm(x, f"{layer}.layer_norm1"), f"{layer}.self_attn")
            hidden = self.linear(self.norm(x, f"{layer}.layer_norm2"), f"{layer}.mlp.fc1")
            hidden *= (1 + np.tanh(1.702 * hidden / 2)) / 2  # QuickGELU
            x += self.linear(hidden, f"{layer}.mlp.fc2")
        last_token = self.norm(x, "final_layer_norm")[-1]
        vector = self.weights["owlvit.text_projection.weight"] @ last_token
        return np.asarray(vector / np.linalg.norm(vector))

    def attention(self, x: Array, name: str) -> Array:
        queries, keys, values = (
            self.linear(x, f"{name}.{part}_proj").reshape(len(x), HEADS, -1).swapaxes(0, 1)
            for part in "qkv"
        )
        scores = queries @ keys.swapaxes(1, 2) / np.sqrt(keys.shape[-1])
        shares = np.tril(np.exp(scores, dtype=np.float64))  # a token sees no later token
        shares /= shares.sum(-1, keepdims=True)
        mixed = (shares @ values).swapaxes(0, 1).reshape(x.shape)
        return self.linear(mixed, f"{name}.out_proj")

    def linear(self, x: Array, name: str) -> Array:
        return np.asarray(x @ self.weights[f"{name}.weight"].T + self.weights[f"{name}.bias"])

    def norm(self, x: Array, name: str) -> Array:
        x = (x - x.mean(-1, keepdims=True)) / np.sqrt(x.var(-1, keepdims=True) + 1e-5)
        return np.asarray(x * self.weights[f"{name}.weight"] + self.weights[f"{name}.bias"])


def main(folder: Path) -> None:
    encoder = TextEncoder(folder)
    vectors = [encoder.embed(TEMPLATE.format(thing)) for thing in THINGS]
    np.save(TARGET, np.array(vectors, "<f4"))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
