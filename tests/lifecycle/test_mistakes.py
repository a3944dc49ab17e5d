"""Scripted lives with bans, and with mistakes of the back end."""

from lifecycle.mistake_actions import WRITES
from lifecycle.model import MODERATOR, OPERATOR


def test_ban_holds_through_new_tokens_the_back_end_and_a_restore(life):
    life.back_up(delete=True)
    life.ban(life.owners[0])
    life.restrict_owner(owner=0, action="hide")
    life.restore()
    for attempt in (*WRITES, "upload", "forward", "save", "unhide"):
        life.attempt_while_banned(owner=0, number=0, attempt=attempt)
    life.lift_ban(life.owners[0])
    life.upload(owner=0, with_token=True, preset="public")
    assert [photo.public for photo in life.library.photos] == [False, True, False, True]


def test_mistakes_of_the_back_end_publish_nothing(life):
    life.forget_term(action="delete")
    life.name_other_preset(owner=0, fixed="public", named="signed")
    life.name_other_preset(owner=0, fixed="signed", named="public")
    assert [photo.preset for photo in life.library.photos] == ["public", "public", "signed"]
    life.reprocess_owner(owner=None, preset="signed")  # after a confirmation
    assert not any(photo.public for photo in life.library.photos)


def test_undo_publishes_no_photo_that_was_rejected_before(life):
    for number in (0, 1):
        life.reject(number=number, blocklist=True)
        life.report(number=number, kind="appeal", hold=False)
    life.back_up(delete=True)
    life.approve(number=0, sends="current")
    life.reject(number=1, blocklist=False)
    life.undo(number=0)
    life.restore()
    life.undo(number=1)
    assert [photo.verdict for photo in life.library.photos] == ["rejected", "rejected"]
    life.finish()


def test_lost_cover_needs_a_review_even_after_a_restore(life):
    for number in (0, 1):
        life.cover(number=number, caller=MODERATOR)
    life.back_up(delete=True)
    life.cover(number=0, caller=OPERATOR, undoes=True)
    life.replace(number=1, caller="owner", kind="new")
    life.restore()
    assert [photo.verdict for photo in life.library.photos] == ["review", "review"]
    life.approve(number=0, sends="current")
    life.undo(number=0)
    assert life.pick(0).verdict == "review"
    life.finish()
