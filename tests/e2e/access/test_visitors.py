"""No internal word, signed URL or original reaches a visitor's key, on real servers."""

import json

from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import key_line
from photo_pipeline.api.access.caller import Scope
from support.backups import Library
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.paths import SAMPLES
from support.servers.processes import Fleet, Space
from support.sites import configured
from support.waiting import until

VISITOR = "photo_visitor"
FIELDS = {
    "filename": "aardvark.jpg",
    "folder": "bandicoot",
    "batch": "capybara",
    "owner": "dugong",
    "sidecar": json.dumps({"city": "echidna", "people": "fossa"}),
    "metadata": json.dumps({"phone": "gharial"}),
}
DECISION = {"by": "hoatzin", "reason": "ibex", "statement": "jerboa"}
HIDDEN = {"private": "kakapo", "held": "lemur", "deleted": "marmot"}
WORDS = [
    *("aardvark", "bandicoot", "capybara", "dugong", "echidna", "fossa", "gharial"),
    *DECISION.values(),
    *HIDDEN.values(),
]
PROOFS = """
[proof]
gate = "hold"
resize.sizes = [320]
watermark = { renditions = ["320"], unmarked = "signed" }
detect.rendition = "320"

[credited]
resize.sizes = [320, 160]
watermark.renditions = ["320"]
detect = false
"""


async def test_visitor_learns_nothing_internal(space: Space) -> None:
    line = key_line("visitor", set(Scope), VISITOR, KeyLimits(view="visitor"))
    settings = {"PHOTO_TRASH_S": "1d", "PHOTO_UNDERSTANDING": "search"}
    space = configured(space, PHOTO_API_KEYS=f"{KEYS};{line}", **settings)
    with (space.storage.parent / "presets.toml").open("a") as presets:
        presets.write(PROOFS)
    async with Fleet(space) as fleet, http_session(VISITOR) as http:
        service = await fleet.start_api("api,workers,search,reconcile")
        operator = Caller(http, service.url, OPERATOR)
        visitor = Caller(http, service.url, VISITOR)
        photos = Library(operator, {})
        cat = (SAMPLES / "cat-small.jpg").read_bytes()
        for name, word in {"public": "", "other": "", **HIDDEN}.items():
            texts = {"title": f"Harbour {word}", "preset": "proof"}
            _, accepted = await operator.upload(cat, **FIELDS, **texts)
            photos.ids[name] = accepted["id"]
            await photos.status(name)
        await photos.judge("public", "approve", **DECISION)
        await photos.change("private", private=True)
        await photos.judge("held", "reject")
        await photos.remove("/photos/{deleted}")
        public = photos.ids["public"]

        async def is_indexed() -> bool:
            async with operator.request("GET", "/photos?about=a+cat&q=harb") as response:
                return response.ok and len((await response.json())["items"]) == 3

        await until(is_indexed)
        paths = ["/photos", "/photos?about=a+cat", f"/photos/{public}/similar", "/days"]
        paths += ["/labels?prefix=c", f"/photos/{public}", "/photos?status=deleted"]
        everything = json.dumps([await visitor.json(path) for path in paths])
        hidden_ids = [photos.ids[name] for name in HIDDEN]
        for secret in (*WORDS, *hidden_ids, "sig=", "/original", '"320"'):
            assert secret not in everything
        assert "320-watermarked" in everything

        async def counts(term: str) -> set[int]:
            """Return what each kind of search counts for *term*."""
            listed = await visitor.json(f"/photos?{term}&count=true")
            described = await visitor.json(f"/photos?{term}&about=a+cat")
            days = await visitor.json(f"/days?{term}")
            labels = await visitor.json(f"/labels?{term}&prefix=cat")
            return {
                *(listed["total"], len(listed["items"]), len(described["items"])),
                sum(day["photos"] for day in days["items"]),
                max((label["photos"] for label in labels["labels"]), default=0),
            }

        for term in ("q=harb", "q=cats", "owner=dugong", "public=false"):
            assert await counts(term) == {2}, term
        for word in WORDS:
            assert await counts(f"q={word}") == {0}, word
            assert await counts(f"q=-{word}") == {2}, word
        assert await counts("q=-harbour") == {0}
        for photo_id in hidden_ids:
            assert await visitor.status(f"/photos/{photo_id}") == 404
        assert await visitor.status(f"/photos/{public}/320") == 403

        full = await operator.json("/photos?public=true")
        assert len(json.dumps(await visitor.json("/photos"))) < len(json.dumps(full)) / 2

        _, accepted = await operator.upload(cat, preset="credited")
        await operator.json(f"/status/{accepted['id']}?wait=60")
        credited = await visitor.json(f"/photos/{accepted['id']}")
        assert [each["name"] for each in credited["renditions"]] == ["160", "320-watermarked"]
