"""Update the status document and publish the change.

The run of a replacement processes a candidate: a new file that is to replace the photo's original.
Its stages see the photo as if the candidate were the original, and their changes are redirected to
the candidate's part of the status document.
"""

from dataclasses import dataclass

from photo_pipeline.domain.messages.bodies import outcome_of_run, status_events
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.changes import Change
from photo_pipeline.domain.rules.runs.replacing import for_candidate, with_candidate
from photo_pipeline.pipeline.broker.publisher import Publisher
from photo_pipeline.pipeline.worker.attempt import Attempt
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import Applied


@dataclass(frozen=True, slots=True, kw_only=True)
class Recorder:
    """Update status documents and publish the changes."""

    photos: MongoPhotos
    publisher: Publisher

    async def read(self, attempt: Attempt) -> Photo:
        """Return the photo as its stages see it, and note whether the run replaces its original."""
        photo = await self.photos.get(attempt.message.photo_id)
        attempt.last_read = photo
        run = attempt.message.run
        attempt.is_replacement = photo.replacement is not None and photo.replacement.run == run
        return _seen_by(attempt, photo)

    async def apply(self, attempt: Attempt, *changes: Change) -> Applied:
        """Record the *changes* of stages, and return the photo as its stages see it."""
        redirected = map(for_candidate, changes) if attempt.is_replacement else changes
        result = await self.record(attempt, *redirected)
        return Applied(_seen_by(attempt, result.photo), applied=result.applied)

    async def record(self, attempt: Attempt, *changes: Change) -> Applied:
        """Make *changes* in one update, and publish one message that announces them."""
        message = attempt.message
        result = await self.photos.apply(
            message.photo_id, message.run, *changes, last_read=attempt.last_read
        )
        attempt.last_read = result.photo
        if result.applied:
            revision_before = result.photo.revision - len(changes)
            events = status_events(result.photo, revision_before)
            await self.publisher.status(*events, trace=attempt.trace)
        return result

    async def publish_outcome(self, attempt: Attempt, photo: Photo) -> None:
        """Publish the outcome of the message's run, if the run has ended.

        This is safe to repeat, because the event stays the same. The worker that recorded the
        outcome may have died before it published, and the photo may since have been rerun or
        deleted.
        """
        event = outcome_of_run(photo, attempt.message.run, self.publisher.public_url)
        if event is not None:
            await self.publisher.outcome(event, trace=attempt.trace)


def _seen_by(attempt: Attempt, photo: Photo) -> Photo:
    """Return *photo* with its candidate in place, if *attempt* belongs to the current run."""
    # An attempt of an earlier run may still publish its outcome, which must not show the candidate.
    return with_candidate(photo) if photo.run == attempt.message.run else photo
