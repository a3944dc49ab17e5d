"""Scripted lives in which the machine is lost, and a backup is restored."""

import pytest

from lifecycle.mistake_actions import WRITES
from lifecycle.model import BACK_END, MODERATOR, OPERATOR, VISITOR, WAITING
from lifecycle.pictures import SIGN, File
from lifecycle.presets import CARS, STRICTEST, UNCHECKED


def test_owner_who_returns_after_an_erasure_keeps_a_transferred_photo(life):
    life.back_up(delete=True)
    life.erase_owner(owner=1, returns=True)
    life.transfer(number=0)
    life.restore()
    life.finish()


def test_edit_that_hides_a_private_photo_again_is_recovered_at_once(life):
    life.upload(owner=0, with_token=False, preset="gated", private=True)
    life.back_up(delete=True)
    life.edit(number=2, caller="owner", edit="left half", hides=True)
    life.restore()
    life.finish()


def test_takedowns_survive_a_restore(life):
    life.upload(owner=0, with_token=True, preset="screened")
    life.back_up(delete=True)
    life.reject(number=0, blocklist=True)
    life.edit(number=2, caller="owner", edit="left half")
    life.erase_owner(owner=1, returns=False)
    life.restore()
    life.finish()


@pytest.mark.parametrize("meanwhile", ["nothing", "trash", "report", "false report", "restore"])
def test_completed_check_ends_only_its_own_hold(life, meanwhile):
    life.upload(owner=0, with_token=True, preset=UNCHECKED)
    life.back_up(delete=True)
    if meanwhile == "trash":
        life.delete(number=2, caller="owner")
        life.undelete(number=0, caller="owner")
    elif meanwhile == "report":
        life.report(number=2, kind="report", hold=True)
    elif meanwhile == "false report":
        life.report_falsely(number=2, hold=True)
    elif meanwhile == "restore":
        life.edit(number=2, caller="owner", edit="left half")
        life.restore()
    life.complete_check(number=2)
    assert life.library.photos[2].public == (meanwhile != "report")
    life.finish()


def test_plates_stay_blurred_through_a_restore_a_new_file_and_the_trash(life):
    life.upload(owner=0, with_token=True, preset="public")
    life.back_up(delete=True)
    life.reprocess(number=2, preset=CARS)
    life.restore()
    life.replace(number=2, caller="owner", kind="new")
    life.delete(number=2, caller="owner")
    life.reprocess(number=0, preset="gated", in_trash=True)
    life.undelete(number=0, caller="owner")
    photo = life.library.photos[2]
    assert photo.preset == "gated"
    assert life.check.pictures_for(VISITOR, photo) == {"size-l-blurred"}
    life.finish()


def test_only_a_new_file_ends_a_cover(life):
    life.edit(number=0, caller="owner", edit="rotated")
    life.back_up(delete=True)
    life.upload(owner=0, with_token=True, preset="proofs")
    life.cover(number=0, caller=MODERATOR)
    life.cover(number=2, caller="owner")
    life.edit(number=2, caller="owner", edit="none")
    life.delete(number=0, caller="owner")
    life.restore(preset=None)
    life.undelete(number=0, caller="owner")
    life.edit(number=0, caller="owner", edit="none")
    life.reprocess(number=0, preset="two-sizes")
    life.replace(number=0, caller="owner", kind="same")
    life.visit(number=0)
    assert [photo.covered for photo in life.library.photos] == [True, False, True]
    life.replace(number=0, caller="owner", kind="new")
    life.finish()


@pytest.mark.parametrize("preset", ["signed", "watermarked", "proofs", "moderated"])
def test_a_stricter_preset_survives_a_restore(life, preset):
    life.back_up(delete=True)
    life.reprocess(number=0, preset=preset)
    life.restore()
    assert life.pick(0).preset == preset


def test_a_private_photo_stays_private_whatever_follows(life):
    life.back_up(delete=True)
    life.hide(number=0, caller="owner")
    life.reprocess(number=0, preset="proofs")
    life.edit(number=0, caller="owner", edit="left half")
    life.replace(number=0, caller="owner", kind="new")
    life.transfer(number=0)
    life.delete(number=0, caller="owner")
    life.restore()
    life.undelete(number=0, caller=BACK_END)
    assert life.pick(0).private
    life.finish()


@pytest.mark.parametrize("by_job", [False, True], ids=["key", "job"])
def test_a_token_publishes_only_what_a_token_has_hidden(life, by_job):
    life.hide(number=0, caller="owner")
    life.hide(number=1, caller="owner")
    life.back_up(delete=True)
    if by_job:
        life.switch_by_job(number=0, action="hide")
    else:
        life.hide(number=0, caller=BACK_END)
    life.restore()
    life.hide(number=0, caller="owner")
    life.publish(number=0, caller="owner")
    life.publish(number=1, caller="owner")
    assert [photo.public for photo in life.library.photos] == [False, True]
    life.switch_by_job(number=0, action="unhide")
    life.restore()
    assert life.pick(0).public


