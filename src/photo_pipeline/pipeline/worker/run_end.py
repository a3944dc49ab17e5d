"""End a run, and start another if the pictures contain a text that was changed meanwhile.

Both are one update. So no crash can leave a photo with outdated pictures, and clients that wait for
the photo do not see it done before its pictures have the new text.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace

from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.rules.changes import Change, same_picture_texts
from photo_pipeline.domain.rules.runs.reprocessing import as_finished, redraw
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.pipeline.outbox import Outbox
from photo_pipeline.pipeline.worker.attempt import Attempt
from photo_pipeline.pipeline.worker.recorder import Recorder
from photo_pipeline.storage.mongo.blocklist import MongoBlocklist
from photo_pipeline.storage.operations.blocklist_matching import label_to_hold


@dataclass(frozen=True, slots=True)
class RunEnds:
    """Records the end of runs whose stages are all done."""

    recorder: Recorder
    blocklist: MongoBlocklist
    outbox: Outbox

    async def record(
        self, attempt: Attempt, photo: Photo, make_end: Callable[..., Change]
    ) -> Photo:
        """End the run of *attempt*, unless it has ended. Return the photo as it is stored then."""
        while photo.run == attempt.message.run and photo.status is PhotoStatus.PROCESSING:
            at = utc_now()
            end = replace(make_end(at=at), expects=same_picture_texts(photo))
            needs_another_run = photo.has_outdated_pictures and end.photo_status is PhotoStatus.DONE
            changes = [end]
            if needs_another_run:
                label = await label_to_hold(photo, self.blocklist)
                changes.append(redraw(as_finished(photo), label, at))
            result = await self.recorder.record(attempt, *changes)
            photo = result.photo
            if result.applied and needs_another_run:
                await self.outbox.flush(photo, sends_work=True)
        return photo
