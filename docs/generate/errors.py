"""The error codes, from the classes in ``errors.py`` and the responses that the API documents."""

import inspect
from collections.abc import Iterator

from docs.generate.markdown import code, json_block, prose, table
from docs.generate.schemas import field_table, openapi, schema

from photo_pipeline import errors
from photo_pipeline.api.contract.openapi.operation import METHOD_NOT_ALLOWED, NOT_FOUND
from photo_pipeline.api.contract.parts import PHOTO_ID
from photo_pipeline.api.contract.schemas import Json
from photo_pipeline.pipeline.worker.result import AttemptResult
from photo_pipeline.pipeline.worker.retry import MAX_WAITING_ATTEMPTS, GiveUp, decide
from photo_pipeline.runtime.http.problems import PROBLEM_JSON, Problem

Error = type[errors.PhotoPipelineError]

_ALSO_FAILURES = (
    *(errors.UnreadableImageError, errors.TooManyPixelsError, errors.UnknownPhotoError),
    *(errors.MissingBlobError, errors.BlobUnavailableError, errors.StorageFullError),
    errors.StoreUnavailableError,
)
"""These occur in responses and in workers; any other code occurs in only one of them."""
_END_THE_PROCESS = (errors.SetupError, errors.ConsumerStuckError)
_WITHOUT_CLASS = {
    "bad_request": "Connect with a WebSocket client, and let proxies forward the upgrade.",
    "not_found": "Check the path: see docs/reference/endpoints.md.",
    "method_not_allowed": "Use one of those methods.",
    "internal": "Search the log for the response's `X-Request-ID`.",
}


def problems(operation: Json) -> Iterator[Json]:
    """Yield an example of each problem that an operation documents."""
    for response in operation["responses"].values():
        for example in (
            response.get("content", {}).get(PROBLEM_JSON, {}).get("examples", {}).values()
        ):
            yield example["value"]


def blocks() -> Iterator[str]:
    """Yield the page."""
    classes = {
        cls.code: cls
        for cls in vars(errors).values()
        if isinstance(cls, type) and "code" in vars(cls) and cls is not errors.PhotoPipelineError
    }
    documented = _documented()
    yield "# Errors"
    yield prose(
        "The API reports an error as a [problem detail](https://www.rfc-editor.org/rfc/rfc9457) "
        f"with the media type `{PROBLEM_JSON}`. Rely on `code`, which is stable."
    )
    yield json_block(_example())
    yield field_table(schema("Problem")["properties"], {})
    yield "## HTTP error codes"
    yield table(
        ("Code", "Status", "Meaning", "Remedy"),
        [
            (code(name), str(status), detail, _WITHOUT_CLASS.get(name) or _remedy(classes[name]))
            for (status, name), detail in sorted(documented.items())
        ],
    )
    yield "## Failure codes"
    yield prose(
        "These codes appear in `error.code` of a failed photo and in dead letters. A retried error "
        "becomes a dead letter after the last of PHOTO_RETRY_DELAYS_S, or of "
        "PHOTO_WEBHOOK_RETRY_DELAYS_S for webhooks, unless the table gives a number of attempts; "
        "then the last delay repeats. Errors that are retried without limit do not "
        "count as attempts. To replay or discard a failure, see docs/operations/monitoring.md."
    )
    in_responses = {name for _, name in documented} - {each.code for each in _ALSO_FAILURES}
    yield table(
        ("Code", "Retried", "Meaning", "Remedy"),
        [
            (code(name), _retried(cls), cls.meaning(), _remedy(cls))
            for name, cls in sorted(classes.items())
            if name not in in_responses and not issubclass(cls, _END_THE_PROCESS)
        ],
    )


def _documented() -> dict[tuple[int, str], str]:
    """Return the meaning of each problem, by status and code."""
    found = [
        problem
        for with_keys in (True, False)
        for path in openapi(with_keys=with_keys)["paths"].values()
        for operation in path.values()
        for problem in problems(operation)
    ]
    found += [NOT_FOUND.model_dump(), METHOD_NOT_ALLOWED.model_dump()]
    return {(each["status"], each["code"]): each["detail"] for each in found}


def _example() -> Json:
    error = errors.HeldError
    return Problem(
        title="Forbidden",
        status=error.http_status,
        code=error.code,
        detail=error.meaning(),
        instance=f"/photos/{PHOTO_ID}/1280",
    ).model_dump()


def _remedy(cls: Error) -> str:
    _, _, remedy = inspect.getdoc(cls).partition("\n\nRemedy: ")
    if not remedy:
        raise LookupError(f'the docstring of {cls.__name__} needs a paragraph "Remedy: …"')
    return remedy


def _retried(cls: Error) -> str:
    """Return how often a worker retries the error, by asking its retry policy."""
    error = cls("", "internal")
    first, second = (decide(error, attempt=n + 1, crashes=n, delays_s=(1, 2)) for n in (0, 1))
    if isinstance(first, GiveUp):
        return "no"
    if first.result is AttemptResult.POSTPONED:
        return "without limit"
    if not isinstance(decide(error, attempt=3, crashes=0, delays_s=(1, 2)), GiveUp):
        return f"up to {MAX_WAITING_ATTEMPTS} attempts"
    return "once" if isinstance(second, GiveUp) else "yes"
