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


def test_imported_photo_obeys_every_request(life):
    life.import_photo(owner=0, preset="public", requests=["hide", "delete", "transfer"])
    life.finish()


def test_repeated_import_undoes_no_takedown(life):
    life.upload(owner=0, with_token=True, preset="public")
    life.upload(owner=1, with_token=False, preset="public", private=True)
    life.send_hiding(life.pick(0), "owner")
    life.reject(number=1, blocklist=False)
    life.edit(number=2, caller="owner", edit="left half")
    life.delete(number=3, caller="owner")
    for number in range(4):
        life.repeat_import(number=number, preset="public", replaces=number < 2)
    life.finish()


def test_waiting_photo_is_transferred_although_its_watermark_may_name_the_owner(life):
    life.upload_out_of_turn(owner=0, preset="credited", resumable=False, requests=["transfer"])
    life.finish()


@pytest.mark.parametrize(
    ("place", "own", "preset", "options"),
    [
        ("import", "public", "proofs", {}),
        ("import", "public", "proofs", {"paused": True}),
        ("turn", "public", "bare", {"in_trash": True}),
        ("queue", "gated", "signed", {}),
    ],
    ids=["import", "paused", "trash", "gate"],
)
def test_first_run_obeys_a_running_job(life, place, own, preset, options):
    life.correct_new_photo(owner=0, own=own, preset=preset, place=place, **options)
    assert life.library.photos[-1].rules == life.library.presets[preset]
