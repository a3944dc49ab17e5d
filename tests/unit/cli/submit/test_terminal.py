"""Show progress and results in a terminal."""

import os
import re
import subprocess
import sys
from collections.abc import Iterable, Iterator
from io import StringIO
from pathlib import Path
from typing import Any
from weakref import ref

import pytest
from rich.console import Console

from photo_pipeline.cli.remote.dead_letters.tables import print_list
from photo_pipeline.cli.submit.output.progress_bar import showing_progress
from photo_pipeline.cli.submit.output.result_table import duration, print_table
from photo_pipeline.cli.submit.output.tally import Tally
from photo_pipeline.cli.submit.progress import Phase, Progress
from photo_pipeline.cli.submit.result import Ending, SubmitResult
from photo_pipeline.domain.photo import PhotoError
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.views.document import StatusDocument, status_document
from support.fake_service import FIRST_ID, RETRIED, life, photo_after


def _tally(results: Iterable[SubmitResult]) -> Tally:
    tally = Tally()
    for index, result in enumerate(results):
        tally.add(index, result)
    return tally


def test_durations_are_rounded() -> None:
    spans = [duration(s) for s in (None, 0.0312, 0.9996, 59.94, 59.97, 72, 3599.8)]
    assert spans == ["-", "31 ms", "1.0 s", "59.9 s", "1 min 0 s", "1 min 12 s", "60 min 0 s"]


def test_all_photos_share_one_line_of_progress() -> None:
    screen = StringIO()
    console = Console(file=screen, width=100, force_terminal=True, color_system=None)
    with showing_progress(console, 4900) as watch:
        for index in range(100):
            watch(index, Progress(phase=Phase.UPLOADING))
            watch(index, Progress(phase=Ending.FAILED if index == 7 else Ending.DONE))
        watch(100, Progress(phase=Phase.RECONNECTING))
    *_, shown = re.findall("100 of 4900.*", screen.getvalue())
    assert "1 failed · reconnecting" in shown
    assert screen.getvalue().count("\n") <= 1  # of the end, where the line is erased


def test_many_results_take_few_lines() -> None:
    files = [Path(f"{n}.jpg") for n in range(4900)]
    same = PhotoError(code="unknown_preset", message="no preset 'wbe'")
    results = (SubmitResult(file=file, status=Ending.REFUSED, error=same) for file in files)
    screen = StringIO()
    console = Console(file=screen, width=80)
    print_table(console, _tally(results))
    assert screen.getvalue().splitlines() == [
        "refused  all 4900 files: unknown_preset: no preset 'wbe'",
        "4900 photos: 4900 refused; 0 renditions, 0 bytes",
    ]


def test_status_documents_of_many_photos_are_not_kept() -> None:
    document = status_document(photo_after(FIRST_ID, "a.jpg", life(RETRIED)))
    documents: list[ref[StatusDocument]] = []

    def results() -> Iterator[SubmitResult]:
        for number in range(200):
            documents.append(ref(own := document.model_copy()))
            yield SubmitResult(file=Path(f"{number}.jpg"), status=Ending.DONE, document=own)

    tally = _tally(results())
    assert tally.renditions == 400
    assert all(document() is None for document in documents[:-1])


def _notices(*changes: dict[str, Any], detection: Any = None) -> list[str]:
    """Return the lines between the table and the totals, for photos with these *changes*."""
    photo = photo_after(FIRST_ID, "a.jpg", life(RETRIED))
    results = []
    for number, update in enumerate(changes):
        document = status_document(photo.model_copy(update=update))
        document = document.model_copy(update={"detection": detection})
        file = Path(f"{number}.jpg")
        results.append(SubmitResult(file=file, status=Ending.DONE, document=document))
    screen = StringIO()
    print_table(Console(file=screen, width=200), _tally(results))
    return screen.getvalue().splitlines()[1 + len(results) : -1]


def _verdict(verdict: Verdict, reason: str | None = None, **more: Any) -> dict[str, Any]:
    return {"moderation": Moderation(gate=Gate.HOLD, verdict=verdict, reason=reason, **more)}


def test_held_photos_are_named_with_their_reason_and_the_next_step() -> None:
    flagged = _verdict(Verdict.REVIEW, "flagged")
    unscored = _verdict(Verdict.REVIEW, "no model", incomplete=True)

    assert _notices(flagged, _verdict(Verdict.PASSED), unscored, flagged) == [
        "held  0.jpg, 3.jpg: flagged",
        "held  2.jpg: no model",
        (
            "Approve or reject under Review in the web UI, or send `verdict` and `by` to "
            "`POST /review/{id}`."
        ),
        "Repair the check that could not run (see `photo-pipeline check`), then reprocess.",
    ]


