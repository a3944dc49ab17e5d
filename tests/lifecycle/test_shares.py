"""Scripted lives with shares. ``check_shares`` compares each share with the model."""

from lifecycle.machine import PhotoLife
from lifecycle.model import BACK_END, MODERATOR, VISITOR


def listed(life: PhotoLife) -> list[list[int]]:
    """Return the numbers of the photos that each share lists."""
    life.check_shares()
    photos = life.library.photos
    return [[n for n, photo in enumerate(photos) if share.lists(photo)] for share in life.shares]


def test_guest_follows_a_private_photo_through_its_takedowns(life):
    life.upload(owner=0, with_token=True, preset="watermarked", private=True)
    life.share(owner=0)
    life.share(owner=0, view=VISITOR)
    assert listed(life) == [[0, 2], [0]]
    life.cover(number=2, caller=MODERATOR)
    assert listed(life) == [[0, 2], [0]]
    life.report(number=2, kind="report", hold=True)
    life.delete(number=0, caller="owner")
    assert listed(life) == [[], []]
    life.dismiss(number=0)
    life.undelete(number=0, caller="owner")
    assert listed(life) == [[0, 2], [0]]
    life.hide(number=2, caller=BACK_END)
    life.transfer(number=0)
    life.share(owner=0)
    assert listed(life) == [[], [], []]
    life.show_to_guests(number=0, caller="owner")
    assert listed(life) == [[], [], []]
    life.show_to_guests(number=0, caller=BACK_END)
    assert listed(life) == [[2], [], [2]]
    life.switch_by_job(number=2, action="hide")
    assert listed(life) == [[], [], []]


def test_hiding_from_guests_outlasts_shares_and_a_restore(life):
    life.hide(number=0, caller="owner")
    life.share(owner=0)
    assert listed(life) == [[0]]
    life.back_up(delete=True)
    life.hide_and_share_again(number=0, caller="owner")
    assert listed(life) == [[], []]
    life.restore()
    life.share(owner=0)
    assert listed(life) == [[], [], []]
    life.show_to_guests(number=0, caller="owner")
    assert listed(life) == [[], [], [0]]


def test_no_share_outlasts_a_ban_or_a_restore(life):
    for number in (0, 1):
        life.hide(number=number, caller="owner")
        life.share(owner=number)
    life.share(owner=1)
    life.back_up(delete=True)
    life.close_share(number=1)
    life.ban_for_a_while(owner=0, number=0, attempts=[])
    assert listed(life) == [[], [], [1]]
    life.restore()
    assert "shares closed; create again those that you still need: 3" in life.recovery_output
    assert listed(life) == [[], [], []]
