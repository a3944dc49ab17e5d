"""Make the files of an NSFW model with Marqo's architecture and random weights."""

import json
from functools import cache

import numpy as np
from safetensors.numpy import save

WIDTH, TOKENS = 192, 577


def config_file(label_names=("NSFW", "SFW")) -> bytes:
    """Return config.json as timm writes it for this architecture."""
    config = {
        "architecture": "vit_tiny_patch16_384",
        "num_classes": 2,
        "num_features": WIDTH,
        "global_pool": "token",
        "label_names": label_names,
        "pretrained_cfg": {
            "tag": "augreg_in21k_ft_in1k",
            "custom_load": True,
            "input_size": [3, 384, 384],
            "fixed_input_size": True,
            "interpolation": "bicubic",
            "crop_pct": 1.0,
            "crop_mode": "center",
            "mean": [0.5, 0.5, 0.5],
            "std": [0.5, 0.5, 0.5],
            "num_classes": 1000,
            "pool_size": None,
            "first_conv": "patch_embed.proj",
            "classifier": "head",
        },
    }
    return json.dumps(config, indent=2).encode()


@cache
def random_tensors() -> dict[str, np.ndarray]:
    """Return weights that are large enough for every layer to affect the result."""
    chance = np.random.RandomState(1)  # its numbers are the same in every version of NumPy
    layers = {"patch_embed.proj": (WIDTH, 3, 16, 16), "norm": (WIDTH,), "head": (2, WIDTH)}
    for block in range(12):
        layers |= {
            f"blocks.{block}.norm1": (WIDTH,),
            f"blocks.{block}.attn.qkv": (3 * WIDTH, WIDTH),
            f"blocks.{block}.attn.proj": (WIDTH, WIDTH),
            f"blocks.{block}.norm2": (WIDTH,),
            f"blocks.{block}.mlp.fc1": (4 * WIDTH, WIDTH),
            f"blocks.{block}.mlp.fc2": (WIDTH, 4 * WIDTH),
        }
    tensors = {
        "cls_token": chance.normal(0, 0.3, (1, 1, WIDTH)),
        "pos_embed": chance.normal(0, 0.3, (1, TOKENS, WIDTH)),
    }
    for name, shape in layers.items():
        tensors[f"{name}.weight"] = chance.normal(1 if "norm" in name else 0, 0.07, shape)
        tensors[f"{name}.bias"] = chance.normal(0, 0.07, shape[0])
    return {name: values.astype(np.float32) for name, values in tensors.items()}


def random_model() -> dict[str, bytes]:
    return {"model.safetensors": save(random_tensors()), "config.json": config_file()}


def constant_model(first_class: float, label_names=("NSFW", "SFW")) -> dict[str, bytes]:
    """Return a model that gives its first class this probability, whatever the picture."""
    head = {
        "head.weight": np.zeros((2, WIDTH), np.float32),
        "head.bias": np.log([first_class, 1 - first_class], dtype=np.float32),
    }
    weights = save(random_tensors() | head)
    return {"model.safetensors": weights, "config.json": config_file(label_names)}


def random_pixels() -> np.ndarray:
    return np.random.RandomState(2).uniform(-1, 1, (1, 3, 384, 384)).astype(np.float32)
