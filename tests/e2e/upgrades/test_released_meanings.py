"""Requests select the same photos as in the releases, and receivers get the same requests."""

import json
from pathlib import Path

import pytest

from released.meanings import REFUSED, TEXTS, observe
from released.releases import FOLDER, latest_first, since, source_of
from released.safeguards import observe_safeguards, results_file
from released.scenarios import ACCEPTED
from support.paths import ROOT
from support.servers.processes import Fleet

V0_3, V0_4, V0_5, V0_6 = "4f10142", "91d38d4", "a18915e", "1336cac"
V0_8, V0_9, V0_10 = "543e70e", "2b10db9", "50d6067"

DASHED_DIGITS = ("-4k", "-35mm", "-3d", "-1970s", "-2019-07")

FOLLOWS = {
    "purge: each request has one id": V0_3,
    **dict.fromkeys(("list q=Party -1.jpg", "list q=Lake at -20 degrees"), V0_3),
    'list q="Party -final.jpg"': V0_3,
    **dict.fromkeys(('list q="Party -1.jpg"', 'delete q="Party -1.jpg"'), V0_3),
    **dict.fromkeys(("list q=pond -5°C", "delete q=pond -5°C"), V0_3),
    **{f"list q=harbour {word}": V0_3 for word in DASHED_DIGITS},
    **dict.fromkeys(('list q=harbour -"4k"', 'delete q=harbour -"4k"'), V0_4),
    **{
        f"{action} q=regatta {exclusion}": V0_4
        for action in ("list", "delete")
        for exclusion in ("-favourite", '"-favourite"', '-"red boat"', '-"2041"', "-2041")
    },
}
"""The cases in which 0.3.0 and 0.4.0 contradict each other, and whose meaning holds."""

AMBIGUOUS = (
    *("delete q=Party -1.jpg", "delete q=Lake at -20 degrees"),
    'delete q="Party -final.jpg"',
    *(f"delete q=harbour {word}" for word in DASHED_DIGITS),
)
"""0.3.0 and 0.4.0 delete opposite photos, so either meaning would destroy somebody's photos."""

INHERITED = tuple(
    f"after a replacement: {name}"
    for name in ("caption", "creator", "copyright", "taken_at", "details")
)
"""0.4.0 drops the texts of a replaced file. 0.5.0 keeps them, and its meaning holds. The
field ``keep_texts=false`` asks for the result of 0.4.0."""

AS_IN_0_5 = {
    "detail tags: label deletes": False,
    "detail tags: q deletes": False,
    "preserve in the trash: owner can publish": False,
    "looser preset in the trash: owner can publish": False,
    "looser preset in the trash: owner can publish after a job": False,
    "restrict a queued photo from a stage: public": False,
    "restrict a queued photo with a gate: held": False,  # signed in both releases
    "client: no event raises InvalidWebhookError": True,
}
"""0.5.0 and 0.6.0 contradict each other, and 0.6.0 publishes, destroys or breaks more."""

AS_IN_0_6 = {
    "detail tags: an exclusion spares": True,
    "detail tags: label lists": True,
    "turned copy: verdict": "review",
    "rule that cannot run: failed in the job": 1,
    "101 reports: events": 100,
    "repeat an upload as private: status": 422,
    "ban in the trash: in_trash": 1,
    "ban in the trash: state of a paused job": "paused",
    "ban in the trash: owner can publish": False,
    "reject in the trash: response": ACCEPTED,
    "reject in the trash: verdict": "rejected",
    "reject in the trash: last event": "photo.rejected",
    "reject in the trash: among the decisions": True,
    "reject in the trash: owner can publish": False,
    "report in the trash: response": ACCEPTED,
    "report in the trash: reports": 1,
    "report in the trash: in the queue": True,
    "report in the trash: owner can publish": False,
    "looser preset in the trash: response": ACCEPTED,
    "stricter preset in the trash: response": ACCEPTED,
    "stricter preset in the trash: owner can publish": False,
    "stricter preset in the trash: owner can publish after a job": False,
    "restrict a queued photo: response": ACCEPTED,
    "restrict a queued photo: outcomes": 1,
    "restrict a queued photo with a gate: response": ACCEPTED,
    "restrict a queued photo with a gate: outcomes": 1,
    "restrict a queued photo from a stage: outcomes": 1,
    "client: no event raises UnexpectedAnswerError": True,
    "client: ignored keywords": ["filename"],
    "client: warns of them": True,
    "after keep_texts=false: caption": None,
    "after keep_texts=false: creator": None,
    "after keep_texts=false: copyright": None,
    "after keep_texts=false: taken_at": None,
    "after keep_texts=false: details": {},
}
"""0.5.0 and 0.6.0 contradict each other, and 0.6.0 publishes and destroys no more."""

