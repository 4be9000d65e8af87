# SPDX-License-Identifier: Apache-2.0
"""Tells which transaction of an async connection a task is in.

A transaction or savepoint is a scope. The context carries it into the tasks that it starts, but
also into unrelated ones: a transport passes the context of resume_reading() on to later requests.
So a scope that has ended stands for its parent. Only a rollback leaves a trace, in the tasks that
exist at that moment. While the scope is open, a task factory keeps such requests out of it.
"""

import asyncio
import sys
import weakref
from collections import deque
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar, copy_context
from types import FrameType
from typing import TYPE_CHECKING, Any

from ._tasks import other_contexts

if TYPE_CHECKING:
    from ._jobs import Job

_PROTOCOL_METHODS = {"data_received", "buffer_updated", "datagram_received"}


class Scope:
    """A transaction, a savepoint, or the root, which holds all other calls."""

    parent: "Scope | None" = None  # set when it begins
    place: "weakref.ref[Place] | None" = None  # dead after the block, unless it has been inherited
    timer: asyncio.TimerHandle | None = None
    has_written = has_ended = has_committed = has_marked_leftovers = False

    def __init__(self, task: Any = None) -> None:
        self.task = task
        self.line: deque[Job] = deque()  # its calls that wait for the main connection


class Place:
    """What a context has of a scope. `outer` is the place of the enclosing transaction."""

    def __init__(self, scope: Scope, outer: "Place | None", is_leftover: bool = False) -> None:
        self.scope = scope
        self.outer = outer
        self.is_leftover = is_leftover  # its task was running when the scope rolled back

    def open_scope(self) -> Scope:
        scope = self.scope
        while scope.has_ended and scope.parent:
            scope = scope.parent
        return scope

    def is_refused(self) -> bool:
        """Return whether a write would commit a part of a transaction that has failed."""
        scope = self.scope
        while scope.has_ended and scope.has_committed and scope.parent:
            scope = scope.parent
        return scope.has_ended and (self.is_leftover or not scope.has_marked_leftovers)


_places: ContextVar[Mapping[Scope, Place]] = ContextVar("sdb_places", default={})


def place_of_caller(root: Scope) -> Place | None:
    return _places.get().get(root)


def move_caller(root: Scope, place: Place | None) -> None:
    places = {other: kept for other, kept in _places.get().items() if other is not root}
    _places.set({**places, root: place} if place else places)


@contextmanager
def within(root: Scope, scope: Scope, outer: Place | None) -> Iterator[None]:
    previous, place = place_of_caller(root), Place(scope, outer)
    scope.place = weakref.ref(place)
    move_caller(root, place)
    del place  # a traceback would keep it alive
    try:
        yield
    finally:
        _leave(root, scope, previous)


def _leave(root: Scope, scope: Scope, previous: Place | None) -> None:
    place = place_of_caller(root)
    if not place or place.scope is not scope:
        return  # a generator can leave its block in another task
    if place.is_leftover and previous:
        previous = Place(previous.scope, previous.outer, is_leftover=True)
    move_caller(root, previous)


def mark_leftovers(root: Scope, scope: Scope) -> None:
    """Mark the tasks that a failed scope has started, and so also the tasks that they start."""
    if scope.place and scope.place():
        for context in other_contexts(scope.task):
            own = place = context.run(place_of_caller, root)
            while place and place.scope is not scope:
                place = place.outer
            if own and place:
                context.run(move_caller, root, Place(own.scope, own.outer, is_leftover=True))
    scope.has_marked_leftovers = True


def _is_receiving_data(frame: FrameType | None) -> bool:
    while frame and frame.f_code.co_name not in _PROTOCOL_METHODS:
        frame = frame.f_back
    return frame is not None


class _TaskFactory:
    """Starts the tasks of a protocol outside all scopes. Otherwise it is the earlier factory."""

    def __init__(self, earlier: Any) -> None:
        self._earlier = earlier

    def __getattr__(self, name: str) -> Any:
        return getattr(self._earlier, name)  # anyio inspects it

    def __call__(self, loop: asyncio.AbstractEventLoop, coroutine: Any, **options: Any) -> Any:
        if _places.get() and not asyncio.current_task(loop) and _is_receiving_data(sys._getframe()):
            context = copy_context()
            context.run(_places.set, {})
            return context.run(self, loop, coroutine, **options)
        if self._earlier:
            return self._earlier(loop, coroutine, **options)
        return asyncio.Task(coroutine, loop=loop, **options)


def separate_requests(loop: asyncio.AbstractEventLoop) -> None:
    factory: Any = loop.get_task_factory()
    if not isinstance(factory, _TaskFactory):
        loop.set_task_factory(_TaskFactory(factory))
