# SPDX-License-Identifier: Apache-2.0
"""Tells when a thread or a task runs on behalf of another.

A web framework has one thread of a pool run a generator up to its `yield`, and then gives the
yielded connection to any thread. A block that is open at that `yield` belongs to no thread. A
generator that a thread drives for itself, as `with` and `for` do, keeps its block in that thread.
"""

import sys
import threading
from functools import partial
from types import FrameType
from typing import Any

_GENERATOR_FLAG = 0x20  # CO_GENERATOR; inspect is slow to import
_POOL_MODULES = ("concurrent.futures.thread", "anyio.", "starlette.concurrency")


def pooled_generator() -> FrameType | None:
    """Return the frame of the generator that a thread pool is advancing in this thread, if any."""
    if threading.get_ident() == threading.main_thread().ident:
        return None
    frame: FrameType | None = sys._getframe(1)
    generator = None
    while frame:
        code = frame.f_code
        if code.co_flags & _GENERATOR_FLAG:
            generator = frame
        elif generator and code.co_name != "__enter__":
            if frame.f_globals.get("__name__", "").startswith(_POOL_MODULES):
                return generator
            generator = None
        frame = frame.f_back
    return None


def is_suspended(generator: FrameType) -> bool:
    return generator.f_back is None


def is_calling(generator: FrameType) -> bool:
    """Return whether the generator is running in this thread."""
    frame: FrameType | None = sys._getframe(1)
    while frame and frame is not generator:
        frame = frame.f_back
    return frame is not None


def acts_for(task: Any, other: Any) -> bool:
    """Return whether `task` is `other`, or one in which `other` runs a coroutine of wait_for()."""
    while task is not None and task is not other:
        task = _task_in_wait_for(task)
    return task is not None


def _task_in_wait_for(task: Any) -> Any:
    if sys.version_info >= (3, 12):
        return None  # wait_for() starts no task
    release = sys.modules["asyncio.tasks"]._release_waiter
    for callback, _ in task._callbacks or ():
        # wait() and gather() have other callbacks. The argument is the future of the waiting task.
        if isinstance(callback, partial) and callback.func is release:
            for wake, _ in callback.args[0]._callbacks or ():
                return getattr(wake, "__self__", None)
    return None
