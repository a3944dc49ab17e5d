"""Scripted lives in which jobs meet other requests, each other, backups and the trash."""

import pytest

from lifecycle.machine import PhotoLife
from lifecycle.model import BACK_END
from lifecycle.presets import EDITED, PRESETS


def states(life: PhotoLife) -> list[str]:
    return [photo.state for photo in life.library.photos]


def test_emptying_the_trash_spares_what_an_earlier_job_restores(life):
    life.upload(owner=0, with_token=True, preset="public")
    life.restrict_owner(owner=0, action="delete")
    life.service.pause("reconcile")
    life.undo_job(number=0)
    life.clear_trash(owner=0, action="empty_trash")
    life.resume("reconcile")
    assert states(life) == ["public"] * 3


def test_emptying_the_trash_spares_the_photos_of_a_paused_restore(life):
    life.delete(number=0, caller="owner")
    life.create_job("restore", {"owner": life.owners[0]}, paused=True)
    life.clear_trash(owner=0, action="empty_trash")
    life.decide_on_job(number=0, resumes=True)
    assert states(life) == ["public", "public"]


@pytest.mark.parametrize("by", ["owner", BACK_END, "job"])
def test_a_job_does_not_publish_what_was_hidden_after_its_creation(life, by):
    life.upload(owner=0, with_token=True, preset="public", private=True)
    life.hide(number=0, caller=BACK_END)
    life.create_job("unhide", {"owner": life.owners[0]}, paused=True)
    if by == "job":
        life.switch_by_job(number=0, action="hide")
    else:
        life.hide(number=0, caller=by)
    life.decide_on_job(number=0, resumes=True)
    assert states(life) == ["private", "public", "public"]


def test_a_job_does_not_loosen_a_later_preset(life):
    life.service.pause("reconcile")
    life.reprocess_by_job(number=0, preset="public")
    life.reprocess(number=0, preset="signed")
    life.resume("reconcile")
    assert life.pick(0).preset == "signed"


def test_a_job_does_not_restore_what_was_deleted_after_its_creation(life):
    life.delete(number=0, caller="owner")
    life.service.pause("reconcile")
    life.clear_trash(owner=0, action="restore")
    life.undelete(number=0, caller="owner")
    life.delete(number=0, caller="owner")
    life.resume("reconcile")
    assert states(life) == ["in the trash", "public"]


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


@pytest.mark.parametrize("action", ["delete", "hide"])
def test_a_waiting_job_is_undone_with_its_repetition(life, action):
    life.interfere_with_job(number=0, action=action, meanwhile=["repeat", "undo"])
    assert states(life) == ["public", "public"]


def test_an_undo_stops_a_paused_repetition(life):
    first = life.start_job("delete", {"owner": life.owners[0]})
    life.create_job("delete", first.terms, paused=True)
    life.send_undo(first)
    assert not life.jobs.unfinished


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


def test_a_job_gives_the_trash_a_preset_that_is_not_stricter(life):
    life.upload(owner=0, with_token=True, preset="credited")
    life.approve(number=2)
    life.delete(number=2, caller="owner")
    life.reprocess_owner(owner=0, preset="proofs")
    life.undelete(number=0, caller="owner")
    assert (life.pick(2).preset, life.pick(2).drawn) == ("proofs", None)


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


def test_an_owner_does_not_restore_evidence(life):
    life.delete(number=0, caller="owner")
    life.preserve(number=0)
    life.undelete(number=0, caller="owner")
    assert states(life) == ["in the trash", "public"]


def test_a_harmless_photo_passes_its_gate_after_a_stricter_preset(life):
    life.service.pause("detect")
    life.upload(owner=0, with_token=True, preset="screened")
    life.reprocess_during_run(number=2, preset="signed")
    photo = life.pick(2)
    assert (photo.preset, photo.verdict, photo.public) == ("signed", "passed", False)


@pytest.mark.parametrize("in_trash", [False, True], ids=["served", "trash"])
@pytest.mark.parametrize(
    ("older", "later"),
    [("two-sizes", "public"), ("public", "bare"), ("gated", "moderated"), (EDITED, "bare")],
)
def test_an_older_job_gives_visitors_nothing_back(life, older, later, in_trash):
    life.reprocess(number=0, preset=older)
    life.overtake_job(number=0, older=older, later=later, in_trash=in_trash)
    assert life.pick(0).rules.gets == PRESETS[later].gets


@pytest.mark.parametrize(("older", "later"), [("proofs", "bare"), ("bare", "gated")])
def test_the_restrictions_of_an_older_job_and_a_request_survive_a_restore(life, older, later):
    life.back_up(delete=True)
    life.overtake_job(number=0, older=older, later=later)
    life.restore()
    assert life.pick(0).rules.gets == PRESETS[older].gets & PRESETS[later].gets


def test_a_waiting_photo_keeps_its_check_under_another_gate(life):
    life.reprocess_during_run(number=0, preset="gated", gate="moderated")
    life.resume("detect")
    assert (life.pick(0).preset, life.pick(0).verdict) == ("gated", "review")


def test_an_owners_edit_gets_the_check_of_the_edited_file(life):
    life.reprocess(number=0, preset=EDITED)
    life.change_preset(edition="moderated")
    life.edit(number=0, caller="owner", edit="rotated")
    assert life.pick(0).verdict == "review"


def test_a_restore_covers_the_deletion_that_it_waits_for(life):
    life.interfere_with_job(number=0, action="delete", meanwhile=["opposite"])
    assert states(life) == ["public", "public"]


def test_undoing_a_job_lifts_no_ban_with_the_same_terms(life):
    closing = life.start_job("delete", {"owner": life.owners[0]})
    life.ban_after_job(number=0)
    life.send_undo(closing)
    assert states(life) == ["in the trash", "public"]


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
