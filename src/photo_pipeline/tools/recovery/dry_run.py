"""Say what ``recover`` would do, and change nothing."""

from collections import Counter
from collections.abc import Iterator, Sequence
from datetime import timedelta
from typing import Final

from photo_pipeline.domain.removal.takedowns import Takedown, TakedownKind, keeps_in_trash
from photo_pipeline.storage.inventory import unknown_photos
from photo_pipeline.storage.missing_takedowns import MissingTakedowns
from photo_pipeline.tools.recovery.files import deleted_with_files, incomplete_photos

MAX_PAUSE: Final = timedelta(minutes=1)  # deletions that are closer together share a line


async def describe_recovery(missing: MissingTakedowns) -> list[str]:
    """Return the lines of the report."""
    photos = missing.stores.photos
    blobs = missing.blobs
    records = await missing.of_owners() + await missing.of_photos()
    kinds = Counter(record.kind for record in records)

    counts = {f"takedowns to reapply, {kind}": kinds[kind] for kind in TakedownKind}
    counts["deletions to skip"] = len(missing.assumed)  # each assumed record undoes a deletion
    removable = [photo.id async for photo in deleted_with_files(photos, blobs)]
    counts["deleted photos whose files would be removed again"] = len(removable)
    incomplete = [photo.id async for photo, _ in incomplete_photos(photos, blobs)]
    counts["photos that lack files"] = len(incomplete)
    unknown = [id_ async for id_, _ in unknown_photos(photos, blobs, any_age=True)]
    counts["stored photos without a status document"] = len(unknown)

    lines = [f"{what}: {count}" for what, count in counts.items() if count]
    if deletions := [each for each in records if each.kind is TakedownKind.DELETED]:
        lines.append("deletions by period, for --skip-deletions:")
        lines += map(_describe, _bursts(deletions))
    return [*(lines or ["nothing to recover"]), "nothing was changed"]


def _bursts(deletions: Sequence[Takedown]) -> Iterator[list[Takedown]]:
    """Group *deletions* by time; a pause of more than MAX_PAUSE begins a new group."""
    burst: list[Takedown] = []
    for deletion in sorted(deletions, key=lambda each: each.at):
        if burst and deletion.at - burst[-1].at > MAX_PAUSE:
            yield burst
            burst = []
        burst.append(deletion)
    yield burst


def _describe(burst: Sequence[Takedown]) -> str:
    ends = (burst[0].at, burst[-1].at)
    period = "..".join(at.isoformat(timespec="milliseconds").replace("+00:00", "Z") for at in ends)
    trashed = sum(map(keeps_in_trash, burst))
    return f"  {period}  for good: {len(burst) - trashed}, to the trash: {trashed}"
