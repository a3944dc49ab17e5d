"""Log the dominant colours of every finished photo."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import structlog

from photo_pipeline.sdk import EventType, Handle, OutcomeEvent, Subscriber, Tools

log = structlog.get_logger()


@asynccontextmanager
async def open_palette(tools: Tools) -> AsyncIterator[Handle]:
    async def handle(event: OutcomeEvent) -> None:
        if event.type is EventType.PHOTO_DONE and event.photo.detection:
            colours = [colour["name"] for colour in event.photo.detection["colours"]]
            log.info("palette.found", filename=event.photo.filename, colours=colours)

    yield handle


SUBSCRIBER = Subscriber(open=open_palette)