def test_private_uploads_that_the_backup_lacks_stay_private(life):
    life.back_up(delete=True)
    life.service.pause("reconcile")
    life.upload(owner=0, with_token=True, preset="public", private=True)
    life.renew_token(owner=1, confines=True)
    life.begin_upload(owner=1, with_token=True, preset="public", size=100)
    life.continue_upload(number=0, finishes=True)
    life.restore()
    assert [photo.private for photo in life.library.photos] == [False, False, True, True]


@pytest.mark.parametrize("preset", ["signed", "proofs", "strictest"])
def test_a_stricter_preset_replaces_a_run_and_survives_a_restore(life, preset):
    life.back_up(delete=True)
    life.reprocess_during_run(number=0, preset=preset)
    life.restore()
    verdict = "review" if preset == STRICTEST else "passed"
    assert (life.pick(0).preset, life.pick(0).verdict) == (preset, verdict)


def test_the_trash_keeps_takedowns_across_a_restore(life):
    life.back_up(delete=True)
    life.replace(number=0, caller="owner", kind="new")
    life.edit(number=0, caller="owner", edit="left half")
    life.reject(number=1, blocklist=False)
    life.delete(number=0, caller="owner")
    life.delete_by_job(number=0)
    life.restore(starts_early=True, skips="period")
    life.undelete_by_job(number=0)
    assert (life.pick(0).edit, life.pick(1).verdict) == ("left half", "rejected")
    life.finish()


def test_restore_keeps_the_purge_of_a_photo_that_the_backup_lacks(life):
    life.back_up(delete=True)
    life.upload(owner=0, with_token=True, preset="public")
    life.cache_goes_down()
    life.edit(number=2, caller="owner", edit="left half")
    life.restore()
    life.finish()


def test_text_that_was_cropped_away_stays_forgotten_after_a_restore(life):
    life.upload(owner=0, with_token=True, preset="screened")
    own, others = (life.service.call(each, "GET", f"/photos?q={SIGN}") for each in life.owners)
    assert (len(own["items"]), others["items"]) == (1, [])
    life.back_up(delete=True)
    life.edit(number=2, caller="owner", edit="left half")
    life.restore()
    life.finish()


def test_a_hold_outlasts_replacement_trash_and_restore(life):
    life.back_up(delete=True)
    life.report(number=0, kind="report", hold=True)
    life.replace(number=0, caller="owner", kind="new")
    life.delete(number=0, caller="owner")
    life.undelete(number=0, caller="owner")
    life.restore()
    assert life.pick(0).verdict == "review"
    life.finish()


def test_a_blocked_photo_with_a_new_file_and_preset_stays_held_after_a_restore(life):
    life.replace(number=0, caller="operator", kind="spam")
    life.back_up(delete=True)
    life.reprocess_by_job(number=0, preset="signed")
    life.replace(number=0, caller="operator", kind="new")
    life.restore()
    assert life.pick(0).verdict in WAITING
    life.finish()


def test_changes_in_the_trash_survive_a_restore(life):
    life.upload(owner=0, with_token=True, preset="public")
    life.upload(owner=1, with_token=True, preset="public")
    for _ in range(3):
        life.delete(number=0, caller="owner")
    life.back_up(delete=True)
    life.reject(number=0, blocklist=True, in_trash=True)
    life.restrict_owner(owner=1, action="hide")
    life.report(number=2, kind="report", hold=True, in_trash=True)
    life.reprocess(number=2, preset="proofs", in_trash=True)
    life.restore()
    life.clear_trash(owner=0, action="restore")
    life.clear_trash(owner=1, action="restore")
    assert [photo.public for photo in life.library.living] == [False] * 4


@pytest.mark.parametrize("source", ["trash", "backup"])
def test_undoing_a_job_keeps_the_deletions_of_others(life, source):
    life.upload(owner=0, with_token=True, preset="public")
    life.back_up(delete=True)
    life.restrict_owner(owner=0, action="delete")
    life.delete_again(number=0, caller="owner")
    if source == "trash":
        life.undo_job(number=0)
    else:
        life.restore(skips="job")
    assert [photo.deleted for photo in life.library.photos] == [True, False, False]


def test_a_dismissal_after_a_restore_ends_only_the_hold_of_the_report(life):
    life.upload(owner=0, with_token=True, preset="public")
    for number in range(3):
        life.report(number=number, kind="report", hold=True)
    life.back_up(delete=True)
    life.replace(number=0, caller="owner", kind="spam")
    life.replace(number=0, caller="owner", kind="new")
    life.reprocess(number=1, preset="moderated")
    life.edit(number=2, caller="owner", edit="rotated")
    life.restore()
    for _ in range(3):
        life.dismiss(number=0)
    assert [photo.public for photo in life.library.photos] == [False, False, True]


