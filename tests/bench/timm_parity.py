"""Compare our conversion and preprocessing of the NSFW model with timm's own.

    python -m venv /tmp/timm && /tmp/timm/bin/pip install timm '.[detect]'
    /tmp/timm/bin/python tests/bench/timm_parity.py [--downloaded]

It uses random weights, or with --downloaded the files from ``photo-pipeline download-models``.
The exit status is 1 if a difference exceeds its tolerance.
"""

import argparse
import json
import sys
import tempfile
from pathlib import Path

sys.path[0] = str(Path(__file__).parents[1])

import numpy as np
import timm
import torch
from PIL import Image
from safetensors.torch import load_file

from photo_pipeline.detectors.inference.classifier import TimmClassifier
from photo_pipeline.detectors.inference.nsfw_files import NSFW_CONFIG, NSFW_WEIGHTS
from support.nsfw_model import random_model, random_pixels
from support.paths import SAMPLES

LOGITS, PIXELS, PROBABILITY = "logits for equal input", "mean pixel level of 255", "probability"
TOLERANCES = {LOGITS: 0.001, PIXELS: 0.5, PROBABILITY: 0.02}


@torch.no_grad()
def compare(weights: Path, config_file: Path) -> bool:
    config = json.loads(config_file.read_text())
    ours = TimmClassifier(weights, config_file, ["nsfw"])
    theirs = timm.create_model(config["architecture"], num_classes=config["num_classes"]).eval()
    theirs.load_state_dict(load_file(weights))
    options = timm.data.resolve_data_config(pretrained_cfg=config["pretrained_cfg"])
    crop = timm.data.create_transform(**options)
    squash = timm.data.create_transform(**options | {"crop_mode": "squash"})
    index = config["label_names"].index("NSFW")

    differences = {name: [] for name in TOLERANCES}
    print(f"{'probability':30} ours   timm   timm with a centre crop")
    for path in sorted(SAMPLES.glob("*.jpg")):
        picture = Image.open(path).convert("RGB")
        pixels = squash(picture)[None]
        logits = theirs(pixels)[0]
        expected = logits.softmax(0)[index].item()
        cropped = theirs(crop(picture)[None])[0].softmax(0)[index].item()
        found = ours.predict(ours.preprocess(picture)).probability
        print(f"{path.name:30} {found:.4f} {expected:.4f} {cropped:.4f}")
        our_logits = ours.predict(pixels.numpy()).logits
        differences[LOGITS].append(np.abs(our_logits - logits.numpy()).max())
        differences[PIXELS].append(np.abs(ours.preprocess(picture) - pixels.numpy()).mean() * 127.5)
        differences[PROBABILITY].append(abs(found - expected))

    reference = theirs(torch.from_numpy(random_pixels()))[0].tolist()
    print(f"logits of timm {timm.__version__} for random_pixels(): {reference}")
    for name, values in differences.items():
        print(f"largest difference, {name}: {max(values):.2g}")
    return all(max(differences[name]) <= limit for name, limit in TOLERANCES.items())


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--downloaded", action="store_true")
    if parser.parse_args().downloaded:
        return compare(NSFW_WEIGHTS.path(), NSFW_CONFIG.path())
    with tempfile.TemporaryDirectory() as folder:
        for name, data in random_model().items():
            Path(folder, name).write_bytes(data)
        return compare(Path(folder, "model.safetensors"), Path(folder, "config.json"))


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
