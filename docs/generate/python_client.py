"""The Python client, from its signatures and docstrings."""

import inspect
import re
import textwrap
import tomllib
from collections.abc import Callable, Iterator

from docs.generate.markdown import DOCS, anchor, code, prose, table

from photo_pipeline import client
from photo_pipeline.client import arguments

_REQUIREMENTS = ("aiohttp", "pydantic", "uuid-utils", "webcolors")

_INSTALLATION = """\
The client is part of the package `photo-pipeline`, and needs Python 3.11 or newer. To install it
without the server's packages, run this in a clone of the repository. `app` stands for the virtual
environment of your application.

```sh
python3 -m venv app
app/bin/pip install {requirements}
app/bin/pip install --no-deps .
```
"""

_SYNCHRONOUS = """\
The client's methods are coroutines. In synchronous code, create one client, and pass each call to
`asyncio.run`. All threads can share that client. Save this as `photo_service.py`:

```python
import asyncio
import os

from photo_pipeline.client import Client

client = Client("http://localhost:8000", os.environ.get("PHOTO_API_KEY"))


def add_photo(file, user_id):
    uploaded = asyncio.run(client.upload(file, owner=user_id))
    photo = asyncio.run(client.wait(uploaded.id, timeout_s=30))
    urls = {each.name: each.url for each in photo.renditions if not each.reserved}
    return {"id": photo.id, "status": photo.status.value, "urls": urls}


if __name__ == "__main__":
    print(add_photo("samples/cat-small.jpg", "ada"))
```

Start the service with `make run`, and run `app/bin/python photo_service.py`. If the service has
[keys](access.md#api-keys), set `PHOTO_API_KEY` to one with the scopes `upload` and `read`. The
URLs are paths on the service, unless the service has `PHOTO_PUBLIC_URL`.

`upload` also takes the upload objects of web frameworks, so a view can call `add_photo`:

| Framework | In the view |
| --- | --- |
| Flask | `return add_photo(request.files["photo"], session["user_id"])` |
| Django | `return JsonResponse(add_photo(request.FILES["photo"], request.user.pk))` |

`wait` blocks the view until the photo is processed. To respond at once, store `uploaded.id`, and
receive the outcome as a [webhook](webhooks.md).

`photos`, `owners` and `review_queue` are asynchronous iterators, which `asyncio.run` does not
accept. Collect their items in a coroutine:

```python
async def photos_of(user_id):
    return [photo async for photo in client.photos(owner=user_id)]


print(len(asyncio.run(photos_of("ada"))))
```
"""

_ASYNCHRONOUS = """\
In an asynchronous view, `await` each call instead, because `asyncio.run` fails inside a running
event loop. Each call opens its own connection. Within `async with Client(url, key) as client`,
calls share a pool of connections, and the client then belongs to that event loop.
[Build an application](../guides/build-an-app.md) has a whole back end.
"""

_OTHER_ENDPOINTS = """\
`call` requests any [endpoint](endpoints.md) that responds with JSON, and returns a dictionary.
Pass each segment of the path as its own argument, so that an id may contain any character:

```python
# GET /batches?limit=5
batches = asyncio.run(client.call("GET", "batches", query={"limit": "5"}))

# POST /jobs, and then POST /jobs/{id}; both need the scope operate
body = {"action": "reprocess", "photos": {"owner": "ada"}, "state": "paused"}
job = asyncio.run(client.call("POST", "jobs", body=body))
job = asyncio.run(client.call("POST", "jobs", job["id"], body={"state": "running"}))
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
        "wait": "GET /status/{id}",
    },
    "Find and fetch": {
        "search": "GET /photos",
        "search_as_visitor": "GET /photos",
        "photos": "GET /photos",
        "similar": "GET /photos/{id}/similar",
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
    classes = [each for each in exported if inspect.isclass(each) and each is not client.Client]
    errors = [each for each in classes if issubclass(each, Exception)]
    yield "# Python client"
    yield "## Installation"
    yield prose(_INSTALLATION.format(requirements=_requirements()))
    yield "## Flask, Django and other synchronous code"
    yield prose(_SYNCHRONOUS)
    yield "## Asynchronous code"
    yield prose(_ASYNCHRONOUS)
    yield "## Other endpoints"
    yield prose(_OTHER_ENDPOINTS)
    yield "## Errors and warnings"
    yield table(("Exception", "Meaning"), [(code(each.__name__), _doc(each)) for each in errors])
    yield prose(_ERRORS)
    yield from _methods()
    yield "## Functions"
    for function in filter(inspect.isfunction, exported):
        yield from _function(function)
    yield from _keyword_arguments()
    yield from _results([each for each in classes if each not in errors])


def _requirements() -> str:
    project = tomllib.loads((DOCS.parent / "pyproject.toml").read_text("utf-8"))["project"]
    needed = [each for each in project["dependencies"] if each.partition(">")[0] in _REQUIREMENTS]
    return " ".join(f'"{each}"' for each in needed)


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
    rows = [(code(each.__name__), code(*inspect.get_annotations(each)), _doc(each)) for each in own]
    yield table(("Class", "Attributes", "Description"), rows)