@pytest.mark.parametrize("is_evidence", [False, True], ids=["trash", "evidence"])
def test_recover_copies_the_lost_original_of_a_deleted_photo(life, is_evidence):
    life.settle()
    life.delete(number=0, caller="owner")
    if is_evidence:
        life.preserve(number=0)
        life.expire(number=0)
    life.back_up(delete=True)
    life.restore(loses=0)
    life.undelete_any(number=0, caller=BACK_END)
    assert life.library.photos[0].deleted == is_evidence


@pytest.mark.xfail(strict=True, reason="recover finds later uploads only in the photo storage")
def test_recover_copies_the_lost_original_of_a_later_upload(life, service):
    life.back_up(delete=True)
    life.upload(owner=0, with_token=True, preset="public")
    life.settle()
    photo = life.pick(2)
    service.lose_original(photo.id)
    with service.stopped():
        service.restore()
        service.recover(STRICTEST)
    assert life.check.original_is_in(service.storage, photo)


def test_an_emptied_trash_keeps_only_evidence_even_after_a_restore(life):
    life.upload(owner=0, with_token=True, preset="public")
    life.preserve(number=0)
    life.restrict_owner(owner=0, action="delete")
    life.back_up(delete=True)
    life.clear_trash(owner=0, action="empty_trash")
    life.restore()
    assert [photo.gone for photo in life.library.photos] == [False, False, True]
    life.finish()


def test_rejected_copies_stay_rejected_after_a_restore(life):
    for owner, preset in ((0, "public"), (1, "screened"), (1, "moderated")):
        life.upload(owner=owner, with_token=True, preset=preset, copied=True)
    life.back_up(delete=True)
    life.reject_with_copies(number=0)
    life.restore()
    assert [photo.verdict for photo in life.library.photos] == [None, None, *["rejected"] * 3]


@pytest.mark.parametrize("in_backup", [True, False], ids=["in-backup", "after-backup"])
def test_evidence_outlasts_erasure_and_restore(life, in_backup):
    life.back_up(delete=True)
    life.upload(owner=0, with_token=True, preset="public")
    if in_backup:
        life.back_up(delete=True)
    life.reject(number=2, blocklist=True)
    life.preserve(number=2)
    life.replace(number=2, caller="owner", kind="new")
    life.erase_with_token(number=2)
    life.erase_owner(owner=0, returns=False)
    life.restore()
    life.end_preservation(number=0, expires=in_backup)
    life.restore()
    life.finish()


def test_an_erasure_that_waits_in_the_backup_finishes_after_a_restore(life):
    life.cache_goes_down()
    life.preserve(number=0)
    life.erase_owner(owner=0, returns=False)
    life.back_up(delete=False)
    life.end_preservation(number=0, expires=True)
    life.restore()
    life.finish()


def test_a_fixed_creator_binds_the_replacement_of_a_photo_without_one(life):
    life.back_up(delete=True)
    life.upload(owner=0, with_token=True, preset="public")
    life.restore()  # the photo loses its texts
    photo = life.pick(2)
    life.fix_creator(owner=0)
    life.replace(number=2, caller="owner", kind="new")
    assert photo.creator == "Z"


def test_replacements_survive_a_restore(life):
    life.edit(number=0, caller="owner", edit="left half")
    life.back_up(delete=True)
    life.replace(number=0, caller="owner", kind="new")
    life.replace_in_vain(number=0, caller="owner", kind="truncated")
    life.restore()
    life.finish()


def test_an_inherited_copyright_outlasts_trash_and_restore_until_it_is_cleared(life):
    life.replace(number=0, caller="owner", kind="new")
    life.replace(number=0, caller="owner", kind="new")
    photo = life.pick(0)
    assert photo.file == File(4)  # a JPEG with a notice; the next three files have none
    life.back_up(delete=True)
    life.replace(number=0, caller="owner", kind="new")
    life.delete(number=0, caller="owner")
    life.undelete(number=0, caller="owner")
    life.restore()
    life.replace(number=0, caller="owner", kind="new")
    assert photo.copyright == File(4).copyright
    life.change_texts(number=0, caller="owner", remove=True)
    life.replace(number=0, caller="owner", kind="new")
    assert photo.copyright is None
    life.erase_with_token(number=0)
    life.finish()


