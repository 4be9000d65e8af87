# SPDX-License-Identifier: Apache-2.0
"""Keeps the asyncio tasks that share a connection out of each other's transactions."""

import gc
import sys
import threading
import weakref
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from contextlib import AbstractContextManager
from contextvars import Context, ContextVar
from functools import partial, wraps
from typing import Any, Generic, ParamSpec, TypeVar

from ._callers import acts_for, continues_request_of, is_current_work, pooled_block, running_loop
from ._callers import served_task
from ._callers import current_task as current_task
from ._errors import ProgrammingError

T = TypeVar("T")
R = TypeVar("R")
P = ParamSpec("P")

_ASYNC_CODE_FLAGS = 0x80 | 0x200  # CO_COROUTINE and CO_ASYNC_GENERATOR; inspect is slow to import
_memberships: ContextVar[tuple["Membership", ...]] = ContextVar("sdb_memberships", default=())
_leftovers: ContextVar[tuple["Membership", ...]] = ContextVar("sdb_leftovers", default=())


def other_contexts(excluded_task: Any) -> Iterator[Context]:
    """Yield the contexts of the running loop's suspended tasks."""
    for task in sys.modules["asyncio"].all_tasks() - {excluded_task}:
        if hasattr(task, "get_context"):
            context = task.get_context()
        else:  # Python 3.11 has no accessor
            context = getattr(task, "_context", None)
            if context is None:
                context = next(part for part in gc.get_referents(task) if type(part) is Context)
        try:
            context.run(int)
        except RuntimeError:
            continue  # it is the current one
        yield context


class Membership:
    """What a task inherits from the transaction that it starts in. It outlives the Owner."""

    def __init__(self, owner: "Owner") -> None:
        self.owner = weakref.ref(owner)
        self.is_rolled_back = self.has_marked_leftovers = False

    def is_refused(self) -> bool:
        """A later task can inherit it without being part of the transaction. See _scopes.py."""
        return not (self.has_marked_leftovers and current_task()) or self in _leftovers.get()


def refuse_members(rolled_back: weakref.WeakSet[Membership]) -> None:
    if any(member in rolled_back and member.is_refused() for member in _memberships.get()):
        raise ProgrammingError("this task was started in a transaction that has been rolled back")


class Owner:
    """The task of a transaction or savepoint. Tasks that it starts meanwhile are inside it."""

    def __init__(self, task: Any, outer: "Owner | None" = None) -> None:
        self.task = task
        self.membership = Membership(self)
        self._outer = outer
        kept = (m for m in _memberships.get() if m.owner() or (m.is_rolled_back and m.is_refused()))
        _memberships.set((*kept, self.membership))

    def includes_caller(self) -> bool:
        return current_task() is self.task or self.membership in _memberships.get()

    def is_own_task_or_thread(self) -> bool:
        task = current_task()
        return task is None or acts_for(task, self.task)

    def leave(self) -> bool:
        """End the caller's membership. Return False if the owner can still pass its own on."""
        _memberships.set(tuple(m for m in _memberships.get() if m is not self.membership))
        return current_task() is self.task or bool(self.task.done())

    def mark_leftovers(self) -> None:
        """After a rollback, mark the tasks that have inherited the membership."""
        self.membership.is_rolled_back = True
        inherited, self.membership = weakref.ref(self.membership), Membership(self)
        if (membership := inherited()) and running_loop() is self.task.get_loop():
            for context in other_contexts(self.task):
                if membership in context.run(_memberships.get):
                    context.run(_leftovers.set, (*context.run(_leftovers.get), membership))
            membership.has_marked_leftovers = True

    def has_failed(self) -> bool:
        return bool(self.task.done() and (self.task.cancelled() or self.task.exception()))

    def admit(self) -> bool:
        """Refuse a caller outside the transaction. Return False if the owner has returned."""
        if self.has_failed():
            raise ProgrammingError(
                f"the asyncio task {self.task.get_name()} failed or was cancelled with a "
                "transaction open on this connection: call rollback()"
            ) from (None if self.task.cancelled() else self.task.exception())
        if self.task.done():
            return False
        if self.includes_caller():
            return True
        if self._outer and self._outer.admit():
            raise ProgrammingError("another task has a nested block open in this transaction")
        raise ProgrammingError(
            f"another asyncio task, {self.task.get_name()}, has a transaction open on this "
            "connection: use sdb.asyncio, or a connection for each task"
        )

    def check_control(self) -> None:
        """Refuse any other task that would end the transaction or nest one in it."""
        if not self.is_own_task_or_thread() and not self.task.done():
            raise ProgrammingError(
                "only the task that began a transaction can end it, or nest another in it"
            )


