"""Freeze a server, so that its connections stay open but nothing responds."""

from contextlib import asynccontextmanager, suppress

import psutil

from support.waiting import until


@asynccontextmanager
async def frozen(pid):
    """Suspend the process *pid* during the block.

    SIGSTOP is asynchronous: on a busy machine, a thread can still respond after the signal was
    sent. So the block begins only when every thread has stopped.
    """
    process = psutil.Process(pid)
    process.suspend()
    try:
        await until(lambda: all(_has_stopped(thread.id) for thread in process.threads()))
        yield
    finally:
        process.resume()


def _has_stopped(thread_id):
    with suppress(psutil.NoSuchProcess):
        return psutil.Process(thread_id).status() == psutil.STATUS_STOPPED
    return True
