"""The tools that a test gives to a subscriber."""

from contextlib import nullcontext
from dataclasses import replace
from typing import Any
from unittest.mock import create_autospec

from photo_pipeline.pipeline.subscribers import Tools
from photo_pipeline.runtime.health.checks import Health
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.runtime.urls.signed_urls import Signer
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.storage.mongo.events.purges import MongoPurges
from support.fakes.blobs import FakeBlobs
from support.fakes.photos import FakePhotos
from support.fakes.stores import FakeDeliveries


def make_tools(settings: Settings, **fields: Any) -> Tools:
    """Return tools with *settings* and *fields*. The other stores are empty fakes."""
    tools = Tools(
        settings=settings,
        photos=FakePhotos(),
        blobs=FakeBlobs(),
        deliveries=FakeDeliveries(),
        metrics=Metrics(),
        open_storage=lambda url, _: nullcontext(open_blobs(url)),
        purges=create_autospec(MongoPurges, instance=True),
        health=Health(),
        signer=Signer(),
    )
    return replace(tools, **fields)
