"""Scripted lives in which texts change, and a cropped photo is rotated."""

import pytest

from lifecycle.machine import PhotoLife
from lifecycle.model import BACK_END


def test_hold_for_a_caption_is_reported_and_survives_a_restore(life: PhotoLife) -> None:
    life.upload(owner=0, with_token=True, preset="credited")
    photo = life.pick(2)
    life.approve(number=2)
    life.visit(number=2)
    life.back_up(delete=True)
    life.check.expect_event(photo, "photo.edited")
    life.change_texts(number=2, caller="owner", remove=False, is_listed=True)
    assert photo.verdict == "review"
    life.service.eventually(life.check.events_are_reported)
    life.restore()
    assert photo.verdict == "review"


def test_new_credits_reach_the_pictures_of_a_busy_photo(life: PhotoLife) -> None:
    life.service.pause("detect")
    life.upload(owner=0, with_token=True, preset="credited")
    life.sign(number=2, caller="owner", creator="Y", may_run=True)
    life.resume("detect")
    assert life.pick(2).drawn == "Y"


@pytest.mark.parametrize("verdict", ["passed", "approved"])
def test_new_credit_takes_no_photo_offline(life: PhotoLife, verdict: str) -> None:
    life.upload(owner=0, with_token=True, preset="bylined")
    if verdict == "approved":
        life.approve(number=2)
    life.service.pause("detect")
    life.sign(number=2, caller="owner", creator="Y")
    life.resume("detect")
    assert (life.pick(2).drawn, life.pick(2).verdict) == ("Y", verdict)


def test_removed_copyright_leaves_the_pictures_and_the_cache(life: PhotoLife) -> None:
    for _ in range(2):  # the fourth file has a notice
        life.upload(owner=0, with_token=True, preset="gated")
    assert life.pick(3).embedded.copyright
    life.visit(number=3)
    life.change_texts(number=3, caller=BACK_END, remove=True)
    assert (life.pick(3).embedded.copyright, life.pick(3).verdict) == (None, "passed")
    life.visit(number=3)


def test_rotation_keeps_the_crop_and_the_cover(life: PhotoLife) -> None:
    for number, crop in enumerate(("left half", "top half")):
        life.edit(number=number, caller="owner", edit=crop)
        life.cover(number=number, caller="owner")
        life.edit(number=number, caller=BACK_END, only_rotates=True)
        assert life.pick(number).edit == f"{crop}, rotated"
        life.visit(number=number)