class Scope:
    """An open `with db:`. It covers its task, or else its thread, or a request that has many."""

    def __init__(self, opener: "weakref.ref[Any] | None") -> None:
        task = current_task()
        self.owner = Owner(task) if task else None
        self.has_waited = False  # for a message, which makes the block a worker loop
        self.was_committed_early = False
        self._has_own_connection = not task and is_current_work(opener)
        may_be_pooled = not task and (self._has_own_connection or served_task())
        self._pooled = pooled_block(opener) if may_be_pooled else None
        self._thread = threading.get_ident()

    def is_in_calling_generator(self) -> bool:
        return bool(self._pooled and self._pooled.is_calling())

    def covers_caller(self) -> bool:
        if self.owner:
            return self.owner.includes_caller() and (
                self.is_callers_task() or continues_request_of(current_task(), self.owner.task))
        if self._pooled:
            return self._pooled.includes_caller(  # asyncio.to_thread passes the context on
                includes_unknown=self._has_own_connection or self._pooled.is_ancestor())
        return self._thread == threading.get_ident()

    def is_callers_task(self) -> bool:
        return bool(self.owner and self.owner.is_own_task_or_thread())

    def is_provisional(self) -> bool:
        """Return whether the transaction that a covered caller begins is. See _provisional.py."""
        if self.owner:
            return not self.is_callers_task()
        return bool(self._pooled) and not self._has_own_connection


def is_async(function: object) -> bool:
    while isinstance(function, partial):
        function = function.func
    code = getattr(function, "__code__", None)
    return bool(code and code.co_flags & _ASYNC_CODE_FLAGS)


def _async_error() -> TypeError:
    return TypeError("expected a synchronous function, because nothing would await this one; "
                     "sdb.asyncio has transactions for async functions")


def synchronous(function: T) -> T:
    """Return the function, or refuse it if it is async."""
    if is_async(function):
        raise _async_error()
    return function


def finished(result: T) -> T:
    """Return the result of a function, or refuse it if it must be awaited."""
    if isinstance(result, Coroutine):
        result.close()
    if isinstance(result, Awaitable):
        raise _async_error()
    return result


def refusing_async(function: Callable[P, R]) -> Callable[P, R]:
    """Refuse an async function now, and an awaitable result when the function is called."""
    def call(*arguments: P.args, **keywords: P.kwargs) -> R:
        return finished(function(*arguments, **keywords))

    synchronous(function)
    return call


class Block(Generic[T]):
    """A context manager that can also decorate a synchronous function."""

    def __init__(self, create: Callable[[], AbstractContextManager[T]]) -> None:
        self._create = create
        self._manager = create()

    def __enter__(self) -> T:
        return self._manager.__enter__()

    def __exit__(self, *exception: Any) -> None:
        self._manager.__exit__(*exception)

    def __call__(self, function: Callable[P, R]) -> Callable[P, R]:
        checked = refusing_async(function)

        @wraps(function)
        def run(*arguments: P.args, **keywords: P.kwargs) -> R:
            with self._create():
                return checked(*arguments, **keywords)

        return run
