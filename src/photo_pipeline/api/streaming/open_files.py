"""Reserve file descriptors for ordinary requests, because streams keep theirs for hours."""

import resource

from aiohttp import web

from photo_pipeline.errors import OverloadedError
from photo_pipeline.runtime.http.problems import problem_of


def is_near_fd_limit(request: web.Request) -> bool:
    """Return whether three quarters of the file descriptor limit are in use.

    The number of this socket shows the usage, because the kernel assigns the lowest free one.
    """
    limit, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
    connection = request.get_extra_info("socket")
    return (
        connection is not None
        and limit != resource.RLIM_INFINITY
        and connection.fileno() >= limit * 3 // 4
    )


def refuse_stream(request: web.Request) -> web.Response:
    response = problem_of(request, OverloadedError("too many open streams"))
    response.force_close()  # to get the descriptor back
    return response
