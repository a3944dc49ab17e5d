"""The vision stage of docs/guides/own-check.md passes a photo only after a plain "no"."""

import asyncio
import base64
import re
import runpy
import traceback
from collections.abc import AsyncIterator

import pytest

from photo_pipeline.sdk import Output, ServiceUnavailableError
from support.manual import DOCS
from support.paths import SAMPLES
from support.vision_service import KEY, VisionService, completion, serving_vision

STAGES = DOCS / "example/checks/photo_checks"
UNCLEAR = ("no clear answer",)


@pytest.fixture
async def service(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[VisionService]:
    async with serving_vision() as service:
        monkeypatch.setenv("VISION_URL", service.url)
        monkeypatch.setenv("VISION_KEY", KEY)
        monkeypatch.setenv("no_proxy", "127.0.0.1")
        yield service


async def _ask(sample: str = "cat-small.jpg") -> Output:
    stage = runpy.run_path(str(STAGES / "vision.py"))["STAGE"]
    parameters = stage.typed({"model": "tiny", "question": "A cat?", "flag": "cat"})
    inputs = {"640": (SAMPLES / sample).read_bytes()}
    return await asyncio.to_thread(stage.transform, inputs, parameters)


def test_examples_import_only_the_sdk() -> None:
    sources = "".join(file.read_text() for file in STAGES.glob("*.py"))
    modules = re.findall(r"^from (photo_pipeline\S*)", sources, re.MULTILINE)
    assert set(modules) == {"photo_pipeline.sdk"}


@pytest.mark.parametrize(
    ("sample", "media_type"), [("cat-small.jpg", "image/jpeg"), ("galaxies.webp", "image/webp")]
)
async def test_picture_precedes_question(
    service: VisionService, sample: str, media_type: str
) -> None:
    await _ask(sample)
    (request,) = service.requests
    picture, question = request["messages"][0]["content"]
    encoded = base64.b64encode((SAMPLES / sample).read_bytes()).decode()
    assert picture["image_url"]["url"] == f"data:{media_type};base64,{encoded}"
    assert question["text"].startswith("A cat?")


@pytest.mark.parametrize(
    ("answer", "flags"),
    [
        (" No.", ()),
        ("**no**", ()),
        (" Yes.", ("cat",)),
        ("Yes, on a sofa.", ("cat",)),
        ("No, I cannot help with that.", UNCLEAR),
        ("Not sure.", UNCLEAR),
        ("", UNCLEAR),
        (None, UNCLEAR),
        (["no"], UNCLEAR),
    ],
)
async def test_only_plain_no_passes(
    service: VisionService, answer: object, flags: tuple[str, ...]
) -> None:
    service.body = completion(answer)
    output = await _ask()
    assert output.flags == flags


@pytest.mark.parametrize("body", ["", "no", "<html>", "null", "{}", '{"choices": []}'])
async def test_malformed_response_is_flagged(service: VisionService, body: str) -> None:
    service.body = body
    output = await _ask()
    assert output.flags == UNCLEAR


async def test_wrong_key_waits_and_stays_secret(service: VisionService) -> None:
    service.key = "another-key"
    with pytest.raises(ServiceUnavailableError, match="401") as raised:
        await _ask()
    assert KEY not in "".join(traceback.format_exception(raised.value))


async def test_timeout_waits(service: VisionService, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("VISION_TIMEOUT_S", "0.05")
    service.hangs = True
    with pytest.raises(ServiceUnavailableError, match="no response"):
        await _ask()


@pytest.mark.parametrize(
    ("retry_after", "wait_s"), [("12", 12), ("Fri, 01 Jan 2027 00:00:00 GMT", 5)]
)
async def test_rate_limit_sets_the_wait(
    service: VisionService, retry_after: str, wait_s: int
) -> None:
    service.status = 429
    service.headers = {"Retry-After": retry_after}
    with pytest.raises(ServiceUnavailableError) as raised:
        await _ask()
    assert raised.value.wait_s == wait_s


@pytest.mark.parametrize("status", [400, 413, 415, 422])
async def test_refused_picture_is_held(service: VisionService, status: int) -> None:
    service.status = status
    output = await _ask()
    assert output.flags == (f"refused with {status}",)


async def test_server_error_rests_the_stage_only_briefly(service: VisionService) -> None:
    service.status = 500
    with pytest.raises(ServiceUnavailableError) as raised:
        await _ask()
    assert raised.value.wait_s == 1
