"""The stage of a package holds a photo: the moderator sees its flags, and the owner does not."""

import json
import os
from pathlib import Path
from typing import Any

from playwright.async_api import Page, expect

from support import flagging_stage
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.paths import ROOT, SAMPLES
from support.servers.processes import Fleet
from support.waiting import until

PRESETS = """\
[default]
gate = "hold"
resize.sizes = [320]
inspect.flags = ["violence", "<b>gore</b>"]
watermark = false
detect = { detectors = ["unsafe"], review = 1.0, block = 1.0, review_stages = ["inspect"] }
"""


async def test_only_moderators_see_the_flags_of_a_stage(
    fleet: Fleet, page: Page, tmp_path: Path
) -> None:
    flagging_stage.install(tmp_path)
    (presets := tmp_path / "presets.toml").write_text(PRESETS)
    environment = {
        "PYTHONPATH": os.pathsep.join((str(ROOT / "src"), str(tmp_path))),
        "PHOTO_PRESETS_FILE": str(presets),
        "PHOTO_API_KEYS": KEYS,
    }
    api = await fleet.start_api("api,resize,inspect,detect", environment=environment)
    async with http_session() as http:
        operator = Caller(http, api.url, OPERATOR)
        owner = await operator.token("ada")
        _, accepted = await owner.upload((SAMPLES / "cat-small.jpg").read_bytes())
        photo_id = accepted["id"]

        async def finished() -> dict[str, Any] | None:
            document = await owner.json(f"/status/{photo_id}")
            return document if document["finished_at"] else None

        document = await until(finished)
        assert document["moderation"]["verdict"] == "review"
        responses = [
            document,
            await owner.json("/photos"),
            await owner.json(f"/photos/{photo_id}/320", status=403),
            await Caller(http, api.url).json(f"/photos/{photo_id}/320", status=403),
            await operator.json("/photos?view=visitor"),
        ]
        async with owner.stream(f"/ws/{photo_id}") as stream:
            responses.append(await stream.receive_json())
        assert "violence" not in json.dumps(responses)

    await page.set_extra_http_headers(operator.headers)
    await page.goto(f"{api.url}/#/review")
    await expect(page.locator(".why p")).to_have_text(
        ["It matches the rule “inspect/violence”.", "It matches the rule “inspect/_b_gore_/b_”."]
    )
