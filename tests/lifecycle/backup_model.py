"""What the manual promises about a backup of a busy site, after the loss of the machine.

Like model.py, this imports nothing from the product. The backup has the database, the originals,
the renditions and the recovery records, each from a later moment.

- A photo that was accepted before its original was copied has a file that it once had.
- A later photo is absent. Every other photo has its owner, unless that owner was erased.
- A photo whose new file is lost has its earlier file with that file's edit, and is private.
- All promises of ``Photo.restore`` hold too, so no photo is more public than it was.
"""

from collections.abc import Collection

from lifecycle.model import RELEASED, Library, Photo
from lifecycle.pictures import File


def is_absent(photo: Photo, library: Library, copied: Collection[File]) -> bool:
    """Return whether only the archive may know *photo*. The backup has its *copied* files."""
    assert library.backup is not None
    return photo.id not in library.backup and not copied and not photo.gone


def forget(photo: Photo, library: Library) -> None:
    library.photos.remove(photo)
    library.absent.append(photo)


def lose_files(photo: Photo, kept: Collection[File]) -> bool:
    """Leave *photo* only the *kept* files; return whether it has returned to an earlier one."""
    if photo.gone:
        return False
    photo.due_in_archive &= frozenset(kept)
    if photo.file in kept:
        return False
    earlier = [each for each in photo.former_pictures if each.file in kept]
    assert earlier, f"neither the backup nor the archive has a file of {photo}"
    picture = earlier[-1]
    photo.former_files += (photo.file,)
    photo.lost_files |= {photo.file}
    photo.due_in_archive -= {picture.file}
    photo.file, photo.edit, photo.covered = picture.file, picture.edit, picture.covered
    photo.released_whole = picture.released_whole
    if photo.preserved:
        photo.evidence = picture.file
    return True


def withdraw(photo: Photo) -> None:
    """Hide a restored photo that has its earlier file. No approval of the lost file covers that."""
    photo.hide(by_owner=False)
    if photo.erased or not photo.moderated:
        return
    verdicts = photo.possible("verdict")
    if photo.verdict in RELEASED:
        verdicts.add("rejected")
    photo.allow(verdict=verdicts)
