"""Scripted lives in which jobs meet other requests, each other, backups and the trash."""

import pytest

from lifecycle.machine import PhotoLife
from lifecycle.model import BACK_END
from lifecycle.presets import PRESETS


def states(life: PhotoLife) -> list[str]:
    return [photo.state for photo in life.library.photos]


@pytest.mark.parametrize("resumes", [False, True], ids=["stopped", "resumed"])
def test_a_job_from_a_backup_does_not_undo_a_later_hiding(life, resumes):
    life.hide(number=0, caller=BACK_END)
    life.service.pause("reconcile")
    life.switch_by_job(number=0, action="unhide")
    life.back_up(delete=True)
    life.resume("reconcile")
    life.hide(number=0, caller="owner")
    life.restore()
    life.decide_on_job(number=0, resumes=resumes)
    assert states(life) == ["private", "public"]


def test_a_job_from_a_backup_destroys_only_with_consent(life):
    life.delete(number=0, caller="owner")
    life.service.pause("reconcile")
    job = life.create_job("empty_trash", {"owner": life.owners[0]})
    life.back_up(delete=True)
    life.change_job(job, "stopped")
    life.restore()
    assert states(life) == ["in the trash", "public"]
    life.decide_on_job(number=0, resumes=True)
    assert states(life) == ["destroyed", "public"]


@pytest.mark.parametrize("action", ["delete", "hide"])
def test_a_job_that_was_sent_twice_is_undone_with_the_first(life, action):
    first = life.start_job(action, {"owner": life.owners[0]})
    life.upload(owner=0, with_token=True, preset="public")
    second = life.start_job(action, first.terms)
    life.send_undo(first)
    assert [photo.public for photo in life.library.photos] == [True, True, False]
    life.send_undo(second)
    assert states(life) == ["public"] * 3


def test_undoing_a_mistake_lifts_no_ban(life):
    life.back_up(delete=True)
    mistake = life.start_job("delete", {"ids": [life.pick(0).id]})
    ban = life.start_job("delete", {"owner": life.owners[0]})
    repetition = life.start_job("delete", ban.terms)
    life.send_undo(repetition)
    life.restore()
    life.send_undo(mistake)
    assert states(life) == ["in the trash", "public"]
    life.send_undo(ban)
    assert states(life) == ["public", "public"]


def test_undoing_a_hiding_leaves_the_choices_of_others(life):
    life.upload(owner=0, with_token=True, preset="public", private=True)
    life.upload(owner=0, with_token=True, preset="public")
    life.hide(number=3, caller=BACK_END)
    life.restrict_owner(owner=0, action="hide")
    life.hide(number=0, caller="owner")
    life.undo_job(number=0)
    assert states(life) == ["private", "public", "private", "private"]
    life.back_up(delete=True)
    for number in (2, 1, 0):
        life.publish(number=number, caller="owner")
    life.restore()
    assert states(life) == ["public", "public", "public", "private"]


@pytest.mark.parametrize("own", ["signed", "proofs"])
def test_a_photo_in_the_trash_loses_no_restriction(life, own):
    life.upload(owner=0, with_token=True, preset=own)
    life.delete(number=2, caller="owner")
    life.back_up(delete=True)
    life.reprocess_owner(owner=0, preset="screened")
    life.restore()
    life.undelete(number=0, caller=BACK_END)
    photo = life.pick(2)
    life.check.photo(photo, thoroughly=True)
    assert (photo.rules.signed, photo.rules.watermarked) == (own == "signed", own == "proofs")


@pytest.mark.parametrize(("older", "later"), [("proofs", "bare"), ("bare", "gated")])
def test_the_restrictions_of_an_older_job_and_a_request_survive_a_restore(life, older, later):
    life.back_up(delete=True)
    life.overtake_job(number=0, older=older, later=later)
    life.restore()
    assert life.pick(0).rules.gets == PRESETS[older].gets & PRESETS[later].gets


def test_a_photo_that_became_signed_during_a_job_stays_signed(life):
    life.back_up(delete=True)
    life.overtake_job(number=0, older="proofs", later="signed")
    life.restore()
    assert life.pick(0).rules.watermarked
    life.reprocess(number=0, preset="")
    assert not life.pick(0).public


def test_a_request_that_chooses_no_preset_overtakes_no_job(life):
    life.overtake_job(number=0, older="two-sizes", later="public")
    assert life.pick(0).preset == "two-sizes"
