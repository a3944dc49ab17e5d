"""The lives of deferred photos, in scripted steps."""

import pytest


@pytest.mark.parametrize(
    ("preset", "resumable", "requests"),
    [
        ("public", False, ["hide", "transfer", "delete", "undelete"]),
        ("screened", True, ["transfer", "delete", "hide"]),
        ("credited", False, ["transfer", "erase"]),
    ],
)
def test_deferred_photo_obeys_every_request(life, preset, resumable, requests):
    life.upload_out_of_turn(owner=0, preset=preset, resumable=resumable, requests=requests)
    life.finish()


@pytest.mark.long
def test_photo_that_is_deferred_in_the_backup_finishes_after_a_restore(life):
    photo = life.defer(owner=0, preset="public")
    life.resume("detect")
    life.service.back_up(delete=True)
    life.give_turn(photo)
    life.library.back_up()  # the model has only the outcomes
    life.jobs.back_up()
    life.send_hiding(photo, "owner")
    life.restore()
    assert photo.private
    life.finish()
