"""``holds`` counts the decisions of moderators, and predicts what a threshold holds."""

import asyncio
import json
import sys
from collections.abc import AsyncIterator
from typing import Any

import pytest

from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.cli.commands import holds as command
from photo_pipeline.cli.remote import holds
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.values.moderation import Flag, Gate, Moderation, Verdict
from support.fakes.stores import FakeSessions
from support.pipeline import make_photo
from support.scored_site import ScoredSite, scored_site

pytestmark = pytest.mark.mongodb

ADMIN, MODERATOR = "photo_admin", "photo_moderator"
RULES = {"wreck": ["a damaged car"], "joke": ["a meme"]}
PRESETS = {"*": {"gate": "hold", "detect": {"rules": RULES}}, "open": {"gate": "off"}}
DECISIONS = {"approved": "approve", "rejected": "reject"}
Capture = pytest.CaptureFixture[str]


@pytest.fixture
async def site(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[ScoredSite]:
    monkeypatch.setenv("PHOTO_API_KEY", MODERATOR)
    monkeypatch.setattr(holds, "MAX_PAGE_SIZE", 2)
    lines = [key_line("admin", Scope, ADMIN), key_line("moderator", [Scope.REVIEW], MODERATOR)]
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys("\n".join(lines))))
    async with scored_site(PRESETS, access, ADMIN) as site:
        yield site


async def run(site: ScoredSite, capsys: Capture, *, as_json: bool = False) -> tuple[str, str]:
    capsys.readouterr()
    assert await asyncio.to_thread(command, url=site.operator.url, json=as_json) == 0
    return capsys.readouterr()


async def items(site: ScoredSite, capsys: Capture) -> list[dict[str, Any]]:
    out, _ = await run(site, capsys, as_json=True)
    return json.loads(out)["items"]


async def decide(
    site: ScoredSite, *verdicts: str, preset: str = "default", **scores: float
) -> None:
    await site.upload(preset, **scores)
    for verdict in verdicts:
        await site.review(verdict=verdict)


async def hold(site: ScoredSite, *flags: Flag, preset: str = "default") -> None:
    moderation = Moderation(gate=Gate.HOLD, verdict=Verdict.REVIEW, flags=flags)
    photo = make_photo(preset=Preset(name=preset, stages={}), moderation=moderation)
    await site.world.photos.become(photo)


@pytest.mark.slow
async def test_counts_the_current_decisions_of_each_check(
    site: ScoredSite, capsys: Capture
) -> None:
    await decide(site, "reject", wreck=0.9, joke=0.3, unsafe=0.5)
    await decide(site, "reject", "approve", wreck=0.2)
    await decide(site, "approve", "undecided", wreck=0.4)
    await decide(site, "reject")
    await decide(site, "reject", preset="open", wreck=0.9, unsafe=0.9)
    await decide(site)
    await site.report(reason="only reported")
    await hold(site, Flag(kind="code", name="qr_code"), Flag(kind="code", name="ean13"))
    await hold(site, Flag(kind="text", name="phone"), Flag(kind="rule", name="joke", checked=False))

    found = await items(site, capsys)

    assert [(*list(item.values())[:5], bool(item["thresholds"])) for item in found] == [
        ("default", "code", 0, 0, 1, False),
        ("default", "rule:joke", 1, 0, 0, True),
        ("default", "rule:wreck", 1, 1, 1, True),
        ("default", "text:phone", 0, 0, 1, False),
        ("default", "unchecked", 0, 0, 1, False),
        ("default", "unsafe", 1, 0, 0, True),
        ("default", "other", 1, 0, 0, False),
        ("open", "other", 1, 0, 0, False),
    ]
    assert list(found[0]) == ["preset", "check", "rejected", "approved", "waiting", "thresholds"]


@pytest.mark.slow
async def test_new_uploads_get_what_a_step_predicts(site: ScoredSite, capsys: Capture) -> None:
    decisions = [("approved", 0.799), ("rejected", 0.8), ("approved", 0.96)]
    for verdict, score in decisions:
        await decide(site, DECISIONS[verdict], wreck=score, unsafe=score)
    of_rule, of_unsafe = (item["thresholds"] for item in await items(site, capsys))
    assert of_rule == of_unsafe
    assert len(of_rule) >= 4

    for step in of_rule:
        threshold = step.pop("threshold")
        detect = {"rule_thresholds": {"wreck": threshold}, "review": threshold, "block": 1}
        site.use_presets(PRESETS | {"default": {"detect": detect}})
        held = {"rejected": 0, "approved": 0}
        for verdict, score in decisions:
            photo = await site.upload(wreck=score, unsafe=score)
            assert photo.held == bool(photo.moderation.flags) == (photo.moderation.band != "ok")
            held[verdict] += photo.held
        assert held == step


async def test_table_has_the_steps_that_change_a_count(site: ScoredSite, capsys: Capture) -> None:
    await decide(site, "approve", wreck=0.27)
    await decide(site, "reject", wreck=0.75)

    out, err = await run(site, capsys)

    assert out.splitlines()[:-1] == [
        "Preset   Check       Threshold  Rejected  Approved  Waiting",
        "default  rule:wreck                    1         1        0",
        "                           0.3         1         0",
        "                           0.8         0         0",
    ]
    assert not err


async def test_terminal_gets_whole_names_as_text_in_80_columns(
    site: ScoredSite, capsys: Capture, monkeypatch: pytest.MonkeyPatch
) -> None:
    await hold(site, Flag(kind="rule", name="界" * 64), preset="q" * 64)
    await hold(site, Flag(kind="rule", name="[red]\x1b[2J"))
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setenv("TERM", "dumb")  # no styles

    out, _ = await run(site, capsys)

    assert max(len(line) + line.count("界") for line in out.splitlines()) <= 80
    assert (out.count("q"), out.count("界")) == (64, 64)
    assert "[red]\N{REPLACEMENT CHARACTER}[2J" in out
    assert out.splitlines()[0].split()[2:] == ["Threshold", "Rejected", "Approved", "Waiting"]


async def test_says_that_there_are_no_decisions(site: ScoredSite, capsys: Capture) -> None:
    assert await run(site, capsys) == ("no decisions of moderators yet\n", "")

    out, err = await run(site, capsys, as_json=True)
    assert (json.loads(out), err) == ({"items": []}, "no decisions of moderators yet\n")


async def test_reads_only_the_latest_decisions(
    site: ScoredSite, capsys: Capture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(holds, "MAX_DECISIONS", 2)
    await decide(site, "approve", wreck=0.5)
    await decide(site, "reject", wreck=0.5)
    assert (await run(site, capsys))[1] == ""
    await decide(site, "reject", wreck=0.5)

    out, err = await run(site, capsys, as_json=True)

    assert [(each["rejected"], each["approved"]) for each in json.loads(out)["items"]] == [(2, 0)]
    assert err == "there are more decisions; only the latest 2 count\n"
