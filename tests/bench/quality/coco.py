"""Choose photos of COCO 2017 by their annotations."""

import json
from collections.abc import Collection, Iterator
from pathlib import Path


def photos_without(categories: Collection[str], folder: Path) -> Iterator[Path]:
    """Yield each photo in *folder* for which an ``instances*.json`` lists none of *categories*."""
    paths = {path.name: path for path in folder.rglob("*.jpg")}
    for file in sorted(folder.rglob("instances*.json")):
        coco = json.loads(file.read_bytes())
        kinds = {each["id"] for each in coco["categories"] if each["name"] in categories}
        skipped = {each["image_id"] for each in coco["annotations"] if each["category_id"] in kinds}
        for image in coco["images"]:
            if image["id"] not in skipped and image["file_name"] in paths:
                yield paths.pop(image["file_name"])
