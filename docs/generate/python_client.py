"""The Python client, from its signatures and docstrings."""

import inspect
import re
import textwrap
from collections.abc import Callable, Iterator

from docs.generate.markdown import anchor, code, prose, table

from photo_pipeline import client
from photo_pipeline.client import arguments

_INSTALLATION = """\
Add this line to your application's requirements. It needs Python 3.14 or newer, works with pip and
uv, and installs none of the server's packages:

```requirements
photo-pipeline @ git+https://example.org/photo-pipeline@COMMIT#subdirectory=deploy/client
```

Use the URL of your repository, and the commit or tag that your service runs. For a clone on your
computer, the URL is `git+file://localhost/path/to/clone`; pip needs `localhost`. Never install the
name without its URL: this package is on no index, so you might get a stranger's.

The [pytest fixture](#test-with-the-fixture) runs the service, so it needs exactly Python 3.14. Add
these lines to your development requirements:

```requirements
photo-pipeline[testing] @ git+https://example.org/photo-pipeline@COMMIT#subdirectory=deploy/client
pytest
```

With uv, pass the first line in quotes to `uv add`, and the others to `uv add --dev`. The extra
brings the server's packages. If their versions or their Python conflict with yours, lock and run
those tests in an environment of their own.

A git URL has no hash. If your lock needs hashes, build a wheel in a clone, and require that file:

```sh
python3 -m venv build/tools
build/tools/bin/pip wheel --no-deps --wheel-dir build ./deploy/client
```

The client and the service are the same package with different dependencies, so installing one
replaces the other. Give a running service its own environment.
"""

_SYNCHRONOUS = """\
`SyncClient` has every method on this page, without `await`. Create one global client. It reuses its
connections, and works in threads, under gevent, and in forked workers, such as those of gunicorn
and Celery. Save this as `photo_service.py`:

```python
import os
from urllib.parse import urljoin

from photo_pipeline.client import InvalidWebhookError, SyncClient, verify_webhook

PHOTO_URL = os.environ.get("PHOTO_URL", "http://localhost:8000")
client = SyncClient(PHOTO_URL, os.environ.get("PHOTO_API_KEY"), timeout_s=10)


def add_photo(file, user_id):
    if user_id is None:  # the photo would have no owner, so no quota or ban would apply
        raise PermissionError("sign in first")
    uploaded = client.upload(file, owner=user_id)
    photo = client.wait(uploaded.id, timeout_s=30)
    renditions = [each for each in photo.renditions if not each.reserved]
    urls = {each.name: urljoin(PHOTO_URL, each.url) for each in renditions}
    return {"id": photo.id, "status": photo.status.value, "urls": urls}


def receive_webhook(body, headers):
    try:
        event = verify_webhook(body, headers, os.environ["PHOTO_WEBHOOK_SECRET"])
    except InvalidWebhookError:
        return 401
    print(event.type, event.photo_id)
    return 204


if __name__ == "__main__":
    print(add_photo("samples/cat-small.jpg", "ada"))
```

Start the service with `make run`, and run `.venv/bin/python photo_service.py` in the clone's
folder. If the service has [keys](access.md#api-keys), set `PHOTO_API_KEY` to one with the scopes
`upload` and `read`. Put one of the URLs into an `<img>`, or use the
[template for responsive images](../guides/responsive-images.md#use-the-picture-element-for-crops).
`urljoin` is needed because the URLs are paths, unless the service has `PHOTO_PUBLIC_URL`.

`upload` also takes the upload objects of web frameworks, and a Django model's file field, as in
`client.upload(listing.image)`. It leaves them as it found them, so you can save your own copy
afterwards. These are views for Django:

```python
from django.contrib.auth.decorators import login_required
from django.http import HttpResponse, JsonResponse
from django.views.decorators.csrf import csrf_exempt

from photo_service import add_photo, receive_webhook


@login_required
def upload(request):
    return JsonResponse(add_photo(request.FILES["photo"], request.user.pk))


@csrf_exempt  # the signature protects this view
def webhook(request):
    return HttpResponse(status=receive_webhook(request.body, request.headers))
```

These are views for Flask:

```python
from flask import Flask, abort, request, session

from photo_service import add_photo, receive_webhook

app = Flask(__name__)


@app.post("/upload")
def upload():
    if session.get("user_id") is None:
        abort(401)
    return add_photo(request.files["photo"], session["user_id"])


@app.post("/webhook")
def webhook():
    return "", receive_webhook(request.get_data(), request.headers)
```

`wait` blocks the view until the photo is processed. To respond at once, store `uploaded.id`, and
take the outcome from the webhook. The service sends webhooks once you
[configure them](../guides/build-an-app.md#configure-webhooks).

`photos`, `owners` and `review_queue` return iterators, which fetch page after page:

```python
print(len(list(client.photos(owner="ada"))))
```
"""