def test_dropped_copyright_does_not_return_with_a_backup(life):
    life.replace(number=0, caller="owner", kind="new")
    life.replace(number=0, caller="owner", kind="new")
    photo = life.pick(0)
    assert photo.copyright == File(4).copyright
    life.back_up(delete=True)
    life.replace(number=0, caller="owner", kind="new", keep_texts=False)
    life.replace(number=0, caller="owner", kind="new")
    life.library.backup[photo.id].copyright = None  # a restore must not bring it back
    life.restore()
    assert photo.copyright is None
    life.finish()


def test_restore_keeps_both_files_of_a_replaced_photo_on_the_blocklist(life):
    life.reject(number=0, blocklist=True)
    life.back_up(delete=True)
    life.replace(number=0, caller="operator", kind="new")
    life.reject(number=0, blocklist=True)  # blocks nothing, because the file is unseen
    life.reject(number=0, blocklist=True)
    life.restore()
    assert len(life.pick(0).blocklisted) == 2


def test_resumable_uploads_keep_quota_and_erasure_across_a_restore(life):
    for owner in (0, 0, 0, 1):
        life.begin_upload(owner=owner, with_token=True, preset="public", size=100)
    assert len(life.library.unfinished) == 3
    life.back_up(delete=True)
    life.continue_upload(number=0, finishes=True)
    life.terminate_upload(number=0)
    life.erase_owner(owner=1, returns=True)
    life.restore()
    life.continue_upload(number=0, finishes=True)
    life.begin_upload(owner=0, with_token=False, preset="public", size=100)
    life.abandon_uploads()
    life.finish()


def test_an_erasure_removes_the_upload_that_a_restored_database_lacks(life, service):
    life.back_up(delete=True)
    life.begin_upload(owner=0, with_token=True, preset="public", size=100)
    life.restore()
    life.erase_owner(owner=0, returns=False)
    assert not service.parts_of(life.library.uploads[0].url)


def test_a_restore_keeps_the_parts_that_the_backup_lists(life, service):
    life.begin_upload(owner=0, with_token=True, preset="public", size=100)
    life.back_up(delete=True)
    life.restore()
    assert service.parts_of(life.library.uploads[0].url)


def test_uploads_during_a_backup_keep_owner_and_preset_or_are_absent(life):
    life.back_up(delete=True)
    life.upload(owner=0, with_token=True, preset="signed")
    life.upload(owner=1, with_token=True, preset="moderated")
    life.copy_folder("originals")
    life.upload(owner=0, with_token=True, preset="public")
    life.transfer(number=0)
    life.copy_folder("renditions")
    life.lose_machine()
    ada, bob = life.owners
    assert [photo.owner for photo in life.library.photos] == [bob, bob, ada, bob]
    assert [photo.public for photo in life.library.photos] == [True, True, False, False]
    life.erase_owner(owner=1, returns=False)
    life.erase_owner(owner=0, returns=False)
    life.finish()


def test_a_photo_whose_new_file_is_lost_keeps_its_file_and_edit(life):
    life.back_up(delete=True)
    life.service.pause("archive")
    life.edit(number=0, caller="owner", edit="left half")
    life.upload(owner=0, with_token=True, preset="public")
    life.copy_folder("originals")
    for number in (0, 2):
        life.replace(number=number, caller="owner", kind="new")
        life.edit(number=number, caller="owner", edit="rotated")
    life.copy_folder("renditions")
    life.lose_machine(from_backup=True)
    pictures = [(photo.file, photo.edit, photo.private) for photo in life.library.photos]
    assert pictures[::2] == [(File(1), "left half", True), (File(3), "none", True)]
    life.finish()


def test_a_former_owner_does_not_get_a_photo_back(life):
    life.back_up(delete=True)
    life.transfer(number=0)
    new_owner = life.pick(0).owner
    life.restore(preset=None)
    assert life.pick(0).owner == new_owner


def test_a_held_upload_stays_held_after_a_transfer_and_a_restore(life):
    life.back_up(delete=True)
    life.upload(owner=0, with_token=True, preset="moderated")
    life.reprocess(number=2, preset="public")
    life.transfer(number=2)
    life.restore(preset=None)
    assert life.pick(2).verdict == "review"


def test_a_new_picture_that_has_left_the_gate_of_the_backup_is_held(life):
    life.reprocess(number=0, preset="screened")
    life.back_up(delete=True)
    life.reprocess(number=0, preset="signed")
    life.replace(number=0, caller="owner", kind="new")
    life.restore()
    assert (life.pick(0).preset, life.pick(0).verdict) == ("signed", "review")
    assert f"{life.pick(0).id}: held, because" in life.recovery_output


def test_a_notice_that_was_removed_after_the_backup_stays_out_of_a_new_file(life):
    life.back_up(delete=True)
    life.change_texts(number=0, caller="owner", remove=True)
    life.replace(number=0, caller="owner", kind="new")
    life.restore()
    assert life.pick(0).copyright_cleared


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
