"""The released surface still exists: HTTP, messages, queues, settings, commands, metrics."""

from released.releases import lines_of
from released.surface import promises

RAISED = {"settings PHOTO_MAX_PIXELS = 100000000"}  # limits that accept more by default today
CORRECTED = {r'presets watermark.text: string = "\u00a9 Photo Pipeline"'}  # a false copyright
REPLACING = "access PUT /photos/{id}/original allowed to key"
# The same requests and responses, described so that generated clients can use them.
REDESCRIBED = {
    "models StatusDocument.detection: object": "models StatusDocument.detection: Detection",
    # A status document with further fields.
    "http POST /review/{id} -> 200 StatusDocument": "http POST /review/{id} -> 200 Reviewed",
    "http POST /photos/{id}/reports -> 200 StatusDocument": (
        "http POST /photos/{id}/reports -> 200 Reported"
    ),
    **{
        f"http GET {path} query metadata.KEY: string": f"http GET {path} query metadata: string"
        for path in ("/photos", "/days", "/labels")
    },
    # Replacing has always needed the scope upload too.
    **{f"{REPLACING} {scope}": f"{REPLACING} {scope} upload" for scope in ("edit", "operate")},
}
RELEASED = {REDESCRIBED.get(line, line) for line in lines_of("surface.txt") - RAISED - CORRECTED}
TODAY = set(promises())


def _needs(lines: set[str]) -> list[tuple[str, set[str]]]:
    """Return each call with what a client must send."""
    parts = [line.partition(": ") for line in lines if line.startswith("needs ")]
    return [(call, {*names.split(", ")} - {"nothing"}) for call, _, names in parts]


def test_released_surface_still_exists() -> None:
    missing = {line for line in RELEASED - TODAY if not line.startswith("needs ")}
    assert not missing, "\n".join(sorted(missing))


def test_clients_need_not_send_more_than_before() -> None:
    today = dict(_needs(TODAY))
    more = {call: today[call] - needs for call, needs in _needs(RELEASED) if today[call] - needs}
    assert not more
