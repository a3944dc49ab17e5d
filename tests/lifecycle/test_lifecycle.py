"""A photo's whole life, in random and in scripted steps.

A Hypothesis state machine finds faults where features meet. It acts in random order, while
roles pause and the cache and the webhook receiver fail, and compares the real service with a model
after each step.

To add an action, write a rule in machine.py that sends a request and changes the model.
Write the expected behaviour in model.py from the manual, without importing the product's code.
Jobs have files of their own: job_actions.py, job_model.py and job_checks.py. So has the loss
of the machine: backup_actions.py and backup_model.py. turn_actions.py has the deferred uploads
and the imports, and mistake_actions.py the bans and the mistakes of a back end. Shares and their
download links are in share_actions.py and share_model.py.

Each seed gives one sequence of steps. To try other seeds:

    LIFECYCLE_SEED=7000 LIFECYCLE_STEPS=20000 .venv/bin/python -m pytest tests/lifecycle -m long

A failure prints its seed and its steps. Run that seed with LIFECYCLE_SHRINK=1 to shorten the steps,
which is slow, and keep them as a test in this file.
"""

import os

import aiohttp
import pytest
from hypothesis import HealthCheck, Phase, seed, settings
from hypothesis.internal.conjecture.providers import HypothesisProvider
from hypothesis.stateful import run_state_machine_as_test

from lifecycle.machine import PhotoLife
from lifecycle.model import (
    BACK_END,
    MAX_LISTED_REPORTS,
    MAX_PHOTOS,
    MODERATOR,
    OPERATOR,
    ORIGINAL,
    VISITOR,
    WAITING,
    Report,
)
from lifecycle.pictures import SIGN, File
from lifecycle.presets import CARS, STRICTEST, UNCHECKED
from lifecycle.service import Service
from photo_pipeline.storage.blobs import _SIZES, rendition_key

STEPS_PER_SEED = 50


