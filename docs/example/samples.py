"""Fill a new site with the project's sample photos, under their photographers' names."""

import json
import re
from pathlib import Path

from photo_pipeline.client import SyncClient

SAMPLES = Path(__file__).resolve().parents[2] / "samples"
LICENCES = {
    "CC-BY-4.0": "https://creativecommons.org/licenses/by/4.0/",
    "CC0-1.0": "https://creativecommons.org/publicdomain/zero/1.0/",
}
PUBLIC_DOMAIN = "https://creativecommons.org/publicdomain/mark/1.0/"


def add_samples(photos: SyncClient, moderator: SyncClient) -> None:
    """Publish the samples that are missing, so that the manifest's first leads the feed."""
    for sample in reversed(json.loads((SAMPLES / "MANIFEST.json").read_text())):
        name = re.split(r",| \(", sample["credit"])[0]
        owner = "-".join(re.findall(r"\w+", name.lower()))
        if photos.search(owner=owner, sha256=sample["sha256"]).items:
            continue
        photos.set_owner(owner, name=name)
        uploaded = photos.upload(
            SAMPLES / sample["file"],
            preset="gallery",
            owner=owner,
            creator=name,
            title=sample["shows"],
            licence=LICENCES.get(sample["licence"], PUBLIC_DOMAIN),
        )
        photo = photos.wait(uploaded.id, timeout_s=None)  # the models may still be downloading
        if photo.status == "done" and not photo.public:  # without the NSFW model, each one is held
            moderator.decide(photo.id, "approve")
