"""Flag photos with a vision model behind an OpenAI-compatible endpoint."""

import base64
import json
import os
import re
from collections.abc import Mapping
from http import HTTPStatus
from http.client import HTTPException
from urllib.error import HTTPError
from urllib.request import Request, urlopen

from photo_pipeline.sdk import Output, Parameters, ServiceUnavailableError, Stage

# Some providers refuse the default User-Agent of urllib.
HEADERS = {"Content-Type": "application/json", "User-Agent": "photo-checks/1.0"}
REFUSALS = (400, 413, 415, 422)  # the picture may be the cause, so waiting might never end


class VisionParameters(Parameters):
    """The keys of the table ``vision`` in a preset."""

    model: str
    question: str
    flag: str
    rendition: str = "640"


def build_request(picture: bytes, parameters: VisionParameters) -> Request:
    media_type = "image/webp" if picture.startswith(b"RIFF") else "image/jpeg"
    data_url = f"data:{media_type};base64,{base64.b64encode(picture).decode()}"
    content = [  # small models ignore a question that precedes the picture
        {"type": "image_url", "image_url": {"url": data_url}},
        {"type": "text", "text": f"{parameters.question} Answer only yes or no."},
    ]
    messages = [{"role": "user", "content": content}]
    body = {"model": parameters.model, "messages": messages}  # some models refuse a temperature
    url = os.environ["VISION_URL"] + "/chat/completions"
    request = Request(url, json.dumps(body).encode(), HEADERS)
    key = os.environ["VISION_KEY"].strip()
    request.add_unredirected_header("Authorization", f"Bearer {key}")
    return request


def send(request: Request) -> bytes:
    timeout_s = float(os.environ.get("VISION_TIMEOUT_S", "45"))
    try:
        with urlopen(request, timeout=timeout_s) as response:
            return response.read()
    except HTTPError as error:
        error.close()
        if error.code in REFUSALS:
            raise
        reason = f"the vision service returned {error.code}"  # its body might quote the key
        retry_after = error.headers.get("Retry-After", "")
        # A single picture can cause a 500.
        default_s = 1 if error.code == HTTPStatus.INTERNAL_SERVER_ERROR else 5
        wait_s = int(retry_after) if retry_after.isdecimal() else default_s
        raise ServiceUnavailableError(reason, wait_s=wait_s) from None
    except (OSError, HTTPException) as error:
        reason = f"no response from the vision service: {type(error).__name__}"
        raise ServiceUnavailableError(reason) from None


def read_words(body: bytes) -> list[str]:
    try:
        answer = json.loads(body)["choices"][0]["message"]["content"]
        return re.findall(r"\w+", answer.lower())
    except ValueError, LookupError, TypeError, AttributeError:
        return []


def ask(inputs: Mapping[str, bytes], parameters: VisionParameters) -> Output:
    request = build_request(inputs[parameters.rendition], parameters)
    try:
        words = read_words(send(request))
    except HTTPError as error:
        return Output(flags=(f"refused with {error.code}",))
    if words == ["no"]:
        return Output()
    if words[:1] == ["yes"]:
        return Output(flags=(parameters.flag,))
    return Output(flags=("no clear answer",))  # models may decline to judge the worst pictures


STAGE = Stage(
    version=1,
    parameters=VisionParameters,
    transform=ask,
    reads=lambda parameters: (parameters.rendition,),
    confined=False,
)