_TESTING = """\
The [fixture `photo_pipeline`](../guides/build-an-app.md#test-your-application) starts a real, empty
service for each test. Replace your global client with one for that service. Save this as
`test_photo_service.py`, and run `pytest`:

```python
import photo_service
from photo_pipeline.client import SyncClient


def test_upload_and_webhook(photo_pipeline, monkeypatch):
    monkeypatch.setenv("PHOTO_WEBHOOK_SECRET", photo_pipeline.webhook_secret)
    with SyncClient(photo_pipeline.url, photo_pipeline.key) as client:
        monkeypatch.setattr(photo_service, "client", client)
        photo = photo_service.add_photo(photo_pipeline.sample, "ada")
    assert photo["status"] == "done"

    webhook = photo_pipeline.wait_for_webhook(photo["id"])
    assert photo_service.receive_webhook(webhook.body, webhook.headers) == 204
```

The first run downloads the [models](detection.md#models) and any missing
[server](../start/install.md#embedded-servers).

VCR.py does not intercept a global `SyncClient`, which calls the real service even with
`record_mode="none"`.
"""

_ASYNCHRONOUS = """\
In an asynchronous view, use `Client`, and `await` each call, because `SyncClient` would block the
event loop. Iterate with `async for`. Each call opens its own connection. Within
`async with Client(url, key) as client`, calls share a pool of connections, and the client then
belongs to that event loop. [Build an application](../guides/build-an-app.md) has a whole back end.
"""

_TIME_LIMITS = """\
The client's `timeout_s` limits each request, from connecting to the last byte of the response.
`status` adds its `wait_s`. A request that takes longer raises `UnreachableError`, although the
service may have done the work. `SyncClient` cannot interrupt the lookup of a host name.

Without `timeout_s`, a request fails after 60 seconds of silence, and most have a limit of up to two
minutes, or more for a large upload. Connecting may never take over 10 seconds.

`wait` and `wait_for_job` send several requests. Their own `timeout_s` limits the whole call, and
raises `TimeoutError`. If one of their requests fails first, they raise its `UnreachableError`.
"""

_CONNECTIONS = """\
Both clients connect directly: they ignore `HTTP_PROXY`, `HTTPS_PROXY` and `ALL_PROXY`. They also
ignore `REQUESTS_CA_BUNDLE` and `CURL_CA_BUNDLE`. To trust a private certificate authority, set
`SSL_CERT_FILE` before your application starts.

A download follows redirects, for example to your S3 bucket. Another origin gets neither `key` nor
the headers `Authorization`, `X-API-Key`, `Cookie` and `Proxy-Authorization`. It gets all other
`headers`.

A connection is reused only within 4 seconds, because some proxies close idle ones after 5.
"""

_OTHER_ENDPOINTS = """\
`call` requests any [endpoint](endpoints.md) that responds with JSON, and returns a dictionary.
Pass each segment of the path as its own argument, so that an id may contain any character:

```python
# GET /batches?limit=5
batches = client.call("GET", "batches", query={"limit": "5"})

# POST /jobs, and then POST /jobs/{id}; both need the scope operate
body = {"action": "reprocess", "photos": {"owner": "ada"}, "state": "paused"}
job = client.call("POST", "jobs", body=body)
job = client.call("POST", "jobs", job["id"], body={"state": "running"})
```
"""

