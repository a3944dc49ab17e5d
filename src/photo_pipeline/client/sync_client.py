"""The client for synchronous code: it runs the methods of Client on the blocking transport.

Those coroutines never suspend, so they run in the caller's thread, without an event loop. A loop
in another thread would not survive a fork, and under gevent it would break Django's queries.
"""

import inspect
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping
from typing import Any, Concatenate, Self, cast, get_args

from photo_pipeline.client.blocking_transport import BlockingClient
from photo_pipeline.client.client import Client


def _run[T](call: Awaitable[T]) -> T:
    """Return the result of a *call* that never suspends."""
    try:
        next(call.__await__())
    except StopIteration as finished:
        return cast("T", finished.value)
    raise RuntimeError("the client must await nothing but its transport")


def _copy_description(method: Callable[..., object], wrapper: Any) -> None:
    """Name and document *wrapper*. With ``functools.wraps``, its mocks would return coroutines."""
    wrapper.__name__ = method.__name__
    wrapper.__qualname__ = f"SyncClient.{method.__name__}"
    wrapper.__doc__ = method.__doc__
    signature = inspect.signature(method)
    if inspect.isasyncgenfunction(method):
        (item,) = get_args(signature.return_annotation)
        signature = signature.replace(return_annotation=Iterator[item])  # type: ignore[valid-type]
    wrapper.__signature__ = signature
    wrapper.__annotations__ = method.__annotations__ | {"return": signature.return_annotation}


def _blocking[**P, T](
    method: Callable[Concatenate[Client, P], Awaitable[T]],
) -> Callable[Concatenate[SyncClient, P], T]:
    def call(self: SyncClient, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return _run(method(self._client, *args, **kwargs))

    _copy_description(method, call)
    return call


def _iterating[**P, T](
    method: Callable[Concatenate[Client, P], AsyncIterator[T]],
) -> Callable[Concatenate[SyncClient, P], Iterator[T]]:
    def iterate(self: SyncClient, /, *args: P.args, **kwargs: P.kwargs) -> Iterator[T]:
        items = method(self._client, *args, **kwargs)
        while True:
            try:
                item = _run(anext(items))
            except StopAsyncIteration:
                return
            yield item

    _copy_description(method, iterate)
    return iterate


class SyncClient:
    """Has the arguments, methods and errors of Client, but each call blocks.

    One global client serves all threads, greenlets and forked workers, and reuses its connections.
    ``close``, or the end of a ``with`` block, closes them; a later call opens a new one.
    """

    def __init__(
        self,
        url: str,
        key: str | None = None,
        *,
        headers: Mapping[str, str] | None = None,
        timeout_s: float | None = None,
    ) -> None:
        self._client = BlockingClient(url, key, headers=headers, timeout_s=timeout_s)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close the connections."""
        _run(self._client.__aexit__())

    upload = _blocking(Client.upload)
    replace = _blocking(Client.replace)
    create_upload_url = _blocking(Client.create_upload_url)
    status = _blocking(Client.status)
    status_as_visitor = _blocking(Client.status_as_visitor)
    wait = _blocking(Client.wait)
    search = _blocking(Client.search)
    search_as_visitor = _blocking(Client.search_as_visitor)
    photos = _iterating(Client.photos)
    photos_as_visitor = _iterating(Client.photos_as_visitor)
    similar = _blocking(Client.similar)
    similar_as_visitor = _blocking(Client.similar_as_visitor)
    labels = _blocking(Client.labels)
    picture = _blocking(Client.picture)
    save = _blocking(Client.save)
    update = _blocking(Client.update)
    reprocess = _blocking(Client.reprocess)
    delete = _blocking(Client.delete)
    cover = _blocking(Client.cover)
    uncover = _blocking(Client.uncover)
    restore = _blocking(Client.restore)
    restore_all = _blocking(Client.restore_all)
    thumbnail = _blocking(Client.thumbnail)
    empty_trash = _blocking(Client.empty_trash)
    hide_all = _blocking(Client.hide_all)
    unhide_all = _blocking(Client.unhide_all)
    report = _blocking(Client.report)
    review_queue = _iterating(Client.review_queue)
    decide = _blocking(Client.decide)
    preserve = _blocking(Client.preserve)
    reviewed_picture = _blocking(Client.reviewed_picture)
    create_token = _blocking(Client.create_token)
    create_share = _blocking(Client.create_share)
    close_share = _blocking(Client.close_share)
    create_download_link = _blocking(Client.create_download_link)
    set_owner = _blocking(Client.set_owner)
    owner = _blocking(Client.owner)
    owners = _iterating(Client.owners)
    erase_owner = _blocking(Client.erase_owner)
    job = _blocking(Client.job)
    wait_for_job = _blocking(Client.wait_for_job)
    ping = _blocking(Client.ping)
    call = _blocking(Client.call)
