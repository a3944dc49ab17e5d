"""Print what a program gets from the Python client that is first in PYTHONPATH.

``scenarios.py`` calls ``client_program.py URL KEY PHOTO``.
"""

import asyncio
import hmac
import json
import sys
import time
import warnings
from base64 import b64encode
from pathlib import Path
from typing import Any

from photo_pipeline.client import Client, InvalidWebhookError, UnexpectedAnswerError, verify_webhook

SIGNING_KEY = b"secret of 24 random byte"


def _verify_signed_body_without_event() -> dict[str, bool]:
    now = str(int(time.time()))
    signature = b64encode(hmac.digest(SIGNING_KEY, f"1.{now}.[]".encode(), "sha256")).decode()
    headers = {"webhook-id": "1", "webhook-timestamp": now, "webhook-signature": f"v1,{signature}"}
    classes = (InvalidWebhookError, UnexpectedAnswerError)
    try:
        verify_webhook(b"[]", headers, f"whsec_{b64encode(SIGNING_KEY).decode()}")
    except classes as error:
        return {f"no event raises {each.__name__}": isinstance(error, each) for each in classes}
    return {}


async def _upload_with_ignored_keyword(url: str, key: str, photo: str) -> dict[str, Any]:
    with warnings.catch_warnings(record=True, action="always", category=UserWarning) as caught:
        uploaded = await Client(url, key).upload(Path(photo), filename="other.jpg")
    return {
        "ignored keywords": [name for name, _ in uploaded.ignored],
        "warns of them": any(each.category is UserWarning for each in caught),
    }


if __name__ == "__main__":
    results = asyncio.run(_upload_with_ignored_keyword(*sys.argv[1:]))
    json.dump(results | _verify_signed_body_without_event(), sys.stdout)