def test_photo_that_detection_has_not_reached_is_not_called_held() -> None:
    assert _notices(_verdict(Verdict.PENDING)) == []


@pytest.mark.parametrize(
    ("reason", "lines"),
    [
        ("not installed", ["unchecked  0.jpg: the NSFW check did not run: not installed"]),
        ("not wanted", []),
    ],
)
def test_photo_without_a_gate_and_a_score_is_called_unchecked(reason, lines) -> None:
    detection = {"detectors": {"unsafe": {"status": "not_run", "reason": reason}}}

    assert _notices({}, detection=detection)[:1] == lines


def test_a_very_narrow_terminal_gets_the_counts_alone() -> None:
    screen = StringIO()
    console = Console(file=screen, width=40, force_terminal=True, color_system=None)
    print_table(console, _tally([SubmitResult(file=Path("a.jpg"), photo_id=FIRST_ID)]))
    assert screen.getvalue() == "1 photo: 1 interrupted; 0 renditions, 0 bytes\n"


@pytest.mark.parametrize("width", [80, 200])
def test_the_table_fits_the_terminal_and_keeps_ids_whole(width: int) -> None:
    photo_id = "01890a5d-ac96-774b-bcce-b302099a8057"
    document = status_document(photo_after(photo_id, "a.jpg", life(RETRIED)))
    slow = document.stages[1].model_copy(update={"name": "watermark", "work_ms": 72_000})
    document = document.model_copy(update={"stages": [*document.stages, slow]})
    name = "[bold]" + "very-long-name-" * 5 + ".jpg"
    result = SubmitResult(
        file=Path(name), status=Ending.DONE, photo_id=photo_id, document=document, seconds=72
    )
    screen = StringIO()
    console = Console(file=screen, width=width, force_terminal=True, color_system=None)
    print_table(console, _tally([result]))
    shown = screen.getvalue()
    assert photo_id in shown
    assert "[bold]" in shown
    assert "Renditions" in shown
    assert max(map(len, shown.splitlines())) <= width


@pytest.mark.parametrize(("width", "terminal"), [(80, True), (200, True), (80, False)])
def test_the_table_shows_the_best_tags(width: int, terminal: bool) -> None:
    tags = [{"name": name} for name in ("dog", "beach", "golden retriever", "summer holiday")]
    plain = status_document(photo_after(FIRST_ID, "a.jpg", life(RETRIED)))
    results = [
        SubmitResult(file=Path("a.jpg"), status=Ending.DONE, photo_id=FIRST_ID, document=document)
        for document in (plain.model_copy(update={"detection": {"tags": tags}}), plain, None)
    ]
    screen = StringIO()
    console = Console(file=screen, width=width, force_terminal=terminal, color_system=None)
    print_table(console, _tally(results))
    assert re.search(r"Tags.*dog, beach, golden retriever\s", screen.getvalue(), re.DOTALL)


@pytest.mark.parametrize("width", [50, 80])
def test_dead_letters_are_legible_in_narrow_terminals(width: int) -> None:
    letter = {"fingerprint": "3f9a1c0be4d27a66", "stage": "processed_images.notify"}
    error = {"code": "unreadable_image", "type": None, "message": "the [red] file is damaged"}
    times = dict.fromkeys(("first_died_at", "last_died_at"), "2026-12-24T10:00:00+00:00")
    item = {"id": "01890a5d-ac96-774b-bcce-b302099a8057", "state": "open", "filename": "a.jpg"}
    died = {"died_at": "2026-12-25T11:30:00+00:00"}
    page = {"groups": [letter | times | {"count": 12, "error": error}], "next_cursor": None}
    screen = StringIO()
    console = Console(file=screen, width=width, force_terminal=True, color_system=None)
    print_list(console, page | {"items": [letter | item | died]})
    lines = screen.getvalue().splitlines()
    assert max(map(len, lines)) <= width
    for whole in (letter["fingerprint"], item["id"], "2026-12-25 11:30:00", "unreadable_image:"):
        assert any(whole in line for line in lines), whole
    if width == 50:
        assert "Stage       processed_images.notify" in map(str.rstrip, lines)


@pytest.mark.slow
def test_a_closed_pipe_is_not_reported() -> None:
    read_end, output = os.pipe()
    os.close(read_end)
    command = [sys.executable, "-m", "photo_pipeline", "submit", "nowhere.jpg", "--json"]
    ended = subprocess.run(command, stdout=output, stderr=subprocess.PIPE, text=True, check=False)
    os.close(output)
    assert ended.stderr == "no photos found at nowhere.jpg\n"
