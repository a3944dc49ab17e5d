"""Repeat a few requests until stopped, and print how long each took, as lines of JSON.

This is a process of its own, so that the clients of a crowd do not delay it. Each request makes a
new connection, and so it also waits for the API to accept the connections of the crowd.
"""

import json
import sys
import time
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from threading import Thread
from urllib.parse import urlsplit

TIMEOUT_S = 300


def repeat(url: str, key: str, name: str, path: str, pause_s: float, body: bytes | None) -> None:
    headers = {"Authorization": f"Bearer {key}", "Content-Type": "multipart/form-data; boundary=b"}
    while True:
        start = time.monotonic()
        connection = HTTPConnection(urlsplit(url).netloc, timeout=TIMEOUT_S)
        try:
            connection.request("POST" if body else "GET", path, body, headers)
            response = connection.getresponse()
            status = response.status
            for line in response:
                if line.startswith(b"data: "):  # the snapshot of a stream
                    break
        except OSError, HTTPException:
            status = 0
        connection.close()
        end = time.monotonic()
        result = {"name": name, "status": status, "start": start, "end": end}
        sys.stdout.write(json.dumps(result) + "\n")
        sys.stdout.flush()
        time.sleep(pause_s)


def main(url: str, key: str, photo_id: str, file: str) -> None:
    head = b'--b\r\nContent-Disposition: form-data; name="file"; filename="photo.jpg"\r\n\r\n'
    form = head + Path(file).read_bytes() + b"\r\n--b--\r\n"
    for request in (
        ("status", f"/status/{photo_id}", 0.1, None),
        ("picture", f"/photos/{photo_id}/320", 0.5, None),
        ("stream", f"/events/{photo_id}", 0.5, None),
        ("upload", "/upload/", 0.5, form),
    ):
        Thread(target=repeat, args=(url, key, *request)).start()


if __name__ == "__main__":
    main(*sys.argv[1:])