_ERRORS = """\
The client never retries. You may retry after `BusyError` or `UnreachableError`; pass an
`idempotency_key`, so that a repeated upload creates no second photo. A photo that fails to process
raises nothing: `wait` returns it with the status `failed`. The page on [errors](errors.md) explains
each code.

If the service ignores a keyword argument, such as a misspelled one in `upload`, the call succeeds,
and the client issues a `UserWarning`.

The service may be newer than the client. The client ignores unknown fields, and keeps an unknown
event type, verdict or other value as a string, so give each `match` a default case. With an unknown
verdict, `moderation.released` is false.
"""

_METHODS = {
    "Upload and wait": {
        "upload": "POST /upload/",
        "create_upload_url": "POST /uploads",
        "status": "GET /status/{id}",
        "status_as_visitor": "GET /status/{id}",
        "wait": "GET /status/{id}",
    },
    "Find and fetch": {
        "search": "GET /photos",
        "search_as_visitor": "GET /photos",
        "photos": "GET /photos",
        "photos_as_visitor": "GET /photos",
        "similar": "GET /photos/{id}/similar",
        "similar_as_visitor": "GET /photos/{id}/similar",
        "labels": "GET /labels",
        "picture": "GET /photos/{id}/{rendition}",
        "save": "GET /photos/{id}/{rendition}",
    },
    "Change photos": {
        "update": "PATCH /photos/{id}",
        "cover": "POST /photos/{id}/cover",
        "uncover": "DELETE /photos/{id}/cover",
        "replace": "PUT /photos/{id}/original",
        "reprocess": "POST /photos/{id}/reprocess",
        "hide_all": "POST /jobs",
        "unhide_all": "POST /jobs",
    },
    "Delete and restore": {
        "delete": "DELETE /photos/{id}",
        "restore": "POST /photos/{id}/restore",
        "restore_all": "POST /jobs",
        "thumbnail": "GET /trash/{id}/thumbnail",
        "empty_trash": "POST /jobs",
    },
    "Moderate": {
        "report": "POST /photos/{id}/reports",
        "review_queue": "GET /review",
        "reviewed_picture": "GET /review/{id}/{rendition}",
        "decide": "POST /review/{id}",
        "preserve": "POST /review/{id}",
    },
    "Owners and tokens": {
        "create_token": "POST /tokens",
        "create_share": "POST /shares",
        "close_share": "DELETE /shares/{id}",
        "create_download_link": "POST /downloads",
        "set_owner": "PUT /owners/{owner}",
        "owner": "GET /owners/{owner}",
        "owners": "GET /owners",
        "erase_owner": "DELETE /owners/{owner}",
    },
    "Jobs and other requests": {
        "job": "GET /jobs/{id}",
        "wait_for_job": "GET /jobs/{id}",
        "ping": "GET /healthz",
        "call": "",
    },
}
"""The endpoint that each method calls, by the heading of its section."""

_DESCRIBED_ELSEWHERE = {
    "StatusDocument": "status-document.md#statusdocument",
    "PhotoSummary": "status-document.md#photosummary",
    "VisitorPhoto": "status-document.md#visitorphoto",
    "Detection": "status-document.md#detection",
    "ReviewItem": "endpoints.md#reviewitem",
    "OutcomeEvent": "events.md#outcome-events",
}


def blocks() -> Iterator[str]:
    """Yield the page."""
    exported = [getattr(client, name) for name in client.__all__]
    clients = (client.Client, client.SyncClient)
    classes = [each for each in exported if inspect.isclass(each) and each not in clients]
    errors = [each for each in classes if issubclass(each, Exception)]
    yield "# Python client"
    yield "## Installation"
    yield prose(_INSTALLATION)
    yield "## Flask, Django and other synchronous code"
    yield prose(_SYNCHRONOUS)
    yield "## Test with the fixture"
    yield prose(_TESTING)
    yield "## Asynchronous code"
    yield prose(_ASYNCHRONOUS)
    yield "## Other endpoints"
    yield prose(_OTHER_ENDPOINTS)
    yield "## Time limits"
    yield prose(_TIME_LIMITS)
    yield "## Proxies, certificates and redirects"
    yield prose(_CONNECTIONS)
    yield "## Errors and warnings"
    yield table(("Exception", "Meaning"), [(code(each.__name__), _doc(each)) for each in errors])
    yield prose(_ERRORS)
    yield from _methods()
    yield "## Functions"
    for function in filter(inspect.isfunction, exported):
        yield from _function(function)
    yield from _keyword_arguments()
    yield from _results([each for each in classes if each not in errors])