AS_IN_NEITHER = {
    # Both refused it, with different codes. A restriction must act at once.
    "restrict a queued photo from a stage: response": ACCEPTED,
    # 0.5.0 has no undo, and 0.6.0 took the repeated job for somebody else's deletion.
    "undo a deletion: restores despite a job with equal terms": True,
}


def _pinned(release: str) -> dict[str, object]:
    return json.loads((FOLDER / release / "meanings.json").read_text())


async def test_requests_and_messages_keep_their_meaning(fleet: Fleet, tmp_path: Path) -> None:
    today = await observe(fleet, ROOT / "src", tmp_path)
    settled = {case: _pinned(release)[case] for case, release in FOLLOWS.items()}
    settled |= dict.fromkeys(AMBIGUOUS, REFUSED)
    for release in since(V0_3):
        expected = _pinned(release.name)
        if release.name in (V0_3, V0_4):
            expected |= settled
        if release.name == V0_4:
            expected |= {case: _pinned(V0_5)[case] for case in INHERITED}
        if release.name in (V0_5, V0_6):
            expected |= AS_IN_0_5 | AS_IN_0_6 | AS_IN_NEITHER
        assert {case: today.get(case) for case in expected} == expected, release.name
    without_texts = {name: today[f"after keep_texts=false: {name}"] for name in TEXTS}
    assert without_texts == {name: _pinned(V0_4)[f"after a replacement: {name}"] for name in TEXTS}


@pytest.mark.parametrize("release", latest_first(since(V0_8)))
async def test_released_program_works_unchanged_with_safeguards(
    fleet: Fleet, release: Path, tmp_path: Path
) -> None:
    client = source_of(release.name, tmp_path / "released")
    today = await observe_safeguards(fleet, tmp_path, "true", service=ROOT / "src", client=client)
    assert today == json.loads(results_file(release, "true").read_text())


@pytest.mark.parametrize("release", latest_first(since(V0_9)))
async def test_released_program_works_unchanged_with_the_safeguards_of_0_9(
    fleet: Fleet, release: Path, tmp_path: Path
) -> None:
    client = source_of(release.name, tmp_path / "released")
    today = await observe_safeguards(fleet, tmp_path, "0.9", service=ROOT / "src", client=client)
    assert today == json.loads(results_file(release, "0.9").read_text())


@pytest.mark.parametrize("release", latest_first(since(V0_10)))
async def test_released_program_works_unchanged_with_the_safeguards_of_0_10(
    fleet: Fleet, release: Path, tmp_path: Path
) -> None:
    client = source_of(release.name, tmp_path / "released")
    today = await observe_safeguards(fleet, tmp_path, "0.10", service=ROOT / "src", client=client)
    assert today == json.loads(results_file(release, "0.10").read_text())


def test_only_contradictions_between_releases_are_exempt() -> None:
    older, newer = _pinned(V0_3), _pinned(V0_4)
    assert {case for case in older if older[case] != newer[case]} == {*FOLLOWS, *AMBIGUOUS}


def test_each_contradiction_between_0_5_and_0_6_is_settled() -> None:
    older, newer = _pinned(V0_5), _pinned(V0_6)
    contradictions = {case for case in older if older[case] != newer[case]}
    assert contradictions - AS_IN_NEITHER.keys() == {*AS_IN_0_5, *AS_IN_0_6}
    assert {case: older[case] for case in AS_IN_0_5} == AS_IN_0_5
    assert {case: newer[case] for case in AS_IN_0_6} == AS_IN_0_6
    for case, result in AS_IN_NEITHER.items():
        assert result not in (older.get(case), newer[case])


def test_only_inherited_texts_differ_after_a_replacement() -> None:
    older, newer = _pinned(V0_4), _pinned(V0_5)
    cases = [case for case in older if "replacement" in case]
    assert {case for case in cases if older[case] != newer[case]} == set(INHERITED)