@pytest.fixture(autouse=True)
def same_steps_in_every_process(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep Hypothesis from drawing the constants of the modules that other tests have imported."""
    monkeypatch.setattr(HypothesisProvider, "_maybe_draw_constant", lambda *_, **__: None)


def explore(service: Service, capsys, *, first_seed: int, steps: int) -> None:
    """Run one example for each seed, until they have *steps* steps together.

    Further examples of the same seed would mostly be variations of the first.
    """
    options = settings(
        max_examples=1,
        stateful_step_count=STEPS_PER_SEED,
        phases=[Phase.generate, *([Phase.shrink] if os.environ.get("LIFECYCLE_SHRINK") else [])],
        database=None,
        deadline=None,
        report_multiple_bugs=False,
        suppress_health_check=list(HealthCheck),
    )
    machines: list[PhotoLife] = []

    def new_machine() -> PhotoLife:
        machines.append(PhotoLife(service))
        return machines[-1]

    number, done, losses = first_seed - 1, 0, 0
    try:
        while done < steps:
            number += 1
            run_state_machine_as_test(seed(number)(new_machine), settings=options)
            # Hypothesis ignores failures in the teardown of an example that it has abandoned.
            assert all(each.finished for each in machines if each.steps), "a final check has failed"
            done += sum(machine.steps for machine in machines)
            losses += sum(machine.losses for machine in machines)
            machines.clear()
    finally:
        with capsys.disabled():
            passed = f"{done} steps and {losses} losses of the machine have passed"
            print(f"\n{passed}; the last seed was {number}")  # noqa: T201


def test_random_lives_keep_the_promises(service, capsys):
    explore(service, capsys, first_seed=2, steps=STEPS_PER_SEED)


@pytest.mark.long
@pytest.mark.timeout(0)  # every wait has a deadline of its own
def test_many_random_lives_keep_the_promises(service, capsys):
    first_seed = int(os.environ.get("LIFECYCLE_SEED", "1"))
    steps = int(os.environ.get("LIFECYCLE_STEPS", "5000"))
    explore(service, capsys, first_seed=first_seed, steps=steps)


def test_owner_who_returns_after_an_erasure_keeps_a_transferred_photo(life):
    life.back_up(delete=True)
    life.erase_owner(owner=1, returns=True)
    life.transfer(number=0)
    life.restore()
    life.finish()


def test_false_report_keeps_an_approval_from_after_the_gate(life):
    life.upload(owner=0, with_token=True, preset="gated")
    life.reprocess(number=2, preset="public")
    life.approve(number=2, sends="current")
    life.report_falsely(number=2, hold=True)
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


def test_flag_of_a_stage_holds_through_an_edit_and_the_trash(life):
    life.upload(owner=0, with_token=True, preset="moderated")
    life.edit(number=2, caller="owner", edit="rotated")
    life.delete(number=2, caller="owner")
    life.reprocess(number=0, preset="signed", in_trash=True)  # it keeps its gate and its check
    life.undelete(number=0, caller="owner")
    photo = life.library.photos[2]
    assert (photo.preset, photo.verdict, bool(photo.stage_flags)) == ("signed", "review", True)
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


def test_uncovered_picture_needs_a_moderator_who_has_seen_it(life):
    life.upload(owner=0, with_token=True, preset="moderated")
    life.cover(number=2, caller=MODERATOR)
    life.cover(number=2, caller=OPERATOR, undoes=True)
    life.approve(number=2)
    assert life.pick(2).verdict == "review"
    life.cover(number=2, caller=MODERATOR)
    life.approve(number=2, sends="current")
    assert life.check.pictures_for(BACK_END, life.pick(2)) == {"size-l"}  # but not the original


def test_a_replaced_original_waits_for_the_archive(life):
    life.service.pause("archive")
    life.upload(owner=0, with_token=True, preset="public")
    life.replace(number=2, caller="owner", kind="new")
    life.check.originals_exist()
    life.finish()


def test_a_job_does_not_count_the_run_of_an_owner(life):
    life.reprocess(number=0, preset="screened")
    life.service.pause("detect")
    life.edit(number=0, caller="owner", edit="rotated")
    life.reprocess_by_job(number=0, preset="signed")
    life.edit(number=0, caller="owner", edit="left half")
    life.resume("reconcile")
    assert life.pick(0).preset == "signed"


@pytest.mark.parametrize("preset", ["signed", "watermarked", "proofs", "moderated"])
def test_a_stricter_preset_survives_a_restore(life, preset):
    life.back_up(delete=True)
    life.reprocess(number=0, preset=preset)
    life.restore()
    assert life.pick(0).preset == preset


def test_a_default_watermark_keeps_the_clean_picture_for_keys_whatever_follows(life):
    life.reprocess(number=0, preset="watermarked")
    life.edit(number=0, caller="owner", edit="left half")
    life.replace(number=0, caller="owner", kind="new")
    life.delete(number=0, caller="owner")
    life.reprocess_owner(owner=0, preset="two-sizes")
    life.undelete(number=0, caller=BACK_END)
    photo = life.pick(0)
    life.check.photo(photo, thoroughly=True)
    assert life.check.pictures_for(VISITOR, photo) == {"size-l-watermarked"}
    assert life.check.pictures_for(BACK_END, photo) == {ORIGINAL, *photo.renditions}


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


def test_a_fixed_private_binds_an_upload_that_another_token_finishes(life):
    life.renew_token(owner=0, confines=True)
    life.begin_upload(owner=0, with_token=True, preset="public", size=100)
    life.renew_token(owner=0, confines=False)
    life.continue_upload(number=0, finishes=True)
    life.publish(number=0, caller="owner")
    assert life.pick(2).private


def test_hiding_outlasts_a_pending_replacement(life):
    life.reprocess(number=0, preset="screened")
    life.service.pause("detect")
    life.replace(number=0, caller="owner", kind="new")
    life.hide(number=0, caller="owner")
    life.reprocess_during_run(number=0, preset="signed")
    life.finish()
    assert (life.pick(0).private, life.pick(0).preset) == (True, "screened")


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


def test_an_owners_trash_limits_uploads_and_expires(life):
    library = life.library
    life.fill_trash(owner=0)
    life.delete(number=0, caller="owner")
    assert len(library.trash) == 2 * MAX_PHOTOS
    for make_room in (
        lambda: life.expire(number=0),
        lambda: life.delete_again(number=0, caller=BACK_END),
        lambda: life.empty_with_token(number=1),
    ):
        uploaded = len(library.photos)
        make_room()
        life.fill_trash(owner=0)
        assert len(library.photos) == uploaded + 1
    life.undelete(number=0, caller="owner")
    life.undelete(number=1, caller="owner")
    assert len(library.trash) == 2 * MAX_PHOTOS


def test_a_restored_photo_continues_its_replacement(life):
    life.reprocess(number=0, preset="screened")
    life.service.pause("detect")
    life.replace(number=0, caller="owner", kind="new")
    life.delete(number=0, caller="owner")
    life.resume("detect")
    life.undelete(number=0, caller="owner")
    life.finish()


def test_purges_outlast_an_outage_of_the_cache(life):
    life.upload(owner=0, with_token=True, preset="screened")
    life.cache_goes_down()
    life.reject(number=0, blocklist=False)
    life.delete(number=2, caller="owner")
    life.erase_owner(owner=1, returns=False)
    life.cache_comes_back(after_all_retries=True)
    life.finish()


def test_deletion_is_reported_after_an_outage_of_the_receiver(life):
    life.receiver_goes_down()
    life.delete(number=0, caller="owner")
    life.receiver_comes_back(after_all_retries=True)
    life.finish()


def test_retried_webhooks_have_no_erased_data(life):
    life.receiver_goes_down()
    life.upload(owner=0, with_token=True, preset="public")
    life.erase_owner(owner=0, returns=False)
    life.receiver_comes_back(after_all_retries=True)
    life.finish()


def test_restore_keeps_the_purge_of_a_photo_that_the_backup_lacks(life):
    life.back_up(delete=True)
    life.upload(owner=0, with_token=True, preset="public")
    life.cache_goes_down()
    life.edit(number=2, caller="owner", edit="left half")
    life.restore()
    life.finish()


def test_a_new_text_in_the_watermark_needs_another_approval(life):
    life.upload(owner=0, with_token=True, preset="credited")
    life.approve(number=2)
    life.sign(number=2, caller="owner", creator="Y", moves_focus=True)
    assert life.pick(2).verdict == "review"


def test_text_that_was_cropped_away_stays_forgotten_after_a_restore(life):
    life.upload(owner=0, with_token=True, preset="screened")
    own, others = (life.service.call(each, "GET", f"/photos?q={SIGN}") for each in life.owners)
    assert (len(own["items"]), others["items"]) == (1, [])
    life.back_up(delete=True)
    life.edit(number=2, caller="owner", edit="left half")
    life.restore()
    life.finish()


def test_an_owner_cannot_swap_the_picture_before_its_approval(life):
    life.upload(owner=0, with_token=True, preset="moderated")
    life.edit(number=2, caller="owner", edit="left half")
    life.edit(number=2, caller="owner", edit="none")
    life.approve(number=2)
    assert life.pick(2).verdict == "review"


@pytest.mark.parametrize("preset", ["public", "screened"])
def test_a_watermark_that_is_older_than_the_review_is_no_swap(life, preset):
    life.upload(owner=0, with_token=True, preset=preset)
    life.reprocess(number=2, preset="credited")
    life.approve(number=2)
    assert life.pick(2).verdict == "approved"


def test_an_owner_cannot_prevent_a_rejection_by_typing(life):
    life.change_texts(number=0, caller="owner", remove=False)
    life.reject(number=0, blocklist=False)
    assert life.pick(0).verdict == "rejected"


def test_a_blind_approval_does_not_release_an_unseen_file(life):
    life.upload(owner=0, with_token=True, preset="screened")
    life.replace(number=2, caller="owner", kind="lookalike")
    life.approve(number=2)
    assert life.pick(2).verdict == "review"


@pytest.mark.parametrize(("kind", "blocked_files"), [("same", 1), ("new", 0)])
def test_an_owner_cannot_prevent_a_rejection_by_replacing(life, kind, blocked_files):
    life.replace(number=0, caller="owner", kind=kind)
    life.reject(number=0, blocklist=True)
    assert (life.pick(0).verdict, len(life.pick(0).blocklisted)) == ("rejected", blocked_files)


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


def test_detection_does_not_release_a_photo_that_was_held_during_its_run(life):
    life.service.pause("detect")
    life.upload(owner=0, with_token=True, preset="screened")
    photo = life.pick(2, may_run=True)
    life.send(OPERATOR, "POST", "/photos/{}/reports", photo, hold=True)
    photo.report(Report("report", hold=True))
    life.finish()
    assert photo.verdict == "review"


@pytest.mark.long
def test_reports_beyond_the_list_are_counted_and_can_hold(life):
    for _ in range(MAX_LISTED_REPORTS + 1):
        life.report(number=0, kind="report", hold=False)
    life.report(number=0, kind="report", hold=True)
    assert life.pick(0).verdict == "review"
    life.finish()


def test_only_an_approval_or_a_dismissal_ends_a_hold(life):
    life.report(number=0, kind="report", hold=True)
    life.reject(number=0, blocklist=False)
    life.report(number=0, kind="appeal", hold=False)
    life.reject(number=0, blocklist=False)
    life.report(number=0, kind="appeal", hold=False)
    life.undo(number=0)
    assert (len(life.pick(0).reports), life.pick(0).verdict) == (2, "rejected")
    life.undo(number=0)
    assert (len(life.pick(0).reports), life.pick(0).public) == (3, False)
    life.dismiss(number=0)
    assert life.pick(0).public


def test_a_stricter_preset_reaches_the_trash(life):
    life.delete(number=0, caller="owner")
    life.reprocess_owner(owner=0, preset="signed")
    life.undelete(number=0, caller="owner")
    assert not life.pick(0).public


def test_a_banned_owner_restores_nothing(life):
    life.delete(number=0, caller="owner")
    life.restrict_owner(owner=0, action="delete")
    life.undelete(number=0, caller="owner")
    assert len(life.library.trash) == 1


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


def test_a_rejection_reaches_the_copies_in_the_trash(life):
    life.upload(owner=0, with_token=True, preset="public", copied=True)
    life.upload(owner=1, with_token=True, preset="public", copied=True)
    life.delete(number=3, caller="owner")
    life.reject_with_copies(number=0)
    life.undelete(number=0, caller="owner")
    assert life.pick(3).verdict == "rejected"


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


@pytest.mark.parametrize("hold", [False, True], ids=["served", "held"])
def test_a_dismissed_report_changes_nothing(life, hold):
    life.report_falsely(number=0, hold=hold)
    life.edit(number=0, caller="owner", edit="rotated")
    assert life.pick(0).public
    life.report_falsely(number=1, hold=hold)
    life.reprocess(number=1, preset="moderated")
    assert not life.pick(1).public


def test_a_dismissal_gives_the_verdict_of_an_unreported_twin(life):
    for number in (0, 1):
        life.report(number=number, kind="report", hold=True)
    life.reprocess(number=0, preset="screened")
    life.reprocess(number=0, preset="public")
    life.replace(number=1, caller="owner", kind="spam")
    life.replace(number=1, caller="owner", kind="new")
    life.dismiss(number=0)
    life.dismiss(number=0)
    assert [photo.public for photo in life.library.photos] == [True, False]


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


def test_an_approval_withholds_no_original_that_was_served(life):
    life.edit(number=0, caller="owner", edit="left half")
    life.report(number=0, kind="report", hold=True)
    life.approve(number=0, sends="current")
    assert ORIGINAL in life.check.pictures_for(BACK_END, life.pick(0))


def test_a_file_that_the_moderator_has_not_seen_is_no_evidence(life):
    life.replace(number=0, caller="owner", kind="new")
    life.preserve(number=0, looks_first=False)
    assert not life.pick(0).preserved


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


def test_a_token_keeps_the_creator_that_the_back_end_has_fixed(life):
    life.fix_creator(owner=0)
    life.upload(owner=0, with_token=True, preset="credited")
    life.sign(number=2, caller="owner", creator="Y", moves_focus=True)
    assert life.pick(2).drawn == "Z"


def test_a_fixed_creator_binds_the_replacement_of_a_photo_without_one(life):
    life.back_up(delete=True)
    life.upload(owner=0, with_token=True, preset="public")
    life.restore()  # the photo loses its texts
    photo = life.pick(2)
    life.fix_creator(owner=0)
    life.replace(number=2, caller="owner", kind="new")
    assert photo.creator == "Z"


def test_an_owner_cannot_erase_the_moderators_records(life):
    life.reject(number=0, blocklist=True)
    life.erase_with_token(number=0)
    life.finish()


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


def test_a_photo_is_not_transferred_with_a_pending_file(life):
    life.reprocess(number=0, preset="screened")
    life.service.pause("detect")
    life.replace(number=0, caller="owner", kind="new")
    life.transfer(number=0)
    assert life.pick(0).owner == life.owners[0]
    life.transfer(number=0)
    assert life.pick(0).owner == life.owners[1]
    life.finish()


def test_restore_keeps_both_files_of_a_replaced_photo_on_the_blocklist(life):
    life.reject(number=0, blocklist=True)
    life.back_up(delete=True)
    life.replace(number=0, caller="operator", kind="new")
    life.reject(number=0, blocklist=True)  # blocks nothing, because the file is unseen
    life.reject(number=0, blocklist=True)
    life.restore()
    assert len(life.pick(0).blocklisted) == 2


def test_only_a_moderator_releases_a_doubtful_match(life):
    life.upload(owner=0, with_token=True, preset="screened")
    life.replace(number=2, caller="owner", kind="lookalike")
    assert life.pick(2).verdict == "review"
    life.edit(number=2, caller="owner", edit="left half")
    life.approve(number=2, sends="current")
    life.undo(number=2)
    life.reprocess(number=2, preset="public")
    life.reprocess(number=2, preset="public")
    life.replace(number=2, caller="owner", kind="new")
    life.reprocess(number=2, preset="screened")
    assert life.pick(2).verdict == "review"


def test_an_owner_cannot_release_a_blocked_photo_with_another_file(life):
    life.replace(number=0, caller="owner", kind="spam")
    life.replace(number=0, caller="owner", kind="new")
    life.edit(number=0, caller="owner", edit="rotated")
    assert life.pick(0).verdict in WAITING


def test_an_approval_exempts_from_the_blocklist_after_the_photo_has_lost_its_gate(life):
    life.reprocess(number=0, preset="gated")
    life.replace(number=0, caller="owner", kind="spam")
    life.approve(number=0, sends="current")
    life.reprocess(number=0, preset="public")
    assert life.pick(0).verdict is None
    life.reprocess(number=0, preset="gated")
    assert life.pick(0).verdict == "passed"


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


@pytest.mark.parametrize("step", ["make", "make_room"], ids=["queued", "made"])
@pytest.mark.parametrize(
    ("method", "path", "body"),
    [
        ("DELETE", "/photos/{}", None),
        ("DELETE", "/photos/{}?erase=true", None),
        ("POST", "/review/{}", {"verdict": "reject"}),
        ("PATCH", "/photos/{}", {"edit": {"crop": [0, 0, 0.5, 1]}}),
        ("PUT", "/photos/{}/original", None),
    ],
    ids=["deleted", "erased", "rejected", "edited", "replaced"],
)
def test_a_pending_crop_does_not_outlive_its_picture(life, service, step, method, path, body):
    photo = life.pick(0)

    def crops() -> set[bytes]:
        return {file.read_bytes() for file in service.storage.glob(f"**/{photo.id}/*/w32-1x1.*")}

    def has_settled() -> None:
        status = service.call(BACK_END, "GET", f"/status/{photo.id}")["status"]
        assert status in ("done", "deleted")

    form = aiohttp.FormData()
    form.add_field("file", life.library.new_file().data, filename="new.png")
    content = {"data": form} if method == "PUT" else {"json": body}
    url = f"/photos/{photo.id}/w32-1x1"
    if method == "PUT":  # a size of the old file, which the replacement must remove too
        old = service.storage / rendition_key(photo.id, f"{_SIZES}0", "w32-1x1", "jpg")
        old.parent.mkdir()
        old.write_bytes(b"old")
    with service.waiting_for_size(url, step) as request:
        service.call(OPERATOR, method, path.format(photo.id), **content)
        service.eventually(has_settled)
    waited, current = request.result(), service.request(VISITOR, "GET", url)
    if method == "PATCH" and waited.status == 409:  # it has looked again during the edit's run
        waited = current
    assert waited.status == current.status
    assert (current.status == 200) == (method in ("PATCH", "PUT"))
    assert crops() == ({waited.body, current.body} if current.status == 200 else set())
    assert len(crops()) <= 1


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
