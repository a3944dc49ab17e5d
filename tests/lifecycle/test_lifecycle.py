"""A photo's whole life, in random and in scripted steps.

A Hypothesis state machine finds faults where features meet. It acts in random order, while
roles pause and the cache and the webhook receiver fail, and compares the real service with a model
after each step.

To add an action, write a rule in machine.py that sends a request and changes the model.
Write the expected behaviour in model.py from the manual, without importing the product's code.
Jobs have files of their own: job_actions.py, job_model.py and job_checks.py. So has the loss
of the machine: backup_actions.py and backup_model.py. turn_actions.py has the deferred uploads
and the imports, and mistake_actions.py the bans and the mistakes of a back end. Shares and their
download links are in share_actions.py and share_model.py. feed_checks.py checks the feed.

Each seed gives one sequence of steps. To try other seeds:

    LIFECYCLE_SEED=7000 LIFECYCLE_STEPS=20000 .venv/bin/python -m pytest tests/lifecycle -m long

A failure prints its seed and its steps. Run that seed with LIFECYCLE_SHRINK=1 to shorten the steps,
which is slow, and keep them as a test: in test_restores.py if they restore a backup, else here.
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


def test_false_report_keeps_an_approval_from_after_the_gate(life):
    life.upload(owner=0, with_token=True, preset="gated")
    life.reprocess(number=2, preset="public")
    life.approve(number=2, sends="current")
    life.report_falsely(number=2, hold=True)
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


def test_a_new_text_in_the_watermark_needs_another_approval(life):
    life.upload(owner=0, with_token=True, preset="credited")
    life.approve(number=2)
    life.sign(number=2, caller="owner", creator="Y", moves_focus=True)
    assert life.pick(2).verdict == "review"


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


def test_a_rejection_reaches_the_copies_in_the_trash(life):
    life.upload(owner=0, with_token=True, preset="public", copied=True)
    life.upload(owner=1, with_token=True, preset="public", copied=True)
    life.delete(number=3, caller="owner")
    life.reject_with_copies(number=0)
    life.undelete(number=0, caller="owner")
    assert life.pick(3).verdict == "rejected"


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


def test_an_approval_withholds_no_original_that_was_served(life):
    life.edit(number=0, caller="owner", edit="left half")
    life.report(number=0, kind="report", hold=True)
    life.approve(number=0, sends="current")
    assert ORIGINAL in life.check.pictures_for(BACK_END, life.pick(0))


def test_a_file_that_the_moderator_has_not_seen_is_no_evidence(life):
    life.replace(number=0, caller="owner", kind="new")
    life.preserve(number=0, looks_first=False)
    assert not life.pick(0).preserved


def test_a_token_keeps_the_creator_that_the_back_end_has_fixed(life):
    life.fix_creator(owner=0)
    life.upload(owner=0, with_token=True, preset="credited")
    life.sign(number=2, caller="owner", creator="Y", moves_focus=True)
    assert life.pick(2).drawn == "Z"


def test_an_owner_cannot_erase_the_moderators_records(life):
    life.reject(number=0, blocklist=True)
    life.erase_with_token(number=0)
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


def test_mistakes_of_the_back_end_publish_nothing(life):
    life.forget_term(action="delete")
    life.name_other_preset(owner=0, fixed="public", named="signed")
    life.name_other_preset(owner=0, fixed="signed", named="public")
    assert [photo.preset for photo in life.library.photos] == ["public", "public", "signed"]
    life.reprocess_owner(owner=None, preset="signed")  # after a confirmation
    assert not any(photo.public for photo in life.library.photos)


def test_token_for_private_uploads_may_name_another_preset(life):
    life.renew_token(owner=0, confines=True)
    life.name_other_preset(owner=0, fixed="gated", named="public")
    photo = life.library.photos[-1]
    assert (photo.preset, photo.private) == ("gated", True)