def _methods() -> Iterator[str]:
    public = {name for name in vars(client.Client) if not name.startswith("_")}
    if missing := public.difference(*_METHODS.values()):
        raise LookupError(f"add {', '.join(sorted(missing))} to _METHODS in {__file__}")
    yield "## The client"
    yield (
        _signature(client.Client.__init__).replace("def __init__", "Client").replace(" -> None", "")
    )
    yield prose(_doc(client.Client).partition("\n\n")[0])
    yield prose(
        "`SyncClient` takes the same arguments, and its methods return their results directly. "
        "`close`, or the end of a `with` block, closes its connections."
    )
    yield prose(
        "An `Id` is a string, an integer or a UUID. Each method links to its endpoint, which has "
        "the scope that it needs, the meaning of its arguments, and its errors."
    )
    for heading, endpoints in _METHODS.items():
        yield f"## {heading}"
        for name, endpoint in endpoints.items():
            yield from _function(getattr(client.Client, name), endpoint)


def _function(function: Callable[..., object], endpoint: str = "") -> Iterator[str]:
    signature = _signature(function)
    links = [f"[{code(endpoint)}](endpoints.md#{anchor(endpoint)})"] if endpoint else []
    links += [f"[{code(name)}](#keyword-arguments)" for name in _unpacked(signature)]
    yield f"### {function.__name__}"
    yield signature
    yield prose(_doc(function))
    if links:
        yield f"See {' and '.join(links)}."


def _signature(function: Callable[..., object]) -> str:
    """Return the head of *function* as it is written, because ``inspect`` expands type aliases."""
    head = textwrap.dedent(inspect.getsource(function)).partition(":\n")[0]
    head = re.sub(r"\bself\b,?\s*", "", head)
    head = re.sub(r"(?<== )[A-Z_]+\b", lambda name: repr(function.__globals__[name[0]]), head)
    return f"```python\n{head}\n```"


def _unpacked(source: str) -> list[str]:
    return re.findall(r"Unpack\[(\w+)\]", source)


def _doc(documented: object) -> str:
    """Return a docstring with its *arguments* as code."""
    return re.sub(r"\*(\w+)\*", r"`\1`", inspect.getdoc(documented))


def _keyword_arguments() -> Iterator[str]:
    names = dict.fromkeys((*_unpacked(inspect.getsource(client.Client)), "Edit"))
    types = [getattr(arguments, name) for name in names]
    yield "## Keyword arguments"
    yield prose(
        "Pass Python values, such as a `date`, a list of keywords or a dictionary of metadata. A "
        "search term that is `None` or an empty list raises `ValueError`, because leaving it out "
        "would select more photos."
    )
    rows = [(code(each.__name__), code(*each.__annotations__), _doc(each)) for each in types]
    yield table(("Type", "Keywords", "Description"), rows)


def _results(classes: list[type]) -> Iterator[str]:
    links = [f"[{code(name)}]({target})" for name, target in _DESCRIBED_ELSEWHERE.items()]
    own = [each for each in classes if each.__name__ not in _DESCRIBED_ELSEWHERE]
    yield "## Results"
    yield prose(
        f"These classes have the fields of the API's objects as attributes: {', '.join(links)}. "
        "A status document's `detection` is a dictionary, which `Detection.model_validate` parses."
    )
    yield prose(
        "All results can be pickled, so Django's cache takes them. Cache them briefly: signed URLs "
        "expire, and a cached page still lists a photo that was hidden meanwhile."
    )
    rows = [(code(each.__name__), code(*inspect.get_annotations(each)), _doc(each)) for each in own]
    yield table(("Class", "Attributes", "Description"), rows)
